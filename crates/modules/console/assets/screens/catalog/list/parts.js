// Parts that the list and its dialogs share.
import { Problem } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { formDialog } from "../../../lib/forms.js";
import { explain, notice, table } from "../../../lib/ui.js";
import { variantName } from "../product.js";

/** @typedef {Omit<import("./writes.js").Change, "fields">} Subject */
/** @typedef {Subject & { reason: string }} Finding */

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

/** Resolves to whether the user means these prices. @param {Finding[]} surprises */
export const confirmPrices = (surprises) =>
  formDialog(
    {
      title: "Check these prices",
      action: "Save anyway",
      dismiss: "Keep editing",
      submit() {},
    },
    notice(
      "warn",
      "These prices would more than double, or fall by more than half.",
    ),
    findingTable(surprises, "Product", "Price"),
  );

/** @param {Finding[]} findings @param {string} subjectTitle @param {string} reasonTitle */
export function findingTable(findings, subjectTitle, reasonTitle) {
  /** @type {Columns<Finding>} */
  const columns = [
    { title: subjectTitle, cell: nameOf },
    { title: reasonTitle, kind: "wide", cell: ({ reason }) => reason },
  ];
  return h("div", { class: "scrolling" }, table(columns, findings));
}
