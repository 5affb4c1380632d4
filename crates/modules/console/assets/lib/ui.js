// The components that all screens share.
import { Problem } from "./api.js";
import { fill, h, icon } from "./dom.js";
import { dateTime, relative, words } from "./format.js";

/** @typedef {import("./dom.js").Icon} Icon */

/** Lays out a screen and names the browser tab after it.
 * @param {{ title: string, subtitle?: Child, actions?: Child, back?: [label: string, url: string] }} header @param {Child[]} content */
export function page({ title, subtitle, actions, back }, ...content) {
  const backLink =
    back && h("a", { class: "back", href: back[1] }, icon("left"), back[0]);
  const heading = h(
    "div",
    {},
    backLink,
    h("h1", {}, title),
    subtitle && h("div", { class: "subtitle" }, subtitle),
  );
  return h(
    "div",
    { class: "page" },
    h(
      "div",
      { class: "page-header" },
      heading,
      h("div", { class: "row" }, actions),
    ),
    content,
  );
}

/** @param {{ title?: string, subtitle?: Child, actions?: Child }} header @param {Child[]} content */
export function card({ title, subtitle, actions }, ...content) {
  const heading = h(
    "div",
    {},
    h("h2", {}, title),
    subtitle && h("p", { class: "muted" }, subtitle),
  );
  return h(
    "section",
    { class: "card" },
    title && h("header", {}, heading, h("div", { class: "row" }, actions)),
    content,
  );
}

/** The cards that the user has unfolded, by their page and title, so that they stay open after saving. */
const unfolded = new Set();

/** Shows only a card's heading until the user asks for more, or until one of its fields has an error.
 * @param {HTMLElement} card @param {boolean} isNeeded Leaves it open. */
export function foldUnless(card, isNeeded) {
  const title = card.querySelector("h2")?.textContent;
  const key = `${location.hash.split("?")[0]} ${title}`;
  if (isNeeded) unfolded.add(key);
  if (unfolded.has(key)) return card;
  const show = button("Show", () => {
    unfolded.add(key);
    card.classList.remove("folded");
    card.querySelector(/** @type {"input"} */ ("input, select"))?.focus();
  });
  show.ariaLabel = `Show ${title}`;
  show.classList.add("unfold");
  card.querySelector("header")?.append(show);
  card.classList.add("folded");
  return card;
}

/** Creates links to the views of a screen. @param {(readonly [label: string, url: string, current: boolean])[]} links */
export function tabs(links) {
  const items = links.map(([label, href, current]) =>
    h("a", { href, "aria-current": current && "page" }, label),
  );
  return h("nav", { class: "tabs", "aria-label": "Views" }, items);
}

/** Creates a button. While its action runs, it ignores clicks; if the action fails, a toast says why.
 * @param {string} label @param {() => unknown} action
 * @param {{ kind?: "primary" | "danger" | "quiet", icon?: Icon, small?: boolean, iconOnly?: boolean, disabled?: boolean }} [options] */
export function button(
  label,
  action,
  { kind, icon: name, small, iconOnly, disabled } = {},
) {
  const classes = ["button", kind, small && "small", iconOnly && "square"]
    .filter(Boolean)
    .join(" ");
  const attributes = {
    type: "button",
    class: classes,
    disabled,
    title: iconOnly && label,
    "aria-label": iconOnly && label,
  };
  const element = h(
    "button",
    attributes,
    name && icon(name),
    !iconOnly && label,
  );
  element.onclick = () => whileBusy(element, action).catch(toastError);
  return element;
}

/** Creates a link that looks like a button.
 * @param {string} label @param {string} href @param {{ kind?: "primary", icon?: Icon }} [options] */
export const linkButton = (label, href, { kind, icon: name } = {}) =>
  h("a", { class: `button ${kind ?? ""}`, href }, name && icon(name), label);

/** Runs an action, unless the control still runs one. A disabled control would lose the focus.
 * @param {HTMLElement} control @param {() => unknown} action */
export async function whileBusy(control, action) {
  if (control.ariaBusy) return;
  control.ariaBusy = "true";
  try {
    await action();
  } finally {
    control.ariaBusy = null;
  }
}

/** @param {Child} text @param {Tone} [tone] */
export const badge = (text, tone = "neutral") =>
  h("span", { class: `badge ${tone}` }, text);

/** Shows a state such as `sold_out` as a badge. @param {string} state @param {Record<string, Tone>} tones */
export const stateBadge = (state, tones) => badge(words(state), tones[state]);

