// Creates, edits and deletes a category.
import { api, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import {
  checkbox,
  field,
  formDialog,
  input,
  invalid,
  mayDiscard,
} from "../../lib/forms.js";
import { go } from "../../lib/router.js";
import { toast } from "../../lib/ui.js";
import { Tree } from "./model.js";

/** @typedef {Schemas["Category"]} Category */

/** @param {string} [value] */
const nameField = (value) =>
  field("Name", input("name", { value, required: true, maxlength: 200 }));

/** @param {Tree} tree @param {string | null | undefined} value @param {string} [without] */
const parentField = (tree, value, without) =>
  field(
    "Inside",
    tree.select({ name: "parent", none: "Main menu", value, without }),
  );

/** Resolves to the key of the new category, unless the user cancels. @param {Tree} tree @param {string | null} parent */
export async function askForNewCategory(tree, parent) {
  let key = "";
  let warnedOf = "";
  /** @param {Values} values */
  async function submit(values) {
    const [name, parent] = [values.name.trim(), values.parent || null];
    const latest = await Tree.load();
    const siblings = latest.children(parent);
    const hasName = (/** @type {Category} */ category) =>
      category.name.toLowerCase() === name.toLowerCase();
    if (siblings.some(hasName))
      throw invalid("name", "is already the name of a category in this place");
    const twin = [...latest.byKey.values()].find(hasName);
    if (twin && warnedOf !== name) {
      warnedOf = name;
      throw invalid(
        "name",
        `is also the name of ${latest.title(twin.key)}. Choose Create again if you want both.`,
      );
    }
    // A renamed or moved category keeps its key, and a PUT would change it.
    const wanted = [parent, name.replaceAll("/", "-")]
      .filter(Boolean)
      .join("/")
      .slice(0, 190);
    key = wanted;
    for (let number = 2; latest.byKey.has(key); number++)
      key = `${wanted} ${number}`;
    const position = (siblings.at(-1)?.position ?? -1) + 1;
    await api.put("/v1/categories/{key}", {
      path: { key },
      body: { name, parent, position },
    });
  }
  const fields = [nameField(), parentField(tree, parent)];
  const isCreated = await formDialog(
    { title: "New category", action: "Create", submit },
    fields,
  );
  if (!isCreated) return undefined;
  toast("Category created. Customers see it once it has an active product.");
  return key;
}

/** @param {Tree} tree @param {string | null} parent */
export async function createCategory(tree, parent) {
  const key = await askForNewCategory(tree, parent);
  if (key) go(["categories", key]);
}

/** @param {View} view @param {Tree} tree @param {Category} category */
export async function editCategory(view, tree, category) {
  /** Sends only the changed fields, so it keeps what a colleague has saved. @param {Values} values */
  function submit(values) {
    const { in_menu, ...texts } = values;
    const changed = Object.entries(texts).filter(
      ([name, value]) => value !== (Object(category)[name] ?? ""),
    );
    const body = Object.fromEntries(
      changed.map(([name, value]) => [name, value || null]),
    );
    // A checkbox has a value only while it is checked.
    const isInMenu = Boolean(in_menu);
    if (isInMenu !== category.in_menu)
      Object.assign(body, { in_menu: isInMenu });
    return api.patch("/v1/categories/{key}", {
      path: { key: category.key },
      body,
    });
  }
  const isSaved = await formDialog(
    { title: `Edit ${category.name}`, action: "Save", submit },
    nameField(category.name),
    parentField(tree, category.parent, category.key),
    checkbox("Show in the menu", {
      name: "in_menu",
      checked: category.in_menu,
    }),
    field(
      "Description",
      h("textarea", { name: "description" }, category.description),
    ),
    field(
      "Page title",
      input("seo_title", {
        value: category.seo_title,
        maxlength: 200,
        placeholder: "The category’s name",
      }),
    ),
    field(
      "Meta description",
      h(
        "textarea",
        {
          name: "seo_description",
          rows: 2,
          maxlength: 1000,
          placeholder: "The start of the description",
        },
        category.seo_description,
      ),
    ),
    field(
      "URL handle",
      input("slug", { value: category.slug, required: true }),
      "If you change it, old links to this category keep working.",
    ),
  );
  if (!isSaved) return;
  toast("Category saved");
  // The rule behind the dialog may have unsaved changes.
  if (mayDiscard()) view.reload();
}

/** @param {Category} category */
export async function deleteCategory({ key, name, parent, rule }) {
  const detail =
    "It still has subcategories or products, perhaps drafts or archived ones. Move them first.";
  const submit = () =>
    api
      .delete("/v1/categories/{key}", { path: { key } })
      .catch((error) =>
        Promise.reject(
          hasStatus(error, 409) ? new Problem(409, { detail }) : error,
        ),
      );
  const isDeleted = await formDialog(
    { title: `Delete ${name}?`, action: "Delete", danger: true, submit },
    h("p", {}, "Only an empty category can be deleted, so no product is lost."),
    rule &&
      h(
        "p",
        {},
        "Its rule is deleted too. The products that match it stay in your catalog.",
      ),
  );
  if (!isDeleted) return;
  toast(`Deleted ${name}`);
  go(parent ? ["categories", parent] : ["categories"]);
}
