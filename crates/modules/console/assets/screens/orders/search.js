// Finds orders by their number, or by the SKU or barcode of a product. Only whole values match, because those have an index.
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
  const paid = query.reference && !filters.state ? undefined : filters.paid;
  const page = await api.get("/v1/reservations", {
    query: { ...filters, paid, ...query, limit: PAGE_SIZE },
    signal,
  });
  if (page.next_cursor) rest.unshift({ ...query, cursor: page.next_cursor });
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

/** A number can be both an order's and a product's, so the text is tried as each. @param {string} text @param {AbortSignal} signal */
async function queriesFor(text, signal) {
  if (!text) return [{}];
  const bare = text.replace(/^#/, "");
  // The list shows the reference 1001 as #1001, and some shops send it that way.
  const references = /^\d+$/.test(bare)
    ? [bare, `#${bare}`]
    : new Set([text, text.toUpperCase()]);
  const { items } = await api.get("/v1/stock", {
    query: { code: text, limit: MAX_SKUS },
    signal,
  });
  // That list lacks deleted products, and drafts for warehouse staff.
  const skus =
    items.length > 0
      ? items.map(({ sku }) => sku)
      : new Set([text, text.toUpperCase()]);
  // Upper case can be longer than the API allows, as "ß" becomes "SS".
  return [
    ...[...references]
      .filter(({ length }) => length <= 200)
      .map((reference) => ({ reference })),
    ...[...skus].map((sku) => ({ sku })),
  ];
}
