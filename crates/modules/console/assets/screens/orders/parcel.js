// Checks a parcel against its order with a barcode scanner, and ships it.
import { can, Problem } from "../../lib/api.js";
import { fill, h, icon } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { form, submitButton } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import { button, card, empty, page, toast } from "../../lib/ui.js";
import { item, nameOf, titleOf } from "../inventory/parts.js";
import { catchScans, scanner } from "../inventory/scanner.js";
import { reword, ship } from "./dialogs.js";
import {
  lastList,
  numberOf,
  parcelOf,
  partsOf,
  productOf,
  readOrders,
  statusBadges,
  totalUnits,
  unshippedAt,
} from "./parts.js";
import { shipWhole } from "./selection.js";

/** @import { Line, Locations, Order } from "./parts.js" */
/** @typedef {{ line: Line, part: Line, each: number, quantity: number, packed: number }} Slot
 *   The units of a line, or of one of its components, that belong in the parcel. `each` is their number in one bundle. */

/** @param {View} view @param {string} id @param {Locations} locations */
export async function parcelPage(view, id, locations) {
  const [order] = await readOrders([id], view.signal);
  const location = view.query.get("location");
  const isOpen =
    order.state === "confirmed" && parcelOf(order, location).length > 0;
  return page(
    {
      title: `Check ${numberOf(order)}`,
      subtitle: [
        statusBadges(order),
        location && `From ${nameOf(locations, location)}`,
      ],
      back: [numberOf(order), href(["orders", id], { location })],
    },
    isOpen && can("stock:write")
      ? checkForm(view, order, locations)
      : card({}, empty({ title: "There is nothing for you to ship here" })),
  );
}

/** @param {Order} order @param {string | null} location @returns {Slot[]} */
function slotsOf({ lines }, location) {
  return lines
    .flatMap((line) =>
      partsOf(line).map((part) => {
        const each = part.quantity / line.quantity;
        const quantity = each * unshippedAt(line, location);
        return { line, part, each, quantity, packed: 0 };
      }),
    )
    .filter(({ quantity }) => quantity > 0);
}

/** Counts a scanned product, or returns why it does not belong in the parcel. @param {Slot[]} slots @param {Schemas["Stock"]} stock */
function pack(slots, stock) {
  const tooMany = `One too many: take ${titleOf(stock)} out again.`;
  // A bundle that is already packed has a barcode of its own.
  const contents = slots.filter(
    ({ line }) => line.components && line.sku === stock.sku,
  );
  if (contents.length > 0) {
    if (contents.some((slot) => slot.packed + slot.each > slot.quantity))
      return tooMany;
    for (const slot of contents) slot.packed += slot.each;
    return false;
  }
  const own = slots.filter(({ part }) => part.sku === stock.sku);
  if (own.length === 0)
    return `${titleOf(stock)} does not belong in this parcel.`;
  const open = own.filter(({ packed, quantity }) => packed < quantity);
  // A loose unit must not take the place of one that is still to come in its bundle's box.
  const slot = open.find(({ line }) => !line.components) ?? open[0];
  if (!slot) return tooMany;
  slot.packed++;
  return false;
}

/** Returns the packed units of a line. A bundle counts once all its contents are there. @param {Slot[]} slots @param {Line} line */
function packedOf(slots, line) {
  const counts = slots
    .filter((slot) => slot.line === line)
    .map(({ packed, each }) => Math.floor(packed / each));
  return counts.length > 0 ? Math.min(...counts) : 0;
}

/** Shows a slot, with buttons for items that cannot be scanned. @param {Slot} slot @param {() => void} onChange */
function slotRow(slot, onChange) {
  const { line, part, quantity } = slot;
  /** @param {string} verb @param {"plus" | "minus"} name @param {number} step */
  function stepper(verb, name, step) {
    function change() {
      slot.packed += step;
      onChange();
    }
    const label = `${verb} ${titleOf(productOf(part))}`;
    return button(label, change, { icon: name, iconOnly: true });
  }
  const less = stepper("Take out", "minus", -1);
  const more = stepper("Pack", "plus", 1);
  const count = h("span", { class: "order-units" });
  const note = line.components && `In ${titleOf(productOf(line))}`;
  const element = h(
    "li",
    {},
    item(productOf(part), { note }),
    h("div", { class: "row" }, less, count, more),
  );
  function update() {
    const isFull = slot.packed === quantity;
    less.disabled = slot.packed === 0;
    more.disabled = isFull;
    element.classList.toggle("packed", isFull);
    fill(
      count,
      isFull && icon("check"),
      `${number(slot.packed)} of ${number(quantity)}`,
    );
  }
  return { element, update };
}

/** @param {View} view @param {Order} order @param {Locations} locations */
function checkForm(view, order, locations) {
  const location = view.query.get("location");
  const slots = slotsOf(order, location);
  const total = totalUnits(slots);
  const packed = () => slots.reduce((sum, slot) => sum + slot.packed, 0);
  const status = h("strong", { role: "status" });
  const progress = h("progress", { max: total, "aria-label": "Packed units" });
  const rows = slots.map((slot) =>
    slotRow(slot, () => {
      // The Enter of the next scan must not press the button again.
      finder.focus();
      update();
    }),
  );
  const submit = submitButton("Ship");
  const finder = scanner(
    view,
    (stock) => pack(slots, stock),
    update,
    "Scan each item",
  );

  function update() {
    const isComplete = packed() === total;
    fill(
      status,
      isComplete
        ? "Everything is in the parcel"
        : `${number(packed())} of ${plural(total, "unit")} packed`,
    ).className = isComplete ? "toned good" : "";
    progress.value = packed();
    for (const row of rows) row.update();
    fill(submit, isComplete ? "Ship" : "Ship a part…");
    submit.classList.toggle("primary", isComplete);
    element.classList.toggle("edited", packed() > 0);
  }

  async function send() {
    // A scan during the request must not press the button again.
    finder.focus();
    await finder.settled();
    if (finder.hasMisses())
      throw new Problem(422, {
        detail: "Some scans did not match. Check and dismiss them first.",
      });
    if (packed() === total) await sendAll();
    else {
      const initial = (/** @type {Line} */ line) => packedOf(slots, line);
      if (!(await ship(order, locations, location ?? undefined, initial)))
        return false;
    }
    element.classList.remove("edited");
    if (!view.signal.aborted) window.location.assign(lastList[1]);
  }
  async function sendAll() {
    try {
      await shipWhole(order, location);
    } catch (error) {
      if (error instanceof Problem)
        error.message = reword(error) ?? error.message;
      throw error;
    }
    toast(`${numberOf(order)} shipped`);
  }
  const content = card(
    {},
    finder.element,
    h("div", { class: "parcel-progress" }, status, progress),
    h(
      "ul",
      { class: "parcel-slots" },
      rows.map(({ element }) => element),
    ),
  );
  const element = form(send, content, submit);
  element.classList.add("stock-batch");
  update();
  catchScans(view, finder.focus);
  // The frame focuses the view after it has been rendered.
  setTimeout(finder.focus);
  return element;
}
