// What the screens of the inventory share.
import { api, can, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, words } from "../../lib/format.js";
import { dateInput, field, select } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import { framed } from "../../lib/thumbnail.js";
import { badge, button, stateBadge } from "../../lib/ui.js";

export const PAGE_SIZE = 25;
export const REFRESH_MS = 5000;

/** Looks up an exact SKU. Lists hide drafts from warehouse staff, but goods often arrive before their product is published.
 * @param {string} sku @param {AbortSignal} signal @returns {Promise<Schemas["Stock"][]>} */
export async function findUnlisted(sku, signal) {
  // A URL reads "." and ".." as directories.
  if (can("catalog:write") || /^\.{0,2}$/.test(sku)) return [];
  try {
    return [await api.get("/v1/stock/{sku}", { path: { sku }, signal })];
  } catch (error) {
    if (hasStatus(error, 404)) return [];
    throw error;
  }
}

/** Creates a button in a row, if the key can change stock. @param {string} label @param {() => unknown} action */
export const rowAction = (label, action) =>
  can("stock:write") &&
  button(label, action, {
    small: true,
    kind: label === "Delete" ? "danger" : undefined,
  });

/** @param {string} sku @param {string} [text] */
export const skuLink = (sku, text = sku) =>
  h("a", { href: href(["inventory", "stock", sku]) }, text);

/** @typedef {Pick<Schemas["Stock"], "sku" | "product" | "options" | "enabled" | "thumbnail_url">} Named */

/** Returns "Blue / M". @param {Named} stock */
const optionsOf = ({ options }) => Object.values(options ?? {}).join(" / ");

/** Returns a name such as "Shirt, Blue / M". @param {Named} stock */
export const titleOf = (stock) =>
  [stock.product?.name ?? stock.sku, optionsOf(stock)]
    .filter(Boolean)
    .join(", ");

/** Shows the thumbnail, the name, the options and the SKU. @param {Named} stock @param {{ link?: boolean, note?: string }} [options] */
export function item(stock, { link, note } = {}) {
  const { sku, product, enabled, thumbnail_url } = stock;
  const { name = sku, status = "active" } = product ?? {};
  const options = optionsOf(stock);
  return h(
    "span",
    { class: "stock-item" },
    framed(thumbnail_url),
    h(
      "span",
      { class: "grow" },
      link ? skuLink(sku, name) : h("strong", {}, name),
      h(
        "small",
        {},
        options && h("span", {}, options),
        " ",
        h("span", { class: "muted" }, sku),
        " ",
        status === "active"
          ? enabled === false && badge("Not for sale")
          : badge(words(status)),
        note && [" ", h("span", {}, note)],
      ),
    ),
  );
}

/** @param {Schemas["Stock"]} stock */
export function levelBadge({
  track_stock,
  availability = "sold_out",
  components,
}) {
  if (track_stock === false && !components) return badge("Not tracked");
  return stateBadge(availability, {
    in_stock: "good",
    low: "warn",
    backorder: "info",
    sold_out: "bad",
  });
}

/** Returns the units at a location, or the totals. @param {Schemas["Stock"]} stock @param {string | null} [code] */
export const unitsAt = (stock, code) =>
  code
    ? (stock.locations.find(({ location }) => location === code) ?? {
        on_hand: 0,
        held: 0,
        confirmed: 0,
        reserved: 0,
        available: 0,
      })
    : stock;

/** @param {Schemas["Stock"]} stock @param {string | null} [location] */
export const availableUnits = (stock, location) =>
  (
    stock.components
      ? stock.available === 0 && stock.availability === "in_stock"
      : stock.track_stock === false
  )
    ? "Always"
    : number(unitsAt(stock, location).available);

/** Returns the name of a location, or the code of a deleted one. @param {Schemas["Location"][]} locations @param {string} code */
export const nameOf = (locations, code) =>
  locations.find((location) => location.code === code)?.name ?? code;

/** @param {Schemas["Location"][]} locations */
export const locationNames = (locations) =>
  Object.fromEntries(
    locations.map(({ code, name, sellable }) => [
      code,
      sellable ? name : `${name} (not sellable)`,
    ]),
  );

/** @param {Schemas["Location"][]} locations */
export const sellable = (locations) =>
  locations.filter((location) => location.sellable);

/** @param {string} name @param {Schemas["Location"][]} locations @param {string | null} [code] */
export const locationSelect = (name, locations, code) =>
  select(name, locationNames(locations), code ?? "default");

/** Creates the location filter of a list. @param {View} view @param {Schemas["Location"][]} locations */
export const locationFilter = (view, locations) =>
  select(
    "location",
    { "": "All locations", ...locationNames(locations) },
    view.query.get("location") ?? "",
    { "aria-label": "Location", hidden: locations.length < 2 },
  );

/** Creates the field for `occurredAt`. */
export const occurredField = (control = dateInput("occurred_at")) =>
  field(
    "When it happened",
    control,
    "Only if you are recording it late. If you have counted the shelf since then, the units on hand stay as they are.",
  );

/** Reads the time of a late report. An empty field sends none, because the browser's clock may be wrong. @param {Values} values */
export function occurredAt({ occurred_at }) {
  if (!occurred_at) return undefined;
  const at = new Date(occurred_at);
  if (at.getTime() <= Date.now()) return at.toJSON();
  const message = "must not be in the future";
  throw new Problem(422, { errors: [{ pointer: "/occurred_at", message }] });
}

/** @param {number} delta */
export const change = (delta) =>
  h(
    "span",
    { class: delta > 0 && "toned good" },
    delta > 0 && "+",
    delta ? number(delta) : "–",
  );
