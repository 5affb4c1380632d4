// Queues, jobs, dead letters, schedules, and the connections to brokers.
import { api, caller, can } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { duration, number, rateOf } from "../lib/format.js";
import { href } from "../lib/router.js";
import {
  badge,
  card,
  empty,
  notice,
  page,
  region,
  stat,
  table,
  tabs,
} from "../lib/ui.js";
import { brokers } from "./jobs/brokers.js";
import { jobPage } from "./jobs/job.js";
import { deadLetters, jobList } from "./jobs/list.js";
import { loadSwitches, queuePauseColumn } from "./jobs/pause.js";
import { schedules } from "./jobs/schedules.js";

/** @type {{ path: string, title: string, scope: Schemas["Scope"], render: (view: View) => Child }[]} */
const VIEWS = [
  { path: "", title: "Queues", scope: "jobs:read", render: queues },
  { path: "all", title: "All jobs", scope: "jobs:admin", render: jobList },
  {
    path: "dead",
    title: "Dead letters",
    scope: "jobs:admin",
    render: deadLetters,
  },
  {
    path: "schedules",
    title: "Schedules",
    scope: "jobs:admin",
    render: schedules,
  },
  {
    path: "brokers",
    title: "Sources and webhooks",
    scope: "ops",
    render: brokers,
  },
];

/** @param {View} view */
export function render(view) {
  const current = VIEWS.find(({ path }) => path === (view.path[0] ?? ""));
  if (!current) return jobPage(view, view.path[0]);
  const allowed = VIEWS.filter(({ scope }) => can(scope));
  return page(
    {
      title: "Jobs",
      subtitle: [
        "Background work, such as image processing",
        caller?.queues &&
          badge(`Your key sees only: ${caller.queues.join(", ")}`, "info"),
      ],
    },
    tabs(
      allowed.map(({ path, title }) => [
        title,
        href(["jobs", path].filter(Boolean)),
        path === current.path,
      ]),
    ),
    current.render(view),
  );
}

/** @param {View} view */
function queues(view) {
  const load = (/** @type {AbortSignal} */ signal) =>
    Promise.all([api.get("/v1/queues", { signal }), loadSwitches(signal)]);
  /** @param {Awaited<ReturnType<typeof load>>} data @returns {Child} */
  function render([{ items, rates, paused, backlog, in_flight }, switches]) {
    const sum = (/** @type {"retrying" | "dead"} */ name) =>
      items.reduce((total, queue) => total + queue[name], 0);
    const totals = {
      Backlog: backlog,
      Running: in_flight,
      Retrying: sum("retrying"),
      "Dead letters": sum("dead"),
    };
    const stats = Object.entries(totals).map(([label, count]) =>
      stat(label, number(count)),
    );
    const pause = queuePauseColumn(paused, switches, element.refresh);
    const pausedWithoutJobs = paused.filter(
      ({ queue }) => !items.some((row) => row.queue === queue),
    );
    const none = card(
      {},
      empty({
        icon: "jobs",
        title: "No recent jobs",
        text: "A queue appears here with its first job.",
      }),
    );
    return [
      h("div", { class: "columns narrow" }, stats),
      items
        .filter((row) => row.blocking_seconds >= LONG_BLOCK_SECONDS)
        .map(blockingNotice),
      table([...QUEUE_COLUMNS, pause], items, none),
      pausedWithoutJobs.length > 0 &&
        card(
          { title: "Paused queues without jobs" },
          table(
            [{ title: "Queue", cell: ({ queue }) => queue }, pause],
            pausedWithoutJobs,
          ),
        ),
      rates?.length > 0 && card({ title: "Rates" }, table(RATE_COLUMNS, rates)),
    ];
  }
  const element = region(view, { load, render, every: 2000 });
  return element;
}

/** Links to the jobs of a queue, if the key may list them. @param {Child} label @param {string} path @param {Query} query */
const link = (label, path, query) =>
  can("jobs:admin")
    ? h("a", { href: href(["jobs", path], query) }, label)
    : label;

/** A job that blocks others for this long gets a notice, well before the alert fires. */
const LONG_BLOCK_SECONDS = 300;

/** @param {Schemas["Queue"]} row */
const blockingNotice = ({ queue, blocking_seconds }) =>
  notice(
    "warn",
    `A job in “${queue}” has been blocking other jobs for ${duration(blocking_seconds * 1000)}.`,
  );

/** Shows a count, with zeros in the background. @param {number} value */
const count = (value) =>
  h("span", { class: value === 0 && "muted" }, number(value));

/** @type {Columns<Schemas["Queue"]>} */
const QUEUE_COLUMNS = [
  {
    title: "Queue",
    cell: ({ queue, priority }) => [
      link(queue, "all", { queue }),
      h("small", { class: "muted" }, ` priority ${priority}`),
    ],
  },
  { title: "Backlog", kind: "number", cell: ({ backlog }) => count(backlog) },
  {
    title: "Oldest",
    kind: "number",
    cell: (row) =>
      duration(row.backlog > 0 ? row.oldest_age_seconds * 1000 : null),
  },
  {
    title: "Running",
    kind: "number",
    cell: ({ in_flight }) => count(in_flight),
  },
  {
    title: "Scheduled",
    kind: "number",
    cell: ({ scheduled, retrying }) => count(scheduled + retrying),
  },
  {
    title: "Blocked",
    kind: "number",
    cell: ({ blocked, queue }) =>
      blocked > 0
        ? link(number(blocked), "all", { queue, state: "blocked" })
        : count(0),
  },
  {
    title: "Oldest blocked",
    kind: "number",
    cell: (row) =>
      duration(row.blocked > 0 ? row.oldest_blocked_age_seconds * 1000 : null),
  },
  { title: "Parked", kind: "number", cell: ({ parked }) => count(parked) },
  {
    title: "Dead",
    kind: "number",
    cell: ({ dead, queue }) =>
      dead > 0 ? link(number(dead), "dead", { queue }) : count(0),
  },
  {
    title: "Wait (p95)",
    kind: "number",
    cell: ({ wait_seconds }) =>
      duration(wait_seconds && wait_seconds.p95 * 1000),
  },
  {
    title: "Run (p95)",
    kind: "number",
    cell: ({ run_seconds }) => duration(run_seconds && run_seconds.p95 * 1000),
  },
];

/** @type {Columns<Result<"get", "/v1/queues">["rates"][number]>} */
const RATE_COLUMNS = [
  { title: "Queue", cell: ({ queue }) => link(queue, "all", { queue }) },
  { title: "Jobs started", cell: ({ rate }) => `At most ${rateOf(rate)}` },
  { title: "Burst", kind: "number", cell: ({ burst }) => number(burst) },
];
