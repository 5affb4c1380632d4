// Turns the draft into the fields of a request, which contains only what the user has changed.
import { can, Problem } from "../../../lib/api.js";
import { toLocal } from "../../../lib/forms.js";
import { amountIn, integerIn } from "../../../lib/numbers.js";
import { datesIn, hasEnded, isSameSale } from "../sale.js";
import { imageIds, inMarket, MARKET_CELLS, valuesOf } from "./draft.js";
import { isCounted } from "./variants.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */
/** @typedef {Record<string, any>} Fields */
/** @typedef {{ read(): Fields }} Editor */
/** @typedef {{ attributes: Editor, private_attributes: Editor, translations?: Editor }} Editors */
/** @typedef {{ row?: Row, cell: string, message: string }} Mistake Without a row, it is about a field of the product. */
/** @typedef {{ row: Row, after: Fields, patch: Fields }} Entry */
/** @typedef {{ regular_price?: number | null, sale?: Schemas["Sale"] | null, enabled?: boolean }} Prices */
/** @typedef {{ cells: Values, stored?: Prices, origin?: Prices }} PriceRow A row, or its part for one market. */
/** @typedef {ReturnType<typeof toRequest>} Request */

/** Returns the product's fields after the edit and their patch, the same for each variant that remains, and the cells that cannot be read.
 * @param {Draft} draft @param {Editors} editors */
export function toRequest(draft, editors) {
  checkOptions(draft);
  const after = productOf(draft, editors);
  const patch = patchOf(
    draft.stored && { private_attributes: {}, ...draft.stored },
    after,
  );
  // Either form of the description would replace the other one.
  if ("description" in patch || "description_html" in patch) {
    patch.description = after.description;
    patch.description_html = after.description_html ?? null;
  }
  after.translations = { ...draft.stored?.translations };
  for (const [tag, edits] of Object.entries(
    editors.translations?.read() ?? {},
  )) {
    after.translations[tag] = { ...after.translations[tag], ...edits };
    patch.translations = { ...patch.translations, [tag]: edits };
  }

  /** @type {Mistake[]} */
  const mistakes = [];
  const entries = draft.kept.map((row, index) =>
    entryOf(draft, row, index, mistakes),
  );
  checkSaleDates(draft, mistakes);
  for (const { key } of draft.markets) checkSaleDates(draft, mistakes, key);
  // The server would take a new variant with a known SKU for a change of the stored one.
  const skus = new Set();
  for (const { row, after } of entries) {
    if (skus.has(after.sku))
      mistakes.push({ row, cell: "sku", message: "is already in use" });
    skus.add(after.sku);
  }
  return { after, patch, entries, mistakes };
}

/** @param {Draft} draft @param {Editors} editors @returns {Fields} */
function productOf({ fields, stored, usedOptions }, editors) {
  return {
    name: fields.name.trim(),
    slug: optionalIn(fields, "slug") ?? stored?.slug,
    description: fields.description,
    description_html: fields.description_html || undefined,
    status: fields.status,
    categories: categoriesIn(fields),
    seo_title: optionalIn(fields, "seo_title"),
    seo_description: optionalIn(fields, "seo_description"),
    options: usedOptions.map((option) => ({
      name: option.name,
      values: valuesOf(option).map(({ text }) => text),
    })),
    attributes: editors.attributes.read(),
    private_attributes: editors.private_attributes.read(),
  };
}

/** @param {Draft} draft @param {Row} row @param {number} index @param {Mistake[]} mistakes @returns {Entry} */
function entryOf(draft, row, index, mistakes) {
  /** @type {Attempt} */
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
  const { stored, origin, choices, photos } = row;
  const options = draft.usedOptions.flatMap((option) => {
    const value = choices.get(option);
    return value ? [[option.name, value.text]] : [];
  });
  const after = {
    ...variantOf(row, attempt),
    options: Object.fromEntries(options),
    position: draft.isReordered || !stored ? index + 1 : stored.position,
    image_ids: imageIds(photos),
  };
  // Deleting an image takes it from its variants anyway.
  const image_ids = stored?.image_ids.filter(
    (id) => !draft.removedImages.some((image) => image.id === id),
  );
  const patch = patchOf(stored && { ...stored, image_ids }, after);
  // A sale is written as a whole, so that it never mixes with the dates of another one.
  const sale = saleOf(row, attempt);
  if (!isSameSale(sale, stored?.sale)) patch.sale = sale;
  /** @type {Fields} */
  const markets = {};
  for (const market of draft.markets) {
    const own = marketEntryOf(row, market, attempt);
    markets[market.key] = own.after;
    if (Object.keys(own.patch).length > 0)
      patch.markets = { ...patch.markets, [market.key]: own.patch };
  }
  const stock = countOf(row, attempt);
  if (stock) patch.stock = stock;
  if (draft.isCopy && origin) {
    const { description, components, attributes, private_attributes } = origin;
    Object.assign(patch, {
      description,
      components,
      attributes,
      private_attributes,
    });
  }
  return { row, after: { ...after, sale, markets }, patch };
}

