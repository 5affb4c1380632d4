// The lists of reservations: all of them, the orders to ship, the short ones, and those of one SKU.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { input, select } from "../../lib/forms.js";
import {
  badge,
  button,
  card,
  empty,
  notice,
  paged,
  table,
  time,
  toast,
} from "../../lib/ui.js";
import { shortLevels } from "./levels.js";
import {
  cancel,
  giveUp,
  move,
  returnable,
  ship,
  shipImported,
  takeReturn,
  undoShipment,
} from "./orders.js";
import {
  heldLine,
  locationFilter,
  PAGE_SIZE,
  REFRESH_MS,
  rowAction,
  sellable,
  shortId,
} from "./parts.js";

/** @typedef {Schemas["Reservation"]} Reservation */
/** @typedef {Schemas["Location"][]} Locations */

const STATES = {
  "": "All states",
  held: "Held",
  confirmed: "Confirmed",
  fulfilled: "Shipped",
  released: "Released or canceled",
  expired: "Expired",
};
/** @type {Record<string, Tone>} */
const TONES = {
  held: "info",
  confirmed: "info",
  fulfilled: "good",
  expired: "warn",
};

/** @param {View} view @param {Locations} locations @param {() => void} onFilter */
export function ordersToShip(view, locations, onFilter) {
  const place = locationFilter(view, sellable(locations));
  const list = reservationList(view, locations, {
    filters: () => ({ state: "confirmed", location: place.value }),
    nothing: {
      title: "Nothing to ship",
      text: "An order is listed here from its payment until it has shipped, the oldest first.",
    },
    offersImported: true,
  });
  place.onchange = () => {
    view.setQuery({ location: place.value });
    onFilter();
    list.restart();
  };
  return [
    !place.hidden && h("div", { class: "row stock-filters" }, place),
    list,
  ];
}

/** @param {View} view @param {Locations} locations */
export function shortages(view, locations) {
  const products = shortLevels(view, locations, () => orders.refresh());
  const orders = reservationList(view, locations, {
    filters: () => ({ short: true }),
    nothing: { title: "No order or cart is short" },
    onChange: products.refresh,
  });
  return [
    card(
      {
        title: "Short products",
        subtitle:
          "More units are promised than you have, in total or at one location, for example after a count.",
      },
      products,
    ),
    card(
      {
        title: "Affected orders and carts",
        subtitle:
          "The newest orders come first. Receive more units, or move or cancel orders until the rest can ship.",
      },
      orders,
    ),
  ];
}

/** @param {View} view @param {Locations} locations */
export function reservations(view, locations) {
  const list = reservationList(view, locations, {
    filters: () =>
      Object.fromEntries(
        ["sku", "reference", "state"].map((name) => [
          name,
          view.query.get(name),
        ]),
      ),
    nothing: {
      title: "No reservations",
      text: "A checkout reserves units until they ship.",
    },
  });
  /** @param {{ target: HTMLInputElement }} event */
  function onchange({ target }) {
    view.setQuery({ [target.name]: target.value.trim() });
    list.restart();
  }
  const state = select("state", STATES, view.query.get("state"), {
    "aria-label": "State",
    onchange,
  });
  /** @param {string} name @param {string} label */
  const filter = (name, label) =>
    input(name, {
      type: "search",
      placeholder: `Filter by ${label}`,
      "aria-label": label,
      value: view.query.get(name),
      onchange,
    });
  return [
    h(
      "div",
      { class: "row" },
      state,
      filter("sku", "SKU"),
      filter("reference", "reference"),
    ),
    list,
  ];
}

/** @param {View} view @param {Locations} locations
 * @param {{ filters: () => Query & { location?: string }, nothing: Parameters<typeof empty>[0], offersImported?: boolean,
 *   onChange?: () => unknown }} options */
export function reservationList(
  view,
  locations,
  { filters, nothing, offersImported, onChange },
) {
  /** Follows every dialog, because even one that the user has canceled may have sent a request whose response was lost. */
  function refresh() {
    list.refresh();
    onChange?.();
  }
  /** @param {Reservation} row */
  function actions({ id, state, lines }) {
    /** @param {string} label @param {import("./orders.js").Dialog} dialog */
    const action = (label, dialog) =>
      rowAction(label, async () => {
        const shown = await api.get("/v1/reservations/{id}", {
          path: { id },
          signal: view.signal,
        });
        // The cart that the user wants to give up may be a paid order by now.
        if (shown.state === state)
          await dialog(shown, locations, filters().location);
        else toast("The reservation has changed in the meantime.", "warn");
        refresh();
      });
    return [
      state === "held" && action("Give up cart", giveUp),
      lines.some((line) => returnable(line) > 0) && [
        state !== "released" && action("Undo shipment", undoShipment),
        action("Return", takeReturn),
      ],
      state === "confirmed" && [
        action("Cancel order", cancel),
        sellable(locations).length > 1 && action("Move", move),
        action("Ship", ship),
      ],
    ];
  }
  /** @type {Columns<Reservation>} */
  const columns = [
    {
      title: "Reservation",
      cell: ({ id, reference, imported }) => [
        reference && h("div", {}, reference),
        imported && h("div", {}, "Imported"),
        h("div", { class: "muted" }, shortId(id)),
      ],
    },
    { title: "State", cell: (row) => badge(stateName(row), TONES[row.state]) },
    { title: "Units", kind: "wide", cell: ({ lines }) => lines.map(heldLine) },
    { title: "When", cell: when },
    { title: "Actions", kind: "actions", cell: actions },
  ];
  const importNotice = () =>
    notice(
      "info",
      h(
        "div",
        { class: "row" },
        h(
          "span",
          { class: "grow" },
          "Imported orders stand for the units that your previous shop has sold but not shipped.",
        ),
        button(
          "Ship all imported orders",
          () => shipImported(view).then(refresh),
          { small: true },
        ),
      ),
    );
  const list = paged(view, {
    load: (cursor, signal) =>
      api.get("/v1/reservations", {
        query: { limit: PAGE_SIZE, ...filters(), cursor },
        signal,
      }),
    render: ({ items }) => [
      offersImported &&
        // The button ships the orders of all locations.
        !filters().location &&
        can("stock:write") &&
        items.some(({ imported }) => imported) &&
        importNotice(),
      table(columns, items, empty(nothing)),
    ],
    every: REFRESH_MS,
    // The orders to ship have an index of their own, so their list is no scan.
    paused: () =>
      Object.entries(filters()).some(
        ([name, value]) =>
          value &&
          name !== "location" &&
          !(name === "state" && value === "confirmed"),
      ),
  });
  list.classList.add("stock-orders");
  return list;
}

/** @param {Reservation} reservation */
function when({ state, created_at, expires_at, confirmed_at, imported }) {
  if (state === "held") return ["Expires ", time(expires_at)];
  return confirmed_at && !imported
    ? ["Paid ", time(confirmed_at)]
    : ["Created ", time(created_at)];
}

/** @param {Reservation} reservation */
function stateName({ state, confirmed_at }) {
  if (state !== "released") return STATES[state];
  return confirmed_at ? "Canceled" : "Released";
}
