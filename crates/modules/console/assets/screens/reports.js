// The reports: sales at `#/reports`, also for one `?product=ID`, and the lists at `#/reports/NAME`. All but one take `?days=`.
import { api, can, Problem, send } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { checkbox, select } from "../lib/forms.js";
import { href } from "../lib/router.js";
import { loadShop } from "../lib/shop.js";
import { button, card, empty, page, paged, tabs } from "../lib/ui.js";
import { saveCsv } from "./catalog/files.js";
import { loadProduct } from "./catalog/product.js";
import { bestSellers, reorder, stockValue, unsold } from "./reports/lists.js";
import { catchingUp, salesCharts, zoneNote } from "./reports/parts.js";

/**
 * @typedef {object} Report
 * @property {"sales" | "best-sellers" | "reorder" | "unsold" | "stock-value"} name The last segment of its route.
 * @property {string} title
 * @property {string} text
 * @property {{ label: string, usual: number, choices: number[] }} [days]
 * @property {boolean} [hasCosts]
 * @property {(data: any) => Child} render
 */

const PERIOD = { label: "Last", usual: 30, choices: [7, 30, 90, 365] };
const MAX_DAYS = 366;

/** @type {Report[]} */
const REPORTS = [
  {
    name: "sales",
    title: "Sales",
    text: "Units in paid orders, without those that were canceled.",
    days: PERIOD,
    render: (report) => [card({}, salesCharts(report)), zoneNote(report)],
  },
  {
    name: "best-sellers",
    title: "Best sellers",
    text: "The products that have sold the most units, with all their variants.",
    days: PERIOD,
    render: bestSellers,
  },
  {
    name: "reorder",
    title: "Reorder",
    text: "What to order, at the recent rate of sales. Include the time that your supplier needs to deliver.",
    days: {
      label: "Enough for",
      usual: 30,
      choices: [7, 14, 30, 45, 60, 90, 180],
    },
    render: reorder,
  },
  {
    name: "unsold",
    title: "Not sold",
    text: "Variants that are in stock, but that nobody has bought. Newer variants are left out.",
    days: { label: "No sale for", usual: 90, choices: [30, 60, 90, 180, 365] },
    render: unsold,
  },
  {
    name: "stock-value",
    title: "Stock value",
    text: "The units on hand at sellable locations, at their current cost.",
    hasCosts: true,
    render: stockValue,
  },
];

/** @param {Report} report */
const isAllowed = ({ hasCosts }) => !hasCosts || can("catalog:write");

/** @param {View} view */
export async function render(view) {
  const [section = "sales"] = view.path;
  const report = REPORTS.find(({ name }) => name === section);
  if (!report) throw new Problem(404, {});
  const id = section === "sales" && view.query.get("product");
  if (id) {
    const product = await loadProduct(id, view.signal);
    return page(
      {
        title: `Sales of ${product.name}`,
        back: [product.name, href(["catalog", product.id])],
      },
      content(view, report, product.id),
    );
  }
  if (report.hasCosts) await loadShop(view.signal);
  return page(
    { title: "Reports", subtitle: "What sells, and what to reorder" },
    tabs(
      REPORTS.filter(isAllowed).map(({ name, title }) => [
        title,
        href(name === "sales" ? ["reports"] : ["reports", name]),
        name === section,
      ]),
    ),
    isAllowed(report)
      ? content(view, report)
      : empty({
          icon: "key",
          title: "You do not have permission to see costs",
        }),
  );
}

/** It does not refresh by itself, because a report can read all variants.
 * @param {View} view @param {Report} report @param {string} [product] */
function content(view, { name, text, days, hasCosts, render }, product) {
  const route = /** @type {const} */ (`/v1/reports/${name}`);
  const period = days && daySelect(view, days);
  const withoutCost = () => view.query.get("without_cost") === "true";
  const filters = () => ({
    product,
    days: period?.value,
    without_cost: (hasCosts && withoutCost()) || null,
  });
  const list = paged(view, {
    load: (cursor, signal) =>
      api.get(route, { query: { ...filters(), cursor }, signal }),
    render: (data) => [catchingUp(data), render(data)],
  });
  list.classList.add("report");
  /** @param {Query} changes */
  function filter(changes) {
    view.setQuery(changes);
    list.restart();
  }
  if (period) period.onchange = () => filter({ days: period.value });
  async function download() {
    const query = { ...filters(), format: "csv" };
    await saveCsv(await send("get", route, { query }), name);
  }
  return [
    h(
      "div",
      { class: "row report-filters" },
      h("p", { class: "muted" }, text),
      period,
      hasCosts &&
        checkbox("Only without a cost", {
          checked: withoutCost(),
          onchange: ({ target }) =>
            filter({ without_cost: target.checked || null }),
        }),
      button("Download CSV", download, { icon: "download" }),
    ),
    list,
  ];
}

/** The URL can also have a number of days that is not among the choices. @param {View} view @param {NonNullable<Report["days"]>} days */
function daySelect(view, { label, usual, choices }) {
  const asked = Number(view.query.get("days"));
  const isValid = Number.isInteger(asked) && asked >= 1 && asked <= MAX_DAYS;
  const chosen = isValid ? asked : usual;
  const labels = [...choices, chosen].map((days) => [
    days,
    `${label} ${plural(days, "day")}`,
  ]);
  return select("days", Object.fromEntries(labels), String(chosen), {
    "aria-label": "Days",
  });
}
