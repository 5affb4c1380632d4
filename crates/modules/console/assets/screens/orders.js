// The lists of orders at `#/orders` and `#/orders/TAB`, a pick list at `#/orders/pick?id=…`, one order at `#/orders/ID`, and the check of
// its parcel at `#/orders/ID/check`.
import { api } from "../lib/api.js";
import { h, icon } from "../lib/dom.js";
import { input } from "../lib/forms.js";
import { href } from "../lib/router.js";
import { linkButton, page, tabs } from "../lib/ui.js";
import { recountWaiting } from "../lib/waiting.js";
import { locationFilter, sellable } from "./inventory/parts.js";
import { orderList, REFRESH_MS } from "./orders/list.js";
import { orderPage } from "./orders/order.js";
import { parcelPage } from "./orders/parcel.js";
import { rememberList } from "./orders/parts.js";
import { pickPage } from "./orders/pick.js";
import { searchOrders } from "./orders/search.js";
import { selection } from "./orders/selection.js";

const TYPING_PAUSE_MS = 250;

/** @type {Record<string, { label: string, filters: Query, title: string, text?: string }>} `title` and `text` are for an empty list. */
const TABS = {
  "": {
    label: "To ship",
    filters: { state: "confirmed" },
    title: "Nothing to ship",
    text: "An order is listed here from its payment until it has shipped, the oldest first.",
  },
  shipped: {
    label: "Shipped",
    filters: { state: "fulfilled" },
    title: "No shipped orders",
  },
  canceled: {
    label: "Canceled",
    filters: { state: "released", paid: true },
    title: "No canceled orders",
  },
  all: {
    label: "All",
    filters: { paid: true },
    title: "No orders yet",
    text: "An order appears here as soon as it is paid for.",
  },
  carts: {
    label: "Carts",
    filters: { state: "held" },
    title: "No open carts",
    text: "A cart holds its units from the checkout until the payment.",
  },
};

/** @param {View} view */
export async function render(view) {
  const [section = "", action] = view.path;
  const { items: locations } = await api.get("/v1/locations", {
    signal: view.signal,
  });
  if (Object.hasOwn(TABS, section)) return listPage(view, section, locations);
  if (section === "pick") return pickPage(view, locations);
  return action === "check"
    ? parcelPage(view, section, locations)
    : orderPage(view, section, locations);
}

/** @param {View} view @param {string} tab @param {Schemas["Location"][]} locations */
function listPage(view, tab, locations) {
  const { filters, title, text } = TABS[tab];
  const isToShip = tab === "";
  const search = input("q", {
    type: "search",
    placeholder: "Order number, SKU or barcode",
    "aria-label": "Search the orders",
    maxlength: 200,
    autocapitalize: "off",
    value: view.query.get("q"),
  });
  const place = locationFilter(view, sellable(locations));
  const query = () => ({ q: search.value.trim(), location: place.value });
  const selected = selection(view, locations, () => list.refresh());

  function nothing() {
    if (!query().q) return { title, text };
    return {
      icon: /** @type {const} */ ("search"),
      title: "No order matches",
      text: "A part of a number finds only open and recent orders. For an older one, enter its full order number, or a SKU or barcode.",
      action:
        tab !== "all" &&
        linkButton(
          "Search all orders",
          href(["orders", "all"], { q: query().q }),
        ),
    };
  }
  /** @type {ReturnType<typeof orderList>} */
  const list = orderList(view, locations, {
    load: (cursor, signal) =>
      searchOrders(
        query().q,
        { ...filters, location: place.value },
        cursor,
        signal,
      ),
    nothing,
    location: () => place.value,
    selection: isToShip ? selected : undefined,
    offersImported: () => isToShip && !place.value && !query().q,
    // Only the orders to ship have an index of their own. The other lists are scans.
    isLive: () => isToShip && !query().q,
    remember: true,
  });
  view.poll(REFRESH_MS, recountWaiting);

  const navigation = () =>
    tabs(
      Object.entries(TABS).map(([name, { label }]) => [
        label,
        href(name ? ["orders", name] : ["orders"], query()),
        name === tab,
      ]),
    );
  let typing = 0;
  function filter() {
    clearTimeout(typing);
    if (view.signal.aborted) return;
    view.setQuery(query());
    rememberList("Orders");
    element.querySelector(".tabs")?.replaceWith(navigation());
    list.restart();
  }
  place.onchange = () => {
    // The selected orders may have no units at the new location.
    selected.clear();
    filter();
  };
  search.oninput = () => {
    clearTimeout(typing);
    typing = setTimeout(filter, TYPING_PAUSE_MS);
  };
  search.onkeydown = ({ key }) => {
    if (key !== "Enter") return;
    filter();
    // The next scan replaces this one.
    search.select();
  };
  rememberList("Orders");
  const element = page(
    { title: "Orders", subtitle: "What you have sold, and what has to ship" },
    navigation(),
    h(
      "div",
      { class: "row stock-filters" },
      h("div", { class: "search" }, icon("search"), search),
      place,
    ),
    list,
    selected.bar,
  );
  return element;
}