/** @param {Tone} tone @param {Child[]} content */
export const notice = (tone, ...content) =>
  h("div", { class: `notice ${tone}` }, content);

/** Shows a large number with its label. @param {string} label @param {Child} value */
export const stat = (label, value) =>
  h(
    "div",
    { class: "card stat" },
    h("span", { class: "muted" }, label),
    h("strong", {}, value),
  );

/** Lists names with their values, leaving out the missing ones. @param {Record<string, Child>} values */
export function facts(values) {
  const known = Object.entries(values).filter(
    ([, value]) => value != null && value !== false,
  );
  const rows = known.map(([name, value]) => [
    h("dt", {}, name),
    h("dd", {}, value),
  ]);
  return h("dl", { class: "facts" }, rows);
}

/** Shows a time as "5 minutes ago" or "in 40 seconds", and keeps it current. @param {string | null | undefined} at */
export const time = (at) =>
  at ? h("time", { datetime: at, title: dateTime(at) }, relative(at)) : "–";

setInterval(() => {
  for (const element of document.querySelectorAll("time")) {
    const text = relative(element.dateTime);
    if (element.textContent !== text) element.textContent = text;
  }
}, 1000);

/** @param {string} message @param {Tone} [tone] */
export function toast(message, tone = "good") {
  const toasts = /** @type {HTMLElement} */ (document.getElementById("toasts"));
  const element = h(
    "div",
    { class: `toast ${tone}` },
    icon(tone === "good" ? "check" : "incidents"),
    message,
  );
  toasts.append(element);
  // Showing the popover again lifts it above an open dialog.
  toasts.hidePopover();
  toasts.showPopover();
  setTimeout(() => element.remove(), tone === "good" ? 4000 : 8000);
}

/** Reports a change of a switch or mitigation, with a warning if it has not reached every server.
 * @param {string} message @param {Schemas["GuardResult"]} result */
export function announce(message, { stored, unconfirmed, server }) {
  if (!stored)
    toast(
      `${message}, but only on ${server}: the database is unavailable.`,
      "warn",
    );
  else if (unconfirmed.length > 0)
    toast(
      `${message}, but not yet confirmed by ${unconfirmed.join(", ")}.`,
      "warn",
    );
  else toast(message);
}

/** Returns the message of a failed request. Any other error is a bug, which also goes to the browser's log. @param {unknown} error */
export function explain(error) {
  if (!(error instanceof Problem)) reportError(error);
  return error instanceof Error ? error.message : String(error);
}

/** @param {unknown} error */
export function toastError(error) {
  if (!(error instanceof DOMException && error.name === "AbortError"))
    toast(explain(error), "bad");
}

export const loading = () =>
  h(
    "div",
    { class: "skeleton", role: "status", "aria-label": "Loading" },
    h("i"),
    h("i"),
    h("i"),
  );

/** @param {{ icon?: Icon, title: string, text?: Child, action?: Child }} content */
export function empty({ icon: name = "inbox", title, text, action }) {
  return h(
    "div",
    { class: "empty" },
    icon(name),
    h("strong", {}, title),
    text && h("p", {}, text),
    action,
  );
}

/** @param {unknown} error @param {() => unknown} retry */
export function failure(error, retry) {
  const title =
    (error instanceof Problem && error.title) || "Something went wrong";
  const remedy = error instanceof Problem && error.remedy;
  return empty({
    icon: "incidents",
    title,
    text: explain(error),
    action: [
      remedy &&
        linkButton(`Open ${remedy.place}`, remedy.url, { kind: "primary" }),
      button("Try again", retry, { icon: "retry" }),
    ],
  });
}

/** Creates a region that loads its own data, with loading and error states. `refresh` loads again and drops older responses.
 * @template Data
 * @param {View} view
 * @param {{ load: (signal: AbortSignal) => Promise<Data>, render: (data: Data) => Child, every?: number, paused?: () => boolean }} options
 *   It loads again `every` so many ms, except while it is `paused`. */
export function region(view, { load, render, every, paused }) {
  const element = h("div", { class: "region" }, loading());
  let request = new AbortController();
  let shown = "";
  async function refresh({ background = false } = {}) {
    request.abort();
    request = new AbortController();
    const signal = AbortSignal.any([view.signal, request.signal]);
    try {
      const data = await load(signal);
      const json = JSON.stringify(data);
      // Replacing a button while it is pressed would lose the click.
      if (
        signal.aborted ||
        (background && (json === shown || element.matches(":active")))
      )
        return;
      fill(element, render(data));
      shown = json;
    } catch (error) {
      // While the server is unreachable, the banner says so and the last data stays.
      if (
        signal.aborted ||
        (background && shown && error instanceof Problem && error.status === 0)
      )
        return;
      fill(element, failure(error, refresh));
      shown = "";
    }
  }
  const loaded = refresh();
  if (every)
    loaded.then(() =>
      view.poll(every, () => paused?.() || refresh({ background: true })),
    );
  return Object.assign(element, { loaded, refresh: () => refresh() });
}

