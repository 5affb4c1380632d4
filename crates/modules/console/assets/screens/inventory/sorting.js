// The order of variants in lists that the API sorts by SKU, which would give L, M, S.
import { hasStatus } from "../../lib/api.js";
import { productsById } from "../catalog/product.js";

/** @typedef {{ sku: string, stock?: Schemas["Stock"] }} Row */

const { compare } = new Intl.Collator(undefined, { numeric: true });

/** Returns a function that compares these rows. Products keep the order of their SKUs, and each one's variants follow its options.
 * @param {Row[]} rows @param {AbortSignal} signal @returns {Promise<(a: Row, b: Row) => number>} */
export async function variantOrder(rows, signal) {
  /** @type {Map<string, string[]>} The SKUs by the id of their product. */
  const skus = new Map();
  for (const { sku, stock } of rows.toSorted((a, b) => compare(a.sku, b.sku))) {
    const id = stock?.product?.id;
    if (id) skus.set(id, [...new Set(skus.get(id)).add(sku)]);
  }
  const ids = [...skus].filter(([, own]) => own.length > 1).map(([id]) => id);
  const products = await productsById(ids, signal, { details: null }).catch(
    (error) => {
      // A key for the stock alone cannot read a private catalog.
      if (hasStatus(error, 403)) return [];
      throw error;
    },
  );
  const optionsById = new Map(products.map(({ id, options }) => [id, options]));
  /** @param {Row} row */
  const firstSku = ({ sku, stock }) =>
    skus.get(stock?.product?.id ?? "")?.[0] ?? sku;
  /** Returns "2 0" for the third size in the first color. @param {Row} row */
  const place = ({ stock }) =>
    (optionsById.get(stock?.product?.id ?? "") ?? [])
      .map(({ name, values }) => values.indexOf(stock?.options?.[name] ?? ""))
      .join(" ");
  return (a, b) =>
    compare(firstSku(a), firstSku(b)) ||
    compare(place(a), place(b)) ||
    compare(a.sku, b.sku);
}
