// The dates and the state of a product's sales. Each function is about the shop's own prices, unless it gets a market's key.
import { fill, h } from "../../../lib/dom.js";
import { money } from "../../../lib/format.js";
import { dateInput, formDialog } from "../../../lib/forms.js";
import { notice } from "../../../lib/ui.js";
import { someOf, variantName } from "../product.js";
import { describeSale, explainNoReduction, isNoReduction } from "../sale.js";
import { follow, sharedField, VARIES } from "./controls.js";
import { inMarket } from "./draft.js";

/** @typedef {import("../product.js").Product} Product */
/** @typedef {import("./draft.js").Draft} Draft */

export const SALE_DATES = ["sale_starts_at", "sale_ends_at"];

/** The dates appear with the first sale price. They then stay, because a half-typed one would block the form unseen.
 * @param {Draft} draft @param {string} [market] */
export function dateFields(draft, market) {
  const [start, end] = SALE_DATES.map((kind) => inMarket(kind, market));
  const element = h(
    "div",
    { class: "columns dates", hidden: true },
    dateField(draft, start, "In your local time. Empty to start now."),
    dateField(draft, end, "In your local time. Empty for no end."),
  );
  const cells = [inMarket("sale_price", market), start, end];
  follow(draft, "cells", () => {
    element.hidden &&= cells.every((cell) => draft.common(cell) === "");
  });
  return element;
}

/** A date control shows no placeholder, so its hint says when the variants differ.
 * @param {Draft} draft @param {string} cell @param {string} text */
function dateField(draft, cell, text) {
  const hint = h("span");
  follow(draft, "cells", () =>
    fill(hint, draft.common(cell) === undefined ? VARIES : text),
  );
  return sharedField(draft, dateInput(cell), hint);
}

/** Warns of the running sales that are no reduction. @param {Product} product @param {string} [market] */
export function reductionWarning(product, market) {
  const variants = product.variants.filter(isNoReduction);
  if (variants.length === 0) return undefined;
  const names = variants.map((variant) => variantName(product, variant));
  const title =
    product.variants.length > 1
      ? `No reduction for ${someOf(names, 3)}.`
      : "No reduction.";
  return notice(
    "warn",
    h("strong", {}, title),
    " ",
    explainNoReduction(variants, market),
  );
}

/** Says whether the stored sales are scheduled, running or over. Variants with the same sale share a line.
 * @param {Product} product @param {string} [market] */
export function savedSales(product, market) {
  /** @type {Map<string, string[]>} */
  const variantsBySale = new Map();
  for (const variant of product.variants) {
    const sale = describeSale(variant, market);
    if (sale)
      variantsBySale.set(sale, [
        ...(variantsBySale.get(sale) ?? []),
        variantName(product, variant),
      ]);
  }
  const lines = [...variantsBySale].map(([sale, names]) =>
    names.length < product.variants.length
      ? `${sale} (${someOf(names, 3)})`
      : sale,
  );
  return (
    lines.length > 0 &&
    h("p", { class: "muted" }, `Saved sale – ${someOf(lines, 3)}`)
  );
}

/** Asks whether a future or past sale may end the running one. @param {import("../../../lib/api.js").Problem} refusal */
export function mayEndSales({ details }) {
  const { prices } = /** @type {{ prices: Schemas["RaisedPrice"][] }} */ (
    details
  );
  const rises = prices.map(
    ({ sku, market, currency, before, after }) =>
      `${market ? `${sku} in ${market}` : sku} from ${money(before.decimal, currency)} to ${money(after.decimal, currency)}`,
  );
  return formDialog(
    {
      title: "End the running sale?",
      action: "End it and save",
      danger: true,
      submit() {},
    },
    h(
      "p",
      {},
      "A variant has only one sale, and the new dates do not include the present. ",
      `Prices rise at once: ${someOf(rises, 3)}. `,
      "To keep today’s sale, cancel and check the dates, or schedule the next one when it has ended.",
    ),
  );
}
