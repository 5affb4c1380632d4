// The searches that fail, and the synonyms that fix them.
import { api, etagOf, hasStatus, Problem } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { number } from "../lib/format.js";
import { field, formDialog, select } from "../lib/forms.js";
import { languageChoices, languages, loadLanguages } from "../lib/languages.js";
import { go, href } from "../lib/router.js";
import {
  badge,
  button,
  card,
  empty,
  page,
  table,
  tabs,
  time,
  toast,
  toastError,
} from "../lib/ui.js";

/** @typedef {Schemas["SearchMiss"]} Miss */
/** @typedef {string | null} Locale A language's tag, or `null` for the original. */

/** @param {View} view */
export async function render(view) {
  const showsSynonyms = view.path[0] === "synonyms";
  const locale = view.query.get("locale");
  const [list] = await Promise.all([
    showsSynonyms ? synonymList(view, locale) : missList(view, locale),
    loadLanguages(view.signal),
  ]);
  return page(
    {
      title: "Search",
      subtitle:
        "See what shoppers do not find, and teach the search their words.",
      actions:
        languages.length > 0 &&
        select(
          "locale",
          { "": "Original language", ...languageChoices() },
          locale,
          {
            "aria-label": "Language",
            onchange: ({ target }) =>
              go(["search", ...view.path], { locale: target.value }),
          },
        ),
    },
    tabs([
      ["Missed searches", href(["search"], { locale }), !showsSynonyms],
      ["Synonyms", href(["search", "synonyms"], { locale }), showsSynonyms],
    ]),
    list,
  );
}

/** Creates a button that reloads the view unless its action resolves to `false`.
 * @param {View} view @param {string} label @param {() => Promise<unknown>} action */
const actionButton = (view, label, action) =>
  button(label, async () => (await action()) !== false && view.reload(), {
    small: true,
  });

/** @param {View} view @param {Locale} locale */
async function missList(view, locale) {
  const { items } = await api.get("/v1/search/misses", {
    query: { locale },
    signal: view.signal,
  });
  /** @type {Columns<Miss>} */
  const columns = [
    { title: "Search", kind: "wide", cell: ({ q }) => q },
    {
      title: "Result",
      cell: ({ dropped_words }) =>
        dropped_words.length > 0
          ? `Ignored: ${dropped_words.join(", ")}`
          : badge("Nothing found", "warn"),
    },
    { title: "Times", kind: "number", cell: ({ count }) => number(count) },
    { title: "Last", cell: ({ last_counted_at }) => time(last_counted_at) },
    {
      title: "Actions",
      kind: "actions",
      cell: (miss) => [
        actionButton(view, "Dismiss", () => dismiss(locale, miss)),
        actionButton(view, "Add synonyms", () => fix(locale, miss)),
      ],
    },
  ];
  const none = empty({
    icon: "search",
    title: "No missed searches",
    text: "Searches appear here if they find nothing, or find products only by ignoring a word.",
  });
  return card(
    { title: "Most frequent misses" },
    h("div", { class: "region" }, table(columns, items, none)),
  );
}

/** @param {Locale} locale @param {Miss} miss */
const dismiss = (locale, { q }) =>
  api.delete("/v1/search/misses", { query: { q, locale } });

/** @param {Locale} locale @param {Miss} miss */
async function fix(locale, miss) {
  const isSaved = await edit(locale, [miss.dropped_words.join(" ") || miss.q]);
  if (isSaved) await dismiss(locale, miss).catch(toastError);
  return isSaved;
}

/** @param {View} view @param {Locale} locale */
async function synonymList(view, locale) {
  const { groups } = await api.get("/v1/search/synonyms", {
    query: { locale },
    signal: view.signal,
  });
  /** @type {Columns<string[]>} */
  const columns = [
    { title: "Words", kind: "wide", cell: (group) => group.join(" = ") },
    {
      title: "Actions",
      kind: "actions",
      cell: (group) => [
        actionButton(view, "Delete", () => remove(locale, group)),
        actionButton(view, "Edit", () => edit(locale, group, group)),
      ],
    },
  ];
  groups.sort((a, b) => a[0].localeCompare(b[0]));
  const none = empty({ icon: "search", title: "No synonyms yet" });
  return card(
    {
      title: "Words that mean the same",
      subtitle: "A search for one of them also finds the others.",
      actions: actionButton(view, "Add synonyms", () => edit(locale, [])),
    },
    h("div", { class: "region" }, table(columns, groups, none)),
  );
}

/** Asks for a group of synonyms, and saves it. @param {Locale} locale @param {string[]} phrases @param {string[]} [replaced] */
function edit(locale, phrases, replaced) {
  /** @param {Values} values */
  async function submit(values) {
    const lines = values.groups.split("\n").map((line) => line.trim());
    await save(locale, replaced, lines.filter(Boolean));
    toast("Synonyms saved");
  }
  const area = h("textarea", {
    name: "groups",
    lang: locale,
    rows: 5,
    required: true,
    placeholder: "sofa\ncouch",
  });
  area.value = phrases.map((phrase) => `${phrase}\n`).join("");
  return formDialog(
    {
      title: replaced ? "Edit synonyms" : "Add synonyms",
      action: "Save",
      submit,
    },
    field(
      "Words or phrases",
      area,
      "One on each line, in the singular. Include the word that your products use.",
    ),
  );
}

/** @param {Locale} locale @param {string[]} group */
const remove = (locale, group) =>
  formDialog(
    {
      title: "Delete these synonyms?",
      action: "Delete",
      danger: true,
      submit: () => save(locale, group),
    },
    h("p", {}, group.join(" = ")),
  );

/** Changes one group in the latest list, so that a colleague's edits stay and a retry adds no second copy.
 * @param {Locale} locale @param {string[]} [removed] @param {string[]} [added] */
async function save(locale, removed, added) {
  const query = { locale };
  const stored = await api.get("/v1/search/synonyms", { query });
  const outdated = [removed, added].map((group) => JSON.stringify(group));
  const groups = stored.groups.filter(
    (group) => !outdated.includes(JSON.stringify(group)),
  );
  if (added) groups.push(added);
  try {
    await api.put("/v1/search/synonyms", {
      query,
      body: { groups },
      ifMatch: etagOf(stored),
    });
  } catch (error) {
    if (!hasStatus(error, 412)) throw error;
    throw new Problem(412, {
      detail: "Someone else was saving synonyms at the same moment. Try again.",
    });
  }
}
