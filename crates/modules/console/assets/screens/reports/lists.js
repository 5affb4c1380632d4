// The reports that are tables.
import { can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { calendarDay, number, plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { shopMoney } from "../../lib/shop.js";
import { empty, notice, stat, table } from "../../lib/ui.js";
import { daysLeftBadge } from "./parts.js";

/** @import { Column } from "../../lib/ui.js" */
/** @import { Reorder } from "./parts.js" */
/** @typedef {Pick<Reorder, "sku" | "product_id" | "name" | "variant">} Variant */

/** @param {Variant} row */
const productUrl = ({ product_id }) => href(["catalog", product_id]);

/** @param {(row: Variant) => string} urlOf @returns {Column<Variant>} */
const variantColumn = (urlOf) => ({
  title: "Product",
  kind: "wide",
  cell: (row) =>
    h(
      "div",
      { class: "stock-item" },
      h(
        "span",
        {},
        h("a", { href: urlOf(row) }, row.name),
        h(
          "small",
          {},
          row.variant && h("span", {}, row.variant),
          " ",
          h("span", { class: "muted" }, row.sku),
        ),
      ),
    ),
});

/** @param {Result<"get", "/v1/reports/best-sellers">} report */
export const bestSellers = ({ items }) =>
  table(
    [
      {
        title: "Product",
        kind: "wide",
        cell: ({ product_id, name }) =>
          h("a", { href: href(["catalog", product_id]) }, name),
      },
      { title: "Sold", kind: "number", cell: ({ sold }) => number(sold) },
      {
        title: "Returned",
        kind: "number",
        cell: ({ returned }) => number(returned),
      },
    ],
    items,
    empty({ icon: "reports", title: "Nothing was sold in these days" }),
  );

/** @param {Result<"get", "/v1/reports/reorder">} report */
export function reorder({ items }) {
  /** @type {Columns<Reorder>} */
  const columns = [
    variantColumn(({ sku }) => href(["inventory", "stock", sku])),
    {
      title: "Order",
      kind: "number",
      cell: ({ quantity }) => h("strong", {}, number(quantity)),
    },
    { title: "Stock lasts", cell: daysLeftBadge },
    {
      title: "Available",
      kind: "number",
      cell: ({ available, safety_stock, preorder_allotment, unsellable }) => [
        number(available),
        safety_stock > 0 && detail(`${number(safety_stock)} safety stock`),
        preorder_allotment > 0 &&
          detail(`${number(preorder_allotment)} expected for preorders`),
        unsellable > 0 && detail(`${number(unsellable)} more not sellable`),
      ],
    },
    { title: "Needed per day", kind: "number", cell: dailyRate },
    { title: "Actions", kind: "actions", cell: receiveLink },
  ];
  return table(
    columns,
    items,
    empty({
      icon: "check",
      title: "Nothing to reorder",
      text: "A variant is listed here once it has sales, and its stock will not last that long.",
    }),
  );
}

/** Shows a rate with the figures that it comes from. @param {Reorder} item */
function dailyRate(item) {
  const { daily_rate, sold, restocked, days_on_sale } = item;
  const days = plural(Math.round(days_on_sale), "day");
  const missed = Math.round(item.missed_in_bundles);
  return [
    number(daily_rate, daily_rate < 1 ? 2 : 1),
    detail(`${number(sold)} sold in ${days}`),
    restocked > 0 && detail(`${number(restocked)} returned to stock`),
    missed > 0 && detail(`about ${number(missed)} missed in bundles`),
  ];
}

/** @param {string} text */
const detail = (text) => h("div", {}, h("small", { class: "muted" }, text));

/** @param {Variant} row */
const receiveLink = ({ sku }) =>
  can("stock:write") &&
  h(
    "a",
    {
      class: "button small",
      href: href(["inventory", "delivery"], { sku }),
      "aria-label": `Receive ${sku}`,
    },
    "Receive",
  );

/** @param {Result<"get", "/v1/reports/unsold">} report */
export function unsold({ items }) {
  /** @type {Columns<(typeof items)[number]>} */
  const columns = [
    variantColumn(productUrl),
    {
      title: "On hand",
      kind: "number",
      cell: ({ on_hand }) => number(on_hand),
    },
    {
      title: "Last sold",
      cell: ({ last_sold_on }) =>
        last_sold_on ? calendarDay(last_sold_on) : "No known sale",
    },
  ];
  return table(
    columns,
    items,
    empty({ icon: "check", title: "Nothing has gone unsold for that long" }),
  );
}

/** @param {Result<"get", "/v1/reports/stock-value">} report */
export function stockValue({ items, ...totals }) {
  const { currency, value, units, units_without_cost, skus_without_cost } =
    totals;
  /** @param {number | null} amount */
  const money = (amount) =>
    currency && amount !== null ? shopMoney(amount) : "–";
  /** @type {Columns<(typeof items)[number]>} */
  const columns = [
    variantColumn(productUrl),
    { title: "Value", kind: "number", cell: ({ value }) => money(value) },
    {
      title: "On hand",
      kind: "number",
      cell: ({ on_hand }) => number(on_hand),
    },
    { title: "Cost", kind: "number", cell: ({ cost }) => money(cost) },
  ];
  return [
    h(
      "div",
      { class: "columns" },
      stat("Value at cost", money(value)),
      stat("Units on hand", number(units)),
    ),
    units_without_cost > 0 &&
      notice(
        "warn",
        `The value leaves out ${plural(units_without_cost, "unit")} of ${plural(skus_without_cost, "variant")} without a cost. Enter it on the product page.`,
      ),
    table(
      columns,
      items,
      units > 0
        ? empty({ icon: "check", title: "All units have a cost" })
        : empty({ icon: "inventory", title: "Nothing is in stock" }),
    ),
  ];
}
