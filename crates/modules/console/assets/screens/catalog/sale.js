// The state of a sale, and its dates, which merchants read and type in the browser's time zone.
import { Problem } from "../../lib/api.js";
import { toLocal } from "../../lib/forms.js";
import { shopMoney } from "../../lib/shop.js";
import { priceRange } from "./product.js";

/** @typedef {Schemas["Sale"]} Sale */
/** @typedef {Pick<Schemas["Variant"], "regular_price" | "sale">} Offer */

/** @param {Sale | null | undefined} sale */
export const hasEnded = (sale, now = Date.now()) =>
  !!sale?.ends_at && Date.parse(sale.ends_at) <= now;

/** Returns the sale that an edit starts from. An ended one is left out, so that a new price does not get its dates.
 * @param {Sale | null | undefined} sale */
export const unlessEnded = (sale, now = Date.now()) =>
  sale && !hasEnded(sale, now) ? sale : null;

/** @param {Sale} sale @param {number} regularPrice */
export function saleState(sale, regularPrice) {
  if (hasEnded(sale)) return "Ended";
  if (sale.price >= regularPrice) return "No effect";
  return sale.starts_at && Date.parse(sale.starts_at) > Date.now()
    ? "Scheduled"
    : "Running";
}

/** Whether a running sale is not below the lowest price of the 30 days before it. In the EU, it must not be announced as a reduction.
 * @param {Schemas["Variant"]} variant */
export const isNoReduction = ({ price, lowest_prior_price }) =>
  !!lowest_prior_price && price.amount >= lowest_prior_price.amount;

/** Explains `isNoReduction`. @param {Schemas["Variant"][]} variants At least one. @param {string} [market] */
export function explainNoReduction(variants, market) {
  const amounts = variants.flatMap(
    ({ lowest_prior_price }) => lowest_prior_price?.amount ?? [],
  );
  return `The lowest price in the 30 days before this sale was ${priceRange(amounts, market)}. In the EU, you may announce only a lower price as a reduction.`;
}

/** Returns "Running: €19.00 until Jan 31, 2027, 11:00 PM", or nothing without a sale. @param {Offer} offer @param {string} [market] */
export function describeSale({ regular_price, sale }, market) {
  if (!sale) return undefined;
  return `${saleState(sale, regular_price)}: ${saleTerms(sale, market)}`;
}

/** Returns the price with the dates. @param {Sale} sale @param {string} [market] */
export function saleTerms({ price, starts_at, ends_at }, market) {
  const local = (/** @type {string} */ at) =>
    new Date(at).toLocaleString(undefined, {
      dateStyle: "medium",
      timeStyle: "short",
    });
  return [
    shopMoney(price, market),
    starts_at && `from ${local(starts_at)}`,
    ends_at && `until ${local(ends_at)}`,
  ]
    .filter(Boolean)
    .join(" ");
}

/** Compares instants, because the server and the browser write the same one differently.
 * @param {Sale | null | undefined} a @param {Sale | null | undefined} b */
export function isSameSale(a, b) {
  const instant = (/** @type {string | null | undefined} */ at) =>
    at ? Date.parse(at) : null;
  return (
    a?.price === b?.price &&
    instant(a?.starts_at) === instant(b?.starts_at) &&
    instant(a?.ends_at) === instant(b?.ends_at)
  );
}

/** Reads the controls `sale_starts_at` and `sale_ends_at`. An empty one gives `null`, so that a merge patch removes the earlier date.
 * @param {Values} values
 * @param {Sale | null} [stored] An unedited date keeps its instant: its text has no seconds, and is ambiguous when clocks go back. */
export function datesIn(values, stored) {
  /** @param {string} text @param {string | null | undefined} before */
  function read(text, before) {
    if (!text) return null;
    return before && text === toLocal(before)
      ? before
      : new Date(text).toJSON();
  }
  const starts_at = read(values.sale_starts_at, stored?.starts_at);
  const ends_at = read(values.sale_ends_at, stored?.ends_at);
  if (starts_at && ends_at && Date.parse(ends_at) <= Date.parse(starts_at)) {
    const message = "must be after the start";
    throw new Problem(422, { errors: [{ pointer: "/sale_ends_at", message }] });
  }
  return { starts_at, ends_at };
}
