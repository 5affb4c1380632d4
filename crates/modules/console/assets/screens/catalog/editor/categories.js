// The categories of a product. The draft has their keys, and the merchant sees only their names and parents.
import { fill, h } from "../../../lib/dom.js";
import { field, formDialog } from "../../../lib/forms.js";
import { button } from "../../../lib/ui.js";
import { askForNewCategory } from "../../categories/dialogs.js";
import { Tree } from "../../categories/model.js";
import { follow, sharedField } from "./controls.js";
import { LABELS } from "./draft.js";

/** @param {import("./draft.js").Draft} draft @param {Tree} tree */
export function categoryFields(draft, tree) {
  const mainSelect = () =>
    tree.select({ name: "category", none: "No category" });
  const main = mainSelect();
  const further = () =>
    draft.fields.further_categories.split("\n").filter(Boolean);

  /** @param {string[]} keys */
  function setFurther(keys) {
    draft.fields.further_categories = [...new Set(keys)].join("\n");
    draft.changed("rows");
  }

  /** The first category becomes the main one. @param {string} key */
  function add(key) {
    draft.fields.category ||= key;
    setFurther(
      [...further(), key].filter((other) => other !== draft.fields.category),
    );
  }

  const choose = () =>
    formDialog(
      {
        title: "Add to a category",
        action: "Add",
        submit: ({ key }) => add(key),
      },
      field(
        LABELS.further_categories,
        tree.select({ name: "key", none: "Choose a category", required: true }),
      ),
    );

  async function create() {
    const key = await askForNewCategory(tree, null);
    if (!key) return;
    tree = await Tree.load();
    fill(main, [...mainSelect().options]);
    add(key);
  }

  /** @param {string} key */
  const chip = (key) =>
    h(
      "span",
      { class: "chip" },
      h("span", { class: "truncate" }, tree.title(key)),
      button(
        `Remove from ${tree.title(key)}`,
        () => setFurther(further().filter((other) => other !== key)),
        { kind: "quiet", icon: "close", iconOnly: true, small: true },
      ),
    );

  const chips = h("div", { class: "row" });
  const listed = h(
    "div",
    { class: "field" },
    h("span", { class: "label" }, LABELS.further_categories),
    chips,
  );
  follow(draft, "rows", () => {
    fill(chips, further().map(chip));
    listed.hidden = further().length === 0;
  });
  return [
    sharedField(draft, main),
    listed,
    h(
      "div",
      { class: "row" },
      button("Add another", choose, { icon: "plus", small: true }),
      button("New category", create, { small: true }),
    ),
  ];
}
