// The state of the product page, without any element: the product's typed text, its options, its images, and a row for each variant.
import { toLocal } from "../../../lib/forms.js";
import { toMajor } from "../../../lib/numbers.js";
import { shop } from "../../../lib/shop.js";
import { unlessEnded } from "../sale.js";

/** @typedef {import("../product.js").Product} Product */
/** @typedef {import("../product.js").Variant} Variant */
/** @typedef {{ text: string, isRemoved?: boolean }} Value A value of an option, such as "Red". */
/** @typedef {{ name: string, values: Value[] }} Option */
/**
 * @typedef {object} Photo An image of the product, which has no id until it is uploaded.
 * @property {string} [id]
 * @property {string} alt
 * @property {Schemas["Image"]} [image] The stored image that this one is, or that it is copied from.
 * @property {{ name: string, content: Promise<Blob> }} [file] Its content may still be being converted.
 * @property {string} [url] Shows the file.
 */
/**
 * @typedef {object} Row
 * @property {number} key Names its controls.
 * @property {Values} cells The text of each field. The quantity at a location is `quantity/CODE`, and a price in a market is
 *   `regular_price:KEY`.
 * @property {Map<Option, Value>} choices
 * @property {Photo[]} photos
 * @property {Variant} [stored] Missing for a new variant.
 * @property {Variant} [origin] The stored variant that this one is, or that it is modeled on.
 * @property {Record<string, number>} expected Units on hand that were read, by location.
 * @property {boolean} [hasOwnSku] Otherwise the SKU is a proposal.
 * @property {boolean} [isRemoved]
 */

export const MAX_VARIANTS = 2048;
export const MAX_OPTIONS = 8;
/** The cells that a variant has once more for each market. */
export const MARKET_CELLS = [
  "regular_price",
  "sale_price",
  "sale_starts_at",
  "sale_ends_at",
  "enabled",
];

/** Emits `cells` when a text has changed, and `rows` when options, values, images or rows were added, removed or moved. */
export class Draft extends EventTarget {
  /** @type {Option[]} */
  options = [];
  /** @type {Row[]} */
  rows = [];
  /** @type {Photo[]} */
  photos = [];
  /** @type {Schemas["Image"][]} */
  removedImages = [];
  hasMovedPhotos = false;
  /** Whether the variants need new positions. */
  isReordered = false;
  /** The markets that the rows have cells for. */
  markets = shop.markets;
  #keys = 0;

  /** @param {Product | undefined} product @param {{ isCopy?: boolean }} [options] */
  constructor(product, { isCopy = false } = {}) {
    super();
    this.isCopy = isCopy;
    this.stored = isCopy ? undefined : product;
    /** The text of the product's own fields. */
    this.fields = fieldsOf(product ?? { status: "active" });
    if (isCopy)
      Object.assign(this.fields, {
        name: `${product?.name} (copy)`,
        status: "draft",
        slug: "",
      });
    for (const { name, values } of product?.options ?? [])
      this.options.push({ name, values: values.map((text) => ({ text })) });
    for (const image of product?.images ?? [])
      if (!isCopy || image.url)
        this.photos.push({
          id: isCopy ? undefined : image.id,
          image,
          alt: image.alt ?? "",
        });
    for (const variant of product?.variants ?? []) this.#load(variant);
    if (!product) {
      const cells = cellsOf({ enabled: true, track_stock: true });
      this.rows.push({
        key: 0,
        cells,
        choices: new Map(),
        photos: [],
        expected: {},
      });
    }
    this.#propose();
  }

