// One page of the list: a row for each product, and below it the variants that are unfolded.
import { can } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { number, plural } from "../../../lib/format.js";
import { href } from "../../../lib/router.js";
import { thumbnail } from "../../../lib/thumbnail.js";
import { badge, button, table } from "../../../lib/ui.js";
import { lastVisit } from "../frame.js";
import { priceRange, statusBadge, unitsOf, variantName } from "../product.js";
import {
  describeSale,
  explainNoReduction,
  isNoReduction,
  saleState,
  unlessEnded,
} from "../sale.js";
import { COLUMNS } from "./edits.js";

/** @typedef {import("../product.js").Item} Item */
/** @typedef {import("../product.js").Variant} Variant */
/** @typedef {import("./edits.js").Edits} Edits */
/** @typedef {{ id: string, product: Item, variants: Variant[], isNested?: boolean }} Row A row with one variant can be edited. */

/** @param {Item[]} products
 * @param {{ tree: import("../../categories/model.js").Tree, edits: Edits, selection: import("./selection.js").Selection }} state */
export function renderRows(products, { tree, edits, selection }) {
  const element = h("div", { class: "sheet" });
  const { unfolded } = lastVisit;
  const boxes = can("catalog:write") && selection.checkboxes(products);
  const foldable = products.filter(
    ({ variants }) => (variants?.length ?? 0) > 1,
  );

  /** @param {string} label @param {Item[]} products */
  function foldButton(label, products) {
    const isOpen = products.every(({ id }) => unfolded.has(id));
    function toggle() {
      for (const { id } of products) unfolded[isOpen ? "delete" : "add"](id);
      draw();
    }
    const control = button(label, toggle, {
      kind: "quiet",
      small: true,
      icon: isOpen ? "down" : "right",
    });
    control.ariaExpanded = String(isOpen);
    return control;
  }

  /** @param {Row} row */
  function nameCell({ product, variants, isNested }) {
    const { id, name, images, status, variant_count } = product;
    const [variant = product.variant] = variants;
    const isDisabled =
      variants.length > 0 && variants.every(({ enabled }) => !enabled);
    const isFoldable = !isNested && variants.length > 1;
    const title = isNested
      ? variantName(product, variant)
      : h("a", { href: href(["catalog", id]) }, name);
    const detail =
      variants.length === 0 && variant_count > 1
        ? plural(variant_count, "variant")
        : variant.sku;
    return h(
      "div",
      { class: isNested ? "pictured nested" : "pictured" },
      !isNested && thumbnail(images[0], 80),
      h(
        "div",
        { class: "variant-name grow" },
        h("span", { class: "truncate", title: name }, title),
        isFoldable
          ? foldButton(plural(variants.length, "variant"), [product])
          : h("small", { class: "muted truncate" }, detail),
      ),
      isDisabled && badge("Not for sale"),
      boxes && !isNested && statusBadge(status),
    );
  }

  /** @param {Item} product @returns {Row[]} */
  function rowsOf(product) {
    const variants = product.variants ?? [];
    const nested =
      variants.length > 1 && unfolded.has(product.id) ? variants : [];
    return [
      { id: product.id, product, variants },
      ...nested.map((variant) => ({
        id: variant.id,
        product,
        variants: [variant],
        isNested: true,
      })),
    ];
  }

  function draw() {
    /** @type {Columns<Row>} */
    const columns = [
      {
        title: "",
        cell: ({ product, isNested }) =>
          boxes && !isNested && boxes.of(product),
      },
      {
        title: [
          "Product ",
          foldable.length > 0 && foldButton("All variants", foldable),
        ],
        cell: nameCell,
      },
      {
        title: "Category",
        cell: ({ product, isNested }) =>
          !isNested &&
          h(
            "div",
            { class: "muted truncate" },
            tree.mainTitle(product.categories),
          ),
      },
      ...(boxes ? editableColumns(edits) : [PRICE]),
    ];
    const rows = products.flatMap(rowsOf);
    const content = h("div", {}, table(columns, rows));
    if (boxes) content.querySelector("th")?.replaceChildren(boxes.all);
    content.querySelectorAll("tbody tr").forEach((line, index) => {
      const { id, variants } = rows[index];
      if (variants.length > 1)
        line.className = unfolded.has(id) ? "unfolded" : "folded";
    });
    return fill(element, content);
  }
  return draw();
}

/** @type {Columns<Row>[number]} */
const PRICE = {
  title: "Price",
  kind: "number",
  cell: ({ product: { price_range } }) =>
    priceRange([price_range.min, price_range.max]),
};

/** @param {Edits} edits */
function editableColumns(edits) {
  /** @type {Columns<Row>} */
  const columns = [
    {
      title: COLUMNS.regular_price,
      kind: "number",
      cell: (row) => priceCell(row, edits, "regular_price"),
    },
    {
      title: COLUMNS.sale,
      kind: "number",
      cell: (row) => priceCell(row, edits, "sale"),
    },
  ];
  if (can("stock:read"))
    columns.push({
      title: COLUMNS.units,
      kind: "number",
      cell: (row) => stockCell(row, edits),
    });
  return columns;
}

/** @param {string} text */
const total = (text) => h("span", { class: "total" }, text);

/** @param {Row} row @param {Edits} edits @param {"regular_price" | "sale"} column */
function priceCell({ product, variants }, edits, column) {
  const warning = column === "sale" && reductionWarning(variants);
  if (variants.length > 1) {
    const amounts = variants.flatMap(({ regular_price, sale }) =>
      column === "sale" ? (unlessEnded(sale)?.price ?? []) : regular_price,
    );
    return [total(amounts.length > 0 ? priceRange(amounts) : "–"), warning];
  }
  const [variant] = variants;
  return [
    h(
      "label",
      { class: "money" },
      h("small", { class: "muted" }, variant.price.currency),
      edits.cell(
        { product, variant, location: "", units: 0, at: Date.now() },
        column,
      ),
    ),
    column === "sale" &&
      variant.sale &&
      h(
        "small",
        { class: "muted sale-state", title: describeSale(variant) },
        saleState(variant.sale, variant.regular_price),
      ),
    warning,
  ];
}

/** @param {Variant[]} variants */
function reductionWarning(variants) {
  const affected = variants.filter(isNoReduction);
  return (
    affected.length > 0 &&
    h(
      "div",
      { title: explainNoReduction(affected) },
      badge("No reduction", "warn"),
    )
  );
}

/** Units can be edited if they are at one sellable location. @param {Row} row @param {Edits} edits */
function stockCell({ product, variants }, edits) {
  const tracked = variants.filter(({ track_stock }) => track_stock);
  if (tracked.length === 0) return h("span", { class: "muted" }, "Not tracked");
  const units = unitsOf(tracked);
  if (variants.length > 1) return total(number(units));
  const [variant] = variants;
  const link = (/** @type {string} */ text) =>
    h("a", { href: href(["inventory", "stock", variant.sku]) }, text);
  if (variant.components?.length) return link("Bundle");
  const places = variant.locations ?? [];
  if (places.length > 1)
    return link(`${number(units)} in ${places.length} locations`);
  if (!can("stock:write")) return number(units);
  const location = places[0]?.location ?? "default";
  return edits.cell(
    { product, variant, location, units, at: Date.now() },
    "units",
  );
}
