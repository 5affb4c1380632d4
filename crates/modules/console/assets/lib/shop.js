// The shop's currency and its markets. Decimal places come from the server, because those of `Intl` differ from ISO 4217 for PKR, HUF and
// others.
import { api, can } from "./api.js";
import { money } from "./format.js";

/** @typedef {Result<"get", "/v1/markets">["items"][number]} Market */
/** @typedef {{ currency: string, decimals: number }} Currency The shop or a market. */

/** The currency is empty until `loadShop` has found one. Only editors get the markets. @type {Currency & { markets: Market[], productUrl?: string }} */
export const shop = { currency: "", decimals: 0, markets: [] };

/** Updates `shop`. A view calls this before it shows or reads an amount in minor units. @param {AbortSignal} [signal] */
export async function loadShop(signal) {
  const [{ currency, decimals, product_url }, markets] = await Promise.all([
    api.get("/v1/shop", { signal }),
    can("catalog:write") ? api.get("/v1/markets", { signal }) : undefined,
  ]);
  shop.currency = currency ?? "";
  shop.decimals = decimals ?? 0;
  shop.productUrl = product_url;
  shop.markets = markets?.items ?? [];
}

/** Returns a market's currency, or the shop's without a key. A market that was added since `loadShop` has none.
 * @param {string | null | undefined} key @returns {Currency | undefined} */
export const currencyOf = (key) =>
  key ? shop.markets.find((market) => market.key === key) : shop;

/** Returns the options of a select, such as "ch (CHF)" for the key `ch`. */
export const marketChoices = () =>
  Object.fromEntries(
    shop.markets.map(({ key, currency }) => [key, `${key} (${currency})`]),
  );

/** Converts minor units to a decimal string, such as "12.90". @param {number} amount */
export const toDecimal = (amount, places = shop.decimals) =>
  (amount / 10 ** places).toFixed(places);

/** Formats minor units of the shop's currency, or of a market's. @param {number} amount @param {string | null} [market] Its key. */
export function shopMoney(amount, market) {
  const unit = currencyOf(market);
  return unit
    ? money(toDecimal(amount, unit.decimals), unit.currency)
    : "(reload to see the amount)";
}