  /** @param {Variant} variant */
  #load(variant) {
    const cells = cellsOf(this.isCopy ? withoutMarketPrices(variant) : variant);
    /** @type {Row} */
    const row = {
      key: ++this.#keys,
      cells,
      choices: new Map(),
      photos: variant.image_ids.flatMap(
        (id) => this.photos.find(({ image }) => image?.id === id) ?? [],
      ),
      origin: variant,
      expected: {},
    };
    for (const option of this.options) {
      const value = option.values.find(
        ({ text }) => text === variant.options[option.name],
      );
      if (value) row.choices.set(option, value);
    }
    this.rows.push(row);
    if (this.isCopy) return void (cells.barcode = "");
    Object.assign(row, { stored: variant, hasOwnSku: true });
    for (const { location, on_hand } of variant.locations ?? []) {
      row.expected[location] = on_hand;
      cells[`quantity/${location}`] = String(on_hand);
    }
  }

  /** The rows that remain after saving. */
  get kept() {
    return this.rows.filter(({ isRemoved }) => !isRemoved);
  }

  /** The options that have a value. */
  get usedOptions() {
    return this.options.filter((option) => valuesOf(option).length > 0);
  }

  /** Returns the text of a product's field, or the text that all variants have in a cell; `undefined` if they differ.
   * @param {string} cell */
  common(cell) {
    if (cell in this.fields) return this.fields[cell];
    const texts = new Set(this.kept.map(({ cells }) => cells[cell] ?? ""));
    return texts.size === 1 ? [...texts][0] : undefined;
  }

  /** @param {string} cell @param {string} text @param {Row[]} [rows] */
  set(cell, text, rows = this.rows) {
    if (cell in this.fields) this.fields[cell] = text;
    else for (const row of rows) setCell(row, cell, text);
    this.changed("cells");
  }

  /** @param {Photo} photo @param {number} index */
  movePhoto(photo, index) {
    this.photos = this.photos
      .filter((other) => other !== photo)
      .toSpliced(index, 0, photo);
    this.hasMovedPhotos = true;
    this.changed("rows");
  }

  /** @param {Photo} photo */
  removePhoto(photo) {
    this.photos = this.photos.filter((other) => other !== photo);
    if (photo.id && photo.image) this.removedImages.push(photo.image);
    for (const row of this.rows)
      row.photos = row.photos.filter((other) => other !== photo);
    this.changed("rows");
  }

  /** Finds the images of a value that a new variant has, such as those of exactly the red variants. @param {Row["choices"]} choices */
  #photosFor(choices) {
    if (this.photos.length === 0) return [];
    const { kept } = this;
    /** @param {Photo} photo @param {Option} option @param {Value} value */
    const shows = (photo, option, value) =>
      kept.every(
        (row) =>
          row.photos.includes(photo) === (row.choices.get(option) === value),
      ) && kept.some((row) => row.photos.includes(photo));
    return this.photos.filter((photo) =>
      [...choices].some(([option, value]) => shows(photo, option, value)),
    );
  }

  /** @param {"cells" | "rows"} what */
  changed(what) {
    this.#propose();
    if (what === "rows") this.dispatchEvent(new Event("rows"));
    this.dispatchEvent(new Event("cells"));
  }

  /** Returns "S / Red". @param {Row} row */
  label = (row) => this.#texts(row).join(" / ") || row.cells.sku;

  /** @param {Row} row */
  #texts = (row) =>
    this.options.flatMap((option) => row.choices.get(option)?.text ?? []);

  /** Identifies the values that a row has for some options. @param {Row["choices"]} choices */
  #combination = (choices, options = this.usedOptions) =>
    options
      .map((option) =>
        option.values.findIndex((value) => value === choices.get(option)),
      )
      .join();

  /** Adds a variant with this value for each combination of the other options. Returns `false` if these would be too many.
   * @param {Option} option @param {string} text */
  addValue(option, text) {
    const known = option.values.find(
      (value) => value.text.toLowerCase() === text.toLowerCase(),
    );
    if (known && !known.isRemoved) return true;
    const value = known ?? { text };
    const others = this.usedOptions.filter((it) => it !== option);
    const models = new Map(
      this.kept.map((row) => [this.#combination(row.choices, others), row]),
    );
    const isFirst = valuesOf(option).length === 0;
    if (!isFirst && this.kept.length + models.size > MAX_VARIANTS) return false;
    if (!known) option.values.push(value);
    value.isRemoved = false;
    for (const model of isFirst ? this.kept : models.values()) {
      if (isFirst) model.choices.set(option, value);
      else this.#add(new Map(model.choices).set(option, value), model);
    }
    this.#sort();
    return true;
  }

  /** A removed variant with these values comes back, with its stock and its images. @param {Row["choices"]} choices @param {Row} model */
  #add(choices, model) {
    const wanted = this.#combination(choices);
    const removed = this.rows.find(
      (row) => row.isRemoved && this.#combination(row.choices) === wanted,
    );
    if (removed) return void (removed.isRemoved = false);
    const shared = Object.entries(model.cells).filter(
      ([cell]) => !cell.startsWith("quantity/"),
    );
    /** @type {Values} */
    const cells = {
      ...Object.fromEntries(shared),
      barcode: "",
      enabled: "true",
    };
    let { origin } = model;
    // Another size of a bundle has other contents. It is sold out until it gets them, or units of its own.
    if (origin?.components) {
      origin = { ...origin, components: undefined };
      cells.track_stock = "true";
    }
    const photos = this.#photosFor(choices);
    this.rows.push({
      key: ++this.#keys,
      cells,
      choices,
      photos,
      origin,
      expected: {},
    });
  }

  /** The number of combinations without a row. */
  get missing() {
    const all = this.usedOptions.reduce(
      (count, option) => count * valuesOf(option).length,
      1,
    );
    const isUsed = (/** @type {Row} */ row) =>
      this.usedOptions.every(
        (it) => row.choices.has(it) && !row.choices.get(it)?.isRemoved,
      );
    return all > MAX_VARIANTS
      ? 0
      : all -
          new Set(
            this.rows
              .filter(isUsed)
              .map((row) => this.#combination(row.choices)),
          ).size;
  }

  addMissing() {
    /** @type {Row["choices"][]} */
    let all = [new Map()];
    for (const option of this.usedOptions)
      all = all.flatMap((choices) =>
        valuesOf(option).map((value) => new Map(choices).set(option, value)),
      );
    const present = new Set(
      this.rows.map((row) => this.#combination(row.choices)),
    );
    const [model] = this.kept;
    for (const choices of all)
      if (!present.has(this.#combination(choices))) this.#add(choices, model);
    this.#sort();
  }

  /** Removes the variants with a value, unless no other variant would remain. @param {Option} option @param {Value} value */
  removeValue(option, value) {
    const affected = this.kept.filter(
      (row) => row.choices.get(option) === value,
    );
    value.isRemoved = true;
    if (affected.length === this.kept.length) {
      for (const other of option.values) other.isRemoved = true;
      for (const row of affected) row.choices.delete(option);
    } else this.#remove(affected);
    this.changed("rows");
  }

  /** Of the variants that only this option tells apart, the first one remains. @param {Option} option */
  removeOption(option) {
    const wasUsed = this.usedOptions.includes(option);
    this.options = this.options.filter((it) => it !== option);
    const firsts = new Set(
      new Map(
        this.kept
          .toReversed()
          .map((row) => [this.#combination(row.choices), row]),
      ).values(),
    );
    if (wasUsed) this.#remove(this.kept.filter((row) => !firsts.has(row)));
    this.changed("rows");
  }

  /** Stored variants stay in the table, so that the user sees what saving deletes. @param {Row[]} rows */
  #remove(rows) {
    for (const row of rows) row.isRemoved = true;
    const dropped = new Set(rows.filter(({ stored }) => !stored));
    this.rows = this.rows.filter((row) => !dropped.has(row));
  }

  /** Tells whether a removed row would be a variant of its own again. @param {Row} row */
  canRestore(row) {
    const own = this.#combination(row.choices);
    const chosen = this.options.filter((option) => row.choices.has(option));
    if (chosen.length !== this.usedOptions.length) return false;
    return (
      row.choices.size === 0 ||
      this.kept.every(({ choices }) => this.#combination(choices) !== own)
    );
  }

  /** @param {Row} row */
  toggle(row) {
    row.isRemoved = !row.isRemoved;
    if (!row.isRemoved)
      for (const value of row.choices.values()) value.isRemoved = false;
    this.changed("rows");
  }

  /** @param {Option} option @param {Value} value */
  moveEarlier(option, value) {
    const previous = valuesOf(option)[valuesOf(option).indexOf(value) - 1];
    option.values.splice(option.values.indexOf(value), 1);
    option.values.splice(option.values.indexOf(previous), 0, value);
    this.#sort();
  }

  #sort() {
    /** @param {Row} row @param {Option} option */
    const place = (row, option) =>
      option.values.findIndex((value) => value === row.choices.get(option));
    this.rows.sort((a, b) =>
      this.options.reduce(
        (order, option) => order || place(a, option) - place(b, option),
        0,
      ),
    );
    this.isReordered = true;
    this.changed("rows");
  }

  /** Makes the proposed SKUs unique. They have only the start of the slug, which other products can share. */
  skuNumber = 1;

  /** The slug, or one like the server will derive from the name. */
  get slug() {
    return (
      this.fields.slug.trim() ||
      this.stored?.slug ||
      slugify(this.fields.name, 80)
    );
  }

  #propose() {
    const stem =
      code(this.slug, 28) + (this.skuNumber > 1 ? `-${this.skuNumber}` : "");
    const taken = new Set(
      this.rows.filter((row) => row.hasOwnSku).map(({ cells }) => cells.sku),
    );
    for (const row of this.kept.filter((row) => !row.hasOwnSku)) {
      const proposal =
        this.#likeSibling(row) ??
        [stem, ...this.#texts(row).map((text) => code(text))]
          .filter(Boolean)
          .join("-");
      const short = [...proposal].slice(0, 58).join("");
      let sku = short;
      for (let n = 2; taken.has(sku) && short; n++) sku = `${short}-${n}`;
      taken.add(sku);
      row.cells.sku = sku;
    }
  }

  /** Follows the shop's own scheme: next to TS01-M-RED, the size L becomes TS01-L-RED. @param {Row} row */
  #likeSibling({ origin, choices }) {
    if (!origin || this.isCopy) return undefined;
    let sku = origin.sku;
    for (const option of this.usedOptions) {
      const before = code(String(origin.options[option.name] ?? ""));
      const after = code(choices.get(option)?.text ?? "");
      if (before === after) continue;
      const last = new RegExp(`^(.*[-_. ])${before}(?=$|[-_. ])`, "iu");
      sku =
        before && last.test(sku)
          ? sku.replace(last, (_, head) => head + after)
          : `${sku}-${after}`;
    }
    return sku;
  }
}

/** The values that were not removed. @param {Option} option */
export const valuesOf = (option) =>
  option.values.filter(({ isRemoved }) => !isRemoved);

/** Turns "Crème Brûlée 2" into "creme-brulee-2". Other scripts keep their letters. @param {string} text @param {number} length */
function slugify(text, length) {
  const plain = text
    .toLowerCase()
    .normalize("NFD")
    .replaceAll(/(?<=[a-z])\p{M}+|['’]/gu, "")
    .replaceAll("ß", "ss")
    .normalize();
  const words = plain.match(/[\p{L}\p{N}][\p{L}\p{N}\p{M}]*/gu) ?? [];
  return [...words.join("-")].slice(0, length).join("").replace(/-$/, "");
}

/** A part of a SKU. @param {string} text */
const code = (text, length = 14) => slugify(text, length).toUpperCase();

/** @param {Row} row @param {string} cell @param {string} text */
export function setCell(row, cell, text) {
  row.cells[cell] = text;
  if (cell === "sku") row.hasOwnSku = text !== "";
}

/** Returns the ids of the images that are uploaded. Equal files share one. @param {Photo[]} photos */
export const imageIds = (photos) => [
  ...new Set(photos.flatMap(({ id }) => id ?? [])),
];

/** Returns the text of each field of a product. @param {Partial<Product>} product @returns {Values} */
export const fieldsOf = (product) => ({
  name: product.name ?? "",
  slug: product.slug ?? "",
  description: product.description ?? "",
  description_html: product.description_html ?? "",
  status: product.status ?? "",
  category: product.categories?.[0] ?? "",
  further_categories: product.categories?.slice(1).join("\n") ?? "",
  seo_title: product.seo_title ?? "",
  seo_description: product.seo_description ?? "",
});

/** Returns the text of each field of a variant. @param {Partial<Variant>} variant @returns {Values} */
export const cellsOf = (variant) => ({
  sku: variant.sku ?? "",
  regular_price: toMajor(variant.regular_price),
  ...saleCells(unlessEnded(variant.sale)),
  cost: toMajor(variant.cost),
  barcode: variant.barcode ?? "",
  weight_grams: String(variant.weight_grams ?? ""),
  enabled: String(variant.enabled),
  track_stock: String(variant.track_stock),
  ...Object.fromEntries(
    shop.markets.flatMap((market) => marketCells(variant, market)),
  ),
});

/** @param {Partial<Variant>} variant @param {import("../../../lib/shop.js").Market} market */
function marketCells(variant, { key, decimals }) {
  const own = variant.markets?.[key];
  return Object.entries({
    regular_price: toMajor(own?.regular_price, decimals),
    ...saleCells(unlessEnded(own?.sale), decimals),
    enabled: String(own?.enabled ?? true),
  }).map(([kind, text]) => [inMarket(kind, key), text]);
}

/** A copy would keep the original's prices abroad, unseen, when it gets a new price in the base currency. It only stays out of the same markets.
 * @param {Variant} variant @returns {Variant} */
const withoutMarketPrices = (variant) => ({
  ...variant,
  markets: Object.fromEntries(
    Object.entries(variant.markets ?? {}).map(([key, own]) => [
      key,
      { ...own, regular_price: undefined, sale: undefined },
    ]),
  ),
});

/** @param {Schemas["Sale"] | null} sale @param {number} [decimals] */
const saleCells = (sale, decimals) => ({
  sale_price: toMajor(sale?.price, decimals),
  sale_starts_at: toLocal(sale?.starts_at),
  sale_ends_at: toLocal(sale?.ends_at),
});

/** Names a market's cell, or the shop's own without a market. @param {string} kind @param {string | undefined} market */
export const inMarket = (kind, market) => (market ? `${kind}:${market}` : kind);

/** @param {string} cell @returns {{ kind: string, market?: string }} */
export function parseCell(cell) {
  const [kind, market] = cell.split("/")[0].split(":");
  return { kind, market };
}

/** Returns "Regular price", or "Regular price (us)". @param {string} cell */
export function cellLabel(cell) {
  const { kind, market } = parseCell(cell);
  const label = LABELS[kind] ?? cell;
  return market ? `${label} (${market})` : label;
}

/** The label of each kind of cell. @type {Values} */
export const LABELS = {
  name: "Name",
  description: "Description",
  description_html: "Formatted description",
  sku: "SKU",
  regular_price: "Regular price",
  sale_price: "Sale price",
  sale_starts_at: "Sale start",
  sale_ends_at: "Sale end",
  cost: "Cost",
  currency: "Currency",
  barcode: "Barcode",
  quantity: "Quantity",
  weight_grams: "Weight in grams",
  status: "Status",
  enabled: "For sale",
  track_stock: "Track quantity",
  category: "Category",
  further_categories: "Also listed in",
  seo_title: "Page title",
  seo_description: "Meta description",
  slug: "URL handle",
};
