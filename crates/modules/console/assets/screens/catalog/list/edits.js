// The cells that can be edited in place. Their unsaved text is kept here, so it survives paging, filtering and a failed save.
import { Problem, randomKey } from "../../../lib/api.js";
import { number } from "../../../lib/format.js";
import {
  amountIn,
  amountInput,
  integerIn,
  integerInput,
  toMajor,
} from "../../../lib/numbers.js";
import { mapParallel } from "../../../lib/parallel.js";
import { shopMoney } from "../../../lib/shop.js";
import { pasteColumn } from "../paste.js";
import { saleTerms, unlessEnded } from "../sale.js";
import { reasonOf } from "./parts.js";
import { byProduct, Conflict, writeChanges, writeCount } from "./writes.js";

/** @typedef {keyof typeof COLUMNS} Column */
/** @typedef {{ product: import("../product.js").Item, variant: import("../product.js").Variant, location: string, units: number, at: number }} Seen
 * The values that an edit replaces, and when they were shown. */
/** @typedef {Seen & { column: Column, text: string, error?: string, sent?: import("./writes.js").Count }} Edit */

export const COLUMNS = {
  regular_price: "Regular price",
  sale: "Sale price",
  units: "On hand",
};

/** Factor by which a price can change without a warning, as in a bulk change. */
const MAX_PRICE_FACTOR = 2;

/** @param {Seen} seen @param {Column} column */
function savedText({ variant, units, at }, column) {
  if (column === "units") return String(units);
  if (column === "sale") return toMajor(unlessEnded(variant.sale, at)?.price);
  return toMajor(variant.regular_price);
}

/** A running or scheduled sale keeps its dates, and a new one has none. @param {Edit} edit @returns {import("./writes.js").Fields} */
function editedFields({ variant, column, text, at }) {
  if (column === "sale" && text.trim() === "") return { sale: null };
  const name = COLUMNS[column].toLowerCase();
  const price = amountIn({ [name]: text }, name);
  if (column === "regular_price") return { regular_price: price };
  const { starts_at = null, ends_at = null } =
    unlessEnded(variant.sale, at) ?? {};
  return { sale: { price, starts_at, ends_at } };
}

/** Describes a price that looks like a slip, such as 1950 for 19.50. @param {Edit} edit */
function surpriseIn(edit) {
  if (edit.column === "units") return undefined;
  let fields;
  try {
    fields = editedFields(edit);
  } catch (error) {
    // Saving explains an invalid price.
    if (error instanceof Problem) return undefined;
    throw error;
  }
  const before = edit.variant.regular_price;
  const after = fields.regular_price ?? fields.sale?.price ?? before;
  const limit = Math.min(before, after) * MAX_PRICE_FACTOR;
  if (before === 0 || Math.max(before, after) <= limit) return undefined;
  return `${shopMoney(before)} → ${shopMoney(after)}`;
}

/** @param {Pick<Edit, "variant" | "column">} edit */
const keyOf = ({ variant, column }) => `${variant.id} ${column}`;

/** @param {Edit} edit */
async function writeUnits(edit) {
  const { variant, location, units } = edit;
  const count = {
    sku: variant.sku,
    location,
    on_hand: integerIn({ quantity: edit.text }, "quantity"),
    expected: units,
  };
  if (!edit.sent || JSON.stringify(edit.sent) !== JSON.stringify(count))
    edit.sent = count;
  const currentUnits = await writeCount(edit.sent);
  if (currentUnits === undefined) return;
  edit.units = currentUnits;
  const detail = `The stock has changed from ${number(units)} to ${number(currentUnits)} in the meantime. Check your quantity, and save again.`;
  throw new Problem(409, { detail });
}

/** Writes the prices of one product together, without those that someone else has changed. Each edit that fails gets its error.
 * @param {Map<import("./writes.js").Change, Edit>} edits @param {string} actionKey */
async function writePrices(edits, actionKey) {
  while (edits.size > 0) {
    try {
      return await writeChanges([...edits.keys()], actionKey);
    } catch (error) {
      const edit = error instanceof Conflict && edits.get(error.change);
      if (!edit || !(error instanceof Conflict)) {
        for (const edit of edits.values()) edit.error = reasonOf(error);
        return;
      }
      edits.delete(error.change);
      edit.error = adopt(edit, error.current);
    }
  }
}

/** Makes the next attempt replace a colleague's price, and returns the message that says so.
 * @param {Edit} edit @param {Seen["variant"] | undefined} current */
function adopt(edit, current) {
  if (!current) return "It has been deleted.";
  edit.variant = current;
  edit.at = Date.now();
  const theirs =
    edit.column === "sale"
      ? `sale to ${current.sale ? saleTerms(current.sale) : "none"}`
      : `regular price to ${shopMoney(current.regular_price)}`;
  return `Someone else has changed the ${theirs}. Save again to replace the price.`;
}

