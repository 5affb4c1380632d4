// The subcategories of a category, in the order of the menu.
import { api } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number } from "../../lib/format.js";
import { mapParallel } from "../../lib/parallel.js";
import { href } from "../../lib/router.js";
import { badge, card } from "../../lib/ui.js";
import { Tree } from "./model.js";
import { placed, savedOrder, sortableList } from "./sortable.js";

export const MAX_SIBLINGS = 200;

class Sibling {
  /** @param {string} key */
  constructor(key) {
    this.key = key;
  }
}

/** @param {Tree} tree @param {import("./counts.js").Counts} counts @param {string | null} parent
 * @param {(tree: Tree) => unknown} onSaved */
export function subcategories(tree, counts, parent, onSaved) {
  const keys = () => tree.children(parent).map(({ key }) => key);

  /** @param {(keys: string[]) => string[]} change */
  async function save(change) {
    tree = await Tree.load();
    const wanted = change(keys());
    await mapParallel([...wanted.entries()], async ([position, key]) => {
      const category = tree.byKey.get(key);
      if (!category || category.position === position) return;
      await api.patch("/v1/categories/{key}", {
        path: { key },
        body: { position },
      });
      category.position = position;
    });
    onSaved(tree);
    return keys();
  }

  function render() {
    const entries = order.keys.slice(0, MAX_SIBLINGS).map((key) => {
      const name = tree.byKey.get(key)?.name ?? key;
      const below = tree.children(key).map((child) => child.name);
      const content = h(
        "div",
        { class: "variant-name grow" },
        h("a", { class: "truncate", href: href(["categories", key]) }, name),
        below.length > 0 &&
          h(
            "small",
            { class: "muted truncate" },
            below.slice(0, 20).join(", "),
          ),
      );
      const mark = tree.byKey.get(key)?.rule && badge("Rule", "info");
      return {
        key,
        label: name,
        content: [content, mark, counts.of(key).long],
        drags: new Sibling(key),
      };
    });
    fill(
      list,
      sortableList(
        entries,
        Sibling,
        ({ key }, before = order.keys[MAX_SIBLINGS]) =>
          order.change((keys) => placed(keys, key, before)),
      ),
    );
  }

  const list = h("div");
  const order = savedOrder(keys(), save, render);
  render();
  return card(
    {
      title: parent ? "Subcategories" : "Main menu",
      subtitle: "Put the categories in the order of your shop’s menu.",
      actions: order.status,
    },
    list,
    order.keys.length > MAX_SIBLINGS &&
      h(
        "p",
        { class: "muted" },
        `These are the first ${MAX_SIBLINGS} of ${number(order.keys.length)}. Search to find the others.`,
      ),
  );
}
