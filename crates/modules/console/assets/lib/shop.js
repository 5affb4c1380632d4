// The shop's currency. Its decimal places come from the server, because those of `Intl` differ from ISO 4217 for PKR, HUF and others.
import { api } from "./api.js";
import { money } from "./format.js";

/** The currency is empty until `loadShop` has found one. */
export const shop = { currency: "", decimals: 0 };

/** Updates `shop`. A view calls this before it shows or reads an amount in minor units. @param {AbortSignal} [signal] */
export async function loadShop(signal) {
  const { currency, decimals } = await api.get("/v1/shop", { signal });
  shop.currency = currency ?? "";
  shop.decimals = decimals ?? 0;
}

/** Converts minor units to a decimal string, such as "12.90". @param {number} amount */
export const toDecimal = (amount, places = shop.decimals) =>
  (amount / 10 ** places).toFixed(places);

/** Formats minor units of the shop's currency. @param {number} amount */
export const shopMoney = (amount) => money(toDecimal(amount), shop.currency);
