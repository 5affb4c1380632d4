// The tables of variants on the product page. Enter moves to the cell below, so a column can be typed or scanned from top to bottom.
import { can } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { number, plural } from "../../../lib/format.js";
import { checkbox, dateInput, input, select } from "../../../lib/forms.js";
import { amountInput, integerInput } from "../../../lib/numbers.js";
import { badge, button } from "../../../lib/ui.js";
import { pasteColumn } from "../paste.js";
import { follow, FOR_SALE, lockForReaders, showCurrency } from "./controls.js";
import {
  cellLabel,
  LABELS,
  MAX_VARIANTS,
  parseCell,
  setCell,
} from "./draft.js";
import { pickPhotos, preview } from "./media.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */

const PAGE_SIZE = 50;

/** @type {Record<string, (name: string) => HTMLInputElement | HTMLSelectElement>} */
const CONTROLS = {
  sku: (name) => input(name, { maxlength: 64 }),
  regular_price: amountInput,
  sale_price: amountInput,
  sale_starts_at: dateInput,
  sale_ends_at: dateInput,
  cost: amountInput,
  barcode: integerInput,
  quantity: (name) =>
    integerInput(name, { placeholder: "0", readonly: !can("stock:write") }),
  weight_grams: integerInput,
  enabled: (name) => select(name, FOR_SALE),
};

/** Tells whether the product needs a table. @param {Draft} draft */
export const hasVariants = (draft) =>
  draft.rows.length > 1 || draft.usedOptions.length > 0;

/** Tells whether a variant has a quantity of its own. @param {Row} row */
export const isCounted = ({ cells, origin }) =>
  cells.track_stock === "true" && !origin?.components?.length;

/** Tells whether the page shows quantities. Only editors get them with a product. @param {Draft} draft */
export const hasQuantity = (draft) =>
  can("catalog:write") && can("stock:read") && draft.kept.some(isCounted);

/** @param {Draft} draft
 * @param {{ columns: () => string[], moreColumns: string[], isMain?: boolean, placeholder?: (row: Row, cell: string) => string }} layout
 *   Each of `moreColumns` is hidden at first, unless the variants differ in it or are all off sale. Only the main table has images,
 *   and adds or removes variants. */
