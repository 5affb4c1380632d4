// Pages of texts that a translator fills in with the keyboard.
import { api, Problem } from "../../lib/api.js";
import { h, shortcutLetter } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import { form, invalid, mayDiscard, submitButton } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  empty,
  explain,
  paged,
  toast,
} from "../../lib/ui.js";
import { labelOf } from "../catalog/fields.js";
import { conflictResolver } from "./conflict.js";
import { translationPair } from "./pair.js";

/** @typedef {Result<"get", "/v1/translations">["items"][number]} Item */
/** @typedef {ReturnType<typeof toRow>} Row */

const PAGE_SIZE = 25;
/** The order of the whole shop. The API would start with the categories. */
const TYPES = ["product", "category", "label"];
const MODIFIER = navigator.userAgent.includes("Mac") ? "Cmd" : "Ctrl";

/** @param {View} view @param {() => Query} filters @param {(texts: number) => void} onTranslated */
export function worksheet(view, filters, onTranslated) {
  /** @type {Row[]} */
  let rows = [];
  /** Ends with a page, so that its editors do not stay in memory. */
  let lifetime = new AbortController();
  /** @type {HTMLFormElement | undefined} */
  let shown;
  const sheet = paged(view, {
    load(cursor, signal) {
      // The old page stays in view for now, and anything typed into it would be lost.
      shown?.setAttribute("inert", "");
      shown?.classList.remove("edited");
      return loadPage(filters(), cursor, signal);
    },
    mayTurn: mayDiscard,
    onTurn: () => focusRow(rows[0]),
    render({ items }) {
      if (items.length === 0)
        return empty({
          icon: "check",
          title: "Nothing to translate",
          text:
            filters().q && filters().state
              ? "No text matches. To search the translated ones too, choose All texts."
              : "No text matches these filters.",
        });
      lifetime.abort();
      lifetime = new AbortController();
      const signal = AbortSignal.any([view.signal, lifetime.signal]);
      rows = items.map((item, index) => toRow(item, `text-${index}`, signal));
      shown = pageForm(rows, resume, onTranslated);
      return shown;
    },
  });

  /** Loads the page again, and continues after the rows that the translator has finished or skipped. @param {Row[]} passed */
  async function resume(passed) {
    await sheet.refresh();
    const keys = new Set(passed.map(({ key }) => key));
    const next = rows.find(({ key }) => !keys.has(key));
    if (next) focusRow(next);
    else
      sheet
        .querySelector(/** @type {"button"} */ (".pager button:last-child"))
        ?.focus();
  }

  return sheet;
}

/** A request scans only a part of the catalog, so a shop that is almost translated has many empty pages. The cursor is the JSON of the
 * types that are left, and of the API's cursor for the first of them.
 * @param {Query} filters @param {string | undefined} start @param {AbortSignal} signal */
async function loadPage(filters, start, signal) {
  /** @type {{ types: string[], cursor?: string | null }} */
  let { types, cursor } = start
    ? JSON.parse(start)
    : { types: filters.type ? [filters.type] : TYPES };
  for (;;) {
    /** @type {Query} */
    const query = { ...filters, type: types[0], cursor, limit: PAGE_SIZE };
    const { items, next_cursor } = await api.get("/v1/translations", {
      query,
      signal,
    });
    cursor = next_cursor;
    if (!cursor) types = types.slice(1);
    if (types.length === 0) return { items, next_cursor: null };
    if (items.length > 0)
      return { items, next_cursor: JSON.stringify({ types, cursor }) };
  }
}

/** @param {Item} item @param {string} name @param {AbortSignal} signal */
function toRow(item, name, signal) {
  const { type, id, field, locale, original, current, state } = item;
  const pair = translationPair({
    name,
    label:
      type === "label"
        ? id.replace(":", ": ")
        : labelOf(field.replace("_html", "")),
    tag: locale,
    field,
    original,
    current: current ?? "",
    isOutdated: state === "outdated",
    signal,
  });
  const resolveConflict = conflictResolver(item, pair);
  return {
    ...pair,
    item,
    name,
    resolveConflict,
    key: `${type}/${id}/${field}`,
  };
}

