// The report of an import, and the preview of its changes.
import { h } from "../../../lib/dom.js";
import { number, words } from "../../../lib/format.js";
import { badge, facts, notice, stat, table } from "../../../lib/ui.js";
import { labelOf, textOf } from "../fields.js";
import { MAX_SHOWN_CHANGES, MAX_SHOWN_ERRORS } from "./upload.js";

/** @typedef {import("./upload.js").Report} Report */
/** @typedef {Schemas["ShopFileWarning"]} Warning */

export const FORMATS = {
  stanchion: "Stanchion",
  shopify: "Shopify",
  shopify_inventory: "Shopify inventory",
  woocommerce: "WooCommerce",
};
const IMAGE_STATES = /** @type {const} */ ([
  "present",
  "waiting",
  "failed",
  "removed",
  "kept",
]);

/** @param {Report} report */
export function renderReport(report) {
  const { created, updated, unchanged, failed, changes } = report;
  // The server counts a variant as unchanged if only its stock changes.
  const counts = Object.entries({
    New: created,
    Changed: updated,
    [report.stock?.applied ? "Same details" : "Unchanged"]: unchanged,
    Rejected: failed,
  });
  /** @type {Columns<Schemas["BadLine"]>} */
  const columns = [
    { title: "Row", cell: ({ line }) => number(line) },
    {
      title: "Problem",
      kind: "wide",
      cell: ({ reason }) => describe(reason),
    },
  ];
  return [
    h(
      "div",
      { class: "columns narrow" },
      counts.map(([label, count]) => stat(label, number(count))),
    ),
    report.errors.length > 0 && table(columns, report.errors),
    failed > MAX_SHOWN_ERRORS &&
      h(
        "p",
        { class: "muted" },
        `These are the first ${MAX_SHOWN_ERRORS} errors.`,
      ),
    report.missing && renderMissing(report.missing),
    report.warnings.length > 0 && renderWarnings(report.warnings),
    changes.length > 0 && renderChanges(changes),
    changes.length === MAX_SHOWN_CHANGES &&
      h(
        "p",
        { class: "muted" },
        `The preview shows at most ${MAX_SHOWN_CHANGES} variants.`,
      ),
    report.file && renderFindings(report.file, report),
  ];
}

/** @param {Schemas["ProductChange"][]} changes */
function renderChanges(changes) {
  /** @type {Columns<Schemas["ProductChange"]>} */
  const columns = [
    {
      title: "Product",
      cell: ({ name, sku, is_new, fields }) =>
        h(
          "div",
          { class: "variant-name" },
          h("span", { class: "truncate", title: name }, name),
          h(
            "small",
            { class: "muted truncate" },
            is_new && [badge("New", "good"), " "],
            fields.some(
              (change) => change.field === "sku" && change.new === null,
            ) && [badge("Deleted", "bad"), " "],
            sku,
          ),
        ),
    },
    {
      title: "Changes",
      kind: "wide",
      cell: ({ fields, is_new }) =>
        h(
          "dl",
          { class: "field-changes" },
          fields.map((change) => [
            h("dt", {}, labelOf(change.field)),
            h(
              "dd",
              {},
              !is_new &&
                h(
                  "span",
                  { class: "before" },
                  textOf(change.old, change.field),
                  " → ",
                ),
              h("ins", {}, textOf(change.new, change.field)),
            ),
          ]),
        ),
    },
  ];
  return h("div", { class: "scrolling" }, table(columns, changes));
}

/** @param {Schemas["ShopFileReport"]} file @param {Report} report */
function renderFindings(
  { format, products, ignored_columns, private_columns, first_rows },
  { stock, images },
) {
  return [
    facts({
      Format: format === "stanchion" ? undefined : FORMATS[format],
      Products:
        format === "shopify_inventory" || format === "stanchion"
          ? undefined
          : number(products),
      Quantities:
        stock &&
        (stock.applied > 0
          ? `${number(stock.applied)} applied, ${number(stock.skipped)} skipped`
          : "Your stock stays as it is"),
      Images:
        images &&
        IMAGE_STATES.map((state) => `${number(images[state])} ${state}`).join(
          ", ",
        ),
      "Files start at rows":
        first_rows.length > 1 ? first_rows.join(", ") : undefined,
      "Hidden from shoppers": private_columns.join(", ") || undefined,
      "Ignored columns": ignored_columns.join(", ") || undefined,
    }),
  ];
}

/** @param {Schemas["ImportMissing"]} missing */
function renderMissing({ products, variants, items, withdrawn, failure }) {
  const problem = failure && `Missing products: ${failure}.`;
  if (problem && items.length === 0) return notice("warn", problem);
  if (items.length === 0) return notice("good", "No product is missing.");
  /** @type {Columns<Schemas["ImportMissingItem"]>} */
  const columns = [
    { title: "Missing product", cell: ({ slug }) => slug },
    { title: "Variant", cell: ({ sku }) => sku ?? "All" },
  ];
  const outcome = withdrawn
    ? "This import takes them off sale."
    : "They stay on sale.";
  return [
    ...(problem ? [notice("warn", problem)] : []),
    notice(
      "warn",
      `Missing products: ${number(products)}. Missing variants of other products: ${number(variants)}. ${outcome}`,
    ),
    h("div", { class: "scrolling" }, table(columns, items)),
  ];
}

/** @param {Warning[]} warnings */
function renderWarnings(warnings) {
  /** @type {Columns<Warning>} */
  const columns = [
    { title: "Warning", kind: "wide", cell: ({ message }) => message },
    { title: "Count", cell: ({ count }) => number(count) },
    {
      title: "Example",
      kind: "wide",
      cell: ({ line, example }) => `Row ${line}${example && `: ${example}`}`,
    },
  ];
  return table(columns, warnings);
}

/** @param {Schemas["ImportReason"]} reason */
function describe(reason) {
  if (typeof reason === "string") return words(reason);
  if ("invalid" in reason)
    return reason.invalid
      .map(({ pointer, message }) =>
        pointer === "/version"
          ? "This product has changed since the export. Export it again."
          : `${pointer.slice(1)}: ${message}`,
      )
      .join("; ");
  return "not_a_product" in reason ? reason.not_a_product : "Duplicate SKU";
}
