// One text beside the field for its translation.
import { fill, h } from "../../lib/dom.js";
import { checkbox, input } from "../../lib/forms.js";
import { languageName, writtenIn } from "../../lib/languages.js";
import { badge, button } from "../../lib/ui.js";
import { richText } from "../catalog/editor/description.js";
import { toNodes } from "../catalog/editor/html.js";

/**
 * @typedef {object} Options
 * @property {string} name The control's name in the form.
 * @property {string} label
 * @property {string} tag
 * @property {string} field The API's name for the text. With `description_html`, all texts are HTML.
 * @property {string} original
 * @property {string} current The saved translation, which is empty if there is none.
 * @property {boolean} isOutdated
 * @property {AbortSignal} signal
 */

/** @param {Options} options */
export function translationPair(options) {
  const { label, tag, field, isOutdated } = options;
  const isHtml = field === "description_html";
  const attributes = {
    "aria-label": `${label} in ${languageName(tag)}`,
    ...writtenIn(tag),
  };
  const { frame, control, focused, setText } = isHtml
    ? htmlControl(options, attributes)
    : textControl(options, attributes);
  // A control normalizes line breaks, which must not count as an edit.
  const initial = control.value;
  let original = "";
  let isConfirmed = false;

  const source = h("div", {
    id: `original-${options.name}`,
    class: isHtml ? "original prose" : "original",
    dir: "auto",
    translate: "no",
  });
  focused.setAttribute("aria-describedby", source.id);
  /** @param {string} text */
  function showOriginal(text) {
    if (text !== original) fill(source, isHtml ? toNodes(text) : text);
    original = text;
  }
  showOriginal(options.original);

  function copyOriginal() {
    setText(original);
    focused.dispatchEvent(new Event("input", { bubbles: true }));
    focused.focus();
  }
  const copy = button("Copy original", copyOriginal, {
    kind: "quiet",
    small: true,
  });
  // The browser's undo could not bring back a text that the copy has replaced.
  const offerCopy = () => (copy.hidden = control.value !== "");
  focused.addEventListener("input", offerCopy);
  offerCopy();

  const element = h(
    "div",
    { class: "translation" },
    h(
      "div",
      { class: "row" },
      h("small", { class: "muted" }, label),
      isOutdated && badge("Outdated", "warn"),
    ),
    source,
    h("div", { class: "field" }, frame),
    h(
      "div",
      { class: "row end" },
      isOutdated &&
        checkbox("Still correct", {
          onchange: ({ target }) => (isConfirmed = target.checked),
        }),
      copy,
    ),
  );
  return {
    element,
    focused,
    showOriginal,
    /** Returns the new text, or `undefined` if it is unchanged. */
    edited: () =>
      control.value.trim() === initial.trim()
        ? undefined
        : control.value.trim(),
    isConfirmed: () => isConfirmed,
  };
}

/** @typedef {import("../../lib/dom.js").Attributes} Attributes */

/** @param {Options} options @param {Attributes} attributes */
function textControl({ name, field, current }, attributes) {
  const control = field.endsWith("description")
    ? h("textarea", { name, rows: 2, ...attributes })
    : input(name, attributes);
  control.value = current;
  // A meta description needs room, but the server accepts only one line.
  if (field === "seo_description")
    control.onchange = () =>
      (control.value = control.value.replaceAll("\n", " "));
  const setText = (/** @type {string} */ text) => (control.value = text);
  return { frame: control, control, focused: control, setText };
}

/** The hidden control lets the form show errors beside the editor. @param {Options} options @param {Attributes} attributes */
function htmlControl({ name, current, signal }, attributes) {
  const control = input(name, { type: "hidden", value: current });
  const { element, area } = richText(current, {
    attributes,
    signal,
    onEdit: (html) => (control.value = html),
  });
  const setText = (/** @type {string} */ html) => fill(area, toNodes(html));
  return { frame: [element, control], control, focused: area, setText };
}
