// Stock levels at `#/inventory`, reservations at `#/inventory/reservations`, and one SKU at `#/inventory/stock/SKU`.
import { api, can, etagOf } from "../lib/api.js";
import { h, icon } from "../lib/dom.js";
import { number, words } from "../lib/format.js";
import { field, formDialog, input, select } from "../lib/forms.js";
import { integerIn, integerInput } from "../lib/numbers.js";
import { go, href } from "../lib/router.js";
import { badge, button, card, empty, linkButton, page, paged, region, stat, stateBadge, table, tabs, time, toast } from "../lib/ui.js";

const PAGE_SIZE = 25;
/** Lists with a filter do not refresh by themselves, because each of their pages is a scan. */
const REFRESH_MS = 5000;
const LEVELS = { "": "All stock", low: "Low", sold_out: "Sold out" };
const STATES = { "": "All states", held: "Held", committed: "Committed", released: "Released", expired: "Expired" };

/** @param {View} view */
export function render(view) {
  const [section, sku] = view.path;
  if (section === "stock" && sku) return skuPage(view, sku);
  const isReservations = section === "reservations";
  const level = isReservations ? undefined : (view.query.get("state") ?? "");
  const lookup = input("sku", { type: "search", placeholder: "Go to SKU", "aria-label": "Go to SKU", required: true });
  const search = h("form", { class: "search" }, icon("search"), lookup);
  search.onsubmit = (event) => {
    event.preventDefault();
    go(["inventory", "stock", lookup.value.trim()]);
  };
  const links = tabs([
    ...Object.entries(LEVELS).map(([state, label]) => /** @type {const} */ ([label, href(["inventory"], { state }), state === level])),
    ["Reservations", href(["inventory", "reservations"]), isReservations],
  ]);
  const header = { title: "Inventory", subtitle: "Stock levels and reservations", actions: search };
  return page(header, links, isReservations ? reservations(view) : levels(view, level));
}

/** Creates a button in a row, if the key can change stock. @param {string} label @param {() => unknown} action */
const rowAction = (label, action) => can("stock:write") && button(label, action, { small: true });

/** @param {string} sku */
const skuLink = (sku) => h("a", { href: href(["inventory", "stock", sku]) }, sku);

/** @param {Schemas["Stock"]} stock */
function levelBadge({ track_stock, available, low_stock }) {
  if (track_stock === false) return badge("Not tracked");
  if (available <= 0) return badge("Sold out", "bad");
  return available <= low_stock ? badge("Low", "warn") : badge("In stock", "good");
}

/** @param {Schemas["Stock"]} stock */
const availableUnits = ({ track_stock, available }) => (track_stock === false ? "Always" : number(available));

/** @param {View} view @param {string | undefined} state */
function levels(view, state) {
  /** @type {Columns<Schemas["Stock"]>} */
  const columns = [
    { title: "SKU", cell: ({ sku }) => skuLink(sku) },
    { title: "Level", cell: levelBadge },
    { title: "Available", kind: "number", cell: (stock) => h("strong", {}, availableUnits(stock)) },
    { title: "Reserved", kind: "number", cell: ({ reserved }) => number(reserved) },
    { title: "On hand", kind: "number", cell: ({ on_hand }) => number(on_hand) },
    { title: "Last movement", kind: "number", cell: ({ updated_at }) => time(updated_at) },
    { title: "Actions", kind: "actions", cell: (stock) => rowAction("Adjust", () => adjust(stock, list.refresh)) },
  ];
  const nothing = state
    ? empty({ icon: "check", title: state === "low" ? "Nothing is running low" : "Nothing is sold out" })
    : empty({ icon: "inventory", title: "No stock yet", text: "Every product of the catalog appears here with its SKU." });
  const list = paged(view, {
    load: (cursor, signal) => api.get("/v1/stock", { query: { state, cursor, limit: PAGE_SIZE }, signal }),
    render: ({ items }) => table(columns, items, nothing),
    every: REFRESH_MS,
    paused: () => Boolean(state),
  });
  return list;
}

