// One webhook: its state, its settings and the log of its attempts.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { duration, plural } from "../../lib/format.js";
import { checkbox } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  empty,
  facts,
  page,
  region,
  table,
  time,
} from "../../lib/ui.js";
import { loadSwitches, pauseColumn } from "../jobs/pause.js";
import { remove, replay, resume, rotate, test } from "./actions.js";
import { edit } from "./editor.js";
import { labelOf, mayManage, summaryOf } from "./events.js";
import { diagnosis, healthBadge, isDelivered } from "./health.js";

/** @typedef {Schemas["Webhook"]} Webhook */
/** @typedef {Schemas["DeliveryAttempt"]} Attempt */

/** @type {Columns<Attempt>} */
const COLUMNS = [
  {
    title: "Result",
    cell: (attempt) =>
      isDelivered(attempt)
        ? badge(`Delivered · ${attempt.status}`, "good")
        : badge(
            attempt.status ? `Failed · ${attempt.status}` : "No response",
            "bad",
          ),
  },
  { title: "Event", kind: "wide", cell: eventCell },
  {
    title: "Response",
    kind: "wide",
    cell: ({ error, response }) => h("code", {}, error || response || "–"),
  },
  {
    title: "Took",
    kind: "number",
    cell: ({ duration_ms }) => duration(duration_ms),
  },
  { title: "Sent", kind: "number", cell: (attempt) => time(attempt.time) },
];

/** @type {Columns<Schemas["FailedEvent"]>} */
const FAILED_COLUMNS = [
  { title: "Event", kind: "wide", cell: eventCell },
  { title: "Error", kind: "wide", cell: ({ error }) => h("code", {}, error) },
  { title: "Failed", kind: "number", cell: ({ failed_at }) => time(failed_at) },
  {
    title: "Next retry",
    kind: "number",
    cell: ({ retry_at }) => (retry_at ? time(retry_at) : "On request"),
  },
];

/** @param {Attempt | Schemas["FailedEvent"]} event */
function eventCell({ event_type, event_id, subject }) {
  return [
    eventLink(event_type, subject),
    h("p", { class: "mono muted", title: `Event ${event_id}` }, subject),
  ];
}

/** Names an event, with a link to its product or SKU. @param {string} type @param {string} subject */
function eventLink(type, subject) {
  const screen = /^product\.(created|updated)$/.test(type)
    ? "catalog"
    : /^(stock|quantity)\./.test(type) && "inventory";
  return screen
    ? h("a", { href: href([screen, subject]) }, labelOf(type))
    : labelOf(type);
}

/** @param {View} view @param {string} name */
export async function webhookPage(view, name) {
  const path = { name };
  const read = (/** @type {AbortSignal} */ signal) =>
    api.get("/v1/webhooks/{name}", { path, signal });
  const { types } = await read(view.signal);
  const load = (/** @type {AbortSignal} */ signal) =>
    Promise.all([
      read(signal),
      mayManage(types)
        ? api.get("/v1/webhooks/{name}/attempts", { path, signal })
        : null,
      mayManage(types)
        ? api.get("/v1/webhooks/{name}/failed-events", { path, signal })
        : null,
      loadSwitches(signal),
    ]);
  /** @param {Awaited<ReturnType<typeof load>>} data @returns {Child} */
  function render([webhook, attempts, failed, switches]) {
    const pause = pauseColumn(
      switches,
      () => `webhook.${name}`,
      content.refresh,
    );
    return [
      diagnosis(webhook, attempts?.items[0]),
      h(
        "div",
        { class: "columns" },
        delivery(webhook, content.refresh, pause.cell(webhook)),
        settings(webhook, content.refresh),
      ),
      failed && failedEvents(failed),
      attempts && log(view, attempts.items, content.refresh),
    ];
  }
  const content = region(view, { load, render, every: 2000 });
  return page({ title: name, back: ["Webhooks", href(["webhooks"])] }, content);
}

/** Creates the button of an action. The keys keep the focus on it while the state changes.
 * @param {Webhook} webhook @param {() => unknown} changed */
