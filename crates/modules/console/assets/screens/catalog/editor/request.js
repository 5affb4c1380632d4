// Turns the draft into the body of `PUT /v1/groups/{slug}`, which contains only what the user has changed.
import { can, Problem } from "../../../lib/api.js";
import { amountIn, integerIn } from "../../../lib/numbers.js";
import { shop } from "../../../lib/shop.js";
import { datesIn, hasEnded, isSameSale, toLocal } from "../sale.js";
import { valuesOf } from "./draft.js";
import { inheritedImages } from "./media.js";
import { isCounted } from "./variants.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */
/** @typedef {Record<string, any>} Fields */
/** @typedef {Record<"attributes" | "private_attributes", ReturnType<typeof import("./attributes.js").attributeEditor>>} Editors */
/** @typedef {{ row: Row, cell: string, message: string }} Mistake */
/** @typedef {{ row: Row, after: Fields, variant: Schemas["VariantInput"] & { product: Fields } }} Entry */

/** Fields that the server does not accept for all variants at once. */
const NOT_SHARED = ["sku", "barcode", "position", "components"];
/** Fields that variants can have in common by chance. */
const OF_VARIANT = [
  "regular_price",
  "sale",
  "cost",
  "weight_grams",
  "status",
  "options",
  "attributes",
  "private_attributes",
];

/** Returns an entry for each variant that remains, the fields that change in all of them, and the cells that cannot be read.
 * @param {Draft} draft @param {Editors} editors */
export function toRequest(draft, editors) {
  checkOptions(draft);
  /** @type {Mistake[]} */
  const mistakes = [];
  const hasSalePrice = draft.kept.some(({ cells }) => cells.sale_price.trim());
  const hasCommonDates = ["sale_starts_at", "sale_ends_at"].every(
    (cell) => draft.common(cell) !== undefined,
  );
  const imagesFor = inheritedImages(draft);
  /** @type {Entry[]} */
  const entries = draft.kept.map((row, index) => {
    /** @type {<T>(cell: string, read: () => T) => T | undefined} */
    const attempt = (cell, read) => {
      try {
        return read();
      } catch (error) {
        if (!(error instanceof Problem)) throw error;
        return void mistakes.push({
          row,
          cell,
          message: error.errors[0].message,
        });
      }
    };
    const before = row.stored?.product;
    const position = draft.isReordered || !before ? index + 1 : before.position;
    const after = {
      ...fieldsOf(row, attempt),
      ...attributesOf(draft, row, editors),
      position,
    };
    const product = mergePatch(
      before ? storedFields(before, after) : {},
      after,
    );
    // A sale is written as a whole, so that it never mixes with the dates of another one.
    const sale = saleOf(row, attempt);
    if (!isSameSale(sale, before?.sale)) product.sale = sale;
    // A date that all variants share is meant for those with a sale price.
    const needsSalePrice = !hasSalePrice || !hasCommonDates;
    if (needsSalePrice && !row.cells.sale_price.trim() && hasNewDates(row))
      mistakes.push({
        row,
        cell: "sale_price",
        message: "is needed for a sale with dates",
      });
    // The server refuses the amounts if the shop has got another currency since the form was opened.
    if (!before) product.currency = shop.currency;
    // Either form of the description would replace the other one.
    if ("description" in product || "description_html" in product)
      Object.assign(product, {
        description: after.description,
        description_html: after.description_html ?? null,
      });
    if (draft.isCopy && row.origin?.components)
      product.components = row.origin.components;
    const variant = {
      id: before?.id,
      product,
      stock: countOf(row, attempt),
      copy_images: before ? undefined : imagesFor(row),
    };
    return { row, after: { ...after, sale }, variant };
  });
  return { entries, shared: extractShared(entries), mistakes };
}

/** @param {Draft} draft */
function checkOptions({ options }) {
  const errors = options.flatMap((option, index) => {
    const error = (
      /** @type {string} */ field,
      /** @type {string} */ message,
    ) => [{ pointer: `/option/${index}/${field}`, message }];
    const texts = valuesOf(option).map(({ text }) => text);
    if (texts.length === 0)
      return option.name ? error("values", "needs at least one value") : [];
    if (!option.name) return error("name", "must not be empty");
    if (option.name.includes(":"))
      return error("name", "must not contain a colon");
    if (options.findIndex(({ name }) => name === option.name) < index)
      return error("name", "is already an option");
    return new Set(texts).size < texts.length || texts.includes("")
      ? error("values", "must all be different, and not empty")
      : [];
  });
  if (errors.length > 0) throw new Problem(422, { errors });
}

/** @typedef {<T>(cell: string, read: () => T) => T | undefined} Attempt Records a mistake instead of throwing it. */

/** @param {Row} row @param {Attempt} attempt */
function fieldsOf({ cells }, attempt) {
  const optional = (/** @type {string} */ cell) =>
    cells[cell].replaceAll("\n", " ").trim() || undefined;
  const amount = (/** @type {string} */ cell) =>
    attempt(cell, () => amountIn(cells, cell));
  return {
    name: cells.name.trim(),
    description: cells.description,
    description_html: cells.description_html || undefined,
    sku: cells.sku.trim(),
    regular_price: amount("regular_price"),
    cost: optional("cost") && amount("cost"),
    barcode: optional("barcode"),
    weight_grams:
      optional("weight_grams") &&
      attempt("weight_grams", () =>
        integerIn(cells, "weight_grams", { min: 1 }),
      ),
    status: cells.status,
    track_stock: cells.track_stock === "true",
    category: cells.category.trim(),
    collections: cells.collections ? cells.collections.split("\n") : undefined,
    seo_title: optional("seo_title"),
    seo_description: optional("seo_description"),
  };
}

