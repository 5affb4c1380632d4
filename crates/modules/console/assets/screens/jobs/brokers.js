// Sources turn messages into jobs, and webhooks send events.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { duration, number } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import {
  badge,
  card,
  empty,
  region,
  stateBadge,
  table,
  time,
} from "../../lib/ui.js";
import { loadSwitches, pauseColumn } from "./pause.js";

/** @typedef {Schemas["Source"] | Schemas["Webhook"]} Link */

/** @type {Columns<Link>} */
const COLUMNS = [
  {
    title: "Name",
    kind: "wide",
    cell: (row) => [
      "window" in row && row.window
        ? h("a", { href: href(["webhooks", row.name]) }, row.name)
        : h("strong", {}, row.name),
      h("p", { class: "muted" }, row.url),
    ],
  },
  { title: "State", cell: state },
  {
    title: "Carries",
    kind: "wide",
    cell: (row) =>
      "queue" in row
        ? `${row.format} into ${row.queue}`
        : h("span", { class: "clamp" }, row.types.join(", ")),
  },
  { title: "Backlog", kind: "number", cell: ({ backlog }) => number(backlog) },
  {
    title: "Lag",
    kind: "number",
    cell: ({ lag_seconds }) => duration(lag_seconds && lag_seconds * 1000),
  },
  {
    title: "Last error",
    kind: "wide",
    cell: ({ last_error: error }) =>
      error
        ? [
            h("span", { class: "clamp", title: error.message }, error.message),
            h("p", { class: "muted" }, time(error.time)),
          ]
        : "–",
  },
];

/** @param {Link} row */
function state(row) {
  if (row.paused) return badge("Stopped");
  if ("gone" in row && row.gone) return badge("Receiver is gone", "bad");
  if ("queue_full" in row && row.queue_full)
    return badge("Queue is full", "warn");
  return stateBadge(row.connection, { connected: "good", failing: "bad" });
}

/** @param {View} view */
export function brokers(view) {
  const load = (/** @type {AbortSignal} */ signal) =>
    Promise.all([
      api.get("/v1/sources", { signal }),
      api.get("/v1/webhooks", { signal }),
      loadSwitches(signal),
    ]);
  /** @param {Awaited<ReturnType<typeof load>>} data @returns {Child} */
  function render([sources, webhooks, switches]) {
    /** @param {string} kind @param {Link[]} rows */
    function list(kind, rows) {
      const none = empty({
        title: `No ${kind}s`,
        text: [
          "Add ",
          h("code", {}, `[${kind}s.NAME]`),
          " to the configuration.",
        ],
      });
      return table(
        [
          ...COLUMNS,
          pauseColumn(
            switches,
            (/** @type {Link} */ { name }) => `${kind}.${name}`,
            element.refresh,
          ),
        ],
        rows,
        none,
      );
    }
    return [
      card(
        {
          title: "Sources",
          subtitle: "Messages from RabbitMQ, Kafka or SQS become jobs.",
        },
        list("source", sources.items),
      ),
      card(
        {
          title: "Webhooks",
          subtitle: "Changes go to HTTP endpoints or brokers.",
        },
        list("webhook", webhooks.items),
      ),
    ];
  }
  const element = region(view, { load, render, every: 3000 });
  return element;
}
