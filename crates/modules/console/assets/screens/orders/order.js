// One order or cart: its items, its history, and all that can be done with it.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { dateTime, number, plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { card, facts, linkButton, page } from "../../lib/ui.js";
import { nameOf } from "../inventory/parts.js";
import { orderHistory } from "./history.js";
import {
  lastList,
  lineList,
  numberOf,
  readOrders,
  statusBadges,
  totalUnits,
  when,
} from "./parts.js";
import { stepButtons } from "./steps.js";

/** @import { Locations, Order } from "./parts.js" */

/** @param {View} view @param {string} id @param {Locations} locations */
export async function orderPage(view, id, locations) {
  const [[order], { order_url }] = await Promise.all([
    readOrders([id], view.signal),
    api.get("/v1/stock-settings", { signal: view.signal }),
  ]);
  const location = view.query.get("location") ?? undefined;
  /** @param {import("./steps.js").Step[]} steps */
  const buttons = (...steps) =>
    stepButtons(view, order, steps, {
      locations,
      location,
      onChange: () => view.signal.aborted || view.reload(),
    });
  const actions = [
    buttons("Give up cart", "Undo shipment", "Return", "Move"),
    order.state === "confirmed" &&
      can("stock:write") &&
      linkButton("Check parcel", href(["orders", id, "check"], { location }), {
        icon: "barcode",
      }),
    buttons("Ship"),
  ];
  const items = card(
    { title: "Items", subtitle: plural(totalUnits(order.lines), "unit") },
    lineList(order.lines, locations, { link: true }),
  );
  const history = card(
    { title: "History" },
    orderHistory(view, order, locations),
  );
  const details = card(
    { title: "Details" },
    summary(order, locations),
    h(
      "div",
      { class: "row" },
      order.state === "confirmed" &&
        linkButton("Pick list", href(["orders", "pick"], { location, id })),
      shopLink(order, order_url),
      buttons("Cancel order"),
    ),
  );
  return page(
    {
      title: numberOf(order),
      subtitle: [statusBadges(order), h("span", {}, when(order))],
      back: lastList,
      actions,
    },
    h(
      "div",
      { class: "split order-page" },
      h("div", { class: "stack" }, items, history),
      details,
    ),
  );
}

/** Links to the order's page in the shop's own system, which has the address. @param {Order} order @param {string} [template] */
function shopLink({ id, reference, confirmed_at, imported }, template) {
  if (!template || !confirmed_at || imported) return undefined;
  if (template.includes("{reference}") && !reference) return undefined;
  const url = template
    .replaceAll("{id}", id)
    .replaceAll("{reference}", encodeURIComponent(reference ?? ""));
  const link = linkButton("View in shop", url, { icon: "external" });
  return Object.assign(link, { target: "_blank", rel: "noreferrer" });
}

/** @param {Order} order @param {Locations} locations */
function summary(
  { id, lines, confirmed_at, totals = [], ...order },
  locations,
) {
  /** @param {"fulfilled" | "returned"} field */
  const sum = (field) => lines.reduce((sum, line) => sum + line[field], 0);
  return facts({
    Paid: order.imported ? null : confirmed_at && dateTime(confirmed_at),
    Shipped:
      confirmed_at &&
      `${number(sum("fulfilled"))} of ${plural(totalUnits(lines), "unit")}`,
    Returned: sum("returned") > 0 && plural(sum("returned"), "unit"),
    // A line that was removed is only in the totals.
    Canceled:
      totals
        .filter(({ canceled }) => canceled > 0)
        .map(({ sku, canceled }) => `${number(canceled)} × ${sku}`)
        .join(", ") || null,
    "Only from": order.locations
      ?.map((code) => nameOf(locations, code))
      .join(", "),
    Id: h("code", {}, id),
  });
}
