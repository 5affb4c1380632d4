// Filters the list by numeric attributes, such as a width from 80 to 120.
import { Problem } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { field, formDialog, input } from "../../../lib/forms.js";
import { decimalIn } from "../../../lib/numbers.js";
import { button } from "../../../lib/ui.js";
import { describeCondition } from "../../categories/conditions.js";
import { suggestNames } from "../suggest.js";

const BOUNDS = ["attribute_min", "attribute_max"];

/** Creates a button that adds a range, and one for each bound that removes it.
 * @param {View} view @param {import("../../categories/model.js").Tree} tree @param {(changes: Query) => void} apply */
export function rangeFilters(view, tree, apply) {
  /** Replaces the attribute's earlier range. @param {Values} values */
  function submit(values) {
    if (BOUNDS.every((bound) => !values[bound].trim()))
      throw new Problem(422, { detail: "Enter at least one number." });
    const prefix = `${values.attribute.trim().toLowerCase()}:`;
    /** @type {Query} */
    const changes = {};
    for (const bound of BOUNDS) {
      const filters = view.query
        .getAll(bound)
        .filter((filter) => !filter.startsWith(prefix));
      if (values[bound].trim()) filters.push(prefix + decimalIn(values, bound));
      changes[bound] = filters;
    }
    apply(changes);
    render();
  }

  function ask() {
    const name = input("attribute", { required: true });
    return formDialog(
      { title: "Filter by a range", action: "Filter", submit },
      field("Attribute", name, "One whose values are numbers, such as width."),
      suggestNames(name, { numeric: true }),
      h(
        "div",
        { class: "columns narrow" },
        field("At least", input("attribute_min")),
        field("At most", input("attribute_max")),
      ),
    );
  }

  /** @param {string} bound @param {string} filter */
  function removeButton(bound, filter) {
    function remove() {
      add.focus();
      apply({
        [bound]: view.query.getAll(bound).filter((other) => other !== filter),
      });
      render();
    }
    const text = describeCondition(`${bound}=${filter}`, tree);
    const element = button(text, remove, { icon: "close", small: true });
    element.ariaLabel = `Remove the filter ${text}`;
    return element;
  }

  function render() {
    fill(
      active,
      BOUNDS.map((bound) =>
        view.query.getAll(bound).map((filter) => removeButton(bound, filter)),
      ),
    );
  }

  const add = button("Range…", ask);
  const active = h("div", { class: "row ranges" });
  render();
  return [add, active];
}