/** @param {Row} row */
function focusRow({ element, focused }) {
  focused.focus({ preventScroll: true });
  element.scrollIntoView({ block: "nearest" });
}

/** @param {Row[]} rows @param {(passed: Row[]) => Promise<void>} resume
 * @param {(texts: number) => void} onTranslated */
function pageForm(rows, resume, onTranslated) {
  /** @type {Map<string, HTMLElement>} */
  const cards = new Map();
  for (const { item, element } of rows) {
    const key = item.type === "label" ? "" : `${item.type}/${item.id}`;
    if (!cards.has(key)) cards.set(key, card({}, heading(item)));
    cards.get(key)?.append(element);
  }
  const content = h("div", { class: "stack worksheet" }, [...cards.values()]);
  const remaining = () => rows.filter(({ element }) => element.isConnected);

  async function submit() {
    const changed = remaining().filter(
      (row) => row.edited() !== undefined || row.isConfirmed(),
    );
    if (changed.length === 0) return toast("Nothing has changed", "warn");
    content.inert = true;
    await save(changed, onTranslated).finally(() => (content.inert = false));
    const last = rows.findLastIndex((row) => changed.includes(row));
    await resume(rows.slice(0, last + 1));
  }

  const saveButton = submitButton("Save");
  const element = form(submit, content, [
    h(
      "small",
      { class: "muted grow" },
      `Enter goes to the next text (${MODIFIER}+Enter in a description). ${MODIFIER}+S saves.`,
    ),
    button("Discard changes", () => mayDiscard() && resume([])),
    saveButton,
  ]);
  element.onkeydown = (event) => {
    const { target } = event;
    if (shortcutLetter(event) === "s") {
      event.preventDefault();
      saveButton.focus();
      return saveButton.click();
    }
    if (event.key !== "Enter" || event.isComposing || !(target instanceof Node))
      return;
    if (!(event.ctrlKey || event.metaKey || target instanceof HTMLInputElement))
      return;
    event.preventDefault();
    const shown = remaining();
    const index = shown.findIndex((row) => row.element.contains(target));
    const next =
      index >= 0 && shown[event.shiftKey ? Math.max(index - 1, 0) : index + 1];
    if (next) focusRow(next);
    else saveButton.focus();
  };
  return element;
}

/** @param {Item} item */
function heading({ type, id, locale, title }) {
  if (type === "label") return h("h2", {}, "Options and attributes");
  const url =
    type === "product"
      ? href(["catalog", id], { locale })
      : href(["categories", id], { tab: "translations", locale });
  return h(
    "h2",
    { class: "row" },
    h("a", { class: "truncate", href: url }, title),
    type === "category" && badge("Category"),
  );
}

/** If the server rejects some rows, they keep their text and the saved ones leave the page. @param {Row[]} rows
 * @param {(texts: number) => void} onTranslated */
async function save(rows, onTranslated) {
  const items = rows.map(({ item, name, edited }) => {
    // Sending the current text again confirms it.
    const translation = edited() ?? item.current;
    // The server would skip the row, and the old text would stay.
    if (!translation)
      throw invalid(
        name,
        "must not be empty. If it needs no translation, copy the original.",
      );
    return { ...item, translation };
  });
  const { rejections } = await api.post("/v1/translations", {
    body: { items },
  });
  /** @type {Map<Row, string>} */
  const failures = new Map();
  for (const { row: index, reason, message } of rejections) {
    const row = rows[index];
    try {
      if (reason !== "changed") failures.set(row, message);
      else if (!(await row.resolveConflict(items[index].translation)))
        failures.set(
          row,
          "not saved. Check “Replace with my text” and save again, or discard your changes.",
        );
    } catch (error) {
      failures.set(row, explain(error));
    }
  }
  const accepted = rows.filter((row) => !failures.has(row));
  onTranslated(accepted.filter(({ item }) => item.state !== "current").length);
  if (accepted.length > 0)
    toast(`${plural(accepted.length, "translation")} saved`);
  if (failures.size === 0) return;
  for (const { element } of accepted) element.remove();
  const errors = [...failures].map(([{ name }, message]) => ({
    pointer: `/${name}`,
    message,
  }));
  throw new Problem(422, { errors });
}
