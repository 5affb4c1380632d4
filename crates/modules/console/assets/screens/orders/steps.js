// The buttons that change an order or a cart.
import { can } from "../../lib/api.js";
import { button, toast } from "../../lib/ui.js";
import { recountWaiting } from "../../lib/waiting.js";
import { sellable } from "../inventory/parts.js";
import {
  cancel,
  giveUp,
  move,
  ship,
  takeReturn,
  undoShipment,
} from "./dialogs.js";
import { readOrders, returnable } from "./parts.js";

/** @import { Locations, Order } from "./parts.js" */

/** @param {Order} order */
const isToShip = ({ state }) => state === "confirmed";
/** @param {Order} order */
const isReturnable = ({ lines }) => lines.some((line) => returnable(line) > 0);

/** @satisfies {Record<string, { dialog: import("./dialogs.js").Dialog, applies(order: Order, locations: Locations): boolean }>} */
const STEPS = {
  "Give up cart": { dialog: giveUp, applies: ({ state }) => state === "held" },
  "Undo shipment": {
    dialog: undoShipment,
    applies: (order) => order.state !== "released" && isReturnable(order),
  },
  Return: { dialog: takeReturn, applies: isReturnable },
  "Cancel order": { dialog: cancel, applies: isToShip },
  Move: {
    dialog: move,
    applies: (order, locations) =>
      isToShip(order) && sellable(locations).length > 1,
  },
  Ship: { dialog: ship, applies: isToShip },
};

/** @typedef {keyof typeof STEPS} Step */

/** Creates a button for each of the steps that is possible.
 * @param {View} view @param {Order} order @param {Step[]} steps
 * @param {{ locations: Locations, location?: string, small?: boolean, onChange: () => unknown }} options
 *   `location` is the one that the user ships from. */
export function stepButtons(
  view,
  order,
  steps,
  { locations, location, small, onChange },
) {
  /** @param {Step} step */
  async function take(step) {
    const [shown] = await readOrders([order.id], view.signal);
    // The cart that the user wants to give up may be a paid order by now.
    if (shown.state === order.state)
      await STEPS[step].dialog(shown, locations, location);
    else toast("This order or cart has changed in the meantime.", "warn");
    // Even a dialog that the user has canceled may have sent a request whose response was lost.
    recountWaiting();
    onChange();
  }
  return steps
    .filter(
      (step) => can("stock:write") && STEPS[step].applies(order, locations),
    )
    .map((step) =>
      button(step, () => take(step), {
        small,
        kind: step === "Ship" && !small ? "primary" : undefined,
      }),
    );
}
