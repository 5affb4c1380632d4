// Edits the rule by which a category finds its products, at `#/categories/KEY?tab=rule`.
import { api, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { form, formDialog, submitButton } from "../../lib/forms.js";
import { go } from "../../lib/router.js";
import { button, card, notice, toast } from "../../lib/ui.js";
import { describeRule, GROUP_LABELS, GROUPS } from "./conditions.js";
import { Tree } from "./model.js";
import { rulePreview } from "./rule/preview.js";
import { conditionRow } from "./rule/row.js";

/** @typedef {import("./conditions.js").Rule} Rule */
/** @typedef {{ rule: Rule | null, errors: Problem["errors"] }} Reading The valid conditions, and what is wrong with the others. */

/** The API accepts no more conditions in one rule. */
const MAX_CONDITIONS = 16;

/** @param {View} view @param {Tree} tree @param {Schemas["Category"]} category */
export function ruleEditor(view, tree, category) {
  const groups = GROUPS.map(conditionGroup);

  /** @param {keyof Rule} name */
  function conditionGroup(name) {
    /** @type {ReturnType<typeof conditionRow>[]} */
    const rows = [];
    const add = button("Add condition", addEmptyRow, {
      icon: "plus",
      small: true,
    });
    const element = h(
      "fieldset",
      { class: "conditions" },
      h("legend", {}, GROUP_LABELS[name]),
      add,
    );
    /** @param {string} [stored] */
    function addRow(stored) {
      const row = conditionRow(tree, stored, () => {
        rows.splice(rows.indexOf(row), 1);
        row.element.remove();
        add.focus();
        editor.dispatchEvent(new Event("input"));
      });
      rows.push(row);
      add.before(row.element);
      return row;
    }
    /** @returns {void} */
    function addEmptyRow() {
      if (groups.flatMap(({ rows }) => rows).length < MAX_CONDITIONS)
        addRow().focus();
      else
        toast(`A rule can have at most ${MAX_CONDITIONS} conditions.`, "warn");
    }
    for (const condition of category.rule?.[name] ?? []) addRow(condition);
    return { name, rows, element };
  }

  /** @returns {Reading} */
  function read() {
    /** @type {Rule} */
    const rule = {};
    const errors = [];
    for (const { name, rows } of groups)
      for (const [index, row] of rows.entries()) {
        try {
          const condition = row.read(`rule/${name}/${index}`);
          (rule[name] ??= []).push(condition);
        } catch (error) {
          if (!(error instanceof Problem)) throw error;
          errors.push(...error.errors);
        }
      }
    return { rule: Object.keys(rule).length > 0 ? rule : null, errors };
  }

  /** @param {Rule | null} rule */
  async function save(rule) {
    // Input from now on would not be saved.
    for (const { element } of groups) element.inert = true;
    try {
      if (!(await confirmChange(view, category, rule))) return false;
      await api.patch("/v1/categories/{key}", {
        path: { key: category.key },
        body: { rule },
      });
    } finally {
      for (const { element } of groups) element.inert = false;
    }
    toast(rule ? "Rule saved" : "Rule removed");
    editor.classList.remove("edited");
    if (!view.signal.aborted) go(["categories", category.key]);
    return true;
  }

  function submit() {
    const { rule, errors } = read();
    if (errors.length > 0) throw new Problem(422, { errors });
    if (!rule && !category.rule)
      throw new Problem(422, { detail: "Add a condition first." });
    return save(rule);
  }

  const editor = form(
    submit,
    groups.map(({ element }) => element),
    [
      category.rule && button("Remove rule", () => save(null)),
      submitButton("Save rule"),
    ],
  );
  const preview = rulePreview(view, tree, read);
  editor.addEventListener("input", preview.refresh);
  // Enter also picks a suggestion, which must not publish an unfinished rule.
  editor.onkeydown = (event) => {
    if (event.key === "Enter" && event.target instanceof HTMLInputElement)
      event.preventDefault();
  };
  const header = {
    title: "Add products automatically",
    subtitle:
      "Products appear here for as long as they match, along with those that you have assigned. Tags and options such as size count as attributes.",
  };
  return h("div", { class: "rule-layout" }, card(header, editor), preview);
}

/** Asks before a change that publishes the category, removes its rule, or replaces what a colleague has saved.
 * @param {View} view @param {Schemas["Category"]} seen @param {Rule | null} rule */
async function confirmChange(view, seen, rule) {
  const tree = await Tree.load();
  if (view.signal.aborted) return false;
  const current = tree.byKey.get(seen.key)?.rule;
  const textOf = (/** @type {Rule | null | undefined} */ rule) =>
    JSON.stringify(GROUPS.map((group) => rule?.[group] ?? []));
  const isConflict = ![seen.rule, rule].map(textOf).includes(textOf(current));
  if (rule && current && !isConflict) return true;
  const names = new Intl.ListFormat("en").format(
    tree.path(seen.key).map(({ name }) => `“${name}”`),
  );
  return formDialog(
    {
      title: `${rule ? "Save" : "Remove"} the rule for ${seen.name}?`,
      action: rule ? "Save and publish" : "Remove rule",
      dismiss: "Keep editing",
      danger: !rule,
      submit() {},
    },
    isConflict &&
      notice(
        "warn",
        current
          ? `Someone has saved another rule in the meantime, which will be lost. ${describeRule(current, tree)}`
          : "Someone has removed the rule in the meantime.",
      ),
    rule
      ? h(
          "p",
          {},
          `Customers will see ${names} whenever an active product matches.`,
        )
      : h(
          "p",
          {},
          "Only the products that you have assigned stay in this category. No product is changed.",
        ),
  );
}
