// Controls that show a cell of the draft, and follow it when another control changes it.
import { can } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { field, input } from "../../../lib/forms.js";
import { currencyOf } from "../../../lib/shop.js";
import { cellLabel, parseCell } from "./draft.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Control */

export const FOR_SALE = { true: "Yes", false: "No" };
export const VARIES = "Varies by variant";

/** Calls `update` now and after each such change. @param {Draft} draft @param {"cells" | "rows"} change @param {() => unknown} update */
export function follow(draft, change, update) {
  draft.addEventListener(change, update);
  update();
}

/** Labels a control for a field of the product, or for a cell of all variants. If they differ it is empty, and emptying it again brings
 * their values back.
 * @param {Draft} draft @param {Control} control Named after its cell. @param {Child} [hint]
 * @param {() => string} [currentPlaceholder] For a placeholder that depends on other cells. */
export function sharedField(draft, control, hint, currentPlaceholder) {
  const { placeholder = "", required } = /** @type {HTMLInputElement} */ (
    control
  );
  const mixed =
    control instanceof HTMLSelectElement && h("option", { value: "" }, VARIES);
  /** @type {[import("./draft.js").Row, string][]} */
  let different = [];
  control.addEventListener("input", () => {
    const { name, value } = control;
    if (value || different.length === 0) draft.set(name, value);
    else {
      for (const [row, text] of different) row.cells[name] = text;
      draft.changed("cells");
    }
  });
  follow(draft, "cells", () => {
    const text = draft.common(control.name);
    control.required = required && text !== undefined;
    if (!mixed)
      control.setAttribute(
        "placeholder",
        text === undefined ? VARIES : (currentPlaceholder?.() ?? placeholder),
      );
    // A proposal must not appear in a control that the user has just emptied.
    if (control === document.activeElement) return;
    different =
      text === undefined
        ? draft.rows.map((row) => [row, row.cells[control.name] ?? ""])
        : [];
    if (mixed && text === undefined) control.prepend(mixed);
    else if (mixed) mixed.remove();
    if (control.value !== (text ?? "")) control.value = text ?? "";
  });
  control.addEventListener("blur", () => draft.changed("cells"));
  const element = field(cellLabel(control.name), control, hint);
  showCurrency(control, control.name);
  return element;
}

/** Puts a market's currency into the control of a price, so that nobody types euros into a field for francs.
 * @param {Control} control Has a parent. @param {string} cell */
export function showCurrency(control, cell) {
  const { kind, market } = parseCell(cell);
  if (!market || !kind.endsWith("_price")) return;
  const frame = h(
    "div",
    { class: "with-currency" },
    h("small", { class: "muted" }, currencyOf(market)?.currency),
  );
  control.replaceWith(frame);
  frame.append(control);
}

/** Creates a control that passes its text to `add` at Enter or when it loses the focus, and is then empty again.
 * @param {import("../../../lib/dom.js").Attributes} attributes @param {(text: string) => void} add */
export function entry(attributes, add) {
  const control = input("", { enterkeyhint: "enter", ...attributes });
  function commit() {
    const text = control.value.trim();
    control.value = "";
    if (text) add(text);
  }
  control.onblur = () => document.hasFocus() && commit();
  control.onkeydown = (event) => {
    if (event.key !== "Enter" || event.isComposing) return;
    event.preventDefault();
    commit();
  };
  return control;
}

/** Disables the controls of a part unless the user may edit products. @param {HTMLElement} part */
export const lockForReaders = (part) =>
  can("catalog:write") ? part : h("fieldset", { disabled: true }, part);
