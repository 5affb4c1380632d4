// The orders that wait for their shipment, and their number in the menu.
import { api } from "./api.js";
import { fill, h } from "./dom.js";
import { number } from "./format.js";

/** The largest page of the API. Counting further would cost every screen more than the number is worth. */
const MAX_COUNTED = 100;

/** The number beside "Orders" in the menu. */
export const waitingBadge = h("span", { class: "menu-count" });
let latestRequest = 0;

/** Returns "55", or "100+" if more pages follow. @param {{ items: unknown[], next_cursor?: string | null }} page */
export const countOf = ({ items, next_cursor }) =>
  `${number(items.length)}${next_cursor ? "+" : ""}`;

/** Reads the oldest orders to ship, and updates the menu. @param {AbortSignal} [signal] */
export async function loadWaiting(signal) {
  const request = ++latestRequest;
  const page = await api.get("/v1/reservations", {
    query: { state: "confirmed", limit: MAX_COUNTED },
    signal,
  });
  if (request === latestRequest)
    fill(
      waitingBadge,
      page.items.length > 0 && [
        countOf(page),
        h("span", { class: "visually-hidden" }, " to ship"),
      ],
    );
  return page;
}

/** Updates the menu in the background. After a failure, it shows no number rather than an old one. */
export const recountWaiting = () =>
  void loadWaiting().catch(() => fill(waitingBadge));
