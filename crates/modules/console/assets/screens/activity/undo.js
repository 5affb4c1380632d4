// Undoes an action, or its change to one product. Restoring a product is undoing its deletion.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { checkbox, hasInput } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import { badge, button, toast } from "../../lib/ui.js";
import { actionDialog } from "./dialog.js";

const HINTS = {
  Undo: "This brings back the earlier values, except those that have been changed again since. Anything that the change created is deleted, or hidden if that is not possible.",
  Restore: "A deleted product comes back with its variants and images.",
};
const STOCK_LABELS = {
  Undo: "Also take back its changes to the stock. Units sold since then stay sold.",
  Restore: "Also bring back the stock that was written off.",
};

/** Marks a change that has been undone, and links to its undo. @param {Schemas["Undone"] | undefined} undone */
export const undoneBadge = (undone) =>
  undone &&
  h(
    "a",
    { href: href(["activity", undone.action_id]) },
    badge(undone.completely ? "Undone" : "Partly undone"),
  );

/** @param {View} view @param {import("../categories/model.js").Tree} tree
 * @param {{ actionId: string, productIds?: string[], isDeletion: boolean, small?: boolean }} options */
export function undoButton(
  view,
  tree,
  { actionId, productIds, isDeletion, small },
) {
  const verb = isDeletion ? "Restore" : "Undo";
  async function undo() {
    // The page is loaded again afterwards.
    if (hasInput()) return toast("Save or cancel your changes first.", "warn");
    const { changes_stock } = await api.get("/v1/actions/{id}", {
      path: { id: actionId },
      signal: view.signal,
    });
    const offersStock = changes_stock && can("stock:write");
    const { mayHaveStarted } = await actionDialog(
      {
        title: verb,
        hint:
          changes_stock && !offersStock
            ? `${HINTS[verb]} Quantities stay as they are, because you may not change the stock.`
            : HINTS[verb],
        controls: () =>
          offersStock &&
          checkbox(STOCK_LABELS[verb], { name: "stock", checked: true }),
        operation: ({ stock }) => ({
          type: "undo",
          action_id: actionId,
          // A running import may still reach the stock, and the server then asks for a choice.
          stock: changes_stock ? Boolean(stock) : undefined,
        }),
        label: () => `${verb} now`,
      },
      productIds,
      tree,
    );
    if (mayHaveStarted && !view.signal.aborted) await view.reload();
  }
  return button(verb, undo, { small });
}
