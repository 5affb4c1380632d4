// What has happened to an order. The order itself knows how it began and ended, and the ledger knows the steps in between.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { dateTime, number } from "../../lib/format.js";
import { notice, region } from "../../lib/ui.js";
import { nameOf, sellable, titleOf } from "../inventory/parts.js";
import { partsOf, productOf, totalUnits } from "./parts.js";

/** @import { Locations, Order } from "./parts.js" */
/** @typedef {Schemas["ReservationMovement"]} Movement */
/** @typedef {{ sku: string, quantity: number, location?: string | null }} Units */
/** @typedef {{ title: string, tone: Tone, at?: string | null, units?: Units[], by?: string | null, note?: string | false | null }} Entry */

/** @param {View} view @param {Order} order @param {Locations} locations */
export function orderHistory(view, order, locations) {
  const parts = order.lines.flatMap(partsOf);
  /** @param {Units} units */
  const indexOf = ({ sku }) => parts.findIndex((part) => part.sku === sku);
  /** @param {Units} units */
  function describe({ sku, quantity, location }) {
    const part = parts.find((part) => part.sku === sku);
    const place =
      location &&
      (location !== "default" || sellable(locations).length > 1) &&
      ` (${nameOf(locations, location)})`;
    const title = part ? titleOf(productOf(part)) : sku;
    return h("div", {}, `${number(Math.abs(quantity))} × ${title}`, place);
  }
  /** @param {Entry} entry */
  const row = ({ title, tone, at, units = [], by, note }) =>
    h(
      "li",
      { class: tone },
      h(
        "div",
        { class: "row" },
        h("strong", {}, title),
        h("span", { class: "muted grow" }, by && `by ${by}`),
        at && h("span", { class: "muted" }, dateTime(at)),
      ),
      units.toSorted((a, b) => indexOf(a) - indexOf(b)).map(describe),
      note && h("div", { class: "muted" }, note),
    );
  return region(view, {
    load: (signal) =>
      api.get("/v1/reservations/{id}/movements", {
        path: { id: order.id },
        signal,
      }),
    render: ({ items, complete }) => [
      !complete &&
        notice(
          "info",
          "These products have moved so often since that some steps may be missing.",
        ),
      h(
        "ol",
        { class: "timeline order-history" },
        entriesOf(order, items, complete).map(row),
      ),
    ],
  });
}

/** Returns the entries, the latest first. @param {Order} order @param {Movement[]} movements @param {boolean} isComplete */
function entriesOf(order, movements, isComplete) {
  const { state, imported, created_at, confirmed_at, settled_at } = order;
  /** @type {Entry[]} */
  const dated = [
    {
      title: imported ? "Imported from your previous shop" : "Checkout started",
      tone: "neutral",
      at: created_at,
    },
  ];
  if (confirmed_at && !imported)
    dated.push({ title: "Paid", tone: "info", at: confirmed_at });
  dated.push(...stepsOf(order, movements));
  /** @type {Entry[]} */
  const undated = isComplete ? unrecorded(order, movements) : [];
  if (state === "expired" && !movements.some(({ kind }) => kind === state))
    dated.push({ title: "Expired", tone: "neutral", at: settled_at });
  if (state === "released" && !movements.some(({ kind }) => kind === state))
    undated.push({
      title: confirmed_at ? "Canceled" : "Released",
      tone: "bad",
    });
  dated.sort((a, b) => Date.parse(a.at ?? "") - Date.parse(b.at ?? ""));
  return [...dated, ...undated].reverse();
}

/** Joins the movements of each request into one entry. @param {Order} order @param {Movement[]} movements */
function stepsOf(order, movements) {
  /** @type {Map<string, Entry>} */
  const steps = new Map();
  for (const movement of movements) {
    const [title, tone] = titleFor(movement, order) ?? [];
    if (!title || !tone) continue;
    const { at, occurred_at, author_name: by } = movement;
    const isLate = occurred_at && movement.quantity > 0;
    const note = isLate ? `Happened ${dateTime(occurred_at)}` : null;
    const key = `${at} ${title}`;
    const step = steps.get(key) ?? { title, tone, at, by, note, units: [] };
    step.units?.push(movement);
    steps.set(key, step);
  }
  return [...steps.values()];
}

/** Names a movement, unless another entry tells of it. @param {Movement} movement @param {Order} order
 * @returns {[title: string, tone: Tone] | undefined} */
function titleFor({ kind, quantity, at }, { confirmed_at }) {
  const isOrder = confirmed_at && Date.parse(at) >= Date.parse(confirmed_at);
  switch (kind) {
    case "fulfilled":
      return quantity > 0 ? ["Shipped", "good"] : ["Shipment undone", "warn"];
    case "returned":
      return ["Returned", "warn"];
    case "released":
      return [isOrder ? "Canceled" : "Released", "bad"];
    case "expired":
      return ["Expired", "neutral"];
    case "amended":
      return [quantity > 0 ? "Added" : "Removed", "neutral"];
    case "reallocated":
      return quantity > 0 ? ["Moved", "neutral"] : undefined;
  }
}

/** Returns the shipments and returns that have left no movement, and whose times are therefore unknown.
 * @param {Order} order @param {Movement[]} movements @returns {Entry[]} */
function unrecorded({ lines }, movements) {
  const parts = lines.flatMap(partsOf);
  /** @param {"fulfilled" | "returned"} kind */
  const missing = (kind) =>
    [...new Set(parts.map(({ sku }) => sku))]
      .map((sku) => {
        const own = parts.filter((part) => part.sku === sku);
        const recorded = movements.filter(
          (movement) => movement.sku === sku && movement.kind === kind,
        );
        const total = own.reduce((sum, part) => sum + part[kind], 0);
        return { sku, quantity: total - totalUnits(recorded) };
      })
      .filter(({ quantity }) => quantity > 0);
  /** @type {Entry[]} */
  const entries = [
    {
      title: "Shipped",
      tone: "good",
      units: missing("fulfilled"),
      note: "Time unknown. Untracked products leave no stock movement.",
    },
    {
      title: "Returned",
      tone: "warn",
      units: missing("returned"),
      note: "Time unknown. Units that are not restocked leave no stock movement.",
    },
  ];
  return entries.filter(({ units }) => units?.length);
}
