// The products of a category: the featured ones in their order, and then the others.
import { api, etagOf } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { field, formDialog } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  empty,
  notice,
  paged,
  toast,
} from "../../lib/ui.js";
import { searchBox } from "../catalog/frame.js";
import { thumbnail } from "../../lib/thumbnail.js";
import { loadProduct, productsById, STATUSES } from "../catalog/product.js";
import { describeRule } from "./conditions.js";
import {
  dropTarget,
  entryRow,
  placed,
  savedOrder,
  sortableList,
} from "./sortable.js";

/** @typedef {import("./model.js").Tree} Tree */

const PAGE_SIZE = 20;
/** Keeps URLs below the 8 kB that proxies allow. */
const SLUGS_PER_REQUEST = 20;

/** A product that can be dragged. */
export class Item {
  /** @param {Schemas["ProductItem"]} fields */
  constructor(fields) {
    this.fields = fields;
  }
}

/** Tells whether a product is assigned to a category, or to one below it. @param {Tree} tree @param {string} key @param {{ categories: string[] }} product */
const isListed = (tree, key, { categories }) =>
  categories.some((own) => tree.isWithin(own, key));

/** Of a product's categories, only those that list it in `from` change. Without any, its main category does.
 * @param {Tree} tree @param {string} id @param {string} from @param {string} to */
async function move(tree, id, from, to) {
  const product = await loadProduct(id);
  const categories = isListed(tree, from, product)
    ? product.categories.map((key) => (tree.isWithin(key, from) ? to : key))
    : [to, ...product.categories.slice(1)];
  return api.patch("/v1/products/{product}", {
    path: { product: id },
    body: { categories: [...new Set(categories)] },
    ifMatch: etagOf(product),
  });
}

