// Shows changes with their values before and after, and those that an action has skipped.
import { h } from "../../lib/dom.js";
import { dateTime, plural, words } from "../../lib/format.js";
import { withCode } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import { shopMoney } from "../../lib/shop.js";
import { stateBadge, table } from "../../lib/ui.js";
import { labelOf, splitMarket, textOf } from "../catalog/fields.js";
import { saleTerms } from "../catalog/sale.js";
import { describeRule } from "../categories/conditions.js";

/** @typedef {Schemas["CatalogChange"]} Change */
/** @typedef {import("../categories/model.js").Tree} Tree */

/** Further fields of a change, and longer values, are folded. */
const MAX_FIELDS = 8;
const MAX_CHARACTERS = 200;

/** @type {Record<string, string>} */
const STOCK_LABELS = {
  "on_hand.default": "Quantity",
  confirmed: "In unshipped orders",
  low_stock: "Low-stock threshold",
};

/** The history writes `attributes.color`, where an import writes `attributes/color`. @param {string} field */
export const fieldLabel = (field) =>
  STOCK_LABELS[field] ??
  labelOf(field.replace(/^on_hand\./, "quantity/").replace(".", "/"));

/** A translation's value is `{ text, html, original }`, with a hash of the original. @param {string} field */
const isTranslation = (field) => field.startsWith("translations.");

/** @param {any} value @param {string} path @param {Tree} tree @returns {string} */
function valueText(value, path, tree) {
  const { field, market } = splitMarket(path);
  // A variant is for sale in a market unless it says otherwise.
  if (market && field === "enabled") value ??= true;
  if (value == null || value.length === 0) return "none";
  if (isTranslation(path)) return value.text;
  switch (field) {
    case "regular_price":
    case "cost":
      return shopMoney(value, market);
    case "sale":
      return saleTerms(value, market);
    case "categories":
    case "parent":
      return [value]
        .flat()
        .map((key) => tree.title(key))
        .join(", ");
    case "restock_expected_at":
      return dateTime(value);
    case "rule":
      return describeRule(value, tree);
    case "featured":
      return plural(value.length, "product");
    case "images":
    case "image_ids": {
      const captions = [...value].flatMap(({ alt }) => (alt ? `“${alt}”` : []));
      return [plural(value.length, "image"), ...captions].join(", ");
    }
    case "options":
      // A product has a list of options, and a variant has one value for each.
      return textOf(Object.values(value), field);
    default:
      return textOf(value, field);
  }
}

/** @param {string} summary @param {Child} content */
const folded = (summary, content) =>
  h("details", {}, h("summary", {}, summary), content);

/** @param {Schemas["FieldDiff"]} difference @param {Tree} tree @returns {Child} */
function beforeAndAfter({ field, before, after }, tree) {
  if (field === "variant") return after ? "Added" : "Deleted";
  const was = valueText(before, field, tree);
  const is = valueText(after, field, tree);
  // A confirmation and its undo change only the hash.
  if (
    was === is &&
    isTranslation(field) &&
    Object(before).html === Object(after).html
  )
    return "Only the “Outdated” mark changed";
  // Images in a new order, for example, read the same.
  if (was === is) return `Changed (${is})`;
  const content = [
    h("span", { class: "before" }, was, " → "),
    h("ins", {}, is),
  ];
  return was.length + is.length > MAX_CHARACTERS
    ? folded("Show both versions", content)
    : content;
}

/** @param {Change} change @param {Tree} tree @returns {Child} */
export function describeChange({ kind, fields, stock = [] }, tree) {
  const isUpdate = kind === "updated";
  const lines = [...(isUpdate ? fields : []), ...stock].map((difference) => [
    h("dt", {}, fieldLabel(difference.field)),
    h(
      "dd",
      {},
      beforeAndAfter(difference, tree),
      difference.sku && h("small", { class: "muted" }, ` · ${difference.sku}`),
    ),
  ]);
  const list = (/** @type {Child} */ content) =>
    h("dl", { class: "field-changes" }, content);
  const further = lines.splice(MAX_FIELDS);
  return [
    !isUpdate &&
      stateBadge(kind, { created: "good", restored: "good", deleted: "bad" }),
    lines.length > 0 && list(lines),
    further.length > 0 &&
      folded(plural(further.length, "more change"), list(further)),
  ];
}

/** @param {Change | Schemas["SkippedChange"]} subject */
function subjectOf({ product_id, name }) {
  if (!product_id) return `${name} (category)`;
  return h(
    "a",
    { href: href(["catalog", product_id]) },
    name || "Deleted product",
  );
}

/** @param {Change[]} changes @param {Tree} tree */
export function changeTable(changes, tree) {
  /** @type {Columns<Change>} */
  const columns = [
    { title: "Item", kind: "wide", cell: subjectOf },
    {
      title: "Changes",
      kind: "wide",
      cell: (change) => describeChange(change, tree),
    },
  ];
  return changes.length > 0 && table(columns, changes);
}

/** @param {Schemas["SkippedChange"][]} skips */
export function skipTable(skips) {
  /** @type {Columns<Schemas["SkippedChange"]>} */
  const columns = [
    {
      title: "Skipped",
      kind: "wide",
      cell: (skip) => [
        subjectOf(skip),
        h(
          "div",
          { class: "muted" },
          [skip.field && fieldLabel(skip.field), skip.sku]
            .filter(Boolean)
            .join(" · "),
        ),
      ],
    },
    { title: "Reason", kind: "wide", cell: ({ detail }) => withCode(detail) },
  ];
  return skips.length > 0 && table(columns, skips);
}

/** @param {Schemas["Action"]["kind"]} kind */
export const kindName = (kind) =>
  kind === "bulk" ? "Bulk change" : words(kind);
