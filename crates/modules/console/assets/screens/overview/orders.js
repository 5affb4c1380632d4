// The orders that wait for their shipment, and those that lack units.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { framed } from "../../lib/thumbnail.js";
import { card, empty, linkButton, notice, region } from "../../lib/ui.js";
import { countOf, loadWaiting } from "../../lib/waiting.js";
import { titleOf } from "../inventory/parts.js";
import {
  addProducts,
  orderLink,
  productOf,
  statusBadges,
  when,
} from "../orders/parts.js";

/** @import { Order } from "../orders/parts.js" */

const SHOWN = 5;
const REFRESH_MS = 30_000;

/** @param {View} view */
export const ordersToday = (view) =>
  region(view, { load, render, every: REFRESH_MS });

/** @param {AbortSignal} signal */
async function load(signal) {
  const [waiting, short] = await Promise.all([
    loadWaiting(signal),
    api.get("/v1/reservations", {
      query: { state: "confirmed", short: true, limit: 100 },
      signal,
    }),
  ]);
  await addProducts(waiting.items.slice(0, SHOWN), signal);
  return { waiting, short };
}

/** Returns "1 order" or "100+ orders". @param {Schemas["ReservationPage"]} page */
const ordersIn = (page) =>
  page.next_cursor
    ? `${countOf(page)} orders`
    : plural(page.items.length, "order");

/** @param {Awaited<ReturnType<typeof load>>} data */
function render({ waiting, short }) {
  if (waiting.items.length === 0)
    return card(
      { title: "Orders" },
      empty({ icon: "check", title: "No order is waiting to ship" }),
    );
  const element = card(
    {
      title: `${ordersIn(waiting)} to ship`,
      subtitle: waiting.items.length > SHOWN && "These have waited longest.",
      actions: linkButton(
        can("stock:write") ? "Ship orders" : "See orders",
        href(["orders"]),
        { kind: "primary" },
      ),
    },
    short.items.length > 0 &&
      notice(
        "bad",
        h(
          "p",
          {},
          `Units are missing for ${ordersIn(short)}. `,
          h(
            "a",
            { href: href(["inventory", "short"]) },
            "Resolve the shortage",
          ),
        ),
      ),
    h("ul", { class: "list" }, waiting.items.slice(0, SHOWN).map(row)),
  );
  element.classList.add("attention", "today");
  return element;
}

/** @param {Order} order */
function row(order) {
  const contents = order.lines.map(
    (line) => `${number(line.quantity)} × ${titleOf(productOf(line))}`,
  );
  return h(
    "li",
    {},
    framed(order.lines[0]?.stock?.thumbnail_url),
    h(
      "div",
      { class: "grow" },
      orderLink(order),
      h("small", { class: "muted" }, contents.join(" · ")),
    ),
    h("small", { class: "muted today-when" }, when(order)),
    statusBadges(order),
  );
}
