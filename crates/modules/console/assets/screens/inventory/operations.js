// What a delivery, a count and a transfer do with each of their lines.
import { api, Problem, send } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { change, unitsAt } from "./parts.js";

/**
 * @typedef {object} Entry One line as it is sent. Sending the same object again has no second effect.
 * @property {import("./lines.js").Line} line
 * @property {number} quantity
 * @property {string} location
 * @property {string} to
 * @property {string} reason
 * @property {string} [occurred_at]
 *
 * @typedef {object} Operation
 * @property {string} title
 * @property {string} action
 * @property {string} done
 * @property {string} quantityLabel
 * @property {number} min
 * @property {string} hint
 * @property {string} [subtitle] An instruction that stays visible after the first scan.
 * @property {string} [reason] The start of the reason in the history, if the operation takes one.
 * @property {boolean} [hasDestination]
 * @property {boolean} [canBeLate] Whether the form asks when it happened.
 * @property {(stock: Schemas["Stock"], location: string, quantity: number) => Child} describe
 * @property {(entry: Entry) => Promise<unknown>} send
 */

/** The operations by the last segment of their URL. @type {Record<string, Operation>} */
export const OPERATIONS = {
  delivery: {
    title: "Receive a delivery",
    action: "Receive",
    done: "Received",
    quantityLabel: "Received",
    min: 1,
    hint: "Scan each unit, or scan one and type the quantity.",
    reason: "Delivery",
    canBeLate: true,
    describe: (stock, location) =>
      `${number(unitsAt(stock, location).on_hand)} on hand`,
    send: (entry) =>
      api.post("/v1/stock/{sku}/adjustments", {
        path: { sku: entry.line.stock.sku },
        body: {
          delta: entry.quantity,
          location: entry.location,
          reason: entry.reason,
          occurred_at: entry.occurred_at,
        },
        onceFor: entry,
      }),
  },
  count: {
    title: "Count stock",
    action: "Save count",
    done: "Counted",
    quantityLabel: "Counted",
    min: 0,
    subtitle:
      "Count every unit at this location, including those that are sold but not shipped yet, even if they are packed.",
    hint: "Scan each unit, or scan one and type the quantity. Products that you do not add stay as they are.",
    describe(stock, location, quantity) {
      const { on_hand, reserved } = unitsAt(stock, location);
      const difference = quantity - on_hand;
      return [
        `${number(on_hand)} expected `,
        Boolean(difference) &&
          h(
            "strong",
            { class: difference < 0 && "toned bad" },
            change(difference),
          ),
        shortage(reserved - quantity),
      ];
    },
    send: count,
  },
  transfer: {
    title: "Transfer stock",
    action: "Transfer",
    done: "Transferred",
    quantityLabel: "To move",
    min: 1,
    hint: "Scan each unit, or scan one and type the quantity. Orders and carts stay at their location, so leave enough units for them.",
    reason: "Transfer",
    canBeLate: true,
    hasDestination: true,
    describe(stock, location, quantity) {
      const { on_hand, reserved } = unitsAt(stock, location);
      return [
        h(
          "span",
          { class: quantity > on_hand && "toned bad" },
          `${number(on_hand)} on hand`,
        ),
        shortage(reserved - Math.max(0, on_hand - quantity)),
      ];
    },
    send: transfer,
  },
};

/** Warns that a line leaves fewer units than are promised. @param {number} missing */
const shortage = (missing) =>
  missing > 0 &&
  h(
    "div",
    { class: "toned bad" },
    `${number(missing)} short for orders and carts`,
  );

/** @param {string} detail */
const refusal = (detail) => new Problem(409, { detail });

/** @param {import("./lines.js").Line} line */
async function reread(line) {
  line.stock = await api.get("/v1/stock/{sku}", {
    path: { sku: line.stock.sku },
  });
}

/** @param {Entry} entry */
async function transfer(entry) {
  const { line, quantity, location: from, to, reason, occurred_at } = entry;
  try {
    await api.post("/v1/stock/{sku}/transfers", {
      path: { sku: line.stock.sku },
      body: { from, to, quantity, reason, occurred_at },
      onceFor: entry,
    });
  } catch (error) {
    if (!(error instanceof Problem && error.kind === "stock-out-of-bounds"))
      throw error;
    await reread(line);
    throw refusal(
      `Not enough to move: ${plural(unitsAt(line.stock, from).on_hand, "unit")} on hand.`,
    );
  }
}

/** @type {Record<string, string>} */
const COUNT_REFUSALS = {
  unknown_sku: "The variant was deleted, or its SKU has changed.",
  unknown_location: "The location was deleted.",
  bundle: "The variant is a bundle now. Count its contents instead.",
  locked: "Someone else is changing this variant’s stock. Try again.",
};

/** Saves a count, unless units were shipped or received since the first scan. @param {Entry} entry */
async function count(entry) {
  const { line, quantity, location } = entry;
  const expected = unitsAt(line.stock, location).on_hand;
  const json = JSON.stringify({
    sku: line.stock.sku,
    location,
    on_hand: quantity,
    expected,
  });
  const response = await send("post", "/v1/stock-counts", {
    body: new Blob([json], { type: "application/x-ndjson" }),
    onceFor: entry,
  });
  const [first] = (await response.text().catch(() => "")).split("\n");
  const { warning, reason, summary, error } = JSON.parse(first || "{}");
  // An earlier attempt has saved this count, or a more recent one has replaced it already.
  if (warning === "superseded") return;
  if (summary && !error) return;
  if (!reason)
    throw new Problem(
      0,
      error ?? { detail: "The connection was interrupted." },
    );
  const { conflict, invalid } = reason;
  if (conflict) {
    await reread(line);
    const now = unitsAt(line.stock, location).on_hand;
    throw refusal(
      `The stock changed from ${number(expected)} to ${number(now)} while you were counting. Check the shelf, then save again.`,
    );
  }
  throw refusal(invalid ?? COUNT_REFUSALS[reason] ?? "The count was refused.");
}
