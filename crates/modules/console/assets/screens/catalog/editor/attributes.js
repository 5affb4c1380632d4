// Attributes as rows of name and value. Only rows that the user has changed are written, so the others keep their type.
import { parseJson, Problem } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { inWords } from "../../../lib/format.js";
import { input, optionsOf, suggestions } from "../../../lib/forms.js";
import { button } from "../../../lib/ui.js";

/** @typedef {Record<string, any>} Attributes */

/** @param {{ field: string, noun: string, stored: Attributes, known: Map<string, string[]> }} options `known` has the values that the
 *   catalog has for each name. */
export function attributeEditor({ field, noun, stored, known }) {
  const names = suggestions([...known.keys()]);
  const list = h("div", { class: "attributes" });
  /** @type {{ name: () => string, value: () => unknown, element: HTMLElement }[]} */
  const rows = [];
  const add = button(
    `Add ${noun}`,
    () => addRow().querySelector("input")?.focus(),
    { icon: "plus", small: true },
  );

  /** @param {string} [before] The name of a stored attribute. */
  function addRow(before) {
    const kept = before === undefined ? undefined : stored[before];
    const isList = isPlainList(kept);
    const values = suggestions([]);
    const name = input("", {
      value: before,
      list: names.id,
      placeholder: "Name",
      "aria-label": `Name of the ${noun}`,
      maxlength: 64,
    });
    const value = input("", {
      value:
        isList || typeof kept === "boolean" ? inWords(kept) : writeValue(kept),
      list: values.id,
      placeholder: "Value",
    });
    const initial = value.value;
    const currentName = () => name.value.trim();
    const knownValues = () => known.get(currentName()) ?? [];
    // Many imported catalogs have "Yes" as text, and one boolean among those would split their filter in two.
    const isBoolean = () =>
      kept === undefined
        ? knownValues().some((text) => text === "true" || text === "false")
        : typeof kept === "boolean";
    function rename() {
      value.name = `${field}/${currentName().replaceAll("~", "~0").replaceAll("/", "~1")}`;
      value.ariaLabel = `Value of ${currentName() || `the ${noun}`}`;
      fill(values, optionsOf(isBoolean() ? ["Yes", "No"] : knownValues()));
    }
    name.oninput = rename;
    value.oninput = () => (name.required = value.value !== "");
    rename();
    const remove = button(
      `Remove ${noun} ${before ?? ""}`.trim(),
      () => {
        element.remove();
        add.focus();
        list.closest("form")?.classList.add("edited");
      },
      { kind: "quiet", icon: "close", iconOnly: true },
    );
    const element = h(
      "div",
      {},
      name,
      h("div", { class: "field" }, value, values),
      remove,
    );
    function parse() {
      const word = value.value.trim().toLowerCase();
      if (isBoolean() && (word === "yes" || word === "no"))
        return word === "yes";
      return isList
        ? value.value.split(",").flatMap((item) => item.trim() || [])
        : readValue(value.value);
    }
    rows.push({
      element,
      name: currentName,
      value() {
        if (value.value === initial) return kept;
        return value.value.trim() ? parse() : undefined;
      },
    });
    return list.appendChild(element);
  }
  for (const name of Object.keys(stored)) addRow(name);

  /** Returns the attributes after the edit. */
  function read() {
    /** @type {Map<string, unknown>} */
    const after = new Map();
    for (const row of rows.filter(({ element }) => element.parentNode)) {
      const [name, value] = [row.name(), row.value()];
      if (!name || value === undefined) continue;
      if (after.has(name)) {
        const pointer = `/${row.element.querySelector(".field input")?.getAttribute("name")}`;
        throw new Problem(422, {
          errors: [
            {
              pointer,
              message: `“${name}” is already an attribute`,
            },
          ],
        });
      }
      after.set(name, value);
    }
    return Object.fromEntries(after);
  }
  return Object.assign(
    h("div", { class: "stack" }, list, h("div", { class: "row" }, add, names)),
    { read },
  );
}

/** Tells whether a value is a list that can be edited as "a, b". @param {unknown} value */
const isPlainList = (value) =>
  Array.isArray(value) &&
  value.length > 0 &&
  value.every((item) => typeof item === "string" && !/[,\n]/.test(item));

/** Writes JSON, unless the value is a string that reads back unchanged without quotes. @param {unknown} value */
const writeValue = (value) =>
  typeof value === "string" &&
  !value.includes("\n") &&
  readValue(value) === value
    ? value
    : JSON.stringify(value);

/** Reads JSON, or else plain text. A number that would not be stored as it is written, such as 1.10 or 12e3, becomes a string.
 * @param {string} text */
function readValue(text) {
  /** @param {string} digits The server stores integers of 64 bits. */
  const isExact = (digits) =>
    String(
      Math.abs(Number(digits)) < 2 ** 63 ? parseJson(digits) : Number(digits),
    ) === digits;
  try {
    return parseJson(
      text.replaceAll(/"(?:[^"\\]|\\.)*"|(-?\d[\d.e+-]*)/gi, (token, digits) =>
        !digits || isExact(digits) ? token : `"${digits}"`,
      ),
    );
  } catch {
    return text.trim();
  }
}
