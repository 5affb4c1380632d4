// Stock levels at `#/inventory`, one SKU at `#/inventory/stock/SKU`, and the sections `short`, `locations`, `delivery`, `count`
// and `transfer`.
import { api, can } from "../lib/api.js";
import { href } from "../lib/router.js";
import { linkButton, page, tabs } from "../lib/ui.js";
import { batchPage } from "./inventory/batch.js";
import { levelList } from "./inventory/levels.js";
import { locationList } from "./inventory/locations.js";
import { OPERATIONS } from "./inventory/operations.js";
import { shortages } from "./inventory/shortages.js";
import { skuPage } from "./inventory/sku.js";

const LEVELS = {
  "": "All stock",
  in_stock: "In stock",
  low: "Low",
  backorder: "On backorder",
  sold_out: "Sold out",
};
const SECTIONS = {
  short: "Short",
  locations: "Locations",
};

/** @param {View} view */
export async function render(view) {
  const [section = "", sku] = view.path;
  const { items: locations } = await api.get("/v1/locations", {
    signal: view.signal,
  });
  if (Object.hasOwn(OPERATIONS, section))
    return batchPage(view, OPERATIONS[section], locations);
  if (section && !Object.hasOwn(SECTIONS, section))
    return skuPage(view, sku ?? section, locations);

  const header = {
    title: "Inventory",
    subtitle: "What you have in stock, and where",
    actions: actions(view, locations),
  };
  const element = page(
    header,
    navigation(view),
    section === "short" && shortages(view, locations),
    section === "locations" && locationList(view, locations),
    !section && levelList(view, locations, updateLinks),
  );
  /** Lets the other tabs and the forms keep the filters. */
  function updateLinks() {
    element.querySelector(".tabs")?.replaceWith(navigation(view));
    element
      .querySelector(".page-header > .row")
      ?.replaceChildren(...actions(view, locations));
  }
  return element;
}

/** @param {View} view @param {Schemas["Location"][]} locations */
function actions(view, locations) {
  if (!can("stock:write")) return [];
  const url = (/** @type {string} */ name) =>
    href(["inventory", name], { location: view.query.get("location") });
  return [
    ...(locations.length > 1 ? [linkButton("Transfer", url("transfer"))] : []),
    linkButton("Count", url("count")),
    linkButton("Receive delivery", url("delivery"), {
      kind: "primary",
      icon: "plus",
    }),
  ];
}

/** @param {View} view */
function navigation({ path: [section], query }) {
  const filters = { q: query.get("q"), location: query.get("location") };
  const level = section ? undefined : (query.get("state") ?? "");
  return tabs([
    ...Object.entries(LEVELS).map(
      ([state, label]) =>
        /** @type {const} */ ([
          label,
          href(["inventory"], { state, ...filters }),
          state === level,
        ]),
    ),
    ...Object.entries(SECTIONS).map(
      ([name, label]) =>
        /** @type {const} */ ([
          label,
          href(["inventory", name]),
          name === section,
        ]),
    ),
  ]);
}
