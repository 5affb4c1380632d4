// Undoes an action, or its change to one product. Restoring a product is undoing its deletion.
import { hasInput } from "../../lib/forms.js";
import { button, toast } from "../../lib/ui.js";
import { actionDialog } from "./dialog.js";

const HINTS = {
  Undo: "This brings back the earlier values, except those that have been changed again since. Anything that the change created is deleted. Quantities stay as they are.",
  Restore:
    "A deleted product comes back with its variants and images. Its stock was written off, so enter the quantities again.",
};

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
    const { mayHaveStarted } = await actionDialog(
      {
        title: verb,
        hint: HINTS[verb],
        operation: () => ({ type: "undo", action_id: actionId }),
        label: () => `${verb} now`,
      },
      productIds,
      tree,
    );
    if (mayHaveStarted && !view.signal.aborted) await view.reload();
  }
  return button(verb, undo, { small });
}
