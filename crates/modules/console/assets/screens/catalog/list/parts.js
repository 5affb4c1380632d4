// Parts that the list and its dialogs share.
import { Problem } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { explain, table } from "../../../lib/ui.js";
import { variantName } from "../product.js";

/** @typedef {Omit<import("./writes.js").Change, "fields">} Subject */
/** @typedef {Subject & { reason: string }} Failure */

/** Shows the name of a product above the options and the SKU of its variant. @param {Subject} subject */
const nameOf = ({ product, variant }) =>
  h(
    "div",
    { class: "variant-name" },
    h("span", { class: "truncate", title: product.name }, product.name),
    h(
      "small",
      { class: "muted truncate" },
      [...new Set([variantName(product, variant), variant.sku])].join(" · "),
    ),
  );

/** Explains why a change was refused. @param {unknown} error */
export const reasonOf = (error) =>
  error instanceof Problem && error.errors.length > 0
    ? error.errors
        .map(
          ({ pointer, message }) =>
            `The ${pointer.replace(/^\/(variants\/\d+\/|operation\/)?/, "").replaceAll(/[/_]/g, " ")} ${message}.`,
        )
        .join(" ")
    : explain(error);

/** @param {Failure[]} failures */
export function failureTable(failures) {
  /** @type {Columns<Failure>} */
  const columns = [
    { title: "Not saved", cell: nameOf },
    { title: "Reason", kind: "wide", cell: ({ reason }) => reason },
  ];
  return h("div", { class: "scrolling" }, table(columns, failures));
}
