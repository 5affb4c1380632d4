// Shows how many texts are translated. The server counts a part of the catalog at a time, so a large shop's total takes a few seconds.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { region } from "../../lib/ui.js";

/** @param {View} view @param {() => Query} filters */
export function progress(view, filters) {
  /** @type {{ done: number, total: number } | undefined} */
  let sums;
  const element = region(view, {
    load: async (signal) => (sums ??= await count(filters(), signal)),
    render: ({ done, total }) =>
      total > 0 && [
        h(
          "span",
          { class: "muted" },
          `${number(done)} of ${plural(total, "text")} translated`,
        ),
        h("progress", { max: total, value: done, "aria-label": "Progress" }),
      ],
  });
  element.classList.add("translated");
  return {
    element,
    recount() {
      sums = undefined;
      element.refresh();
    },
    /** Adds newly translated texts, without counting the whole catalog again. @param {number} texts */
    add(texts) {
      if (sums) sums.done = Math.min(sums.done + texts, sums.total);
      element.refresh();
    },
  };
}

/** @param {Query} filters @param {AbortSignal} signal */
async function count(filters, signal) {
  const sums = { done: 0, total: 0 };
  /** @type {string | null | undefined} */
  let cursor;
  do {
    /** @type {Query} */
    const query = { ...filters, count: true, cursor };
    const page = await api.get("/v1/translations", { query, signal });
    const { missing = 0, outdated = 0, current = 0 } = page.counts ?? {};
    sums.done += current;
    sums.total += missing + outdated + current;
    cursor = page.next_cursor;
  } while (cursor);
  return sums;
}