/** @param {Row} row @param {Attempt} attempt @returns {Schemas["Sale"] | null} */
function saleOf({ cells, stored, origin }, attempt) {
  const before = stored?.product.sale ?? null;
  // The cells of an ended sale are empty, so that is no request to remove it.
  if (!cells.sale_price.trim()) return hasEnded(before) ? before : null;
  return {
    price: attempt("sale_price", () => amountIn(cells, "sale_price")) ?? 0,
    ...attempt("sale_ends_at", () => datesIn(cells, origin?.sale)),
  };
}

/** Tells whether the user has typed a date for the sale. @param {Row} row */
const hasNewDates = ({ cells, origin }) =>
  !["", toLocal(origin?.sale?.starts_at)].includes(cells.sale_starts_at) ||
  !["", toLocal(origin?.sale?.ends_at)].includes(cells.sale_ends_at);

/** @param {Draft} draft @param {Row} row @param {Editors} editors */
function attributesOf(draft, { origin, stored, choices }, editors) {
  const chosen = draft.usedOptions.flatMap((option) => {
    const value = choices.get(option);
    return value
      ? [/** @type {const} */ ([option.name, typed(option, value)])]
      : [];
  });
  const options = chosen.map(([name]) => name);
  const isSibling = !stored && !draft.isCopy;
  const isSame =
    origin?.options?.toSorted().join() === options.toSorted().join();
  const others = editors.attributes.apply(
    origin ? withoutOptions(origin) : {},
    { isSibling, options },
  );
  return {
    options: isSame
      ? origin?.options
      : options.length > 0
        ? options
        : undefined,
    attributes: { ...others, ...Object.fromEntries(chosen) },
    private_attributes: editors.private_attributes.apply(
      origin?.private_attributes ?? {},
      { isSibling, options: [] },
    ),
  };
}

/** An unchanged value keeps its type, and a new shoe size is a number if the others are.
 * @param {import("./draft.js").Option} option @param {import("./draft.js").Value} value */
function typed({ values }, { text, stored }) {
  if (stored !== undefined && String(stored) === text) return stored;
  const isNumeric = values.some((it) => typeof it.stored === "number");
  return isNumeric && /^\d/.test(text) && String(Number(text)) === text
    ? Number(text)
    : text;
}

/** @param {Schemas["Product"]} product */
export const withoutOptions = ({ attributes, options }) =>
  Object.fromEntries(
    Object.entries(attributes).filter(([name]) => !options?.includes(name)),
  );

/** Returns the stored values of the fields that the form has. @param {Fields} product @param {Fields} form */
const storedFields = (product, form) => ({
  ...Object.fromEntries(Object.keys(form).map((name) => [name, product[name]])),
  private_attributes: product.private_attributes ?? {},
});

/** An edited quantity becomes a count, which the server refuses if the stock has changed since it was read.
 * @param {Row} row @param {Attempt} attempt */
function countOf(row, attempt) {
  if (!can("stock:write") || !isCounted(row)) return undefined;
  const counts = Object.entries(row.cells).flatMap(([cell, text]) => {
    const [kind, location] = cell.split("/");
    const expected = row.expected[location] ?? 0;
    if (kind !== "quantity" || !text.trim() || text === String(expected))
      return [];
    return [
      {
        location,
        expected,
        on_hand: attempt(cell, () => integerIn(row.cells, cell)) ?? 0,
      },
    ];
  });
  if (counts.length > 1)
    attempt(`quantity/${counts[1].location}`, () => {
      const message = `was also changed at the location ${counts[0].location}. Save one location at a time.`;
      throw new Problem(422, { errors: [{ pointer: "", message }] });
    });
  return counts.at(0);
}

/** Moves the changes that all variants have into one patch, so that a long description is sent once. @param {Entry[]} entries */
function extractShared(entries) {
  const patches = entries.map(({ variant }) => variant.product);
  const isCommon = (/** @type {string} */ name) => {
    const first = JSON.stringify(patches[0][name]);
    return patches.every((patch) => JSON.stringify(patch[name]) === first);
  };
  const isShared = (/** @type {string} */ name) =>
    name.startsWith("description")
      ? isCommon("description") && isCommon("description_html")
      : !NOT_SHARED.includes(name) && isCommon(name);
  /** @type {Fields} */
  const shared = Object.fromEntries(
    Object.entries(patches[0]).filter(([name]) => isShared(name)),
  );
  for (const patch of patches)
    for (const name of Object.keys(shared)) delete patch[name];
  return shared;
}

/** Gives the changes that belong to single variants back to them, so that they do not reach a variant that someone else has added.
 * @param {ReturnType<typeof toRequest>} request */
export function unshare({ shared, entries }) {
  for (const name of OF_VARIANT.filter((name) => name in shared)) {
    for (const { variant } of entries) variant.product[name] = shared[name];
    delete shared[name];
  }
}

/** Returns the JSON Merge Patch (RFC 7396) from one object to another. @param {Fields} before @param {Fields} after @returns {Fields} */
function mergePatch(before, after) {
  const isObject = (/** @type {unknown} */ value) =>
    value instanceof Object &&
    !Array.isArray(value) &&
    !(value instanceof Number);
  // An attribute can be named like a property of every object, such as "constructor".
  [before, after] = [before, after].map((it) => ({ __proto__: null, ...it }));
  const changes = Object.keys({ ...before, ...after }).flatMap((key) => {
    if (!isObject(before[key]))
      return JSON.stringify(before[key]) === JSON.stringify(after[key])
        ? []
        : [[key, after[key] ?? null]];
    const patch = mergePatch(before[key], after[key]);
    return Object.keys(patch).length > 0 ? [[key, patch]] : [];
  });
  return Object.fromEntries(changes);
}