/** @param {View} view @param {Tree} tree @param {Schemas["Category"]} category @param {() => void} onMoved */
export async function productLists(
  view,
  tree,
  { key, rule, featured = [] },
  onMoved,
) {
  /** @type {Map<string, Item>} The featured products by id. */
  const known = new Map();

  /** @type {Set<string>} Ids of the products that are known not to match the rule. */
  const unmatched = new Set();

  /** @param {Item["fields"]} product */
  const isByRule = (product) =>
    Boolean(rule) &&
    !isListed(tree, key, product) &&
    !unmatched.has(product.id);

  /** Only a search can tell whether a product matches. If it fails, the list of other products reports that.
   * @param {Item["fields"][]} products */
  async function checkRule(products) {
    const pending = products.filter(isByRule);
    while (pending.length > 0) {
      const batch = pending.splice(0, SLUGS_PER_REQUEST);
      const query = {
        category: key,
        slug: batch.map(({ slug }) => slug),
        status: batch.every(({ status }) => status === "active")
          ? null
          : Object.keys(STATUSES),
        limit: SLUGS_PER_REQUEST,
      };
      const found = await api
        .get("/v1/search", { query, signal: view.signal })
        .catch(() => undefined);
      if (!found) return;
      for (const { id } of batch)
        if (!found.items.some((item) => item.id === id)) unmatched.add(id);
    }
  }

  /** @param {string[]} ids */
  async function learn(ids) {
    const products = await productsById(ids.filter((id) => !known.has(id)));
    for (const product of products) known.set(product.id, new Item(product));
    await checkRule(products);
  }

  /** @param {(ids: string[]) => string[]} change */
  async function save(change) {
    const path = { key };
    const current = await api.get("/v1/categories/{key}", { path });
    const body = { featured: change(current.featured ?? []) };
    const { featured = [] } = await api.patch("/v1/categories/{key}", {
      path,
      body,
    });
    await learn(featured);
    return featured;
  }

  /** @param {Item} item @param {string} [before] */
  function feature(item, before) {
    known.set(item.fields.id, item);
    order.change((ids) => placed(ids, item.fields.id, before));
  }

  /** @param {Item} item */
  const unfeature = ({ fields }) =>
    order.change((ids) => ids.filter((id) => id !== fields.id));

  /** @param {Item} item @param {string} [target] */
  async function askToMove(item, target) {
    if (isByRule(item.fields))
      return toast(
        `${item.fields.name} is here because of the rule. Change the rule or the product instead.`,
        "warn",
      );
    /** @param {Values} values */
    async function submit({ category }) {
      const moved = await move(tree, item.fields.id, key, category);
      toast(`Moved ${item.fields.name} to ${tree.title(category)}`);
      onMoved();
      item.fields.categories = moved.categories;
      await checkRule([item.fields]);
      const stays = tree.isWithin(category, key) || isByRule(item.fields);
      if (order.keys.includes(item.fields.id) && !stays) unfeature(item);
      else render();
      others.refresh();
    }
    await formDialog(
      { title: `Move ${item.fields.name}`, action: "Move", submit },
      field(
        "New category",
        tree.select({
          name: "category",
          none: "Choose a category",
          value: target,
          required: true,
        }),
      ),
    );
  }

  /** @param {Item} item @param {HTMLElement} action */
  function entry(item, action) {
    const { id, name: label, status, categories, images } = item.fields;
    const byRule = isByRule(item.fields);
    const warning =
      byRule || isListed(tree, key, item.fields)
        ? status !== "active" && "Not active"
        : "Not in this category";
    const text = h(
      "div",
      { class: "variant-name grow" },
      h("a", { class: "truncate", href: href(["catalog", id]) }, label),
      h("small", { class: "muted truncate" }, tree.mainTitle(categories)),
    );
    const content = h(
      "div",
      { class: "pictured grow" },
      thumbnail(images[0], 80),
      text,
      warning ? badge(warning, "warn") : byRule && badge("By rule", "info"),
    );
    const actions = [action];
    if (!byRule)
      actions.push(button("Move to…", () => askToMove(item), { small: true }));
    return { key: id, label, content, actions, drags: item };
  }

  function render() {
    const entries = order.keys.flatMap((id) => {
      const item = known.get(id);
      return item
        ? [
            entry(
              item,
              button("Unfeature", () => unfeature(item), { small: true }),
            ),
          ]
        : [];
    });
    const nothing = h(
      "div",
      { class: "dropzone" },
      "Drag products here, or choose Feature below.",
    );
    fill(
      list,
      entries.length > 0
        ? sortableList(entries, Item, feature)
        : dropTarget(nothing, Item, (item) => feature(item)),
    );
    renderOthers();
  }

  function renderOthers() {
    const rows = page
      .filter(({ fields }) => !order.keys.includes(fields.id))
      .map((item) =>
        entryRow(
          entry(
            item,
            button("Feature", () => feature(item), { small: true }),
          ),
        ),
      );
    const title = view.query.has("q")
      ? "No other products match"
      : "No other active products";
    // `fill` gives the focus to a `.table` when the focused row is gone.
    const content =
      rows.length > 0
        ? h("ul", { class: "entries" }, rows)
        : empty({ icon: "catalog", title });
    return fill(otherList, h("div", { class: "table", tabindex: -1 }, content));
  }

  const [list, otherList] = [h("div"), h("div")];
  /** @type {Item[]} */
  let page = [];
  const order = savedOrder(featured, save, render);
  await learn(featured);
  const others = paged(view, {
    load(cursor, signal) {
      const q = view.query.get("q");
      // With a status, variants that are not for sale could match the rule too.
      const active = rule ? null : "active";
      const query = {
        category: key,
        status: q ? Object.keys(STATUSES) : active,
        q,
        sort: q ? "relevance" : "newest",
        limit: PAGE_SIZE,
        cursor,
      };
      return api.get("/v1/search", { query, signal });
    },
    render({ items }) {
      page = items.map((item) => new Item(item));
      return renderOthers();
    },
  });
  render();
  const search = searchBox(view, (q) => {
    view.setQuery({ q });
    others.restart();
  });
  const cards = [
    rule && notice("info", `A rule adds products. ${describeRule(rule, tree)}`),
    card(
      {
        title: "Featured products",
        subtitle: "Customers see these first, in this order.",
        actions: order.status,
      },
      list,
    ),
    card(
      {
        title: "Other products",
        subtitle:
          "Customers see these after the featured products, newest first.",
        actions: search,
      },
      others,
    ),
  ];
  return { cards, askToMove };
}
