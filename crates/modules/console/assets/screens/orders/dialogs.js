// The dialogs that give up a cart, and ship, move, cancel or correct an order.
import { api, etagOf, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { field, formDialog, select } from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { mapParallel } from "../../lib/parallel.js";
import { toast } from "../../lib/ui.js";
import {
  item,
  locationNames,
  occurredAt,
  occurredField,
  sellable,
} from "../inventory/parts.js";
import {
  lineList,
  numberOf,
  orderedAs,
  productOf,
  returnable,
  unitsOf,
  unshipped,
  unshippedAt,
} from "./parts.js";

/** @import { Line, Locations, Order } from "./parts.js" */
/** @typedef {(shown: Order, locations: Locations, location?: string) => Promise<boolean>} Dialog
 *   `location` is the one whose orders the list shows. */

/**
 * Opens a dialog that changes the reservation as it is shown. If a response is lost and the user submits again, the idempotency key
 * repeats the first result. If the user has changed the form in between, `If-Match` rejects the second request.
 * @param {Order} shown
 * @param {{ title: string, action: string, done: string, danger?: boolean, dismiss?: string, messages?: Record<string, string>,
 *   send(values: Values, options: { path: { id: string }, ifMatch?: string, onceFor: object }): Promise<unknown> }} options
 *   `messages` replaces the usual text for some kinds of problems.
 * @param {Child[]} content
 */
function stepDialog(shown, { done, messages, send, ...options }, ...content) {
  /** @param {Values} values @param {HTMLFormElement} form */
  async function submit(values, form) {
    try {
      await send(values, {
        path: { id: shown.id },
        ifMatch: etagOf(shown),
        onceFor: form,
      });
    } catch (error) {
      if (error instanceof Problem)
        error.message =
          messages?.[error.kind ?? ""] ?? reword(error) ?? error.message;
      throw error;
    }
    toast(done);
  }
  return formDialog(
    { ...options, submit },
    h("p", {}, h("strong", {}, numberOf(shown))),
    content,
  );
}

/** Returns a merchant's words for a refusal, if it needs any. @param {Problem} error */
export function reword(error) {
  const { sku, lines } = Object(error.details);
  if (hasStatus(error, 412) || error.kind === "reservation-settled")
    return "This order or cart has changed in the meantime. Open it again, and check it before you retry.";
  if (error.kind === "insufficient-stock") {
    const each = lines.map(
      (
        /** @type {{ sku: string, requested: number, available: number }} */ line,
      ) =>
        `${number(line.available)} of ${number(line.requested)} × ${line.sku}`,
    );
    return `There are only enough units for ${each.join(", ")}. Nothing was changed.`;
  }
  if (error.kind === "not-restockable")
    return `${sku} has been deleted or is a bundle now, so it cannot be restocked. Choose “Do not restock”.`;
  if (error.kind === "unknown-location" || error.kind === "unsellable-location")
    return "This location has been deleted or is no longer sellable. Reload the page.";
}

/** Creates a field for each line that has units left for a step.
 * @param {Order} order @param {(line: Line) => number} left @param {{ label: string, initial?: (line: Line) => number }} options */
function quantities(order, left, { label, initial }) {
  const lines = order.lines.filter((line) => left(line) > 0);
  const fields = lines.map((line, index) =>
    h(
      "div",
      { class: "field order-quantity" },
      item(productOf(line), {
        note: [`Up to ${number(left(line))}`, orderedAs(line)]
          .filter(Boolean)
          .join(", "),
      }),
      integerInput(`units-${index}`, {
        value: initial?.(line),
        placeholder: "0",
        "aria-label": [`${label}: ${line.sku}`, orderedAs(line)]
          .filter(Boolean)
          .join(", "),
      }),
    ),
  );
  /** @param {Values} values */
  function read(values) {
    const entered = lines.flatMap((line, index) => {
      const name = `units-${index}`;
      const quantity = values[name].trim()
        ? integerIn(values, name, { max: left(line) })
        : 0;
      return quantity > 0 ? unitsOf(line, quantity) : [];
    });
    if (entered.length === 0)
      throw new Problem(422, { detail: "Enter at least one unit." });
    return entered;
  }
  return {
    fields: h("fieldset", { class: "stack" }, h("legend", {}, label), fields),
    read,
  };
}

/** @param {Order} order @param {Locations} locations @param {string} [location] @param {(line: Line) => number} [initial] */
export function ship(
  order,
  locations,
  location,
  initial = (line) => unshippedAt(line, location),
) {
  const { fields, read } = quantities(order, unshipped, {
    label: "Units to ship",
    initial,
  });
  const places = sellable(locations);
  return stepDialog(
    order,
    {
      title: "Ship this order",
      action: "Ship",
      done: "Shipment recorded",
      send: (values, options) =>
        api.post("/v1/reservations/{id}/fulfill", {
          ...options,
          body: {
            lines: read(values),
            location: values.location || undefined,
            occurred_at: occurredAt(values),
          },
        }),
    },
    h(
      "p",
      { class: "muted" },
      "Enter the units that are in the parcel. Any others stay in the order, and can ship later.",
    ),
    fields,
    places.length > 1 &&
      field(
        "Ship from",
        select(
          "location",
          { "": "Where the units are reserved", ...locationNames(places) },
          location ?? "",
        ),
      ),
    occurredField(),
  );
}

/** @type {Dialog} */
export function undoShipment(order) {
  const { fields, read } = quantities(order, returnable, {
    label: "Units that did not ship",
    initial: returnable,
  });
  return stepDialog(
    order,
    {
      title: "Undo a shipment",
      action: "Undo shipment",
      done: "Shipment undone",
      messages: {
        "not-restockable":
          "One of these variants has been deleted or is a bundle now, so its shipment cannot be undone.",
        "unknown-location":
          "The location that shipped these units has been deleted.",
        "unsellable-location":
          "The location that shipped these units is no longer sellable.",
      },
      send: (values, options) =>
        api.post("/v1/reservations/{id}/unfulfill", {
          ...options,
          body: { lines: read(values) },
        }),
    },
    h(
      "p",
      { class: "muted" },
      "If units were marked as shipped by mistake, this puts them back under To ship. They stay reserved for this customer. If a parcel has come back, take a return instead.",
    ),
    fields,
  );
}

/** @type {Dialog} */
export const move = (order, locations) =>
  stepDialog(
    order,
    {
      title: "Move this order",
      action: "Move",
      done: "Order moved",
      send: ({ location }, options) =>
        api.patch("/v1/reservations/{id}", {
          ...options,
          body: { locations: [location] },
        }),
    },
    lineList(order.lines, locations),
    field(
      "Move to",
      select(
        "location",
        { "": "Choose a location", ...locationNames(sellable(locations)) },
        "",
        { required: true },
      ),
      "All unshipped units are reserved at this location instead, so it must have enough of them available.",
    ),
  );

/** No location can have this code. */
const NO_RESTOCK = "(none)";

/** @type {Dialog} */
export function takeReturn(order, locations) {
  const { fields, read } = quantities(order, returnable, {
    label: "Units returned",
  });
  const places = {
    ...locationNames(locations),
    [NO_RESTOCK]: "Do not restock",
  };
  return stepDialog(
    order,
    {
      title: "Take a return",
      action: "Save return",
      done: "Return recorded",
      send: (values, options) =>
        api.post("/v1/reservations/{id}/returns", {
          ...options,
          body: {
            lines: read(values),
            occurred_at: occurredAt(values),
            ...(values.location === NO_RESTOCK
              ? { restock: false }
              : { location: values.location }),
          },
        }),
    },
    fields,
    field(
      "Restock at",
      select("location", places, "default"),
      "Units at a sellable location go on sale at once. Any refund is up to your shop’s own system.",
    ),
    occurredField(),
  );
}

/** Expires a cart. Unlike a release, this cannot cancel the order of a customer who has just paid. @type {Dialog} */
export const giveUp = (cart, locations) =>
  stepDialog(
    cart,
    {
      title: "Give up this cart?",
      action: "Give up cart",
      done: "Cart given up",
      async send(_, options) {
        const { state } = await api.post("/v1/reservations/{id}/expire", {
          ...options,
          body: {},
        });
        if (state === "confirmed" || state === "fulfilled")
          throw new Problem(409, {
            detail:
              "The customer has paid in the meantime, so this is an order now. Nothing was changed.",
          });
      },
    },
    h(
      "p",
      {},
      "These units become available again. If the customer pays after all, the order goes through as long as they are still in stock.",
    ),
    lineList(cart.lines, locations),
  );

/** Cancels the unshipped units of an order. @type {Dialog} */
export const cancel = (order, locations) =>
  stepDialog(
    order,
    {
      title: "Cancel this order?",
      action: "Cancel order",
      dismiss: "Keep order",
      done: "Order canceled",
      danger: true,
      send: (_, options) =>
        api.post("/v1/reservations/{id}/release", { ...options, body: {} }),
    },
    h(
      "p",
      {},
      "The units that have not shipped become available again. This cannot be undone. Any refund is up to your shop’s own system.",
    ),
    lineList(order.lines, locations),
  );

/** Ships the orders that an import has taken over from another shop system, as far as their units are on the shelf. @param {View} view */
export async function shipImported({ signal }) {
  /** @type {Order[]} */
  const orders = [];
  /** @type {string | null | undefined} */
  let cursor;
  do {
    const query = { state: "confirmed", imported: true, limit: 100, cursor };
    const page = await api.get("/v1/reservations", { query, signal });
    orders.push(...page.items);
    cursor = page.next_cursor;
  } while (cursor);

  /** Returns whether the order is still open. @param {Order} order */
  async function shipOne(order) {
    try {
      const { state } = await api.post("/v1/reservations/{id}/fulfill", {
        path: { id: order.id },
        body: {},
        onceFor: order,
        signal,
      });
      return state === "confirmed";
    } catch (error) {
      const kind = error instanceof Problem && error.kind;
      if (kind === "insufficient-stock") return true;
      if (kind === "reservation-settled") return false;
      throw error;
    }
  }
  async function submit() {
    const open = (await mapParallel(orders, shipOne)).filter(Boolean).length;
    if (open === 0) toast("Imported orders shipped");
    else
      toast(
        `${plural(open, "imported order")} could not ship completely, because units are missing. Everything else has shipped.`,
        "warn",
      );
  }
  const units = orders
    .flatMap(({ lines }) => lines)
    .reduce((sum, line) => sum + unshipped(line), 0);
  return formDialog(
    { title: "Ship all imported orders?", action: "Ship all", submit },
    h(
      "p",
      {},
      `This records the shipment of ${plural(units, "unit")} of ${plural(orders.length, "variant")} that your previous shop has sold. Do it once those parcels have left. Units that are not on the shelf stay in their orders.`,
    ),
  );
}
