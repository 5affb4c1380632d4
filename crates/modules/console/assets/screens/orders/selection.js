// The selected orders, and their shipment. They stay selected across pages and searches.
import { api, can, etagOf, Problem } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { formDialog } from "../../lib/forms.js";
import { mapParallel } from "../../lib/parallel.js";
import { href } from "../../lib/router.js";
import { button, linkButton, notice, toast } from "../../lib/ui.js";
import { recountWaiting } from "../../lib/waiting.js";
import { nameOf } from "../inventory/parts.js";
import { reword } from "./dialogs.js";
import {
  numberOf,
  obstacleBadges,
  parcelOf,
  readOrders,
  totalUnits,
} from "./parts.js";

/** @import { Locations, Order } from "./parts.js" */

/** Each order takes a request of its own, and its id is part of the pick list's URL. */
export const MAX_SELECTED = 100;

/** @param {View} view @param {Locations} locations @param {() => unknown} onShipped */
export function selection(view, locations, onShipped) {
  /** @type {Set<string>} */
  const ids = new Set();
  const bar = h("div", { class: "row action-bar order-bar" });
  let updateBoxes = () => {};

  /** @param {string[]} changed @param {boolean} isSelected */
  function set(changed, isSelected) {
    for (const id of changed) {
      if (!isSelected) ids.delete(id);
      else if (ids.size < MAX_SELECTED) ids.add(id);
    }
    if (isSelected && !changed.every((id) => ids.has(id)))
      toast(`You can select up to ${MAX_SELECTED} orders at once.`, "warn");
    updateBoxes();
    fill(bar, ids.size > 0 && actions());
  }
  const clear = () => set([...ids], false);

  async function ship() {
    set(await shipOrders(view, [...ids], locations), false);
    onShipped();
  }
  function actions() {
    const query = { location: view.query.get("location"), id: [...ids] };
    return [
      h(
        "div",
        { class: "row" },
        h("strong", { role: "status" }, `${number(ids.size)} selected`),
        button("Clear", clear, { kind: "quiet", small: true }),
      ),
      h(
        "div",
        { class: "row" },
        linkButton("Pick list", href(["orders", "pick"], query)),
        can("stock:write") &&
          button(`Ship ${plural(ids.size, "order")}`, ship, {
            kind: "primary",
          }),
      ),
    ];
  }

  /** Creates the checkboxes of a page. @param {Order[]} orders */
  function checkboxes(orders) {
    /** @param {string} label @param {string[]} own */
    function box(label, own) {
      const control = h("input", {
        type: "checkbox",
        "aria-label": label,
        "data-key": own.join(),
      });
      control.onclick = () => set(own, control.checked);
      function update() {
        control.checked = own.every((id) => ids.has(id));
        control.indeterminate =
          !control.checked && own.some((id) => ids.has(id));
      }
      // The label is large enough for a thumb.
      return { label: h("label", { class: "order-select" }, control), update };
    }
    const all = box(
      "Select this page",
      orders.map(({ id }) => id),
    );
    const rows = orders.map((order) =>
      box(`Select ${numberOf(order)}`, [order.id]),
    );
    updateBoxes = () => [all, ...rows].forEach(({ update }) => update());
    updateBoxes();
    return {
      all: all.label,
      of: (/** @type {Order} */ order) => rows[orders.indexOf(order)].label,
    };
  }
  return { bar, checkboxes, clear };
}

/** Ships all that is left of an order at a location, or anywhere, unless the order has changed since it was read. Calling it again for
 * the same object repeats the first result. @param {Order} order @param {string | null} location */
export const shipWhole = (order, location) =>
  api.post("/v1/reservations/{id}/fulfill", {
    path: { id: order.id },
    body: { lines: parcelOf(order, location), location: location || undefined },
    ifMatch: etagOf(order),
    onceFor: order,
  });

/** Tells whether an order has certainly not shipped. An earlier attempt that is still running may succeed. @param {Problem} error */
const isRefusal = ({ status, kind }) =>
  status === 412 || (status === 409 && kind !== "idempotency-in-progress");

/** Asks, and then ships orders from the location in the view's URL. Resolves to the ids of those that have nothing left to ship there.
 * @param {View} view @param {string[]} ids @param {Locations} locations */
export async function shipOrders(view, ids, locations) {
  const location = view.query.get("location");
  const all = await readOrders(ids, view.signal);
  const orders = all.filter(
    (order) =>
      order.state === "confirmed" && parcelOf(order, location).length > 0,
  );
  const skipped = all.filter((order) => !orders.includes(order));
  const done = new Set(skipped.map(({ id }) => id));
  const skippedText = `Nothing is left to ship${location ? " from this location" : ""} for ${skipped.map(numberOf).join(", ")}.`;
  if (orders.length === 0) {
    toast(skippedText, "warn");
    return [...done];
  }

  const rows = orders.map((order) => ({
    order,
    units: totalUnits(parcelOf(order, location)),
    outcome: h("small", { class: "toned" }),
  }));
  /** One order that cannot ship does not stop the others. @param {(typeof rows)[number]} row */
  async function shipOne({ order, outcome }) {
    if (done.has(order.id)) return;
    try {
      await shipWhole(order, location);
      done.add(order.id);
      fill(outcome, "Shipped").className = "toned good";
    } catch (error) {
      if (!(error instanceof Problem && isRefusal(error))) throw error;
      fill(outcome, reword(error) ?? error.message).className = "toned bad";
    }
  }
  async function submit() {
    await mapParallel(rows, shipOne);
    const failed = orders.filter(({ id }) => !done.has(id));
    if (failed.length > 0)
      throw new Problem(409, {
        detail: `${number(orders.length - failed.length)} of ${plural(orders.length, "order")} shipped. Not shipped: ${failed.map(numberOf).join(", ")}.`,
      });
    toast(`${plural(orders.length, "order")} shipped`);
  }
  const units = rows.reduce((sum, { units }) => sum + units, 0);
  await formDialog(
    {
      title: `Ship ${plural(orders.length, "order")}?`,
      action: "Ship",
      dismiss: "Close",
      submit,
    },
    h(
      "p",
      {},
      `This records that ${plural(units, "unit")} ${units === 1 ? "has" : "have"} left${location ? ` ${nameOf(locations, location)}` : ""}.`,
    ),
    skipped.length > 0 && notice("warn", skippedText),
    h(
      "ul",
      { class: "list order-preview", tabindex: 0 },
      rows.map(({ order, units, outcome }) =>
        h(
          "li",
          {},
          h("strong", {}, numberOf(order)),
          h("span", { class: "row grow" }, obstacleBadges(order)),
          h("span", { class: "muted" }, plural(units, "unit")),
          outcome,
        ),
      ),
    ),
  );
  recountWaiting();
  return [...done];
}
