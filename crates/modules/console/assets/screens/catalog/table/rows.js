// Loads and shows one page of the table.
import { api, can, Problem } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { number } from "../../../lib/format.js";
import { mapParallel } from "../../../lib/parallel.js";
import { href } from "../../../lib/router.js";
import { table } from "../../../lib/ui.js";
import { thumbnail } from "../../../lib/thumbnail.js";
import { describeSale, saleState } from "../sale.js";
import { COLUMNS } from "./edits.js";
import { variantName } from "./parts.js";

/** @typedef {{ product: Schemas["Product"], stock?: Result<"get", "/v1/stock/{sku}"> }} Row */
/** @typedef {import("./edits.js").Edits} Edits */

/** Adds the stock to products. A row whose stock cannot be read keeps its prices.
 * @param {Schemas["Product"][]} products @param {AbortSignal} signal @returns {Promise<Row[]>} */
export const withStock = (products, signal) =>
  mapParallel(products, async (product) => {
    if (!can("stock:read") || !product.track_stock) return { product };
    const stock = await api
      .get("/v1/stock/{sku}", { path: { sku: product.sku }, signal })
      .catch((error) =>
        error instanceof Problem ? undefined : Promise.reject(error),
      );
    return { product, stock };
  });

/** @param {Row[]} rows
 * @param {{ tree: import("../../categories/model.js").Tree, edits: Edits, selection: import("./selection.js").Selection }} state */
export function renderRows(rows, { tree, edits, selection }) {
  const boxes = selection.checkboxes(rows.map(({ product }) => product));
  /** @param {"regular_price" | "sale"} column @returns {Columns<Row>[number]} */
  const priceColumn = (column) => ({
    title: COLUMNS[column],
    kind: "number",
    cell: ({ product }) => [
      h(
        "label",
        { class: "money" },
        h("small", { class: "muted" }, product.price.currency),
        edits.cell({ product, location: "", units: 0, at: Date.now() }, column),
      ),
      column === "sale" &&
        product.sale &&
        h(
          "small",
          { class: "muted sale-state", title: describeSale(product) },
          saleState(product.sale, product.regular_price),
        ),
    ],
  });
  /** @type {Columns<Row>} */
  const columns = [
    { title: "", cell: ({ product }) => boxes.of(product) },
    { title: "Product", cell: ({ product }) => productCell(product) },
    {
      title: "Category",
      cell: ({ product }) =>
        h("div", { class: "muted truncate" }, tree.title(product.category)),
    },
    priceColumn("regular_price"),
    priceColumn("sale"),
  ];
  if (can("stock:read"))
    columns.push({
      title: COLUMNS.units,
      kind: "number",
      cell: (row) => stockCell(row, edits),
    });
  const element = h("div", { class: "sheet" }, table(columns, rows));
  element.querySelector("th")?.replaceChildren(boxes.all);
  return element;
}

/** @param {Schemas["Product"]} product */
const productCell = (product) =>
  h(
    "div",
    { class: "pictured" },
    thumbnail(product.images[0], 80),
    variantName(
      product,
      h("a", { href: href(["catalog", product.id]) }, product.name),
    ),
  );

/** Units can be edited if they are at one sellable location. @param {Row} row @param {Edits} edits */
function stockCell({ product, stock }, edits) {
  if (!stock)
    return h(
      "span",
      { class: "muted" },
      product.track_stock ? "Unknown" : "Not tracked",
    );
  const link = (/** @type {string} */ text) =>
    h("a", { href: href(["inventory", "stock", product.sku]) }, text);
  if (stock.components?.length)
    return link(`Bundle, ${number(stock.available)} available`);
  const places = stock.locations.filter(({ sellable }) => sellable);
  if (places.length > 1)
    return link(`${number(stock.on_hand)} in ${places.length} locations`);
  if (!can("stock:write")) return number(stock.on_hand);
  const location = places[0]?.location ?? "default";
  return edits.cell(
    { product, location, units: stock.on_hand, at: Date.now() },
    "units",
  );
}
