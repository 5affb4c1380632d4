// Parts that the table and its dialogs share.
import { Problem } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { explain, stateBadge, table } from "../../../lib/ui.js";

/** @typedef {Schemas["Product"]} Product */
/** @typedef {{ product: Product, reason: string }} Failure */

/** Returns "M / Blue". @param {Product} product */
export const optionsOf = ({ options = [], attributes }) =>
  options.map((name) => attributes[name]).join(" / ");

/** Shows the name of a variant above its options and SKU. @param {Product} product @param {Child} [name] */
export const variantName = (product, name = product.name) =>
  h(
    "div",
    { class: "variant-name" },
    h("span", { class: "truncate", title: product.name }, name),
    h(
      "small",
      { class: "muted truncate" },
      [optionsOf(product), product.sku].filter(Boolean).join(" · "),
    ),
  );

/** Explains why one row could not be written. @param {unknown} error */
export const reasonOf = (error) =>
  error instanceof Problem && error.errors.length > 0
    ? error.errors
        .map(
          ({ pointer, message }) =>
            `The ${pointer.slice(1).replaceAll(/[/_]/g, " ")} ${message}.`,
        )
        .join(" ")
    : explain(error);

/** @param {Failure[]} failures */
export function failureTable(failures) {
  /** @type {Columns<Failure>} */
  const columns = [
    { title: "Not saved", cell: ({ product }) => variantName(product) },
    { title: "Reason", kind: "wide", cell: ({ reason }) => reason },
  ];
  return h("div", { class: "scrolling" }, table(columns, failures));
}

/** @param {Schemas["Status"]} status */
export const statusBadge = (status) =>
  stateBadge(status, { active: "good", draft: "warn" });