const buttonsFor =
  (webhook, changed) =>
  /** @param {string} label @param {(webhook: Webhook) => Promise<unknown>} action @param {Parameters<typeof button>[2]} [options] */
  (label, action, options) => {
    const element = button(label, () => action(webhook).then(changed), {
      small: true,
      ...options,
    });
    element.dataset.key = label;
    return element;
  };

/** @param {Webhook} webhook @param {() => unknown} changed @param {Child} pause */
function delivery(webhook, changed, pause) {
  const {
    types,
    created_by,
    paused,
    gone,
    retry_at,
    connection,
    backlog,
    lag_seconds,
    failed_events,
    last_error,
  } = webhook;
  const action = buttonsFor(webhook, changed);
  const maySend = mayManage(types) && (Boolean(created_by) || can("ops"));
  const isStuck =
    !paused &&
    (gone ||
      Boolean(retry_at) ||
      connection === "failing" ||
      failed_events > 0);
  return card(
    { title: "Delivery", actions: healthBadge(webhook) },
    facts({
      Waiting:
        backlog > 0
          ? [
              plural(backlog, "event"),
              lag_seconds != null &&
                `, the oldest for ${duration(Math.round(lag_seconds) * 1000)}`,
            ]
          : "No events",
      Undelivered: failed_events > 0 ? plural(failed_events, "event") : "None",
      "Last error": last_error
        ? [
            h(
              "span",
              { class: "clamp", title: last_error.message },
              last_error.message,
            ),
            h("p", { class: "muted" }, time(last_error.time)),
          ]
        : "None",
    }),
    h(
      "div",
      { class: "row card-actions" },
      maySend &&
        !paused &&
        action("Send test event", test, { kind: "primary", icon: "webhooks" }),
      isStuck &&
        (maySend || can("ops")) &&
        action(gone ? "Resume" : "Retry now", resume, { icon: "play" }),
      maySend && action("Replay", replay, { icon: "retry" }),
      pause,
    ),
  );
}

/** @param {Webhook} webhook @param {() => unknown} changed */
function settings(webhook, changed) {
  const { url, types, window, header_names, created_by } = webhook;
  const action = buttonsFor(webhook, changed);
  return card(
    {
      title: "Settings",
      actions: !created_by && badge("In the configuration"),
    },
    facts({
      URL: [
        url,
        h(
          "span",
          {
            class: "muted",
            title: "The path is hidden, because it may contain a secret.",
          },
          "/…",
        ),
      ],
      Events: h(
        "div",
        { class: "row" },
        summaryOf(types).map((label) => badge(label)),
      ),
      "Concurrent requests": window,
      "Secret headers": header_names.join(", ") || null,
      "Created by": created_by,
      "Last changed by": webhook.updated_by,
      "URL set by": webhook.url_set_by,
      "Secret set by": webhook.secret_set_by,
    }),
    created_by &&
      h(
        "div",
        { class: "row card-actions" },
        mayManage(types) && [
          action("Edit", edit),
          action("Rotate secret", rotate),
        ],
        action("Delete", remove, { kind: "danger" }),
      ),
  );
}

/** @param {Schemas["FailedEventPage"]} failed */
function failedEvents({ items, next_cursor }) {
  if (items.length === 0) return null;
  const more = next_cursor ? ` Only ${items.length} are shown.` : "";
  return card(
    {
      title: "Failed events",
      subtitle: `They are retried for a week. “Retry now” sends all of them again.${more}`,
    },
    table(FAILED_COLUMNS, items),
  );
}

/** @param {View} view @param {Attempt[]} attempts @param {() => unknown} changed */
function log(view, attempts, changed) {
  const onlyFailed = view.query.has("failed");
  function onchange() {
    view.setQuery({ failed: onlyFailed ? null : true });
    changed();
  }
  const none = onlyFailed
    ? empty({ icon: "check", title: "No failed attempts" })
    : empty({
        icon: "webhooks",
        title: "Nothing was sent yet",
        text: "Send a test event to see how the receiver responds.",
      });
  return card(
    {
      title: "Attempts",
      subtitle: "The last 50 deliveries and the last 50 failures",
      actions: checkbox("Only failures", {
        checked: onlyFailed,
        onchange,
        "data-key": "failed",
      }),
    },
    table(
      COLUMNS,
      attempts.filter((attempt) => !onlyFailed || !isDelivered(attempt)),
      none,
    ),
  );
}
