// What the screens of the orders share.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number } from "../../lib/format.js";
import { mapParallel } from "../../lib/parallel.js";
import { href } from "../../lib/router.js";
import { badge, time } from "../../lib/ui.js";
import { item, nameOf, sellable, unitsAt } from "../inventory/parts.js";
import { variantOrder } from "../inventory/sorting.js";

/** @typedef {Omit<Schemas["HeldLine"], "components"> & { components?: Line[], stock?: Schemas["Stock"] }} Line
 *   `stock` has the name and the image, unless the variant has been deleted. */
/** @typedef {Omit<Schemas["Reservation"], "lines"> & { lines: Line[] }} Order An order or a cart. */
/** @typedef {Schemas["Location"][]} Locations */

/** Keeps the URL of a lookup short. */
const SKUS_PER_REQUEST = 25;

/** Gives each line and component its `stock`, and sorts them. @param {Order[]} orders @param {AbortSignal} signal */
export async function addProducts(orders, signal) {
  const lines = orders
    .flatMap((order) => order.lines)
    .flatMap((line) => [line, ...(line.components ?? [])]);
  const skus = [...new Set(lines.map(({ sku }) => sku))];
  const chunks = [];
  while (skus.length > 0) chunks.push(skus.splice(0, SKUS_PER_REQUEST));
  const pages = await mapParallel(chunks, (sku) =>
    api.get("/v1/stock", { query: { sku }, signal }),
  );
  const bySku = new Map(
    pages.flatMap(({ items }) => items).map((stock) => [stock.sku, stock]),
  );
  for (const line of lines) line.stock = bySku.get(line.sku);
  // The variant that has a SKU now comes first. A later line with that SKU may be a deleted one.
  for (const order of orders)
    for (const line of order.lines)
      if (order.lines.find(({ sku }) => sku === line.sku) !== line)
        line.stock = undefined;
  const compare = await variantOrder(lines, signal);
  for (const order of orders) order.lines.sort(compare);
  for (const line of lines) line.components?.sort(compare);
}

/** Reads orders as they are now, with their products and ETags. @param {string[]} ids @param {AbortSignal} signal
 * @returns {Promise<Order[]>} */
export async function readOrders(ids, signal) {
  const orders = await mapParallel(ids, (id) =>
    api.get("/v1/reservations/{id}", { path: { id }, signal }),
  );
  await addProducts(orders, signal);
  return orders;
}

/** Returns the components of a bundle, or else the line itself. @param {Line} line */
export const partsOf = (line) => line.components ?? [line];
/** @param {Line} line */
export const productOf = ({ sku, stock }) => stock ?? { sku };
/** @param {Line | Schemas["Allocation"]} units */
export const unshipped = ({ quantity, fulfilled }) => quantity - fulfilled;
/** @param {Line} line */
export const returnable = ({ fulfilled, returned }) => fulfilled - returned;
/** Names units of a line in a request. Its SKU alone may fit another line too. @param {Line} line @param {number} quantity */
export const unitsOf = ({ sku, ordered_as }, quantity) => ({
  sku,
  ordered_as,
  quantity,
});
/** @param {Line} line */
export const orderedAs = ({ ordered_as }) =>
  ordered_as && `ordered as ${ordered_as}`;
/** @param {{ quantity: number }[]} lines */
export const totalUnits = (lines) =>
  lines.reduce((sum, { quantity }) => sum + quantity, 0);

/** Returns the units of a line that one location has to ship, or all locations. Units that are not counted can ship from anywhere.
 * @param {Line} line @param {string | null} [code] @returns {number} */
export function unshippedAt(line, code) {
  if (!code) return unshipped(line);
  if (line.components) {
    const bundles = line.components.map(
      (part) => (unshippedAt(part, code) * line.quantity) / part.quantity,
    );
    return Math.floor(Math.min(...bundles));
  }
  if (!line.counted) return unshipped(line);
  const allocation = line.allocations.find(({ location }) => location === code);
  return allocation ? unshipped(allocation) : 0;
}

