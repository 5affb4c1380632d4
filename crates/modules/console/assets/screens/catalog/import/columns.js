// The part of the import dialog in which the user says what each column means.
import { h } from "../../../lib/dom.js";
import { field, select } from "../../../lib/forms.js";
import { marketChoices } from "../../../lib/shop.js";
import { button } from "../../../lib/ui.js";
import { FORMATS } from "./report.js";

/** @typedef {Schemas["ShopFileColumn"]} Column */

const MAX_SHOWN_COLUMNS = 600;
const FIELDS = {
  "": "As its header says",
  ignore: "Do not import",
  sku: "SKU",
  name: "Name",
  regular_price: "Regular price",
  sale_price: "Sale price",
  sale_starts_at: "Start of the sale",
  sale_ends_at: "End of the sale",
  price: "Price in a Shopify file",
  cost: "Cost",
  quantity: "Quantity",
  barcode: "Barcode",
  weight_grams: "Weight in grams",
  description: "Description",
  description_html: "Formatted description",
  categories: "Categories",
  status: "Status",
  slug: "URL handle",
  seo_title: "Page title",
  seo_description: "Meta description",
};
const MARKET_FIELDS = {
  price: "Price",
  compare_at: "Compare-at price",
  enabled: "For sale",
};

/** Creates the controls for one choice of files. @param {() => unknown} onChange */
export function columnMapping(onChange) {
  const format = select("format", { "": "Detect it", ...FORMATS });
  const list = h("div", { class: "columns" });
  /** @type {(Column & { control: HTMLSelectElement })[]} */
  const columns = [];
  const accept = button("Use the proposed mapping", () => {
    propose();
    onChange();
  });
  accept.hidden = true;
  const element = h(
    "details",
    { hidden: true },
    h("summary", { class: "muted" }, "Map columns"),
    h(
      "div",
      { class: "stack" },
      field("File format", format),
      list,
      h("div", { class: "row" }, accept),
    ),
  );
  element.onchange = onChange;

  function propose() {
    for (const { control, proposal } of columns)
      control.value ||= proposal ?? "";
  }

  return {
    element,
    /** Lists the columns of a response, and keeps the user's choices. @param {Column[]} found @param {{ isRefused?: boolean }} [state] */
    show(found, { isRefused = false } = {}) {
      element.open ||= isRefused;
      element.hidden = false;
      for (const { header, proposal } of found.slice(0, MAX_SHOWN_COLUMNS)) {
        const known = columns.find((column) => column.header === header);
        if (known) known.proposal = proposal;
        else {
          const control = choices(header);
          columns.push({ header, proposal, control });
          list.append(field(`Column “${header}”`, control));
        }
      }
      if (columns.some(({ proposal }) => proposal)) accept.hidden = false;
      // Otherwise the controls would differ from the preview beside them.
      if (isRefused) propose();
    },
    /** @returns {Query} */
    query: () => ({
      format: format.value,
      map: columns
        .filter(({ control }) => control.value)
        .map(({ header, control }) => `${header}=${control.value}`),
    }),
  };
}

/** @param {string} header */
function choices(header) {
  // Both `Meta: Care` and `Care (product.metafields.custom.care)` are named `Care`.
  const name = header.replaceAll(/^.*:|\(product\..*|=/g, "").trim();
  return select("map", {
    ...FIELDS,
    ...(header.includes(" / ") && marketFields()),
    [`attribute:${name.toLowerCase()}`]: "Public attribute",
    [`private:${name.toLowerCase()}`]: "Private attribute",
    [`option:${name}`]: "Option",
  });
}

/** Lists the fields for a column of Shopify such as `Price / Sweden`. */
function marketFields() {
  return Object.fromEntries(
    Object.entries(marketChoices()).flatMap(([key, market]) =>
      Object.entries(MARKET_FIELDS).map(([name, label]) => [
        `${name}:${key}`,
        `${label} in ${market}`,
      ]),
    ),
  );
}
