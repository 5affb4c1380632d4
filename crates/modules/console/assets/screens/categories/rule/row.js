// The controls for one condition of a rule.
import { Problem } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { input, select } from "../../../lib/forms.js";
import {
  amountIn,
  amountInput,
  decimalIn,
  toLocalDecimal,
  toMajor,
} from "../../../lib/numbers.js";
import { shop } from "../../../lib/shop.js";
import { button } from "../../../lib/ui.js";
import { suggestNames, suggestValues } from "../../catalog/suggest.js";
import { KINDS, parseCondition } from "../conditions.js";

/** @typedef {import("../model.js").Tree} Tree */

/** @param {Tree} tree @param {string | undefined} stored @param {() => void} onRemove */
export function conditionRow(tree, stored, onRemove) {
  const initial = parseCondition(stored ?? "attribute=:");
  const labels = {
    ...KINDS,
    [initial.kind]: KINDS[initial.kind] ?? initial.kind,
  };
  const kind = select("", labels, initial.kind, { "aria-label": "Condition" });
  const details = h("div", { class: "row" });
  let controls = controlsFor(tree, initial);
  fill(details, controls.content);
  kind.oninput = () => {
    controls = controlsFor(tree, {
      kind: kind.value,
      name: controls.name?.value ?? "",
      value: "",
    });
    fill(details, controls.content);
  };
  const remove = button("Remove condition", onRemove, {
    kind: "quiet",
    icon: "close",
    iconOnly: true,
  });
  const element = h(
    "div",
    // Until the user edits the row, it is saved exactly as it was stored.
    { class: "field", oninput: () => (stored = undefined) },
    h("div", { class: "condition" }, kind, details, remove),
  );

  /** Returns the condition, or throws a `Problem`. Errors for `path`, also those of the server, then appear in this row.
   * @param {string} path Such as `rule/all/0`. */
  function read(path) {
    kind.name = "";
    (controls.value ?? kind).name = path;
    if (stored !== undefined) return stored;
    if (!controls.value) return kind.value;
    const invalid = (/** @type {string} */ message) =>
      new Problem(422, { errors: [{ pointer: `/${path}`, message }] });
    const name = controls.name?.value.trim();
    const text = controls.value.value;
    if (name === "") throw invalid("needs the name of an attribute");
    if (name?.includes(":"))
      throw invalid("must not have a colon in the attribute’s name");
    if (!text.trim()) throw invalid("needs a value");
    switch (kind.value) {
      case "category":
        return `category=${text}`;
      case "attribute":
        return `attribute=${name}:${text.trim()}`;
      case "attribute_min":
      case "attribute_max":
        return `${kind.value}=${name}:${decimalIn({ [path]: text }, path)}`;
      default:
        if (!shop.currency)
          throw invalid("needs a currency, so create a product first");
        return `${kind.value}=${amountIn({ [path]: text }, path)}`;
    }
  }
  return { element, read, focus: () => kind.focus() };
}

/** @param {Tree} tree @param {ReturnType<typeof parseCondition>} condition
 * @returns {{ content?: Child, name?: HTMLInputElement, value?: HTMLInputElement | HTMLSelectElement }} */
function controlsFor(tree, condition) {
  switch (condition.kind) {
    case "attribute":
    case "attribute_min":
    case "attribute_max": {
      const numeric = condition.kind !== "attribute";
      const label = numeric ? "Number" : "Value";
      const name = input("", {
        value: condition.name,
        placeholder: "Attribute",
        "aria-label": "Attribute",
      });
      const value = input("", {
        value: numeric ? toLocalDecimal(condition.value) : condition.value,
        placeholder: label,
        "aria-label": label,
      });
      const lists = [
        suggestNames(name, { numeric }),
        !numeric && suggestValues(value, name),
      ];
      return { name, value, content: [name, value, lists] };
    }
    case "price_min":
    case "price_max": {
      const value = amountInput("", {
        value: condition.value && toMajor(Number(condition.value)),
        "aria-label": `Price in ${shop.currency}`,
      });
      return {
        value,
        content: [value, h("span", { class: "muted" }, shop.currency)],
      };
    }
    case "category": {
      const key = condition.value;
      const value = tree.select({
        name: "",
        none: "Choose a category",
        value: key,
      });
      value.ariaLabel = "Category";
      // A rule can name a slug, or a category that has been deleted.
      if (value.value !== key)
        value.append(h("option", { value: key, selected: true }, key));
      return { value, content: value };
    }
    default:
      return {};
  }
}
