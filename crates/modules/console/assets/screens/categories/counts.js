// The number of products in each category, as the catalog's filter finds them: in any status, with its subcategories and its rule.
import { api } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { STATUSES } from "../catalog/product.js";

/** Creates labels that get their numbers after the page is shown. Without a search index, they stay empty. */
export class Counts {
  /** @type {Map<string, { short: HTMLElement, long: HTMLElement }>} */
  #labels = new Map();
  /** @type {Promise<Schemas["Facet"]> | undefined} */
  #facet;
  /** Counts one category after another, so that a large tree does not flood the server. */
  #queue = Promise.resolve();
  #tree;
  #signal;

  /** @param {import("./model.js").Tree} tree @param {AbortSignal} signal */
  constructor(tree, signal) {
    this.#tree = tree;
    this.#signal = signal;
  }

  /** Returns the labels "24" and "24 products". @param {string} key */
  of(key) {
    const known = this.#labels.get(key);
    if (known) return known;
    const label = () => h("small", { class: "muted product-count" });
    const labels = { short: label(), long: label() };
    this.#labels.set(key, labels);
    this.#update(key);
    return labels;
  }

  /** Counts again, after a product has moved. */
  refresh() {
    this.#facet = undefined;
    for (const key of this.#labels.keys()) this.#update(key);
  }

  /** @param {string} key */
  #update(key) {
    this.#queue = this.#queue.then(async () => {
      const count = await this.#count(key).catch(() => undefined);
      const { short, long } = this.of(key);
      fill(short, count !== undefined && number(count));
      fill(long, count !== undefined && plural(count, "product"));
    });
  }

  /** One facet has the 100 largest categories without a rule. Each of the others takes a request. @param {string} key */
  async #count(key) {
    this.#facet ??= this.#search({ facet: "category" }).then(
      ({ facets }) => facets[0],
    );
    const { values, truncated } = await this.#facet;
    const counted = values.find(({ value }) => value === key);
    if (counted) return counted.count;
    if (!truncated && !this.#tree.byKey.get(key)?.rule) return 0;
    return (await this.#search({ category: key })).total;
  }

  /** @param {Query} filters */
  #search(filters) {
    const status = Object.keys(STATUSES);
    const query = { ...filters, status, match: "strong", limit: 1 };
    return api.get("/v1/search", { query, signal: this.#signal });
  }
}
