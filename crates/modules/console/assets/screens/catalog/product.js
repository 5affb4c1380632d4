// Reads, names and deletes products, for the list and for the product page.
import { api, can, etagOf, Problem, unlessMissing } from "../../lib/api.js";
import { number, plural } from "../../lib/format.js";
import { mapParallel } from "../../lib/parallel.js";
import { shopMoney } from "../../lib/shop.js";
import { stateBadge } from "../../lib/ui.js";

/** @typedef {Schemas["Variant"] & { locations?: Schemas["VariantStock"][] }} Variant */
/** @typedef {Omit<Schemas["Product"], "variants"> & { variants: Variant[] }} Product */
/** @typedef {Schemas["ProductItem"] & { variants?: Variant[] }} Item A product in a list. Only editors get its variants. */

export const STATUSES = {
  active: "Active",
  draft: "Draft",
  archived: "Archived",
};
/** Keeps URLs well below the 8 kB that proxies allow. */
const IDS_PER_REQUEST = 100;

/** Editors get private fields and quantities, which no cache has. */
const details = () => can("catalog:write") || null;

/** @param {string} product An id or a slug. @param {AbortSignal} [signal] @returns {Promise<Product>} */
export const loadProduct = (product, signal) =>
  api.get("/v1/products/{product}", {
    path: { product },
    query: { details: details() },
    signal,
  });

/** @param {Query} query @param {AbortSignal} [signal] @returns {Promise<{ items: Item[], next_cursor?: string | null }>} */
export const listProducts = (query, signal) =>
  api.get("/v1/products", { query: { details: details(), ...query }, signal });

/** Loads products in this order, without those that were deleted. @param {string[]} ids @param {AbortSignal} [signal]
 * @param {Query} [parameters] */
export async function productsById(ids, signal, parameters) {
  /** @type {Map<string, Item>} */
  const found = new Map();
  for (let first = 0; first < ids.length; first += IDS_PER_REQUEST) {
    /** @type {Query} */
    const query = {
      ...parameters,
      id: ids.slice(first, first + IDS_PER_REQUEST),
      limit: IDS_PER_REQUEST,
    };
    // A page of large products ends early.
    do {
      const page = await listProducts(query, signal);
      for (const item of page.items) found.set(item.id, item);
      query.cursor = page.next_cursor;
    } while (query.cursor);
  }
  return ids.flatMap((id) => found.get(id) ?? []);
}

/** Deletes a product, unless its variants differ from those that the user has confirmed. Its version would be too strict, because it
 * also rises while images are processed. @param {Product} seen */
export async function deleteProduct({ id, variants }) {
  const idsOf = (/** @type {Variant[]} */ all) =>
    all
      .map((variant) => variant.id)
      .sort()
      .join();
  for (let attempt = 1; attempt <= 5; attempt++) {
    const current = await unlessMissing(loadProduct(id));
    if (!current) return;
    if (idsOf(current.variants) !== idsOf(variants)) break;
    try {
      await api.delete("/v1/products/{product}", {
        path: { product: id },
        ifMatch: etagOf(current),
      });
      return;
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      const { sku } = Object(error.details);
      if (error.kind === "stock-reserved")
        error.message = `${sku} is in a customer’s cart, so the product was not deleted. Archive it now, and delete it later.`;
      if (error.kind === "stock-unshipped")
        error.message = `${sku} has orders that are not shipped, so the product was not deleted. Ship or cancel them under Orders, or archive the product.`;
      if (error.status !== 412) throw error;
    }
  }
  throw new Problem(412, {
    detail:
      "Someone else has changed this product. Reload the page and try again.",
  });
}

/** Adds up the units on hand at sellable locations. @param {Variant[]} variants */
export const unitsOf = (variants) =>
  variants
    .flatMap(({ locations }) => locations ?? [])
    .reduce((sum, { on_hand }) => sum + on_hand, 0);

/** Describes the units that deleting these variants writes off, or resolves to `undefined` if none are known. @param {Variant[]} variants */
export async function unitsToWriteOff(variants) {
  const units = unitsOf(variants);
  const unsellable = await unsellableUnits(variants);
  const parts = [
    units > 0 && `${plural(units, "unit")} in stock`,
    unsellable > 0 && plural(unsellable, "unsellable unit"),
  ];
  return parts.filter(Boolean).join(" and ") || undefined;
}

/** Reads the units that a variant's `locations` leave out. That takes a request for each, which most shops do not need.
 * @param {Variant[]} variants */
async function unsellableUnits(variants) {
  if (!can("stock:read") || variants.length === 0) return 0;
  const { items: locations } = await api.get("/v1/locations");
  if (locations.every(({ sellable }) => sellable)) return 0;
  const stocks = await mapParallel(variants, ({ sku }) =>
    unlessMissing(api.get("/v1/stock/{sku}", { path: { sku } })),
  );
  return stocks.reduce((sum, stock) => sum + (stock?.unsellable ?? 0), 0);
}

/** Returns "S / Red", or the SKU of a variant without options. @param {Pick<Product, "options">} product @param {Variant} variant */
export const variantName = (product, { options, sku }) =>
  product.options
    .flatMap(({ name }) => (Object.hasOwn(options, name) ? options[name] : []))
    .join(" / ") || sku;

/** Returns "€9.00", or "€9.00 – €12.00". @param {number[]} amounts At least one. @param {string} [market] */
export function priceRange(amounts, market) {
  const ends = new Set([Math.min(...amounts), Math.max(...amounts)]);
  return [...ends].map((amount) => shopMoney(amount, market)).join(" – ");
}

/** @param {Schemas["ProductStatus"]} status */
export const statusBadge = (status) =>
  stateBadge(status, { active: "good", draft: "warn" });

/** Names the first items, and counts the others. @param {string[]} names */
export const someOf = (names, limit = 8) =>
  names.slice(0, limit).join(", ") +
  (names.length > limit ? ` and ${number(names.length - limit)} more` : "");
