// Finds the products of the list. Browsing needs only the database, while text, rules and most filters need the search index.
import { api, can, hasStatus } from "../../../lib/api.js";
import { listProducts, productsById, STATUSES } from "../product.js";

/** @typedef {import("../product.js").Item} Item */
/**
 * @typedef {object} Found
 * @property {Item[]} items
 * @property {string | null} [next_cursor]
 * @property {{ strong: number, weak: number }} [totals] Only for editors, and only if a text or a rule decides what matches.
 * @property {string} [guess] Says why the products may not be what the text asks for.
 * @property {boolean} [hasRule] Whether the category has a rule. It was not applied unless there are `totals`.
 */

const PAGE_SIZE = 50;
const MAX_PAGE_SIZE = 200;
/** A server without an index cannot apply these filters. */
const INDEX_FILTERS = ["on_sale", "attribute_min", "attribute_max"];
const INDEX_SORTS = ["price", "-price", "stock", "-stock"];

/** @param {import("../../categories/model.js").Tree} tree
 * @param {URLSearchParams} filters @param {string | null | undefined} cursor @param {AbortSignal} signal
 * @param {{ brief?: boolean }} [options] Brief pages are longer, and lack variants and quantities.
 * @returns {Promise<Found>} */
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
  const hasRule = Boolean(tree.byKey.get(category ?? "")?.rule);
  // Only editors know which categories have a rule.
  const mayHaveRule = hasRule || (category && !can("catalog:write"));
  const indexed = Object.fromEntries(
    INDEX_FILTERS.map((name) => [name, filters.getAll(name)]),
  );
  const needsIndex =
    INDEX_FILTERS.some((name) => filters.get(name)) ||
    INDEX_SORTS.includes(filters.get("sort") ?? "");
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
    const match = filters.get("match") === "weak" ? "weak" : "strong";
    const search = {
      ...query,
      ...indexed,
      q,
      has_image,
      match: can("catalog:write") && (q || hasRule) ? match : null,
    };
    const page = await api.get("/v1/search", { query: search, signal });
    if (brief) return page;
    const ids = page.items.map(({ id }) => id);
    const [items, totals] = await Promise.all([
      productsById(ids, signal),
      search.match ? countMatches(search, page.total, signal) : undefined,
    ]);
    const { next_cursor } = page;
    return { items, next_cursor, totals, hasRule, guess: describeGuess(page) };
  } catch (error) {
    if (needsIndex || !hasStatus(error, 501)) throw error;
  }
  // This server has no index, so each page is read and filtered here.
  const { items, next_cursor } = await listProducts(query, signal);
  return {
    items: items.filter((item) => matches(item, q, has_image)),
    next_cursor,
    guess: q
      ? "Search is turned off, so this lists every name and SKU that contains your text, even inside another word."
      : undefined,
    hasRule,
  };
}

/** Counts the other kind of matches. @param {Query} search @param {number} total Of its own kind. @param {AbortSignal} signal */
async function countMatches(search, total, signal) {
  const isWeak = search.match === "weak";
  const match = isWeak ? "strong" : "weak";
  const query = { ...search, match, sort: null, cursor: null, limit: 1 };
  const other = await api.get("/v1/search", { query, signal });
  return isWeak
    ? { strong: other.total, weak: total }
    : { strong: total, weak: other.total };
}

/** @param {Schemas["SearchPage"]} page */
function describeGuess({ corrected_words, dropped_words }) {
  const changes = [
    ...corrected_words.map(({ from, to }) => `reads “${from}” as “${to}”`),
    ...dropped_words.map((word) => `ignores “${word}”`),
  ];
  if (changes.length === 0) return undefined;
  return `Nothing matches exactly, so this list ${new Intl.ListFormat("en").format(changes)}.`;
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
