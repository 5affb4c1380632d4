// Finds orders by their number or a part of it, or by the whole SKU or barcode of a product.
import { api, unlessMissing } from "../../lib/api.js";

const PAGE_SIZE = 50;
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
/** Several variants can share a barcode. */
const MAX_SKUS = 5;

/** Reads a page of the orders that match a text. Its cursor is the JSON of the queries that are left, each with its own cursor.
 * @param {string} text @param {Query} filters @param {string | undefined} cursor @param {AbortSignal} signal
 * @returns {Promise<Schemas["ReservationPage"]>} */
export async function searchOrders(text, filters, cursor, signal) {
  /** @type {Query[]} */
  const [query, ...rest] = cursor
    ? JSON.parse(cursor)
    : await queriesFor(text, signal);
  // Someone who asks for a number also wants to hear that it was never paid for.
  const paid =
    (query.reference || query.q) && !filters.state ? undefined : filters.paid;
  const page = await api.get("/v1/reservations", {
    query: { ...filters, paid, ...query, limit: PAGE_SIZE },
    signal,
  });
  if (page.next_cursor) rest.unshift({ ...query, cursor: page.next_cursor });
  // The earlier queries have listed these.
  if (query.q)
    page.items = page.items.filter(
      ({ reference }) => !wholeReferences(text).includes(reference ?? ""),
    );
  if (!cursor && UUID.test(text)) {
    const found = await unlessMissing(
      api.get("/v1/reservations/{id}", { path: { id: text }, signal }),
    );
    if (found && (!filters.state || found.state === filters.state))
      page.items.unshift(found);
  }
  return {
    items: page.items,
    next_cursor: rest.length > 0 ? JSON.stringify(rest) : null,
  };
}

/** The list shows the reference 1001 as #1001, and some shops send it that way. @param {string} text */
const withoutHash = (text) => text.replace(/^#(?=.)/, "");

/** Returns the references whose orders come before those that only contain the text. @param {string} text */
function wholeReferences(text) {
  const bare = withoutHash(text);
  return [bare, `#${bare}`].filter(({ length }) => length <= 200);
}

/** A number can be both an order's and a product's, so the text is tried as each. @param {string} text @param {AbortSignal} signal */
async function queriesFor(text, signal) {
  if (!text) return [{}];
  const { items } = await api.get("/v1/stock", {
    query: { code: text, limit: MAX_SKUS },
    signal,
  });
  // That list lacks deleted products, and drafts for warehouse staff.
  const skus =
    items.length > 0
      ? items.map(({ sku }) => sku)
      : new Set([text, text.toUpperCase()]);
  return [
    ...wholeReferences(text).map((reference) => ({ reference })),
    { q: withoutHash(text) },
    ...[...skus].map((sku) => ({ sku })),
  ];
}
