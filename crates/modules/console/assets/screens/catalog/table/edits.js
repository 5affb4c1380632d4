// The cells that can be edited in place. Their unsaved text is kept here, so it survives paging, filtering and a failed save.
import { Problem } from "../../../lib/api.js";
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
import { saleTerms, unlessEnded } from "../sale.js";
import { reasonOf } from "./parts.js";
import { Conflict, writeCount, writeFields } from "./writes.js";

/** @typedef {keyof typeof COLUMNS} Column */
/** @typedef {{ product: Schemas["Product"], location: string, units: number, at: number }} Seen
 * The values that an edit replaces, and when they were shown. */
/** @typedef {Seen & { column: Column, text: string, error?: string, sent?: import("./writes.js").Count }} Edit */

export const COLUMNS = {
  regular_price: "Regular price",
  sale: "Sale price",
  units: "On hand",
};

/** @param {Seen} seen @param {Column} column */
function savedText({ product, units, at }, column) {
  if (column === "units") return String(units);
  if (column === "sale") return toMajor(unlessEnded(product.sale, at)?.price);
  return toMajor(product.regular_price);
}

/** A running or scheduled sale keeps its dates, and a new one has none. @param {Edit} edit @returns {import("./writes.js").Fields} */
function editedFields({ product, column, text, at }) {
  if (column === "sale" && text.trim() === "") return { sale: null };
  const name = COLUMNS[column].toLowerCase();
  const price = amountIn({ [name]: text }, name);
  if (column === "regular_price") return { regular_price: price };
  const { starts_at = null, ends_at = null } =
    unlessEnded(product.sale, at) ?? {};
  return { sale: { price, starts_at, ends_at } };
}

/** @param {Edit} edit */
async function write(edit) {
  const { product, column, location, units } = edit;
  if (column === "units") {
    const count = {
      sku: product.sku,
      location,
      on_hand: integerIn({ quantity: edit.text }, "quantity"),
      expected: units,
    };
    if (!edit.sent || JSON.stringify(edit.sent) !== JSON.stringify(count))
      edit.sent = count;
    const present = await writeCount(edit.sent);
    if (present === undefined) return;
    edit.units = present;
    const detail = `The stock has changed from ${number(units)} to ${number(present)} in the meantime. Check your quantity, and save again.`;
    throw new Problem(409, { detail });
  }
  try {
    await writeFields(product, editedFields(edit));
  } catch (error) {
    if (!(error instanceof Conflict)) throw error;
    edit.product = error.current;
    edit.at = Date.now();
    const { regular_price, sale } = error.current;
    const theirs =
      column === "sale"
        ? `sale to ${sale ? saleTerms(sale) : "none"}`
        : `regular price to ${shopMoney(regular_price)}`;
    const detail = `Someone else has changed the ${theirs}. Save again to replace the price.`;
    throw new Problem(412, { detail });
  }
}

export class Edits {
  /** @type {Map<string, Edit>} */
  #edits = new Map();

  get size() {
    return this.#edits.size;
  }

  get failures() {
    return [...this.#edits.values()].flatMap(({ product, error }) =>
      error ? [{ product, reason: error }] : [],
    );
  }

  clear() {
    this.#edits.clear();
  }

  /** Creates the control of a cell. @param {Seen} seen @param {Column} column */
  cell(seen, column) {
    const key = `${seen.product.id} ${column}`;
    const edit = this.#edits.get(key);
    const control = (column === "units" ? integerInput : amountInput)(column, {
      value: edit?.text ?? savedText(seen, column),
      class: edit && "changed",
      placeholder: column === "sale" && "–",
      "aria-label": `${COLUMNS[column]} of ${seen.product.sku}`,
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
    /** @type {Map<string, [string, Edit][]>} The edits of one product are written in turn, because each makes a new version. */
    const byProduct = new Map();
    for (const entry of this.#edits) {
      const { id } = entry[1].product;
      byProduct.set(id, [...(byProduct.get(id) ?? []), entry]);
    }
    let saved = 0;
    await mapParallel([...byProduct.values()], async (entries) => {
      for (const [key, edit] of entries) {
        try {
          await write(edit);
          this.#edits.delete(key);
          saved++;
        } catch (error) {
          edit.error = reasonOf(error);
        }
      }
    });
    return saved;
  }
}

/** Moves through a column with Enter and the arrow keys, as in a spreadsheet. Enter in the last row, and Ctrl+Enter in any, lead to `last`.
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
  const next = column[column.indexOf(target) + step];
  (next ?? (key === "Enter" && !shiftKey ? last : target)).focus();
}
