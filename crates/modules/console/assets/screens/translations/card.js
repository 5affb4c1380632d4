// The card with a product's or a category's translations, in one language at a time. The other cards always have the originals.
import { Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { select } from "../../lib/forms.js";
import { languageName, languages } from "../../lib/languages.js";
import { href } from "../../lib/router.js";
import { card } from "../../lib/ui.js";
import { descriptionHtml } from "../catalog/editor/description.js";
import { labelOf } from "../catalog/fields.js";
import { translationPair } from "./pair.js";

/** @typedef {Record<string, any>} Fields */
/**
 * @typedef {object} Subject
 * @property {"product" | "category"} type
 * @property {Fields} originals Read again by `showOriginals`.
 * @property {Record<string, Fields>} [translations] The saved ones, by tag.
 */

const FIELDS = ["name", "description", "seo_title", "seo_description"];

/** The tag that was shown last, which stays open after saving and on the next product. */
let lastShown = "";

/** The shop must have at least one language. @param {View} view @param {Subject} subject */
export function translationCard(view, subject) {
  /** @type {Map<string, ReturnType<typeof languagePanel>>} */
  const panels = new Map();
  const outlet = h("div");
  const choices = languages.map(({ tag }) => {
    const count = subject.translations?.[tag]?.outdated?.length;
    return [tag, languageName(tag) + (count ? ` · ${count} outdated` : "")];
  });
  const choice = select(
    "",
    Object.fromEntries(choices),
    view.query.get("locale") ?? lastShown,
    { "aria-label": "Language" },
  );

  /** @param {string} tag */
  function show(tag) {
    const panel = panels.get(tag) ?? languagePanel(view, subject, tag);
    panels.set(tag, panel);
    outlet.append(panel.element);
    for (const other of panels.values()) other.element.hidden = other !== panel;
    choice.value = lastShown = tag;
    panel.showOriginals();
  }
  choice.oninput = (event) => {
    // Looking at another language is not an edit.
    event.stopPropagation();
    view.setQuery({ locale: null });
    show(choice.value);
  };
  show(choice.value);

  return {
    element: card(
      {
        title: "Translations",
        subtitle:
          "The texts in your other languages. Empty a field to remove its translation.",
        actions: choice,
      },
      outlet,
    ),
    showOriginals: () => panels.get(choice.value)?.showOriginals(),
    /** Returns a merge patch with only the texts that were edited or confirmed, by tag. */
    read() {
      /** @type {Record<string, Fields>} */
      const patches = {};
      for (const [tag, panel] of panels) {
        const patch = panel.read();
        if (Object.keys(patch).length > 0) patches[tag] = patch;
      }
      return patches;
    },
    /** Opens the language that a failed save is about, and throws the error on to the form. @param {unknown} error @returns {never} */
    revealError(error) {
      const errors = error instanceof Problem ? error.errors : [];
      const tag = [...panels.keys()].find((tag) =>
        errors.some(({ pointer }) =>
          pointer.startsWith(`/translations/${tag}/`),
        ),
      );
      if (tag) show(tag);
      throw error;
    },
  };
}

/** @param {View} view @param {Subject} subject @param {string} tag */
function languagePanel({ signal }, { type, originals, translations }, tag) {
  const saved = translations?.[tag] ?? {};
  const rows = FIELDS.map((name) => {
    const isHtml = name === "description" && type === "product";
    const field = isHtml ? "description_html" : name;
    /** @param {Fields} texts @returns {string} */
    const textIn = (texts) =>
      isHtml ? descriptionHtml(texts) : (texts[name] ?? "");
    const pair = translationPair({
      name: `translations/${tag}/${field}`,
      label: labelOf(name),
      tag,
      field,
      original: textIn(originals),
      current: textIn(saved),
      isOutdated: saved.outdated?.includes(name) ?? false,
      signal,
    });
    return { name, field, textIn, pair };
  });

  function showOriginals() {
    for (const { name, textIn, pair } of rows) {
      const original = textIn(originals);
      pair.showOriginal(original);
      pair.element.hidden =
        name !== "name" && !original && !textIn(saved) && !pair.edited();
    }
  }

  function read() {
    /** @type {Fields} */
    const patch = {};
    for (const { name, field, pair } of rows) {
      const text = pair.edited();
      if (text !== undefined) {
        patch[field] = text || null;
        // The server derives the plain text from the HTML.
        if (field === "description_html") patch.description = null;
      } else if (pair.isConfirmed()) (patch.confirm ??= []).push(name);
    }
    return patch;
  }

  const element = h(
    "div",
    { class: "stack" },
    rows.map(({ pair }) => pair.element),
    type === "product" &&
      h(
        "p",
        { class: "muted" },
        h(
          "a",
          {
            href: href(["translations"], {
              locale: tag,
              type: "label",
              state: "all",
            }),
          },
          "Options and attributes",
        ),
        " are translated once for all products.",
      ),
  );
  return { element, showOriginals, read };
}
