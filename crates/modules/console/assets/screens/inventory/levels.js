// The list of stock levels, with its search, order and location.
import { api } from "../../lib/api.js";
import { h, icon } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { input, select } from "../../lib/forms.js";
import { badge, empty, paged, region, table } from "../../lib/ui.js";
import {
  adjust,
  setDefaultSafetyStock,
  setDefaultThreshold,
} from "./dialogs.js";
import {
  availableUnits,
  findUnlisted,
  item,
  levelBadge,
  locationFilter,
  nameOf,
  PAGE_SIZE,
  rowAction,
  sellable,
  unitsAt,
} from "./parts.js";

/** A sorted page reads the stock of all SKUs, so the list refreshes rarely. */
const REFRESH_MS = 30_000;
const TYPING_PAUSE_MS = 250;
const SORTS = {
  product: "Sort by name",
  sku: "Sort by SKU",
  available: "Fewest available first",
  "-available": "Most available first",
};
/** @type {Record<string, string>} */
const NOTHING = {
  in_stock: "Nothing is in stock",
  low: "No variant has reached its threshold",
  backorder: "Nothing is on backorder",
  sold_out: "Nothing is sold out",
};

/** @param {View} view @param {Schemas["Location"][]} locations @param {() => void} onFilter */
export function levelList(view, locations, onFilter) {
  const state = view.query.get("state");
  const search = input("q", {
    type: "search",
    placeholder: "Search by name, SKU or barcode",
    "aria-label": "Search the inventory",
    maxlength: 200,
    value: view.query.get("q"),
  });
  const place = locationFilter(view, locations);
  const usualSort =
    state === "low" || state === "backorder" ? "available" : "product";
  const sort = select("sort", SORTS, view.query.get("sort") ?? usualSort, {
    "aria-label": "Sort by",
  });

  /** @param {string | undefined} cursor @param {AbortSignal} signal */
  async function load(cursor, signal) {
    const q = search.value.trim();
    // Nobody has to reorder a draft or an archived product.
    const query = {
      state,
      status: state && "active",
      location: place.value,
      sort: sort.value,
      cursor,
      limit: PAGE_SIZE,
    };
    let found = await api.get("/v1/stock", {
      query: { ...query, q },
      signal,
    });
    // A scanner may add a leading zero to a barcode.
    if (found.items.length === 0 && /^\d{8,}$/.test(q))
      found = await api.get("/v1/stock", {
        query: { ...query, code: q },
        signal,
      });
    if (!state && !cursor && !found.items.some(({ sku }) => sku === q))
      found.items.unshift(...(await findUnlisted(q, signal)));
    return found;
  }
  /** @type {ReturnType<typeof paged>} */
  const list = paged(view, {
    load,
    render: ({ items }) =>
      table(
        columns(locations, place.value, (stock) =>
          adjust(stock, locations, list.refresh, place.value),
        ),
        items,
        nothing(state, search.value, place.value),
      ),
    every: REFRESH_MS,
    remember: true,
  });
  list.classList.add("stock-levels");

  let typing = 0;
  function filter() {
    clearTimeout(typing);
    view.setQuery({
      q: search.value.trim(),
      location: place.value,
      sort: sort.value === usualSort ? "" : sort.value,
    });
    onFilter();
    list.restart();
  }
  place.onchange = sort.onchange = filter;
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
  return [
    h(
      "div",
      { class: "row stock-filters" },
      h("div", { class: "search" }, icon("search"), search),
      place,
      sort,
    ),
    (!state || state === "low") && shopDefaults(view, list.restart),
    list,
  ];
}

/** Lists the SKUs of which more is promised than there is. @param {View} view @param {Schemas["Location"][]} locations
 * @param {() => unknown} onChange */
export function shortLevels(view, locations, onChange) {
  /** @param {Schemas["Stock"]} stock */
  const onAdjust = (stock) =>
    adjust(
      stock,
      locations,
      () => Promise.all([list.refresh(), onChange()]),
      stock.locations.find(({ available }) => available < 0)?.location,
    );
  /** @type {ReturnType<typeof paged>} */
  const list = paged(view, {
    load: (cursor, signal) =>
      api.get("/v1/stock", {
        query: { short: true, sort: "product", cursor, limit: 10 },
        signal,
      }),
    render: ({ items }) =>
      table(
        columns(locations, "", onAdjust),
        items,
        empty({ icon: "check", title: "Nothing is short" }),
      ),
  });
  list.classList.add("stock-levels");
  return list;
}

/** Returns the available units that are safety stock. They explain why a variant is sold out although it has units.
 * @param {Schemas["Stock"]} stock */
const keptBack = ({ available, offerable, safety_stock, backorder_limit }) =>
  offerable == null || backorder_limit
    ? 0
    : Math.min(available, safety_stock ?? 0);