/** Returns the lines of a shipment of all that is left at a location, or anywhere. @param {Order} order @param {string | null} [code] */
export const parcelOf = ({ lines }, code) =>
  lines
    .map((line) => unitsOf(line, unshippedAt(line, code)))
    .filter(({ quantity }) => quantity > 0);

/** Tells whether a location has fewer units of a part than its orders need. @param {Line} part */
const isShort = ({ stock, allocations }) =>
  allocations.some((allocation) => {
    const units = stock && unitsAt(stock, allocation.location);
    return (
      unshipped(allocation) > 0 && units && units.confirmed > units.on_hand
    );
  });

/** Returns the order number, or the end of the id if the shop has sent none. @param {Order} order */
export function numberOf({ id, reference, imported }) {
  if (reference) return /^\d+$/.test(reference) ? `#${reference}` : reference;
  return `${imported ? "Imported " : ""}…${id.slice(-8)}`;
}

/** @param {Order} order @param {string | null} [location] */
export const orderLink = (order, location) =>
  h("a", { href: href(["orders", order.id], { location }) }, numberOf(order));

/** @param {Order} order */
function progressBadge({ state, confirmed_at, lines }) {
  if (state === "held") return badge("In cart", "info");
  if (state === "expired") return badge("Expired");
  if (state === "fulfilled") return badge("Shipped", "good");
  if (state === "released")
    return badge(confirmed_at ? "Canceled" : "Released");
  const hasShipped = lines.some(({ fulfilled }) => fulfilled > 0);
  return badge(hasShipped ? "Partly shipped" : "To ship", "warn");
}

/** Shows what may keep an order from shipping. @param {Order} order */
export const obstacleBadges = ({ state, lines }) =>
  state === "confirmed" && [
    lines.flatMap(partsOf).some(isShort) && badge("Short", "bad"),
    lines.some(({ backordered }) => backordered > 0) &&
      badge("Backordered", "info"),
  ];

/** @param {Order} order */
export function statusBadges(order) {
  const isAllBack =
    order.state !== "confirmed" &&
    order.lines.every((line) => returnable(line) === 0);
  return h(
    "span",
    { class: "row order-status" },
    progressBadge(order),
    obstacleBadges(order),
    order.lines.some(({ returned }) => returned > 0) &&
      badge(isAllBack ? "Returned" : "Partly returned"),
  );
}

/** @param {Order} order */
export function when({ state, created_at, expires_at, ...order }) {
  if (state === "held") return ["Expires ", time(expires_at)];
  return order.confirmed_at && !order.imported
    ? ["Paid ", time(order.confirmed_at)]
    : ["Created ", time(created_at)];
}

/** Describes the progress of a line, and where its units come from if there is a choice. @param {Line} line @param {Locations} locations */
function notesOf(line, locations) {
  const { allocations, backordered, fulfilled, returned } = line;
  const sources = allocations.map(
    ({ quantity, location }) =>
      `${number(quantity)} from ${nameOf(locations, location)}`,
  );
  return [
    orderedAs(line),
    ...(sellable(locations).length > 1 ? sources : []),
    backordered > 0 && `${number(backordered)} backordered`,
    fulfilled > 0 && `${number(fulfilled)} shipped`,
    returned > 0 && `${number(returned)} returned`,
  ].filter(Boolean);
}

/** Shows the products of lines with their quantities, and the contents of bundles.
 * @param {Line[]} lines @param {Locations} locations @param {{ link?: boolean }} [options] @returns {HTMLElement} */
export function lineList(lines, locations, { link } = {}) {
  const rows = lines.map((line) =>
    h(
      "li",
      {},
      item(productOf(line), {
        link: link && Boolean(line.stock),
        note: notesOf(line, locations).join(", "),
      }),
      h("span", { class: "order-units" }, `× ${number(line.quantity)}`),
      line.components && lineList(line.components, locations, { link }),
    ),
  );
  return h("ul", { class: "order-lines" }, rows);
}

/** @type {[label: string, url: string]} The list that the user has last seen, with its filters. */
export let lastList = ["Orders", href(["orders"])];

/** Makes the current view the one to which an order's pages lead back. @param {string} label */
export function rememberList(label) {
  lastList = [label, location.hash];
}