/** @param {Schemas["Stock"]} stock @param {() => unknown} refresh */
function adjust({ sku, on_hand, reserved }, refresh) {
  /** @param {Values} values @param {HTMLFormElement} form */
  async function submit(values, form) {
    const body = { delta: integerIn(values, "delta", { min: -Infinity }), reason: values.reason || null };
    const stock = await api.post("/v1/stock/{sku}/adjustments", { path: { sku }, body, onceFor: form });
    toast(`${sku} has ${number(stock.on_hand)} on hand`);
    refresh();
  }
  const hint = `${number(on_hand)} on hand, of which ${number(reserved)} reserved. A negative number removes units.`;
  return formDialog(
    { title: `Adjust ${sku}`, action: "Adjust", submit },
    // The numeric keyboard of a phone may have no minus sign.
    field("Units to add", integerInput("delta", { inputmode: "text", required: true }), hint),
    field("Reason", input("reason", { placeholder: "Delivery, stocktaking, damage…" })),
  );
}

/** @param {Schemas["Stock"]} stock @param {() => unknown} refresh */
function setThreshold({ sku, low_stock }, refresh) {
  /** @param {Values} values */
  const submit = (values) =>
    api.put("/v1/stock/{sku}/low-stock", { path: { sku }, body: { threshold: integerIn(values, "threshold") } }).then(refresh);
  const control = integerInput("threshold", { required: true, value: low_stock });
  return formDialog(
    { title: "Low-stock threshold", action: "Save", submit },
    field("Units", control, "The SKU counts as low when no more than this number is available."),
  );
}

/** @param {View} view */
function reservations(view) {
  const list = reservationList(view, () => Object.fromEntries(["sku", "reference", "state"].map((name) => [name, view.query.get(name)])));
  /** @param {{ target: HTMLInputElement }} event */
  function onchange({ target }) {
    view.setQuery({ [target.name]: target.value.trim() });
    list.restart();
  }
  const state = select("state", STATES, view.query.get("state"), { "aria-label": "State", onchange });
  /** @param {string} name @param {string} label */
  const filter = (name, label) =>
    input(name, { type: "search", placeholder: `Filter by ${label}`, "aria-label": label, value: view.query.get(name), onchange });
  return [h("div", { class: "row" }, state, filter("sku", "SKU"), filter("reference", "reference")), list];
}

/** @param {View} view @param {() => Query} filters @param {() => unknown} [onReleased] */
function reservationList(view, filters, onReleased) {
  /** @param {Schemas["Reservation"]} reservation */
  async function release({ id }) {
    const shown = await api.get("/v1/reservations/{id}", { path: { id }, signal: view.signal });
    /** @param {Values} _ @param {HTMLFormElement} form */
    async function submit(_, form) {
      await api.post("/v1/reservations/{id}/release", { path: { id }, body: {}, ifMatch: etagOf(shown), onceFor: form });
      toast("Reservation released");
      list.refresh();
      onReleased?.();
    }
    return formDialog(
      { title: "Release this reservation?", action: "Release", danger: true, submit },
      h("p", {}, "These units become available again, and the checkout that holds them can no longer buy them:"),
      h("div", {}, shown.lines.map(line)),
    );
  }
  /** @param {Schemas["HeldLine"]} line */
  const line = ({ sku, quantity, counted }) => h("div", {}, `${number(quantity)} × `, skuLink(sku), !counted && " (not counted)");
  /** @type {Columns<Schemas["Reservation"]>} */
  const columns = [
    { title: "Reservation", cell: ({ id, reference }) => [shortId(id), reference && h("div", {}, reference)] },
    { title: "State", cell: ({ state }) => stateBadge(state, { held: "info", committed: "good", expired: "warn" }) },
    { title: "Units", cell: ({ lines }) => lines.map(line) },
    { title: "Created", cell: ({ created_at }) => time(created_at) },
    { title: "Expires", cell: ({ state, expires_at }) => time(state === "held" ? expires_at : null) },
    { title: "Actions", kind: "actions", cell: (row) => row.state === "held" && rowAction("Release", () => release(row)) },
  ];
  const list = paged(view, {
    load: (cursor, signal) => api.get("/v1/reservations", { query: { limit: PAGE_SIZE, ...filters(), cursor }, signal }),
    render: ({ items }) => table(columns, items, empty({ title: "No reservations", text: "Checkouts reserve units until they pay." })),
    every: REFRESH_MS,
    paused: () => Object.values(filters()).some(Boolean),
  });
  return list;
}