/** Names the location that has the whole shortage, because the totals can look sufficient while one location lacks units.
 * @param {Schemas["Stock"]} stock @param {Schemas["Location"][]} locations */
function shortageBadge(stock, locations) {
  const short = stock.locations.find(
    ({ available }) => available === -stock.shortage,
  );
  const where =
    short && sellable(locations).length > 1
      ? ` at ${nameOf(locations, short.location)}`
      : "";
  return badge(`${number(stock.shortage)} short${where}`, "bad");
}

/** @param {Schemas["Location"][]} locations @param {string} location @param {(stock: Schemas["Stock"]) => unknown} onAdjust
 * @returns {Columns<Schemas["Stock"]>} */
function columns(locations, location, onAdjust) {
  /** @param {"held" | "confirmed" | "on_hand"} field @returns {(stock: Schemas["Stock"]) => string} */
  const units = (field) => (stock) =>
    number(stock.components ? null : unitsAt(stock, location)[field]);
  return [
    {
      title: "Product",
      kind: "wide",
      cell: (stock) => item(stock, { link: true }),
    },
    {
      title: "Level",
      cell: (stock) => [
        levelBadge(stock),
        " ",
        stock.components && badge("Bundle"),
        stock.preorder && Boolean(stock.backorder_limit) && badge("Preorder"),
        // These numbers are totals, so they would not match the other cells of one location.
        !location && [
          stock.shortage > 0 && [" ", shortageBadge(stock, locations)],
          stock.backordered > 0 && [
            " ",
            badge(`${number(stock.backordered)} backordered`),
          ],
          keptBack(stock) > 0 && [
            " ",
            badge(`${number(keptBack(stock))} kept back`),
          ],
          stock.unsellable > 0 && [
            " ",
            badge(`${number(stock.unsellable)} not sellable`),
          ],
        ],
      ],
    },
    {
      title: "Available",
      kind: "number",
      cell: (stock) => h("strong", {}, availableUnits(stock, location)),
    },
    { title: "Held", kind: "number", cell: units("held") },
    { title: "Confirmed", kind: "number", cell: units("confirmed") },
    { title: "On hand", kind: "number", cell: units("on_hand") },
    {
      title: "Actions",
      kind: "actions",
      cell: (stock) =>
        !stock.components && rowAction("Adjust", () => onAdjust(stock)),
    },
  ];
}

/** @param {string | null} state @param {string} text @param {string} location */
function nothing(state, text, location) {
  if (text.trim())
    return empty({
      icon: "search",
      title: "No product matches",
      text:
        state || location
          ? "Try fewer words, or look under All stock and All locations."
          : "Check the spelling, or try fewer words.",
    });
  if (state)
    return empty({ icon: "check", title: NOTHING[state] ?? "No products" });
  return empty({
    icon: "inventory",
    title: location ? "Nothing is kept here yet" : "No stock yet",
    text: location
      ? "Receive a delivery at this location, or transfer units to it."
      : "Every variant of the catalog appears here.",
  });
}

/** Shows the shop's threshold and safety stock, and follows a change until it has reached all SKUs.
 * @param {View} view @param {() => unknown} onApplied */
function shopDefaults(view, onApplied) {
  let wasApplying = false;
  /** @param {string} name @param {number} current @param {(current: number) => Promise<boolean>} dialog */
  function editButton(name, current, dialog) {
    return rowAction(`${current > 0 ? "Change" : "Set"} ${name}`, async () => {
      if (!(await dialog(current))) return;
      wasApplying = true;
      await element.refresh();
    });
  }
  const element = region(view, {
    load: (signal) => api.get("/v1/stock-settings", { signal }),
    render({ low_stock, safety_stock = 0, applying = false }) {
      if (wasApplying && !applying) onApplied();
      wasApplying = applying;
      return [
        h(
          "div",
          { class: "row muted" },
          low_stock > 0
            ? `Stock is low at ${plural(low_stock, "unit")} or fewer${safety_stock > 0 ? " beyond the safety stock" : ""}, unless a variant has its own threshold.`
            : "The shop has no low-stock threshold, so only variants with their own threshold are shown as low.",
          editButton("threshold", low_stock, setDefaultThreshold),
        ),
        h(
          "div",
          { class: "row muted" },
          safety_stock > 0
            ? `Safety stock is ${plural(safety_stock, "unit")}, unless a variant has its own.`
            : "The shop has no safety stock.",
          editButton("safety stock", safety_stock, setDefaultSafetyStock),
          applying && badge("Updating variants…", "info"),
        ),
      ];
    },
    every: 1000,
    paused: () => !wasApplying,
  });
  element.classList.add("stock-defaults");
  return element;
}
