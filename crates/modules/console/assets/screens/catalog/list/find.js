// Finds the products of the list. Browsing needs only the database, while text, rules and most filters need the search index.
import { api, can, hasStatus } from "../../../lib/api.js";
import { listProducts, productsById, STATUSES } from "../product.js";

/** @typedef {import("../product.js").Item} Item */

const PAGE_SIZE = 50;
const MAX_PAGE_SIZE = 200;
/** A server without an index cannot apply these filters. */
const INDEX_FILTERS = ["on_sale", "attribute_min", "attribute_max"];

/** @param {import("../../categories/model.js").Tree} tree
 * @param {URLSearchParams} filters @param {string | null | undefined} cursor @param {AbortSignal} signal
 * @param {{ brief?: boolean }} [options] Brief pages are longer, and lack variants and quantities.
 * @returns {Promise<{ items: Item[], next_cursor?: string | null }>} */
export async function findProducts(
  tree,
  filters,
  cursor,
  signal,
  { brief } = {},
) {
  const q = filters.get("q");
  const has_image = filters.get("has_image");
  const category = filters.get("category");
  // Only editors know which categories have a rule.
  const mayHaveRule =
    category && (!can("catalog:write") || tree.byKey.get(category)?.rule);
  const indexed = Object.fromEntries(
    INDEX_FILTERS.map((name) => [name, filters.getAll(name)]),
  );
  const needsIndex = INDEX_FILTERS.some((name) => filters.get(name));
  const readable = can("catalog:write") ? Object.keys(STATUSES) : null;
  const query = {
    category,
    status: filters.get("status") ?? readable,
    sort: filters.get("sort") ?? (q ? null : "name"),
    limit: brief ? MAX_PAGE_SIZE : PAGE_SIZE,
    cursor,
  };
  if (!q && !has_image && !mayHaveRule && !needsIndex)
    return brief
      ? api.get("/v1/products", { query, signal })
      : listProducts(query, signal);
  try {
    const { items, next_cursor } = await api.get("/v1/search", {
      query: { ...query, ...indexed, q, has_image },
      signal,
    });
    if (brief) return { items, next_cursor };
    const ids = items.map(({ id }) => id);
    return { items: await productsById(ids, signal), next_cursor };
  } catch (error) {
    if (needsIndex || !hasStatus(error, 501)) throw error;
  }
  // This server has no index, so each page is read and filtered here.
  const { items, next_cursor } = await listProducts(query, signal);
  return {
    items: items.filter((item) => matches(item, q, has_image)),
    next_cursor,
  };
}

/** @param {Item} item @param {string | null} q @param {string | null} hasImage */
function matches({ name, images, variant, variants }, q, hasImage) {
  if (hasImage && String(images.length > 0) !== hasImage) return false;
  const codes = (variants ?? [variant]).flatMap(({ sku, barcode }) => [
    sku,
    barcode,
  ]);
  const text = [name, ...codes].join(" ").toLowerCase();
  const words = q?.toLowerCase().split(/\s+/) ?? [];
  return words.every((word) => text.includes(word));
}