/** Shows the end of a UUIDv7, because its start is the time. @param {string} id */
const shortId = (id) => h("code", { title: id }, `…${id.slice(-8)}`);

/** @param {number} delta */
const change = (delta) => h("span", { class: delta > 0 && "toned good" }, delta > 0 && "+", delta ? number(delta) : "–");

/** @param {View} view @param {string} sku */
async function skuPage(view, sku) {
  const load = (/** @type {AbortSignal} */ signal) => api.get("/v1/stock/{sku}", { path: { sku }, signal });
  // The product only adds a name and a link, and the key may be unable to read it.
  const products = api.get("/v1/products", { query: { sku }, signal: view.signal }).catch(() => undefined);
  let stock = await load(view.signal);
  const product = (await products)?.items[0];

  /** @param {Schemas["Stock"]} current */
  function renderLevels(current) {
    stock = current;
    const counts = { "On hand": stock.on_hand, Reserved: stock.reserved, "Low-stock threshold": stock.low_stock };
    const stats = Object.entries(counts).map(([label, count]) => stat(label, number(count)));
    const available = stat("Available", h("span", { class: "row" }, availableUnits(stock), levelBadge(stock)));
    return h("div", { class: "columns narrow" }, available, stats);
  }
  const levels = region(view, { load, render: renderLevels, every: REFRESH_MS });
  const movements = movementList(view, sku);
  const refresh = () => Promise.all([levels.refresh(), movements.restart()]);
  const actions = [
    product && linkButton("Product", href(["catalog", product.id]), { icon: "catalog" }),
    can("stock:write") && button("Set threshold", () => setThreshold(stock, refresh)),
    can("stock:write") && button("Adjust", () => adjust(stock, refresh), { kind: "primary" }),
  ];
  const held = reservationList(view, () => ({ sku, state: "held", limit: 10 }), refresh);
  return page(
    { title: sku, subtitle: product?.name, back: ["Inventory", href(["inventory"])], actions },
    levels,
    card({ title: "Movements" }, movements),
    card({ title: "Held reservations" }, held),
  );
}

/** @param {View} view @param {string} sku */
function movementList(view, sku) {
  /** @type {Columns<Result<"get", "/v1/stock/{sku}/movements">["items"][number]>} */
  const columns = [
    { title: "When", cell: ({ at }) => time(at) },
    { title: "Kind", cell: ({ kind }) => badge(words(kind)) },
    { title: "Reason", kind: "wide", cell: ({ reason, reservation_id: id }) => reason ?? (id ? ["Reservation ", shortId(id)] : "–") },
    { title: "On hand", kind: "number", cell: ({ on_hand_delta }) => change(on_hand_delta) },
    { title: "Reserved", kind: "number", cell: ({ reserved_delta }) => change(reserved_delta) },
  ];
  return paged(view, {
    load: (cursor, signal) => api.get("/v1/stock/{sku}/movements", { path: { sku }, query: { cursor, limit: 10 }, signal }),
    render: ({ items }) => table(columns, items, empty({ title: "No movements yet" })),
    every: REFRESH_MS,
  });
}
