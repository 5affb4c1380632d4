// Example prices, which are shown before customers see a market. The server compares a rate only with the previous one, so it cannot
// notice that the first is inverted. Anyone notices a shirt for 1 yen.
import { api } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { formDialog } from "../../../lib/forms.js";
import { shop, shopMoney } from "../../../lib/shop.js";
import { table } from "../../../lib/ui.js";

/** @typedef {{ status?: Schemas["MarketStatus"], rate?: string | null, rounding?: Schemas["Rounding"] | null }} Fields */
/** @typedef {Fields & { key: string, decimals: number }} Market */
/** @typedef {Pick<Schemas["Variant"], "regular_price" | "markets">} Prices */

const EXAMPLES = 3;

/** Whether more customers get to see the market, or it gets its first rate while they do. @param {Fields} before @param {Fields} after */
export function showsNewPrices(before, after) {
  if (after.status === "draft") return false;
  const isOpened = before.status !== after.status && before.status !== "public";
  return isOpened || (!before.rate && !!after.rate);
}

/** Converts a regular price as the server will. It cannot be asked, because the rate must not be saved yet.
 * @param {number} amount @param {Market} market */
function convert(amount, { rate, rounding, decimals }) {
  const exact = amount * Number(rate) * 10 ** (decimals - shop.decimals);
  // Without the last digits of the float, a half is always rounded up.
  const rounded = Math.round(Number(exact.toPrecision(15)));
  const converted = Math.max(rounded, Math.sign(amount));
  if (!rounding) return converted;
  const { step, ending = 0 } = rounding;
  const distance = (step + ending - (converted % step)) % step;
  return distance * 10 > converted ? converted : converted + distance;
}

/** @param {Prices} variant @param {Market} market */
function priceIn({ regular_price, markets }, market) {
  const own = markets?.[market.key];
  if (own?.enabled === false) return "Not for sale";
  if (own?.regular_price != null)
    return shopMoney(own.regular_price, market.key);
  return market.rate
    ? shopMoney(convert(regular_price, market), market.key)
    : "Not for sale";
}

/** Resolves to whether the user accepts the prices. @param {Market} market With its unsaved fields. @param {AbortSignal} signal */
export async function confirmPrices(market, signal) {
  const { items } = await api.get("/v1/products", {
    query: { status: ["active"], details: true, limit: EXAMPLES },
    signal,
  });
  /** @type {{ name: string, variant: Prices }[]} */
  const rows = items.map(({ name, variant, variants }) => ({
    name,
    variant: variants?.[0] ?? variant,
  }));
  // This shows the rate even if the shop is empty, or those products have their own prices.
  if (market.rate)
    rows.push({
      name: "Any product without its own price",
      variant: { regular_price: 100 * 10 ** shop.decimals },
    });
  return formDialog(
    {
      title: "Are these prices correct?",
      action: "Use these prices",
      submit() {},
    },
    h(
      "p",
      {},
      `As soon as you confirm, customers in market ${market.key} see regular prices like these.`,
    ),
    table(
      [
        { title: "Product", kind: "wide", cell: ({ name }) => name },
        {
          title: "Price",
          kind: "number",
          cell: ({ variant }) => [
            h(
              "div",
              { class: "before" },
              shopMoney(variant.regular_price),
              " →",
            ),
            h("strong", {}, priceIn(variant, market)),
          ],
        },
      ],
      rows,
    ),
  );
}