/** @template Row @typedef {{ title: Child, cell: (row: Row) => Child, kind?: "number" | "actions" | "wide" }} Column */

/** @template Row @param {Column<Row>[]} columns @param {Row[]} rows @param {Child} [whenEmpty] */
export function table(columns, rows, whenEmpty) {
  if (rows.length === 0 && whenEmpty) return whenEmpty;
  const head = columns.map(({ title, kind }) =>
    h("th", { class: kind, scope: "col" }, h("span", {}, title)),
  );
  const cells = (/** @type {Row} */ row) =>
    columns.map(({ title, cell, kind }) =>
      h(
        "td",
        { class: kind, "data-label": typeof title === "string" && title },
        cell(row),
      ),
    );
  const body = rows.map((row) => {
    const element = h("tr", {}, cells(row));
    // The keys let `fill` keep the focus on a row that moves.
    const { id, sku, name, queue } = Object(row);
    for (const link of element.querySelectorAll("a"))
      link.dataset.key = link.hash;
    for (const action of element.querySelectorAll("button"))
      action.dataset.key = `${id ?? sku ?? name ?? queue} ${action.textContent}`;
    return element;
  });
  return h(
    "div",
    { class: "table", tabindex: 0 },
    h("table", {}, h("thead", {}, h("tr", {}, head)), h("tbody", {}, body)),
  );
}

/** Creates a region with keyset pagination. `restart` returns to the first page, for a changed filter. With `remember`, the back
 * button of the browser returns to the same page. `mayTurn` runs before the user goes to another page, and `onTurn` after it.
 * @template {{ items: unknown[], next_cursor?: string | null }} Page
 * @param {View} view
 * @param {{ load(cursor: string | undefined, signal: AbortSignal): Promise<Page>, render(page: Page): Child, every?: number,
 *   paused?: () => boolean, remember?: boolean, mayTurn?: () => boolean, onTurn?: () => void }} options */
export function paged(
  view,
  { load, render, every, paused, remember, mayTurn, onTurn },
) {
  /** @type {string[]} The cursors that led to the current page. */
  let trail = (remember && history.state) || [];
  /** @param {string[]} cursors */
  async function turn(cursors) {
    trail = cursors;
    if (remember && !view.signal.aborted) history.replaceState(trail, "");
    await element.refresh();
    const { top } = element.getBoundingClientRect();
    // A list that starts on the first screen is shown with its heading and filters.
    const start = top + scrollY;
    if (top < 0) window.scrollTo(0, start < innerHeight ? 0 : start);
  }
  /** @param {string[]} cursors */
  async function turnByUser(cursors) {
    if (mayTurn && !mayTurn()) return;
    await turn(cursors);
    onTurn?.();
  }
  /** A page of a bounded scan can be short or empty although more follow, so this looks a few pages further.
   * @param {AbortSignal} signal */
  async function loadPage(signal) {
    let page = await load(trail.at(-1), signal);
    for (
      let extra = 0;
      extra < 10 && page.items.length < 10 && page.next_cursor;
      extra++
    ) {
      const more = await load(page.next_cursor, signal);
      page = { ...more, items: [...page.items, ...more.items] };
    }
    return page;
  }
  /** @param {Page} page */
  function renderPage(page) {
    const next = page.next_cursor;
    const pager = [
      h("span", { class: "muted grow" }, `Page ${trail.length + 1}`),
      button("Previous", () => turnByUser(trail.slice(0, -1)), {
        small: true,
        disabled: trail.length === 0,
      }),
      button("Next", () => next && turnByUser([...trail, next]), {
        small: true,
        disabled: !next,
      }),
    ];
    if (!next && trail.length === 0) return render(page);
    const nothing = next
      ? {
          title: "No results on this page",
          text: "Go to the next page to continue the search.",
        }
      : { title: "No more results" };
    return [
      page.items.length > 0 ? render(page) : empty(nothing),
      h("div", { class: "row pager" }, pager),
    ];
  }
  const element = region(view, {
    load: loadPage,
    render: renderPage,
    every,
    paused,
  });
  return Object.assign(element, { restart: () => turn([]) });
}
