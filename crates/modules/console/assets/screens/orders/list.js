// A list of orders or carts, with their products.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { button, empty, notice, paged, table } from "../../lib/ui.js";
import { recountWaiting } from "../../lib/waiting.js";
import { shipImported } from "./dialogs.js";
import {
  addProducts,
  lineList,
  orderLink,
  statusBadges,
  when,
} from "./parts.js";
import { stepButtons } from "./steps.js";

/** @import { Locations, Order } from "./parts.js" */

export const REFRESH_MS = 15_000;
/** A longer order shows the rest on its own page. */
const SHOWN_LINES = 3;

/** Returns the `load` of a list with fixed filters. @param {Query} filters @returns {Parameters<typeof orderList>[2]["load"]} */
export const withFilters = (filters) => (cursor, signal) =>
  api.get("/v1/reservations", { query: { ...filters, cursor }, signal });

/** @param {View} view @param {Locations} locations
 * @param {object} options
 * @param {(cursor: string | undefined, signal: AbortSignal) => Promise<Schemas["ReservationPage"]>} options.load
 * @param {() => Parameters<typeof empty>[0]} options.nothing
 * @param {import("./steps.js").Step[]} [options.steps] The buttons of a row.
 * @param {() => string} [options.location] The location whose orders the list shows.
 * @param {ReturnType<typeof import("./selection.js").selection>} [options.selection]
 * @param {() => boolean} [options.offersImported]
 * @param {() => boolean} [options.isLive] Whether the list refreshes by itself.
 * @param {boolean} [options.remember]
 * @param {() => unknown} [options.onChange] */
export function orderList(view, locations, options) {
  const { steps = ["Give up cart", "Ship"], selection } = options;
  function onChange() {
    list.refresh();
    options.onChange?.();
  }
  /** @param {Order[]} orders @returns {Columns<Order>} */
  function columns(orders) {
    const location = options.location?.();
    const boxes = selection?.checkboxes(orders);
    return [
      {
        title: h("span", { class: "order-head" }, boxes?.all, "Order"),
        cell: (order) =>
          h(
            "div",
            { class: "order-head" },
            boxes?.of(order),
            h(
              "div",
              {},
              orderLink(order, location),
              h("small", { class: "muted" }, when(order)),
            ),
          ),
      },
      {
        title: "Items",
        kind: "wide",
        cell: (order) => firstLines(order, locations),
      },
      { title: "Status", cell: statusBadges },
      {
        title: "Actions",
        kind: "actions",
        cell: (order) =>
          stepButtons(view, order, steps, {
            locations,
            location,
            small: true,
            onChange,
          }),
      },
    ];
  }
  const list = paged(view, {
    async load(cursor, signal) {
      const page = await options.load(cursor, signal);
      await addProducts(page.items, signal);
      return page;
    },
    render({ items }) {
      // A search can find an order both by its number and by a SKU.
      const orders = [...new Map(items.map((row) => [row.id, row])).values()];
      return [
        options.offersImported?.() &&
          can("stock:write") &&
          orders.some(({ imported }) => imported) &&
          importNotice(view, onChange),
        table(columns(orders), orders, empty(options.nothing())),
      ];
    },
    every: REFRESH_MS,
    paused: () => !options.isLive?.(),
    remember: options.remember,
  });
  list.classList.add("order-list");
  return list;
}

/** @param {Order} order @param {Locations} locations */
function firstLines({ id, lines }, locations) {
  const hidden = lines.length - SHOWN_LINES;
  return [
    lineList(lines.slice(0, SHOWN_LINES), locations),
    hidden > 0 &&
      h(
        "a",
        { class: "order-more", href: href(["orders", id]) },
        plural(hidden, "more item"),
      ),
  ];
}

/** @param {View} view @param {() => unknown} onChange */
function importNotice(view, onChange) {
  async function shipAll() {
    await shipImported(view);
    recountWaiting();
    onChange();
  }
  return notice(
    "info",
    h(
      "div",
      { class: "row" },
      h(
        "span",
        { class: "grow" },
        "Imported orders stand for the units that your previous shop has sold but not shipped.",
      ),
      button("Ship all imported orders", shipAll, { small: true }),
    ),
  );
}
