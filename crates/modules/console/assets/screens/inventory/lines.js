// A list of products with quantities, which a scanner fills. The newest line is first, so Tab leads from the scanner to its quantity.
import { Problem } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { button } from "../../lib/ui.js";
import { item, titleOf } from "./parts.js";
import { scanner } from "./scanner.js";

/** It has fewer digits than any barcode, so a scan cannot become a quantity. */
const MAX_QUANTITY = 999_999;

/** Names a few lines, in a message that must not cover them on a phone. Each also shows its own error. @param {string[]} titles */
export const shortList = (titles) =>
  titles.slice(0, 3).join("; ") +
  (titles.length > 3 ? ` and ${titles.length - 3} more` : "");

/**
 * @typedef {object} Line
 * @property {Schemas["Stock"]} stock As it was at the first scan.
 * @property {HTMLInputElement} control It is read-only while the server may have the line.
 * @property {() => number} quantity `NaN` if it is not valid.
 * @property {(message?: string) => void} showError
 * @property {() => void} update
 * @property {() => void} remove
 */

/** @param {View} view
 * @param {{ quantityLabel: string, min: number, whenEmpty: string, describe(line: Line): Child,
 *   refuse?(stock: Schemas["Stock"]): string | false }} options */
export function lineList(
  view,
  { quantityLabel, min, whenEmpty, describe, refuse },
) {
  /** @type {Line[]} */
  const lines = [];
  const list = h("ul", { class: "stock-lines" });
  const total = h("span", { class: "grow", role: "status" });
  const head = h(
    "div",
    { class: "row stock-total" },
    total,
    h("span", { class: "muted" }, quantityLabel),
  );
  const nothing = h("p", { class: "muted stock-nothing" }, whenEmpty);
  const finder = scanner(view, addUnit, update);
  const element = h(
    "div",
    { class: "stock-editor" },
    finder.element,
    head,
    list,
    nothing,
  );

  function update() {
    const units = lines.reduce((sum, line) => sum + (line.quantity() || 0), 0);
    fill(total, `${plural(lines.length, "variant")}, ${plural(units, "unit")}`);
    head.hidden = lines.length === 0;
    nothing.hidden = lines.length > 0;
    for (const line of lines) line.update();
  }
  const markUnsaved = () => element.closest("form")?.classList.add("edited");

  /** @param {Schemas["Stock"]} stock */
  function addUnit(stock) {
    const reason =
      refuse?.(stock) ||
      (stock.components &&
        `${titleOf(stock)} is a bundle. Add the products that it contains instead.`);
    if (reason) return reason;
    const line = lines.find(
      (line) => line.stock.sku === stock.sku && !line.control.readOnly,
    );
    if (line && Number.isNaN(line.quantity()))
      return `Correct the quantity of ${titleOf(stock)}, and scan it again.`;
    if (line) {
      line.control.value = String(line.quantity() + 1);
      line.showError();
      const row = line.control.closest("li");
      // Moving a line would take the focus from it.
      if (row && !row.contains(document.activeElement)) list.prepend(row);
    } else add(stock, 1);
    markUnsaved();
    update();
    return false;
  }

  /** @param {Schemas["Stock"]} stock @param {number | null} quantity */
  function add(stock, quantity) {
    const control = integerInput("", {
      value: quantity,
      "aria-label": `${quantityLabel}: ${titleOf(stock)}`,
    });
    const note = h("small", { class: "muted stock-note" });
    const error = h("small", { class: "toned bad stock-error" });
    /** @type {Line} */
    const line = {
      stock,
      control,
      quantity() {
        try {
          return integerIn({ quantity: control.value }, "quantity", {
            min,
            max: MAX_QUANTITY,
          });
        } catch {
          return NaN;
        }
      },
      showError(message) {
        fill(error, message);
        control.ariaInvalid = message ? "true" : null;
      },
      update: () => fill(note, describe(line)),
      remove() {
        if (lines.includes(line)) lines.splice(lines.indexOf(line), 1);
        row.remove();
        update();
      },
    };
    function discard() {
      markUnsaved();
      line.remove();
      finder.focus();
    }
    const remove = button(`Remove ${titleOf(stock)}`, discard, {
      kind: "quiet",
      icon: "close",
      iconOnly: true,
    });
    const row = h("li", {}, item(stock), note, control, remove, error);
    control.oninput = update;
    control.onfocus = () => control.select();
    finder.guard(control);
    lines.push(line);
    list.prepend(row);
    update();
    return line;
  }

  /** Waits for the last scans, and returns the lines if all of them are valid. */
  async function checked() {
    await finder.settled();
    if (finder.hasMisses())
      throw new Problem(422, {
        detail: "Some scans were not added. Resolve or dismiss them first.",
      });
    const invalid = lines.filter((line) => Number.isNaN(line.quantity()));
    for (const line of lines)
      line.showError(
        invalid.includes(line)
          ? `Enter a quantity from ${min} to ${MAX_QUANTITY}.`
          : undefined,
      );
    invalid.at(-1)?.control.focus();
    if (invalid.length > 0)
      throw new Problem(422, {
        detail: `Check the quantity of ${shortList(invalid.map(({ stock }) => titleOf(stock)))}.`,
      });
    return [...lines];
  }

  update();
  return {
    element,
    finder,
    add,
    update,
    checked,
    isEmpty: () => lines.length === 0 && !finder.isWaiting(),
  };
}
