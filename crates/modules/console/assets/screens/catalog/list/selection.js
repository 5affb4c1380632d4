// The selected products. They stay selected across pages and filters.
import { h } from "../../../lib/dom.js";
import { number } from "../../../lib/format.js";
import { toast } from "../../../lib/ui.js";

/** @typedef {import("../product.js").Item} Product */
/** @typedef {Pick<Product, "id" | "status">} Selected What the actions need to know of a product. */

/** The API accepts no more products in one action. */
const MAX_SELECTED = 25_000;

export class Selection {
  /** @type {Map<string, Selected>} */
  #products = new Map();
  #updateBoxes = () => {};
  #onChange;

  /** @param {() => void} onChange */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  get products() {
    return [...this.#products.values()];
  }

  /** @param {Selected[]} products */
  replace(products) {
    this.#products = new Map(products.map((product) => [product.id, product]));
    this.#updateBoxes();
    this.#onChange();
  }

  /** Selects or deselects products, and returns whether all had room. @param {Product[]} products @param {boolean} isSelected */
  set(products, isSelected) {
    let fits = true;
    for (const { id, status } of products) {
      if (!isSelected) this.#products.delete(id);
      else if (this.#products.has(id) || this.#products.size < MAX_SELECTED)
        this.#products.set(id, { id, status });
      else fits = false;
    }
    if (!fits)
      toast(
        `Only the first ${number(MAX_SELECTED)} products are selected. To change more at once, export the catalog to a spreadsheet.`,
        "warn",
      );
    this.#updateBoxes();
    this.#onChange();
    return fits;
  }

  /** Creates the checkboxes of a page. Shift selects a range. @param {Product[]} page */
  checkboxes(page) {
    const isSelected = (/** @type {Product} */ { id }) =>
      this.#products.has(id);
    let previous = 0;
    const boxes = page.map((product, index) => {
      const box = h("input", {
        type: "checkbox",
        name: "selected",
        "aria-label": `Select ${product.name}`,
        "data-key": product.id,
      });
      box.onclick = ({ shiftKey }) => {
        const from = shiftKey ? previous : index;
        previous = index;
        this.set(
          page.slice(Math.min(from, index), Math.max(from, index) + 1),
          box.checked,
        );
      };
      return box;
    });
    const all = h("input", {
      type: "checkbox",
      "aria-label": "Select this page",
    });
    all.onclick = () => void this.set(page, all.checked);
    this.#updateBoxes = () => {
      page.forEach(
        (product, index) => (boxes[index].checked = isSelected(product)),
      );
      all.checked = page.every(isSelected);
      all.indeterminate = !all.checked && page.some(isSelected);
    };
    // The page has newer values than the selection.
    this.set(page.filter(isSelected), true);
    return {
      all,
      of: (/** @type {Product} */ product) => boxes[page.indexOf(product)],
    };
  }
}
