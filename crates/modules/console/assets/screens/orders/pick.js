// The pick list of some orders: what to take from the shelves, and then what goes into each parcel. It is made to be printed.
import { can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { dateTime, number, plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { button, card, empty, linkButton, page } from "../../lib/ui.js";
import { item, nameOf, sellable, titleOf } from "../inventory/parts.js";
import { variantOrder } from "../inventory/sorting.js";
import {
  numberOf,
  orderLink,
  partsOf,
  productOf,
  readOrders,
  rememberList,
  statusBadges,
  totalUnits,
  unshipped,
  unshippedAt,
} from "./parts.js";
import { MAX_SELECTED, shipOrders } from "./selection.js";

/** @import { Line, Locations, Order } from "./parts.js" */
/** @typedef {{ order: Order, part: Line, place: string, quantity: number }} Pick */

/** @param {View} view @param {Locations} locations */
export async function pickPage(view, locations) {
  const location = view.query.get("location");
  const ids = [...new Set(view.query.getAll("id"))].slice(0, MAX_SELECTED);
  const parcels = (await readOrders(ids, view.signal)).map((order) => ({
    order,
    picks: picksOf(order, location, locations),
  }));
  const open = parcels.filter(({ picks }) => picks.length > 0);
  const picks = open.flatMap(({ picks }) => picks);
  const compare = await variantOrder(
    picks.map(({ part }) => part),
    view.signal,
  );
  rememberList("Pick list");

  async function ship() {
    const ids = open.map(({ order }) => order.id);
    await shipOrders(view, ids, locations);
    if (!view.signal.aborted) await view.reload();
  }
  const subtitle = [
    `${plural(open.length, "order")}, ${plural(totalUnits(picks), "unit")}`,
    location && nameOf(locations, location),
    dateTime(Date.now()),
  ];
  const element = page(
    {
      title: "Pick list",
      subtitle: subtitle.filter(Boolean).join(" · "),
      back: ["Orders", href(["orders"], { location })],
      actions: open.length > 0 && [
        button("Print", () => print(), { icon: "printer" }),
        can("stock:write") &&
          button(`Ship ${plural(open.length, "order")}`, ship, {
            kind: "primary",
          }),
      ],
    },
    open.length > 0
      ? card({ title: "From the shelves" }, shelfList(addUp(picks, compare)))
      : card({}, empty({ icon: "check", title: "Nothing is left to pick" })),
    parcels.length > 0 &&
      card(
        { title: "Parcels" },
        h(
          "ul",
          { class: "list pick-parcels" },
          parcels.map(({ order, picks }) =>
            parcel(order, addUp(picks, compare), location),
          ),
        ),
      ),
  );
  element.classList.add("pick-list");
  return element;
}

/** Returns what has to be fetched for an order, with the contents in place of each bundle.
 * @param {Order} order @param {string | null} location @param {Locations} locations @returns {Pick[]} */
function picksOf(order, location, locations) {
  if (order.state !== "confirmed") return [];
  /** @param {Line} line @param {Line} part */
  function places(line, part) {
    if (location || !part.counted) {
      const each = part.quantity / line.quantity;
      return [{ place: "", quantity: each * unshippedAt(line, location) }];
    }
    const allocated = part.allocations.map((units) => ({
      place:
        sellable(locations).length > 1 ? nameOf(locations, units.location) : "",
      quantity: unshipped(units),
    }));
    return [...allocated, { place: "Backordered", quantity: part.backordered }];
  }
  return order.lines
    .flatMap((line) =>
      partsOf(line).flatMap((part) =>
        places(line, part).map((units) => ({ order, part, ...units })),
      ),
    )
    .filter(({ quantity }) => quantity > 0);
}

/** Adds up the units of each SKU at each place, in the order of places and variants.
 * @param {Pick[]} picks @param {(a: Line, b: Line) => number} compareParts */
function addUp(picks, compareParts) {
  /** @type {Map<string, Pick & { orders: Set<Order> }>} */
  const totals = new Map();
  for (const pick of picks) {
    const key = JSON.stringify([pick.place, pick.part.sku]);
    const total = totals.get(key) ?? {
      ...pick,
      quantity: 0,
      orders: new Set(),
    };
    total.quantity += pick.quantity;
    total.orders.add(pick.order);
    totals.set(key, total);
  }
  const { compare } = new Intl.Collator(undefined, { numeric: true });
  return [...totals.values()].sort(
    (a, b) => compare(a.place, b.place) || compareParts(a.part, b.part),
  );
}

/** @param {ReturnType<typeof addUp>} picks */
function shelfList(picks) {
  const rows = picks.map(({ part, place, quantity, orders }) =>
    h(
      "li",
      {},
      h(
        "label",
        {},
        h("input", { type: "checkbox" }),
        item(productOf(part), { note: place }),
        h("small", { class: "muted" }, [...orders].map(numberOf).join(", ")),
        h("strong", { class: "order-units" }, `× ${number(quantity)}`),
      ),
    ),
  );
  return h("ul", { class: "pick-shelves" }, rows);
}

/** @param {Order} order @param {Pick[]} picks Added up. @param {string | null} location */
function parcel(order, picks, location) {
  const contents = picks.map(({ part, place, quantity }) =>
    h(
      "div",
      {},
      `${number(quantity)} × ${titleOf(productOf(part))} `,
      h("small", { class: "muted" }, part.sku, place && ` · ${place}`),
    ),
  );
  const check = href(["orders", order.id, "check"], { location });
  return h(
    "li",
    {},
    h(
      "div",
      { class: "grow" },
      h(
        "div",
        { class: "row" },
        orderLink(order, location),
        statusBadges(order),
      ),
      contents,
    ),
    picks.length > 0 &&
      can("stock:write") &&
      linkButton("Check parcel", check, { icon: "barcode" }),
  );
}
