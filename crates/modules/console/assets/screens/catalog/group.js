// A product as a merchant thinks of it: all variants of a slug, or a single one that has no slug.
import { api, can, hasStatus } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { mapParallel } from "../../lib/parallel.js";
import { button } from "../../lib/ui.js";

/** @typedef {Schemas["Product"]} Product */
/** @typedef {{ product: Product, availability?: Schemas["Availability"], stock?: Schemas["VariantStock"][] | null }} Variant */
/** @typedef {{ slug?: string, revision?: string, variants: Variant[] }} Group */

/** Number of variants that a table shows at once. */
export const PAGE_SIZE = 50;

/** Loads the product that a variant belongs to. @param {string} id @param {AbortSignal} [signal] @returns {Promise<Group>} */
export async function loadGroup(id, signal) {
  const product = await api.get("/v1/products/{id}", { path: { id }, signal });
  if (product.slug) return loadSlug(product.slug, signal);
  const stock = can("stock:read")
    ? await api.get("/v1/stock/{sku}", { path: { sku: product.sku }, signal })
    : undefined;
  return {
    variants: [
      { product, stock: stock?.locations.filter(({ sellable }) => sellable) },
    ],
  };
}

/** @param {string} slug @param {AbortSignal} [signal] @returns {Promise<Group>} */
export async function loadSlug(slug, signal) {
  const query = { details: can("catalog:write") || null };
  const group = await api.get("/v1/groups/{slug}", {
    path: { slug },
    query,
    signal,
  });
  const { description, description_html, seo_title, seo_description } = group;
  const texts = { description, description_html, seo_title, seo_description };
  const variants = group.variants.map(({ product, ...variant }) => ({
    ...variant,
    product: /** @type {Product} */ (
      "description" in product ? product : { ...texts, ...product }
    ),
  }));
  return { slug: group.slug, revision: group.revision, variants };
}

/** Resolves to `undefined` instead of failing with 404. @template T @param {Promise<T>} request */
export const unlessMissing = (request) =>
  request.catch((error) =>
    hasStatus(error, 404) ? undefined : Promise.reject(error),
  );

/** Describes the units that deleting these variants writes off, or resolves to `undefined` if none are known. @param {Variant[]} variants */
export async function unitsToWriteOff(variants) {
  const unsellable = await unsellableUnits(variants);
  const units = variants
    .flatMap(({ stock }) => stock ?? [])
    .reduce((sum, { on_hand }) => sum + on_hand, 0);
  const parts = [
    units > 0 && `${plural(units, "unit")} in stock`,
    unsellable > 0 && plural(unsellable, "unsellable unit"),
  ];
  return parts.filter(Boolean).join(" and ") || undefined;
}

/** Reads the units that a variant's `stock` leaves out. That takes a request for each, which most shops do not need.
 * @param {Variant[]} variants */
async function unsellableUnits(variants) {
  if (!can("stock:read")) return 0;
  const { items: locations } = await api.get("/v1/locations");
  if (locations.every(({ sellable }) => sellable)) return 0;
  const stocks = await mapParallel(variants, ({ product: { sku } }) =>
    unlessMissing(api.get("/v1/stock/{sku}", { path: { sku } })),
  );
  return stocks.reduce((sum, stock) => sum + (stock?.unsellable ?? 0), 0);
}

/** Returns "S / Red", or the SKU of a variant without options. @param {Pick<Product, "sku" | "options" | "attributes">} product */
export const variantName = ({ sku, options = [], attributes }) =>
  options.map((name) => attributes[name]).join(" / ") || sku;

/** Lists the options with their values, in the order of the variants. @param {Variant[]} variants */
export function optionsOf(variants) {
  /** @type {Map<string, Set<string>>} */
  const options = new Map();
  for (const { product } of variants)
    for (const name of product.options ?? [])
      options.set(
        name,
        (options.get(name) ?? new Set()).add(String(product.attributes[name])),
      );
  return [...options].map(([name, values]) => ({ name, values: [...values] }));
}

/** Names the first items, and counts the others. @param {string[]} names */
export const someOf = (names, limit = 8) =>
  names.slice(0, limit).join(", ") +
  (names.length > limit ? ` and ${number(names.length - limit)} more` : "");

/** Identifies an image across variants. Equal files have the same renditions; until they exist, the size has to do.
 * @param {Schemas["Image"]} image */
export const imageKey = ({ renditions, state, width, height }) =>
  renditions.map(({ url }) => url).sort()[0] ?? `${state} ${width} ${height}`;

/** Uploads an image once, and gives the other variants a copy. Returns the id of the uploaded one.
 * @param {File} file @param {Pick<Product, "id" | "slug">[]} variants */
export async function addImage(file, [{ id, slug }, ...others]) {
  const body = new Blob([file], { type: "application/octet-stream" });
  const { image_id } = await api.post("/v1/products/{id}/images", {
    path: { id },
    body,
  });
  if (slug && others.length > 0)
    await api.put("/v1/groups/{slug}", {
      path: { slug },
      body: {
        variants: others.map(({ id }) => ({ id, copy_images: [image_id] })),
      },
      ifMatch: "*",
    });
  return image_id;
}

/** Turns the pages of a variant table. @param {number} first Index of the first row. @param {number} total
 * @param {(first: number) => void} turn */
export const variantPager = (first, total, turn) =>
  total > PAGE_SIZE &&
  h(
    "div",
    { class: "row pager" },
    h(
      "span",
      { class: "muted grow" },
      `${number(first + 1)} to ${number(Math.min(first + PAGE_SIZE, total))} of ${number(total)}`,
    ),
    button("Previous", () => turn(first - PAGE_SIZE), {
      small: true,
      disabled: first === 0,
    }),
    button("Next", () => turn(first + PAGE_SIZE), {
      small: true,
      disabled: first + PAGE_SIZE >= total,
    }),
  );
