// The category tree, built from the flat list of the API.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";

/** @typedef {Schemas["Category"]} Category */

export class Tree {
  /** @param {Category[]} categories */
  constructor(categories) {
    this.byKey = new Map(
      categories.map((category) => [category.key, category]),
    );
    /** @type {Map<string | null, Category[]>} */
    this.byParent = new Map();
    for (const category of categories) {
      const parent = category.parent ?? null;
      if (!this.byParent.has(parent)) this.byParent.set(parent, []);
      this.byParent.get(parent)?.push(category);
    }
  }

  /** @param {AbortSignal} [signal] */
  static async load(signal) {
    // Only editors may read rules.
    const query = { details: can("catalog:write") || null };
    return new Tree((await api.get("/v1/categories", { query, signal })).items);
  }

  /** Returns subcategories in the order of a menu. @param {string | null} key `null` for the top level. */
  children(key) {
    const children = this.byParent.get(key) ?? [];
    return children.toSorted((a, b) => a.position - b.position);
  }

  /** Returns a category after its ancestors. @param {string | null | undefined} key @returns {Category[]} */
  path(key) {
    const category = this.byKey.get(key ?? "");
    return category ? [...this.path(category.parent), category] : [];
  }

  /** Returns "Men › Tops". @param {string} key */
  title(key) {
    const names = this.path(key).map(({ name }) => name);
    return names.join(" › ") || key;
  }

  /** Returns the title of a product's main category. @param {string[]} keys */
  mainTitle(keys) {
    return keys.length > 0 ? this.title(keys[0]) : "No category";
  }

  /** Tells whether a category is `ancestor` or below it. @param {string} key @param {string} ancestor */
  isWithin(key, ancestor) {
    return this.path(key).some((category) => category.key === ancestor);
  }

  /** Creates a control to choose a category.
   * @param {{ name: string, none: string, value?: string | null, required?: boolean, without?: string }} options
   *   `none` labels the empty choice, and `without` leaves out a category with its descendants. */
  select({ name, none, value, required, without }) {
    /** @param {string | null} parent @returns {Child} */
    const options = (parent) =>
      this.children(parent).map(
        ({ key }) =>
          key !== without && [
            h(
              "option",
              { value: key, selected: key === value },
              this.title(key),
            ),
            options(key),
          ],
      );
    return h(
      "select",
      { name, required },
      h("option", { value: "" }, none),
      options(null),
    );
  }
}

/** Loads a category with the fields that only editors get. @param {string} key */
export const loadCategory = (key) =>
  api.get("/v1/categories/{key}", { path: { key }, query: { details: true } });