/** @param {Edit[]} edits Those of one product. @param {string} actionKey */
async function write(edits, actionKey) {
  /** @type {Parameters<typeof writePrices>[0]} */
  const prices = new Map();
  for (const edit of edits) {
    const { product, variant, column } = edit;
    edit.error = undefined;
    try {
      if (column === "units") await writeUnits(edit);
      else prices.set({ product, variant, fields: editedFields(edit) }, edit);
    } catch (error) {
      edit.error = reasonOf(error);
    }
  }
  await writePrices(prices, actionKey);
}

export class Edits {
  /** @type {Map<string, Edit>} */
  #edits = new Map();

  get size() {
    return this.#edits.size;
  }

  get failures() {
    return [...this.#edits.values()].flatMap(({ product, variant, error }) =>
      error ? [{ product, variant, reason: error }] : [],
    );
  }

  get surprises() {
    return [...this.#edits.values()].flatMap((edit) => {
      const reason = surpriseIn(edit);
      return reason ? [{ ...edit, reason }] : [];
    });
  }

  clear() {
    this.#edits.clear();
  }

  /** Creates the control of a cell. @param {Seen} seen @param {Column} column */
  cell(seen, column) {
    const key = keyOf({ ...seen, column });
    const edit = this.#edits.get(key);
    const control = (column === "units" ? integerInput : amountInput)(column, {
      value: edit?.text ?? savedText(seen, column),
      class: edit && "changed",
      placeholder: column === "sale" && "–",
      "aria-label": `${COLUMNS[column]} of ${seen.variant.sku}`,
      "aria-invalid": edit?.error && "true",
      "data-key": key,
    });
    // A page that arrives while the user types gives the focus back to the cell, and the next key must not replace its text.
    control.selectionStart = control.value.length;
    control.onfocus = ({ relatedTarget }) =>
      (relatedTarget || !edit) && control.select();
    control.oninput = () => {
      // The first keystroke decides which value is replaced, even if the page has been loaded again since.
      const base = this.#edits.get(key) ?? seen;
      const isChanged = control.value.trim() !== savedText(seen, column);
      if (isChanged)
        this.#edits.set(key, {
          ...base,
          column,
          text: control.value,
          error: undefined,
        });
      else this.#edits.delete(key);
      control.classList.toggle("changed", isChanged);
      control.ariaInvalid = null;
    };
    control.onkeydown = ({ key }) => {
      if (key !== "Escape") return;
      control.value = savedText(seen, column);
      control.dispatchEvent(new Event("input", { bubbles: true }));
    };
    return control;
  }

  /** Saves all valid edits, and returns their number. The others stay, with their errors. */
  async save() {
    const edits = [...this.#edits.values()];
    const actionKey = randomKey();
    const lists = [...byProduct(edits).values()];
    await mapParallel(lists, (list) => write(list, actionKey));
    const saved = edits.filter(({ error }) => !error);
    for (const edit of saved) this.#edits.delete(keyOf(edit));
    return saved.length;
  }
}

/** Moves through a column with Enter and the arrow keys, as in a spreadsheet. Only Ctrl+Enter leads to `last`, so that a barcode
 * scanner cannot press it.
 * @param {KeyboardEvent} event @param {HTMLElement} last */
export function moveInColumn(event, last) {
  const { target, key, shiftKey } = event;
  const step = { Enter: shiftKey ? -1 : 1, ArrowDown: 1, ArrowUp: -1 }[key];
  if (!step || !(target instanceof HTMLInputElement)) return;
  event.preventDefault();
  if (key === "Enter" && (event.ctrlKey || event.metaKey)) return last.focus();
  const column = [
    ...(target.closest("tbody")?.querySelectorAll("input") ?? []),
  ].filter(({ name }) => name === target.name);
  column[column.indexOf(target) + step]?.focus();
}

/** Each variant takes one pasted value, even if its cell cannot be edited. A folded product ends the column, because the values of its
 * variants would otherwise go to other products. @param {ClipboardEvent} event */
export function pasteInColumn(event) {
  const { target } = event;
  if (!(target instanceof HTMLInputElement) || !target.inputMode) return;
  /** @type {((text: string) => void)[]} */
  const cells = [];
  /** @type {Element | null} */
  let row = target.closest("tr");
  for (; row && !row.matches(".folded"); row = row.nextElementSibling) {
    if (row.matches(".unfolded")) continue;
    const control = [...row.querySelectorAll("input")].find(
      ({ name }) => name === target.name,
    );
    cells.push((text) => {
      if (!control) return;
      control.value = text;
      control.dispatchEvent(new Event("input", { bubbles: true }));
    });
  }
  pasteColumn(event, cells);
}