/** Returns a row's part for one market, whose cells are named like the shop's own. @param {Row} row @param {string} market
 * @returns {PriceRow} */
const partFor = ({ cells, stored, origin }, market) => ({
  cells: Object.fromEntries(
    MARKET_CELLS.map((kind) => [kind, cells[inMarket(kind, market)]]),
  ),
  stored: stored?.markets?.[market],
  origin: origin?.markets?.[market],
});

/** @param {Row} row @param {import("../../../lib/shop.js").Market} market @param {Attempt} attemptCell */
function marketEntryOf(row, { key, decimals }, attemptCell) {
  /** @type {Attempt} */
  const attempt = (kind, read) => attemptCell(inMarket(kind, key), read);
  const part = partFor(row, key);
  const { cells, stored } = part;
  const after = {
    regular_price:
      optionalIn(cells, "regular_price") &&
      attempt("regular_price", () =>
        amountIn(cells, "regular_price", decimals),
      ),
    enabled: cells.enabled === "true",
  };
  const patch = patchOf({ enabled: true, ...stored }, after);
  // Unless it is told otherwise, the server keeps a new variant out of a market that sells none of the others.
  if (!row.stored && part.origin?.enabled === false)
    patch.enabled = after.enabled;
  const sale = saleOf(part, attempt, decimals);
  if (!isSameSale(sale, stored?.sale)) patch.sale = sale;
  return { after: { ...after, sale }, patch };
}

/** @param {Draft} draft @param {Mistake[]} mistakes @param {string} [market] */
function checkSaleDates(draft, mistakes, market) {
  const cell = inMarket("sale_price", market);
  const withoutPrice = draft.kept.filter(({ cells }) => !cells[cell].trim());
  const hasCommonDates = ["sale_starts_at", "sale_ends_at"].every(
    (kind) => draft.common(inMarket(kind, market)) !== undefined,
  );
  // A date that all variants share is meant for those with a sale price.
  if (hasCommonDates && withoutPrice.length < draft.kept.length) return;
  for (const row of withoutPrice)
    if (hasNewDates(market ? partFor(row, market) : row))
      mistakes.push({
        row,
        cell,
        message: "is needed for a sale with dates",
      });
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
    const lowercase = option.name.toLowerCase();
    if (
      options.findIndex(({ name }) => name.toLowerCase() === lowercase) < index
    )
      return error("name", "is already an option");
    return new Set(texts).size < texts.length || texts.includes("")
      ? error("values", "must all be different, and not empty")
      : [];
  });
  if (errors.length > 0) throw new Problem(422, { errors });
}

/** @typedef {<T>(cell: string, read: () => T) => T | undefined} Attempt Records a mistake instead of throwing it. */

/** Reads a line of text that may be missing. @param {Values} values @param {string} name */
const optionalIn = (values, name) =>
  values[name].replaceAll("\n", " ").trim() || undefined;

/** @param {Row} row @param {Attempt} attempt */
function variantOf({ cells }, attempt) {
  const amount = (/** @type {string} */ cell) =>
    attempt(cell, () => amountIn(cells, cell));
  return {
    sku: cells.sku.trim().normalize(),
    regular_price: amount("regular_price"),
    cost: optionalIn(cells, "cost") && amount("cost"),
    barcode: optionalIn(cells, "barcode"),
    weight_grams:
      optionalIn(cells, "weight_grams") &&
      attempt("weight_grams", () =>
        integerIn(cells, "weight_grams", { min: 1 }),
      ),
    enabled: cells.enabled === "true",
    track_stock: cells.track_stock === "true",
  };
}

/** Without a main category, the first of the further ones takes its place. @param {Values} cells */
function categoriesIn({ category, further_categories }) {
  const keys = [category.trim(), ...further_categories.split("\n")];
  return [...new Set(keys.filter(Boolean))];
}

/** @param {PriceRow} row @param {Attempt} attempt @param {number} [decimals] @returns {Schemas["Sale"] | null} */
function saleOf({ cells, stored, origin }, attempt, decimals) {
  const before = stored?.sale ?? null;
  // The cells of an ended sale are empty, so that is no request to remove it.
  if (!cells.sale_price.trim()) return hasEnded(before) ? before : null;
  return {
    price:
      attempt("sale_price", () => amountIn(cells, "sale_price", decimals)) ?? 0,
    ...attempt("sale_ends_at", () => datesIn(cells, origin?.sale)),
  };
}

/** Tells whether the user has typed a date for the sale. @param {PriceRow} row */
const hasNewDates = ({ cells, origin }) =>
  !["", toLocal(origin?.sale?.starts_at)].includes(cells.sale_starts_at) ||
  !["", toLocal(origin?.sale?.ends_at)].includes(cells.sale_ends_at);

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

/** Compares only the fields that the form has. @param {Fields | undefined} stored @param {Fields} form */
const patchOf = (stored, form) =>
  mergePatch(
    Object.fromEntries(Object.keys(form).map((name) => [name, stored?.[name]])),
    form,
  );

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
