// The parts of the reports that the overview and the product page show too.
import { api } from "../../lib/api.js";
import { chart } from "../../lib/chart.js";
import { h } from "../../lib/dom.js";
import { calendarDay, plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { badge, card, notice, region } from "../../lib/ui.js";

/** @typedef {Result<"get", "/v1/reports/sales">} Sales */
/** @typedef {Result<"get", "/v1/reports/reorder">["items"][number]} Reorder */

/** In a busy shop, the orders of the last second are always pending. */
const MANY_PENDING = 100;
const DAY_STEPS = [1, 2, 7, 14, 28, 91, 182];
/** Stock that lasts fewer days is urgent. */
const FEW_DAYS = 7;

/** Warns while a report lacks many orders. @param {{ pending_orders: number }} report */
export const catchingUp = ({ pending_orders }) =>
  pending_orders >= MANY_PENDING &&
  notice(
    "warn",
    `These figures are catching up: at least ${plural(pending_orders, "order")} are not counted yet. Reload the page in a few minutes.`,
  );

/** @param {Sales} report */
export const zoneNote = ({ time_zone }) =>
  h("small", { class: "muted" }, `Days begin at midnight in ${time_zone}.`);

/** Draws the units of each day below their total. @param {Sales} report @param {"sold" | "returned"} field */
function salesChart(report, field) {
  const { items } = report;
  const points = items.map((day, index) => ({
    x: index + 1 - items.length,
    y: day[field],
  }));
  const highest = Math.max(1, ...points.map(({ y }) => y));
  return chart(
    {
      title: field === "sold" ? "Sold" : "Returned",
      tone: field === "sold" ? "info" : "warn",
      unit: "units",
      points,
      total: report[field],
      // The middle of the scale must be an integer.
      top: highest + (highest % 2),
    },
    {
      // A single day needs a width too.
      from: Math.min(1 - items.length, -0.5),
      to: 0,
      origin: "Today",
      steps: DAY_STEPS,
      label: (x) =>
        calendarDay(items[items.length - 1 + x].date, {
          month: "short",
          day: "numeric",
        }),
    },
  );
}

/** @param {Sales} report */
export const salesCharts = (report) =>
  h(
    "div",
    { class: "charts sales-charts" },
    salesChart(report, "sold"),
    salesChart(report, "returned"),
  );

/** Shows the last 30 days of the shop, or of a product. @param {View} view @param {string} [product] */
export function salesCard(view, product) {
  const link = h("a", { href: href(["reports"], { product }) }, "See report");
  return card(
    { title: "Sales in the last 30 days", actions: link },
    region(view, {
      load: (signal) =>
        api.get("/v1/reports/sales", { query: { days: 30, product }, signal }),
      render: (report) => [
        catchingUp(report),
        product && report.sold === 0 && report.returned === 0
          ? h("p", { class: "muted" }, "Nothing was sold or returned.")
          : salesCharts(report),
      ],
    }),
  );
}

/** Says how long the stock will last. @param {Reorder} item */
export function daysLeftBadge({ available, days_left }) {
  if (available <= 0) return badge("None left", "bad");
  if (days_left < 1) return badge("Less than a day left", "bad");
  return badge(
    `${plural(Math.floor(days_left), "day")} left`,
    days_left < FEW_DAYS ? "warn" : "neutral",
  );
}
