// The options of a product, such as size and color, with their values.
import { fill, h } from "../../../lib/dom.js";
import { number } from "../../../lib/format.js";
import { field, input, suggestions } from "../../../lib/forms.js";
import { button, notice, toast } from "../../../lib/ui.js";
import { entry, follow } from "./controls.js";
import { MAX_OPTIONS, MAX_VARIANTS, valuesOf } from "./draft.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Option} Option */

/** Separates values, except for a decimal comma as in "1,5 l". A number has only one, so "38,39,40" is a list. */
const COMMA = /(?<!\d),|,(?!\d)|(?<=\d,\d+),|,(?=\d+,\d)/;

/** @param {Draft} draft */
export function optionsEditor(draft) {
  const names = suggestions(["Size", "Color", "Material"]);
  const list = h("div", { class: "stack" });
  /** @type {Map<Option, ReturnType<typeof optionRow>>} */
  const rows = new Map();
  const add = button(
    "Add option",
    () => {
      draft.options.push({ name: "", values: [] });
      draft.changed("rows");
      list.lastElementChild?.querySelector("input")?.focus();
    },
    { icon: "plus" },
  );
  follow(draft, "rows", () => {
    for (const [option, row] of rows) {
      if (draft.options.includes(option)) continue;
      row.remove();
      rows.delete(option);
      add.hidden = false;
      add.focus();
    }
    for (const [index, option] of draft.options.entries()) {
      const row =
        rows.get(option) ??
        list.appendChild(optionRow(draft, option, names.id));
      rows.set(option, row);
      row.update(index);
    }
    list.hidden = draft.options.length === 0;
    add.hidden = draft.options.length >= MAX_OPTIONS;
  });
  const warnings = h("div", { class: "stack", role: "alert" });
  follow(draft, "cells", () => {
    const texts = draft.options.flatMap(spellingWarnings);
    // A screen reader would otherwise repeat them after each keystroke.
    if (texts.join("") !== warnings.textContent)
      fill(
        warnings,
        texts.map((text) => notice("warn", text)),
      );
  });
  return [list, warnings, h("div", { class: "row" }, add, names)];
}

/** Names the values that filters cannot tell apart, such as "M" and "m". @param {Option} option */
function spellingWarnings(option) {
  /** @type {Map<string, string>} */
  const firstSpellings = new Map();
  return valuesOf(option).flatMap(({ text }) => {
    const folded = text.trim().toLowerCase().normalize();
    const first = firstSpellings.get(folded) ?? text;
    firstSpellings.set(folded, first);
    return first === text
      ? []
      : `Your shop’s filters treat “${first}” and “${text}” as one value. If they mean different things, rename one.`;
  });
}

/** @param {Draft} draft @param {Option} option @param {string} list */
function optionRow(draft, option, list) {
  const name = input("", {
    value: option.name,
    list,
    placeholder: "Size",
    maxlength: 64,
  });
  name.oninput = () => {
    option.name = name.value.trim();
    draft.changed("cells");
  };
  const chips = h("div", { class: "chips" });
  const next = entry({}, (text) => {
    const texts = text.split(COMMA).flatMap((it) => it.trim() || []);
    if (!texts.every((it) => draft.addValue(option, it)))
      toast(
        `A product can have at most ${number(MAX_VARIANTS)} variants.`,
        "bad",
      );
  });
  const values = field("Option values", next);
  values.append(h("div", { class: "tags" }, chips, next));
  const remove = button("Remove option", () => draft.removeOption(option), {
    kind: "quiet",
    icon: "trash",
    iconOnly: true,
  });
  /** @param {number} index */
  function update(index) {
    [name.name, next.name] = [`option/${index}/name`, `option/${index}/values`];
    next.placeholder =
      valuesOf(option).length > 0 ? "Add another" : "S, M, L, then Enter";
    fill(
      chips,
      valuesOf(option).map((value, place) => chip(draft, option, value, place)),
    );
  }
  return Object.assign(
    h("div", { class: "option" }, field("Option name", name), values, remove),
    { update },
  );
}

/** Editing a value renames it in its variants, which keep their stock.
 * @param {Draft} draft @param {Option} option @param {import("./draft.js").Value} value @param {number} place */
function chip(draft, option, value, place) {
  const text = input("", {
    value: value.text,
    required: true,
    "aria-label": `Rename ${value.text}`,
  });
  text.size = Math.max(value.text.length, 1);
  text.oninput = () => {
    value.text = text.value.trim();
    draft.changed("cells");
  };
  const small = /** @type {const} */ ({
    kind: "quiet",
    iconOnly: true,
    small: true,
  });
  return h(
    "span",
    { class: "chip" },
    place > 0 &&
      button(
        `Move ${value.text} earlier`,
        () => draft.moveEarlier(option, value),
        { ...small, icon: "left" },
      ),
    text,
    button(`Remove ${value.text}`, () => draft.removeValue(option, value), {
      ...small,
      icon: "close",
    }),
  );
}