export function variantTable(
  draft,
  { columns, moreColumns, isMain, placeholder },
) {
  const element = h("div", { class: "stack" });
  // A page that cannot be edited has no buttons, so it cannot turn pages.
  const size = can("catalog:write") ? PAGE_SIZE : MAX_VARIANTS;
  let first = 0;
  let showsAll = false;
  const needed = new Set(
    moreColumns.filter((cell) =>
      [undefined, "false"].includes(draft.common(cell)),
    ),
  );
  /** @type {(() => void)[]} Each one copies a cell to its control. */
  let updates = [];
  const more = checkbox("Show more columns", {
    onchange() {
      showsAll = !showsAll;
      render();
    },
  });

  /** @param {Row} row @param {string} cell */
  function control(row, cell) {
    const { kind } = parseCell(cell);
    if (kind === "quantity" && !isCounted(row))
      return h("td", { class: "muted" }, "–");
    const control = CONTROLS[kind](`row/${row.key}/${cell}`);
    control.oninput = () => draft.set(cell, control.value, [row]);
    if (control instanceof HTMLInputElement && !control.readOnly)
      control.onpaste = (event) => {
        paste(event, row, cell);
        if (event.defaultPrevented) show();
      };
    // A half-typed date has an empty value. Assigning that would clear it, and the form would be saved without it.
    function show() {
      const text = row.cells[cell] ?? "";
      if (control.value !== text) control.value = text;
    }
    control.onblur = show;
    updates.push(() => {
      control.ariaLabel = `${cellLabel(cell)} of ${draft.label(row)}`;
      if (placeholder && control.type === "text")
        control.setAttribute("placeholder", placeholder(row, cell));
      if (control !== document.activeElement) show();
    });
    const field = h("div", { class: "field" }, control);
    showCurrency(control, cell);
    return h("td", { class: kind, "data-label": LABELS[kind] }, field);
  }

  /** Fills the column from this row downward, also on the following pages. @param {ClipboardEvent} event @param {Row} row @param {string} cell */
  function paste(event, row, cell) {
    const { kept } = draft;
    const below = kept.slice(kept.indexOf(row));
    pasteColumn(
      event,
      below.map(
        (row) => (/** @type {string} */ text) => setCell(row, cell, text),
      ),
    );
    if (!event.defaultPrevented) return;
    draft.changed("cells");
    element.closest("form")?.classList.add("edited");
  }

  /** @param {Row} row */
  function photoButton(row) {
    const control = h(
      "button",
      { type: "button", class: "photo", onclick: () => pickPhotos(draft, row) },
      preview(row.photos[0]),
    );
    updates.push(
      () =>
        (control.title = control.ariaLabel = `Images of ${draft.label(row)}`),
    );
    return control;
  }

  /** @param {Row} row @param {string[]} cells */
  function line(row, cells) {
    const name = h("span");
    updates.push(() => (name.textContent = draft.label(row)));
    const isAdded =
      !row.stored && !row.isRemoved && draft.rows.some(({ stored }) => stored);
    const toggle = () => draft.toggle(row);
    const action = row.isRemoved
      ? draft.canRestore(row) && button("Keep", toggle, { small: true })
      : button(`Remove variant ${draft.label(row)}`, toggle, {
          kind: "quiet",
          icon: "trash",
          iconOnly: true,
          small: true,
          disabled: draft.kept.length === 1,
        });
    if (action && !row.isRemoved)
      updates.push(
        () =>
          (action.title = action.ariaLabel =
            `Remove variant ${draft.label(row)}`),
      );
    const fate = row.stored
      ? `${row.stored.sku} is deleted when you save`
      : "Not created";
    return h(
      "tr",
      { class: row.isRemoved && "removed" },
      h(
        "th",
        { scope: "row" },
        isMain && draft.photos.length > 0 && !row.isRemoved && photoButton(row),
        name,
        isAdded && badge("New", "info"),
      ),
      row.isRemoved
        ? h("td", { colspan: cells.length, class: "muted" }, fate)
        : cells.map((cell) => control(row, cell)),
      isMain && h("td", { class: "actions" }, action),
    );
  }

  function render() {
    updates = [];
    element.hidden = !hasVariants(draft);
    if (element.hidden) return void fill(element);
    if (first >= draft.rows.length) first = 0;
    const cells = [
      ...columns(),
      ...moreColumns.filter((cell) => showsAll || needed.has(cell)),
    ];
    const { missing } = draft;
    const head = h(
      "tr",
      {},
      h("th", { scope: "col" }, "Variant"),
      cells.map((cell) =>
        h("th", { scope: "col" }, LABELS[parseCell(cell).kind]),
      ),
      isMain &&
        h("th", { scope: "col", class: "actions" }, h("span", {}, "Actions")),
    );
    const body = draft.rows
      .slice(first, first + size)
      .map((row) => line(row, cells));
    /** @type {HTMLInputElement} */ (more.firstChild).checked = showsAll;
    fill(
      element,
      h(
        "div",
        {
          class: "table variants",
          // Without fields to focus, the keyboard needs the table itself to scroll.
          tabindex: can("catalog:write") ? -1 : 0,
          onkeydown: moveDown,
        },
        lockForReaders(
          h("table", {}, h("thead", {}, head), h("tbody", {}, body)),
        ),
      ),
      draft.rows.length > size && pager(first, draft.rows.length, turn),
      h(
        "div",
        { class: "row" },
        h(
          "span",
          { class: "muted grow" },
          plural(draft.kept.length, "variant"),
        ),
        isMain &&
          missing > 0 &&
          button(
            `Add ${plural(missing, "missing combination")}`,
            () => draft.addMissing(),
            { small: true },
          ),
        more,
      ),
    );
    for (const update of updates) update();
  }

  /** @param {number} index */
  function turn(index) {
    first = index - (index % size);
    render();
  }

  follow(draft, "rows", render);
  draft.addEventListener("cells", () => updates.forEach((update) => update()));
  /** Shows the control of a cell. @param {Row} row @param {string} cell */
  function reveal(row, cell) {
    needed.add(cell);
    turn(draft.rows.indexOf(row));
  }
  return Object.assign(element, { reveal });
}

/** @param {number} first Index of the first row. @param {number} total @param {(first: number) => void} turn */
const pager = (first, total, turn) =>
  h(
    "div",
    { class: "row pager" },
    h(
      "span",
      { class: "muted grow" },
      `${number(first + 1)} to ${number(Math.min(first + PAGE_SIZE, total))} of ${number(total)}`,
    ),
    button("Previous", () => turn(first - PAGE_SIZE), {
      small: true,
      disabled: first === 0,
    }),
    button("Next", () => turn(first + PAGE_SIZE), {
      small: true,
      disabled: first + PAGE_SIZE >= total,
    }),
  );

/** @param {KeyboardEvent & { target: HTMLElement, currentTarget: HTMLElement }} event */
function moveDown(event) {
  const column = event.target.closest("td")?.className;
  if (event.key !== "Enter" || !(event.target instanceof HTMLInputElement))
    return;
  event.preventDefault();
  const controls = /** @type {HTMLInputElement[]} */ ([
    ...event.currentTarget.querySelectorAll(`td.${column} input`),
  ]);
  const next = controls[controls.indexOf(event.target) + 1];
  next?.focus();
  next?.select();
}
