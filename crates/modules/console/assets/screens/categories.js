// The category tree at `#/categories`, and one category with its products at `#/categories/KEY`.
import { Problem } from "../lib/api.js";
import { fill, h, icon } from "../lib/dom.js";
import { input } from "../lib/forms.js";
import { languages, loadLanguages } from "../lib/languages.js";
import { href } from "../lib/router.js";
import { loadShop } from "../lib/shop.js";
import { badge, button, empty, linkButton, page, tabs } from "../lib/ui.js";
import { Counts } from "./categories/counts.js";
import {
  createCategory,
  deleteCategory,
  editCategory,
} from "./categories/dialogs.js";
import { Tree } from "./categories/model.js";
import { Item, productLists } from "./categories/products.js";
import { ruleEditor } from "./categories/rule.js";
import { dropTarget } from "./categories/sortable.js";
import { MAX_SIBLINGS, subcategories } from "./categories/subcategories.js";
import { translationForm } from "./categories/translations.js";

/** @typedef {Schemas["Category"]} Category */

/** @param {View} view */
export async function render(view) {
  const [tree] = await Promise.all([
    Tree.load(view.signal),
    loadShop(view.signal),
    loadLanguages(view.signal),
  ]);
  const [key = null] = view.path;
  const category = tree.byKey.get(key ?? "");
  if (key && !category) throw new Problem(404, {});
  const create = button("New category", () => createCategory(tree, key), {
    kind: "primary",
    icon: "plus",
  });
  if (tree.byKey.size === 0)
    return page(
      { title: "Categories", actions: create },
      empty({
        icon: "categories",
        title: "No categories",
        text: "Categories make up the menu of your shop.",
      }),
    );

  const labels = {
    "": "Products",
    rule: "Rule",
    ...(tree.byParent.has(key) && { subcategories: "Subcategories" }),
    ...(languages.length > 0 && { translations: "Translations" }),
  };
  const tab =
    Object.keys(labels).find((name) => name === view.query.get("tab")) ?? "";
  const counts = new Counts(tree, view.signal);
  const products =
    category && tab === ""
      ? await productLists(view, tree, category, () => counts.refresh())
      : undefined;
  const navigation = treeNavigation(tree, counts, key, products?.askToMove);
  function tabContent() {
    if (category && tab === "rule") return ruleEditor(view, tree, category);
    if (category && tab === "translations")
      return translationForm(view, category);
    return (
      products?.cards ?? subcategories(tree, counts, key, navigation.update)
    );
  }
  const content = h(
    "div",
    { class: `category-layout ${category ? "inside" : ""}` },
    navigation,
    h(
      "div",
      { class: "stack" },
      key &&
        tabs(
          Object.entries(labels).map(([name, label]) => [
            label,
            href(["categories", key], { tab: name }),
            name === tab,
          ]),
        ),
      tabContent(),
    ),
  );
  if (!category)
    return page(
      {
        title: "Categories",
        subtitle: "Open a category to order or move its products.",
        actions: create,
      },
      content,
    );
  const { name, parent, description } = category;
  return page(
    {
      title: name,
      subtitle: [
        counts.of(category.key).long,
        description &&
          h("span", { class: "truncate category-description" }, description),
      ],
      back: parent
        ? [tree.title(parent), href(["categories", parent])]
        : ["Categories", href(["categories"])],
      actions: [
        linkButton("Prices and stock", href(["catalog"], { category: key }), {
          icon: "table",
        }),
        button("Edit", () => editCategory(view, tree, category)),
        button("Delete", () => deleteCategory(category), { kind: "danger" }),
        create,
      ],
    },
    content,
  );
}

/** Shows the tree, opened down to the current category. A product can be dropped on each category.
 * @param {Tree} tree @param {Counts} counts @param {string | null} current
 * @param {(item: Item, target: string) => unknown} [onDrop] */
function treeNavigation(tree, counts, current, onDrop) {
  const opened = new Set(tree.path(current).map(({ key }) => key));
  const list = h("div");
  const search = input("category", {
    type: "search",
    placeholder: "Find a category",
    "aria-label": "Find a category",
  });

  /** @param {Category} category @param {string} text */
  function link({ key, rule }, text) {
    const attributes = {
      class: "truncate grow",
      href: href(["categories", key]),
      title: text,
      "aria-current": key === current && "page",
    };
    const anchor = dropTarget(h("a", attributes, text), Item, (item) =>
      onDrop?.(item, key),
    );
    return [anchor, rule && badge("Rule", "info"), counts.of(key).short];
  }

  /** @param {Category} category @returns {Child} */
  function branch(category) {
    const { key, name } = category;
    const isOpen = opened.has(key);
    function onclick() {
      if (!opened.delete(key)) opened.add(key);
      update();
    }
    const attributes = {
      type: "button",
      "aria-label": `Subcategories of ${name}`,
      "aria-expanded": String(isOpen),
      "data-key": key,
    };
    const hasChildren = tree.byParent.has(key);
    const toggle = hasChildren
      ? h("button", { ...attributes, onclick }, icon("right"))
      : h("span");
    return h(
      "li",
      {},
      h("div", {}, toggle, link(category, name)),
      isOpen && hasChildren && level(key),
    );
  }

  /** @param {string | null} parent */
  const level = (parent) =>
    h("ul", {}, tree.children(parent).slice(0, MAX_SIBLINGS).map(branch));

  /** @param {Tree} [latest] */
  function update(latest = tree) {
    tree = latest;
    const text = search.value.trim().toLowerCase();
    if (!text) return fill(list, level(null));
    const found = [...tree.byKey.values()].filter(({ name }) =>
      name.toLowerCase().includes(text),
    );
    const rows = found
      .slice(0, MAX_SIBLINGS)
      .map((category) =>
        h("li", {}, h("div", {}, link(category, tree.title(category.key)))),
      );
    return fill(
      list,
      rows.length > 0
        ? h("ul", {}, rows)
        : h("p", { class: "muted" }, "No category has this name."),
    );
  }

  search.oninput = () => update();
  update();
  const element = h(
    "nav",
    { class: "category-tree", "aria-label": "Category tree" },
    h("div", { class: "search" }, icon("search"), search),
    list,
  );
  return Object.assign(element, { update });
}
