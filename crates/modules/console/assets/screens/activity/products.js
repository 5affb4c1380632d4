// The products in the preview of a bulk change or an undo. Each has one row, and can be left out.
import { api, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { money, number, plural } from "../../lib/format.js";
import { withCode } from "../../lib/forms.js";
import { thumbnail } from "../../lib/thumbnail.js";
import { paged, table } from "../../lib/ui.js";
import { splitMarket } from "../catalog/fields.js";
import { statusBadge } from "../catalog/product.js";
import { describeChange, fieldLabel } from "./changes.js";

/** @typedef {Schemas["PreviewedProduct"] & { product?: Schemas["ProductItem"] }} Row */
/** @typedef {import("../categories/model.js").Tree} Tree */

/** A preview has no more rows. */
const PAGE_SIZE = 50;

/** The products that the user has left out. It announces each `change`. */
export class LeftOut extends EventTarget {
  /** @type {Set<string>} */
  ids = new Set();
  /** @type {Set<string>} Those that the last preview has left out, and not the user. */
  #proposed = new Set();

  /** @param {string[]} ids @param {boolean} isLeftOut */
  set(ids, isLeftOut) {
    for (const id of ids) {
      this.ids[isLeftOut ? "add" : "delete"](id);
      this.#proposed.delete(id);
    }
    this.dispatchEvent(new Event("change"));
  }

  /** Leaves out these products instead of those that were proposed before. @param {string[]} ids */
  propose(ids) {
    for (const id of this.#proposed) this.ids.delete(id);
    this.#proposed = new Set(ids.filter((id) => !this.ids.has(id)));
    for (const id of ids) this.ids.add(id);
  }
}

/** @param {View} view @param {string[]} ids
 * @param {{ operation: Schemas["BulkOperation"], known: Schemas["PreviewedProduct"][], leftOut?: LeftOut, tree: Tree }} options
 *   The rows that are not `known` are previewed when their page is opened. Without `leftOut`, there are no checkboxes. */
export function productList(view, ids, { operation, known, leftOut, tree }) {
  const previewed = new Map(known.map((row) => [row.id, row]));

  /** @param {string[]} wanted @param {AbortSignal} signal */
  async function previewMissing(wanted, signal) {
    const missing = wanted.filter((id) => !previewed.has(id));
    if (missing.length === 0) return;
    const body = { operation, product_ids: missing };
    const preview = await api.post("/v1/actions/preview", { body, signal });
    for (const row of preview.products) previewed.set(row.id, row);
    if (preview.checked < preview.total)
      throw new Problem(503, {
        detail: "These products could not be checked in time.",
      });
  }

  const list = paged(view, {
    async load(cursor, signal) {
      const end = Number(cursor ?? 0) + PAGE_SIZE;
      const wanted = ids.slice(end - PAGE_SIZE, end);
      const query = { id: wanted, limit: PAGE_SIZE };
      const [{ items }] = await Promise.all([
        api.get("/v1/products", { query, signal }),
        previewMissing(wanted, signal),
      ]);
      return {
        items: wanted
          .flatMap((id) => previewed.get(id) ?? [])
          .map((row) => ({
            ...row,
            product: items.find(({ id }) => id === row.id),
          })),
        next_cursor: end < ids.length ? String(end) : null,
      };
    },
    render: ({ items }) => productTable(items, operation, tree, leftOut),
  });
  list.classList.add("scrolling", "previewed");
  return list;
}

/** @param {Row[]} rows @param {Schemas["BulkOperation"]} operation @param {Tree} tree @param {LeftOut} [leftOut] */
function productTable(rows, operation, tree, leftOut) {
  const effects = new Map(
    rows.map((row) => [row, effectsOf(row, operation, tree)]),
  );
  /** @type {Columns<Row>} */
  const columns = [];
  if (leftOut) columns.push(checkboxColumn(rows, leftOut));
  columns.push({ title: "Product", kind: "wide", cell: nameCell });
  if ([...effects.values()].some((lines) => lines.length > 0))
    columns.push({
      title: "Changes",
      kind: "wide",
      cell: (row) => effects.get(row),
    });
  if (rows.some(({ before, after }) => before || after))
    columns.push({
      title: [
        operation.starts_at ? "Price when the sale starts" : "Price",
        operation.market && ` (${operation.market})`,
      ].join(""),
      kind: "number",
      cell: priceCell,
    });
  return table(columns, rows);
}

/** @param {Row[]} rows @param {LeftOut} leftOut @returns {Columns<Row>[number]} */
function checkboxColumn(rows, leftOut) {
  const isIncluded = (/** @type {Row} */ { id }) => !leftOut.ids.has(id);
  /** @param {string} label @param {Row[]} rows */
  function checkbox(label, rows) {
    const box = h("input", { type: "checkbox", "aria-label": label });
    box.onchange = () => {
      leftOut.set(
        rows.map(({ id }) => id),
        !box.checked,
      );
      update();
    };
    return box;
  }
  const all = checkbox("Include this page", rows);
  const boxes = new Map(
    rows.map((row) => [row, checkbox(`Include ${row.name}`, [row])]),
  );
  function update() {
    for (const [row, box] of boxes) box.checked = isIncluded(row);
    all.checked = rows.every(isIncluded);
    all.indeterminate = !all.checked && rows.some(isIncluded);
  }
  update();
  return { title: all, cell: (row) => boxes.get(row) };
}

/** @param {Row} row */
function nameCell({ name, category, product }) {
  if (category) return `${name} (category)`;
  const detail =
    product &&
    (product.variant_count > 1
      ? plural(product.variant_count, "variant")
      : product.variant.sku);
  return h(
    "div",
    { class: "pictured" },
    thumbnail(product?.images[0], 80),
    h(
      "div",
      { class: "variant-name" },
      name || "Deleted product",
      h("small", { class: "muted" }, detail),
    ),
    product && product.status !== "active" && statusBadge(product.status),
  );
}

/** Describes all that the price column does not show. @param {Row} row @param {Schemas["BulkOperation"]} operation @param {Tree} tree
 * @returns {Child[]} */
function effectsOf(row, operation, tree) {
  const { kind, name, before, after, skips } = row;
  const isRepriced = JSON.stringify(before) !== JSON.stringify(after);
  // The dates of a new sale are in the form, but an undo has none.
  const priceFields =
    operation.type === "undo" ? ["regular_price"] : ["regular_price", "sale"];
  const fields = row.fields
    .filter(({ field: path }) => {
      const { field, market } = splitMarket(path);
      const isPrice =
        priceFields.includes(field) && market === operation.market;
      return !(isPrice && isRepriced);
    })
    .map(({ sku, count, ...difference }) => ({
      ...difference,
      sku: count > 1 ? `${sku} and ${number(count - 1)} more` : sku,
    }));
  const lines = skips.map(({ field, sku, detail }) =>
    h(
      "div",
      { class: "toned warn" },
      [field ? `${fieldLabel(field)} is skipped` : "Skipped", sku]
        .filter(Boolean)
        .join(" · "),
      ": ",
      withCode(detail),
    ),
  );
  if (row.raised_price) lines.unshift(raisedLine(row.raised_price));
  if (!kind && lines.length === 0)
    return [h("span", { class: "muted" }, "No change")];
  return [
    kind &&
      kind !== "updated" &&
      describeChange({ kind, name, fields: [] }, tree),
    fields.length > 0 &&
      describeChange({ kind: "updated", name, fields }, tree),
    ...lines,
  ].filter(Boolean);
}

/** @param {Schemas["RaisedPrice"]} raised */
const raisedLine = ({ sku, market, currency, before, after }) =>
  h(
    "div",
    { class: "toned warn" },
    `Rises at once · ${market ? `${sku} in ${market}` : sku}: `,
    `${money(before.decimal, currency)} → `,
    h("strong", {}, money(after.decimal, currency)),
  );

/** @param {Schemas["PriceRange"] | undefined} range */
function rangeText(range) {
  if (!range) return "none";
  const ends = new Set([range.min_decimal, range.max_decimal]);
  return [...ends].map((end) => money(end, range.currency)).join(" – ");
}

/** Shows what customers pay, and the regular price if that says more. @param {Row} row */
function priceCell({ kind, before, after }) {
  if (!before && !after) return undefined;
  const shown = kind === "updated" ? [before, after] : [before ?? after];
  const paid = new Set(shown.map((prices) => rangeText(prices?.price)));
  const regular = new Set(
    shown.map((prices) => rangeText(prices?.regular_price)),
  );
  const [was, is] = paid;
  return [
    is
      ? [h("span", { class: "before" }, was, " → "), h("strong", {}, is)]
      : was,
    [...regular].some((text) => !paid.has(text)) &&
      h("small", { class: "muted" }, `Regular ${[...regular].join(" → ")}`),
  ];
}
