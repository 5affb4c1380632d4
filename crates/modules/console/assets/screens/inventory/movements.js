// The ledger of one SKU, which continues under the previous SKUs of its variant.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { words } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { badge, empty, paged, table, time } from "../../lib/ui.js";
import { change, nameOf, REFRESH_MS } from "./parts.js";

/** The kinds whose names in the API would not be clear to a merchant. @type {Record<string, string>} */
const KINDS = {
  configured: "Settings changed",
  renamed: "SKU changed",
  reserved: "Held",
  amended: "Order or cart changed",
  reallocated: "Order or cart moved",
  imported: "Orders taken over",
  fulfilled: "Shipped",
};

/** @param {Schemas["Movement"]} movement */
const kindOf = ({ kind, confirmed_delta }) =>
  kind === "fulfilled" && confirmed_delta > 0
    ? "Shipment undone"
    : (KINDS[kind] ?? words(kind));

/** Shows the end of a UUIDv7, because its start is the time. @param {string} id */
const reservationLink = (id) =>
  h("a", { href: href(["orders", id]) }, `Order or cart …${id.slice(-8)}`);

/** Explains why the units on hand have not changed as reported. @param {Schemas["Movement"]} movement */
function unappliedNote({
  kind,
  on_hand_delta,
  unapplied_delta = 0,
  occurred_at,
}) {
  const reported = on_hand_delta + unapplied_delta;
  // A movement that reports nothing completes an earlier one, and its reason says so.
  if (unapplied_delta === 0 || reported === 0) return undefined;
  let cause = "stock cannot go below 0";
  if (on_hand_delta === 0 && occurred_at && kind !== "counted") {
    cause = "a count already included it";
    // The ledger does not tell these two apart.
    if (reported < 0) cause += " or none were on hand";
  }
  return h(
    "div",
    { class: "muted" },
    "Reported as ",
    change(reported),
    `, but ${cause}.`,
  );
}

/** @param {View} view @param {string} sku @param {Schemas["Location"][]} locations */
export function movementList(view, sku, locations) {
  /** @type {Columns<Awaited<ReturnType<typeof loadHistory>>["items"][number]>} */
  const columns = [
    {
      title: "When",
      cell: ({ at, occurred_at }) => [
        time(at),
        occurred_at &&
          h("div", { class: "muted" }, "Dated ", time(occurred_at)),
      ],
    },
    { title: "Kind", cell: (movement) => badge(kindOf(movement)) },
    {
      title: "Reason",
      kind: "wide",
      cell: ({ reason, reservation_id: id, sku: name, ...movement }) => [
        reason ?? (id ? reservationLink(id) : "–"),
        reason && id && h("div", {}, reservationLink(id)),
        unappliedNote(movement),
        name !== sku && h("div", { class: "muted" }, `Previous SKU ${name}`),
      ],
    },
    { title: "By", cell: ({ author_name }) => author_name ?? "–" },
    {
      title: "On hand",
      kind: "number",
      cell: ({ on_hand_delta }) => change(on_hand_delta),
    },
    {
      title: "Held",
      kind: "number",
      cell: ({ reserved_delta, confirmed_delta }) =>
        change(reserved_delta - confirmed_delta),
    },
    {
      title: "Confirmed",
      kind: "number",
      cell: ({ confirmed_delta }) => change(confirmed_delta),
    },
  ];
  if (locations.length > 1)
    columns.splice(2, 0, {
      title: "Location",
      cell: ({ location }) =>
        location ? nameOf(locations, location) : "Backorder",
    });
  return paged(view, {
    load: (cursor, signal) => loadHistory(sku, cursor, signal),
    render: ({ items }) =>
      table(columns, items, empty({ title: "No movements yet" })),
    every: REFRESH_MS,
  });
}

/** Reads a page of a variant's history. Its cursor is the JSON of the SKUs that are left to read, each with its own cursor.
 * @param {string} current @param {string | undefined} position @param {AbortSignal} signal */
async function loadHistory(current, position, signal) {
  /** @type {{ sku: string, cursor?: string }[]} */
  const [{ sku, cursor }, ...rest] = position
    ? JSON.parse(position)
    : [{ sku: current }];
  const page = await api.get("/v1/stock/{sku}/movements", {
    path: { sku },
    query: { cursor, limit: 10 },
    signal,
  });
  if (page.next_cursor) rest.unshift({ sku, cursor: page.next_cursor });
  // A variant can get the same SKU twice. Each SKU is read back to its first movement, so once is enough.
  for (const previous of (sku === current && page.former_skus) || [])
    if (
      previous.sku !== current &&
      !rest.some(({ sku }) => sku === previous.sku)
    )
      rest.push(previous);
  return {
    items: page.items.map((item) => ({ ...item, sku })),
    next_cursor: rest.length > 0 ? JSON.stringify(rest) : null,
  };
}
