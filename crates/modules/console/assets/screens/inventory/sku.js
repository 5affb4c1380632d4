// The stock of one SKU: its units at each location, its settings, its history and its reservations.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { day, number } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  linkButton,
  notice,
  page,
  region,
  stat,
  table,
} from "../../lib/ui.js";
import { orderList, withFilters } from "../orders/list.js";
import { componentCard, editBundle, readComponents } from "./bundle.js";
import { adjust, editSettings } from "./dialogs.js";
import { movementList } from "./movements.js";
import {
  availableUnits,
  levelBadge,
  REFRESH_MS,
  titleOf,
  unitsAt,
} from "./parts.js";

/** @param {View} view @param {string} sku @param {Schemas["Location"][]} locations */
export async function skuPage(view, sku, locations) {
  const read = (/** @type {AbortSignal} */ signal) =>
    api.get("/v1/stock/{sku}", { path: { sku }, signal });
  let stock = await read(view.signal);
  const { product, variant_id, barcode } = stock;
  const levels = region(view, {
    async load(signal) {
      stock = await read(signal);
      return {
        stock,
        components: await readComponents(stock.components, signal),
      };
    },
    render: ({ stock, components }) => [
      figures(stock),
      !stock.components && settings(stock),
      restockNotice(stock),
      stock.components
        ? componentCard(components)
        : locations.length > 1 && locationCard(stock, locations),
    ],
    every: REFRESH_MS,
  });
  const movements = movementList(view, sku, locations);
  const refresh = () => Promise.all([levels.refresh(), movements.restart()]);
  const canBeBundle = stock.components || stock.locations.length === 0;
  const actions = [
    product &&
      linkButton("Product", href(["catalog", product.id]), { icon: "catalog" }),
    variant_id &&
      canBeBundle &&
      can("catalog:write") &&
      button(stock.components ? "Edit bundle" : "Make a bundle", () =>
        editBundle(view, stock, variant_id),
      ),
    can("stock:write") &&
      !stock.components && [
        button("Settings", () => editSettings(stock, refresh)),
        button("Adjust", () => adjust(stock, locations, refresh), {
          kind: "primary",
        }),
      ],
  ];
  /** @param {string} state @param {string} title What an empty list says. */
  const reservations = (state, title) =>
    orderList(view, locations, {
      load: withFilters({ sku, state, limit: 10 }),
      nothing: () => ({ title }),
      onChange: refresh,
    });
  return page(
    {
      title: titleOf(stock),
      subtitle: [`SKU ${sku}`, barcode && ` · Barcode ${barcode}`],
      back: ["Inventory", href(["inventory"])],
      actions,
    },
    levels,
    card({ title: "Movements" }, movements),
    card(
      { title: "Orders to ship" },
      reservations("confirmed", "Nothing to ship"),
    ),
    card(
      { title: "Held in carts" },
      reservations("held", "No cart holds this variant"),
    ),
  );
}

/** @param {Schemas["Stock"]} stock */
function figures(stock) {
  const counts = stock.components
    ? {}
    : {
        "On hand": stock.on_hand,
        Held: stock.held,
        Confirmed: stock.confirmed,
        ...(stock.backordered > 0 && { Backordered: stock.backordered }),
        ...(stock.shortage > 0 && { Short: stock.shortage }),
        ...(stock.unsellable > 0 && { "Not sellable": stock.unsellable }),
      };
  return h(
    "div",
    { class: "columns narrow" },
    stat(
      "Available",
      h("span", { class: "row" }, availableUnits(stock), levelBadge(stock)),
    ),
    stock.offerable != null && stat("Can be ordered", number(stock.offerable)),
    Object.entries(counts).map(([label, count]) => stat(label, number(count))),
  );
}

/** @param {Schemas["Stock"]} stock */
function settings(stock) {
  const values = {
    [stock.has_own_low_stock ? "Low at" : "Low at (shop-wide)"]:
      stock.low_stock,
    [stock.has_own_safety_stock ? "Safety stock" : "Safety stock (shop-wide)"]:
      stock.safety_stock ?? 0,
    [stock.preorder ? "Preorder limit" : "Backorder limit"]:
      stock.backorder_limit,
  };
  return h(
    "div",
    { class: "row" },
    Object.entries(values).map(([label, units]) =>
      badge(`${label}: ${number(units)}`),
    ),
  );
}

/** @param {Schemas["Stock"]} stock */
function restockNotice({ restock_expected_at: at, availability, backordered }) {
  if (!at) return undefined;
  if (Date.parse(at) > Date.now())
    return notice("info", `A delivery is expected on ${day(at)}.`);
  return (
    (availability === "backorder" || backordered > 0) &&
    notice(
      "warn",
      `A delivery was expected on ${day(at)}. Shoppers no longer see this date.`,
    )
  );
}

/** @param {Schemas["Stock"]} stock @param {Schemas["Location"][]} locations */
function locationCard(stock, locations) {
  /** @param {"available" | "held" | "confirmed" | "on_hand"} field @returns {(location: Schemas["Location"]) => string} */
  const units =
    (field) =>
    ({ code }) =>
      number(unitsAt(stock, code)[field]);
  /** @type {Columns<Schemas["Location"]>} */
  const columns = [
    {
      title: "Location",
      kind: "wide",
      cell: ({ name, sellable }) => [
        name,
        " ",
        !sellable && badge("Not sellable"),
      ],
    },
    { title: "Available", kind: "number", cell: units("available") },
    { title: "Held", kind: "number", cell: units("held") },
    { title: "Confirmed", kind: "number", cell: units("confirmed") },
    { title: "On hand", kind: "number", cell: units("on_hand") },
  ];
  return card({ title: "Locations" }, table(columns, locations));
}
