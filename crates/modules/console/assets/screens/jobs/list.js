// Lists of jobs, with their filters in the URL.
import { api, hasStatus } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, words } from "../../lib/format.js";
import { input, select } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import { card, empty, paged, table, time } from "../../lib/ui.js";
import { actions, jobState, TONES } from "./job.js";
import { selection } from "./selection.js";

/** @typedef {Schemas["Job"]} Job */

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

/** The reasons for which a job can become a dead letter. */
const REASONS = {
  "": "Any reason",
  error: "Failed too often",
  permanent: "Permanent error",
  arguments: "Invalid arguments",
  panic: "Unhandled exception",
  timeout: "Timeout",
  out_of_memory: "Out of memory",
  crash: "Crash",
  lost_lease: "Worker disappeared",
  poison: "Crashes its workers",
  unknown_kind: "Unknown kind",
};

/** @param {View} view */
export function jobList(view) {
  const states = Object.keys(TONES).map((state) => [state, words(state)]);
  const labels = {
    "": "Any state",
    ...Object.fromEntries(states),
    blocked: "Blocked",
  };
  const state = select("state", labels, view.query.get("state"), {
    "aria-label": "State",
  });
  return jobs(
    view,
    state,
    () =>
      state.value === "blocked"
        ? { state: "waiting", blocked: true }
        : { state: state.value || undefined },
    "No jobs",
  );
}

/** @param {View} view */
export function deadLetters(view) {
  const reason = select("reason", REASONS, view.query.get("reason"), {
    "aria-label": "Reason",
  });
  return jobs(
    view,
    reason,
    () => ({ state: "dead", reason: reason.value || undefined }),
    "No dead letters",
  );
}

/** Creates a text filter that suggests the values that it has been told. @param {View} view @param {"queue" | "kind"} name */
function textFilter(view, name) {
  const known = new Set();
  const options = h("datalist", { id: `known-${name}` });
  const control = input(name, {
    type: "search",
    placeholder: `Any ${name}`,
    "aria-label": words(name),
    list: options.id,
    value: view.query.get(name),
  });
  /** @param {string[]} values */
  function suggest(values) {
    if (values.every((value) => known.has(value))) return;
    for (const value of values) known.add(value);
    fill(
      options,
      [...known].sort().map((value) => h("option", { value })),
    );
  }
  return { elements: [control, options], suggest };
}

/** Loads a page of jobs. A whole id finds its job whatever the filter says. The end of an id, as the list shows it, has no index, so
 * each page is read and filtered here.
 * @param {string | null} id @param {Query} query @param {AbortSignal} signal @returns {Promise<Schemas["JobPage"]>} */
async function findJobs(id, query, signal) {
  if (id && UUID.test(id)) {
    try {
      return {
        items: [await api.get("/v1/jobs/{id}", { path: { id }, signal })],
        next_cursor: null,
      };
    } catch (error) {
      if (!hasStatus(error, 404)) throw error;
      return { items: [], next_cursor: null };
    }
  }
  const page = await api.get("/v1/jobs", {
    query: { ...query, limit: id ? 200 : 25 },
    signal,
  });
  return {
    ...page,
    items: page.items.filter((job) => job.id.includes(id ?? "")),
  };
}

/** @param {View} view @param {HTMLSelectElement} control A further filter. @param {() => Query} valueOf Its part of the query.
 * @param {string} title For an empty list. */
function jobs(view, control, valueOf, title) {
  const [queue, kind] = [textFilter(view, "queue"), textFilter(view, "kind")];
  const filter = () =>
    /** @type {Schemas["JobFilter"]} */ ({
      queue: view.query.get("queue") ?? undefined,
      kind: view.query.get("kind") ?? undefined,
      concurrency_key: view.query.get("concurrency_key") ?? undefined,
      ...valueOf(),
    });
  const selected = selection(filter, () => list.restart());
  const list = paged(view, {
    load: (cursor, signal) =>
      findJobs(view.query.get("id"), { ...filter(), cursor }, signal),
    /** @param {Schemas["JobPage"]} page @returns {Child} */
    render({ items, next_cursor }) {
      queue.suggest(items.map((job) => job.queue));
      kind.suggest(items.map((job) => job.kind));
      const text = view.query.size > 0 && "Nothing matches these filters.";
      // “Select all that match” sends a filter that can name neither an id nor blocked jobs, so it would select more than this list.
      const canSelectAll = !view.query.has("id") && !valueOf().blocked;
      return table(
        [
          selected.column(items, Boolean(next_cursor) && canSelectAll),
          ...columns(list.refresh),
        ],
        items,
        card({}, empty({ icon: "jobs", title, text })),
      );
    },
    every: 4000,
    // Rows must not move while the user picks them, and a search by id can read many pages.
    paused: () => selected.hasAny() || view.query.has("id"),
  });
  /** @param {{ target: HTMLInputElement }} event */
  function onchange({ target }) {
    // A concurrency key can have capitals and spaces.
    const isExact = target.name === "concurrency_key";
    const value = isExact ? target.value : target.value.trim().toLowerCase();
    view.setQuery({ [target.name]: value });
    selected.clear();
    list.restart();
  }
  return [
    h(
      "div",
      { class: "row job-filters", onchange },
      input("id", {
        type: "search",
        placeholder: "Job id",
        "aria-label": "Job id",
        value: view.query.get("id"),
      }),
      queue.elements,
      kind.elements,
      input("concurrency_key", {
        type: "search",
        placeholder: "Any concurrency key",
        "aria-label": "Concurrency key",
        value: view.query.get("concurrency_key"),
      }),
      control,
    ),
    list,
    selected.bar,
  ];
}

/** @param {() => unknown} changed @returns {Columns<Job>} */
const columns = (changed) => [
  {
    title: "Job",
    cell: ({ id, kind }) => [
      h("a", { href: href(["jobs", id]) }, kind),
      h("code", { class: "muted" }, ` ${id.slice(-8)}`),
    ],
  },
  { title: "Queue", cell: ({ queue }) => queue },
  { title: "State", cell: jobState },
  {
    title: "Attempts",
    kind: "number",
    cell: ({ attempt }) => number(attempt),
  },
  {
    title: "Last error",
    kind: "wide",
    cell: (job) =>
      h(
        "span",
        { class: "clamp" },
        job.message || job.attempts.at(-1)?.message || "–",
      ),
  },
  {
    title: "Created",
    kind: "number",
    cell: ({ created_at }) => time(created_at),
  },
  {
    title: "Actions",
    kind: "actions",
    cell: (job) => actions(job, changed, true),
  },
];
