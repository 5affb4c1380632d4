// The report of an incident. Its texts come from telemetry, which any sender controls.
import { api, send } from "../../lib/api.js";
import { chart, legend, quantity } from "../../lib/chart.js";
import { fill, h, icon, svg } from "../../lib/dom.js";
import { clock, dateTime, number, plural, words } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  notice,
  page,
  region,
  table,
} from "../../lib/ui.js";
import { isStoryOf, story } from "../health/story.js";
import { causeOf, confidenceOf, isUnresolved, statusBadge } from "./finding.js";
import { findMitigation, suggestionCard } from "./mitigation.js";

/** @typedef {Schemas["Incident"]} Incident */

/** @type {Partial<Record<Schemas["IncidentEventKind"], { label?: string, tone: Tone }>>} Events with a label are marked in the charts. */
const EVENTS = {
  onset: { tone: "bad" },
  detected: { label: "Detected", tone: "info" },
  "mitigation-started": { label: "Mitigation started", tone: "good" },
  "mitigation-ended": { label: "Mitigation ended", tone: "neutral" },
  relapse: { tone: "bad" },
  mitigated: { tone: "good" },
  recovered: { tone: "good" },
};

const CONFIDENCE = {
  high: "The cause was measured.",
  medium: "Only the place is known.",
  low: "The place is uncertain.",
};

/** @param {View} view @param {string} id */
export async function report(view, id) {
  const { title } = await api.get("/v1/incidents/{id}", {
    path: { id },
    signal: view.signal,
  });
  const subtitle = h("div", { class: "row" });
  /** @type {Map<string, boolean>} The steps that the user has opened or closed, which an update must not undo. */
  const opened = new Map();
  /** @param {AbortSignal} signal */
  async function load(signal) {
    const incident = await api.get("/v1/incidents/{id}", {
      path: { id },
      signal,
    });
    return {
      incident,
      active: incident.suggestion
        ? await findMitigation(incident.suggestion, signal)
        : undefined,
    };
  }
  /** @param {Awaited<ReturnType<typeof load>>} data @returns {Child} */
  function render({ incident, active }) {
    fill(
      subtitle,
      statusBadge(incident.status),
      `Began ${dateTime(incident.onset)}`,
    );
    const { suggestion, exemplar, limitations } = incident;
    const advice =
      suggestion &&
      suggestionCard(suggestion, {
        active,
        isNeeded: isUnresolved(incident),
        changed: content.refresh,
      });
    const main = h(
      "div",
      { class: "stack" },
      advice,
      coincidences(incident),
      exemplar && waterfall(exemplar),
      failures(incident),
      runbook(incident.steps, opened),
    );
    const aside = h(
      "div",
      { class: "stack" },
      timeline(incident),
      verification(incident.checks),
    );
    return [
      summary(incident),
      differences(incident),
      incident.cause && evidence(incident.cause),
      limitations.map((text) => notice("warn", text)),
      charts(incident),
      h("div", { class: "split" }, main, aside),
    ];
  }
  const content = region(view, { load, render, every: 3000 });
  const actions = button("Download report", () => download(id));
  return page(
    { title, subtitle, actions, back: ["Incidents", href(["incidents"])] },
    isStoryOf(id) && story(view),
    content,
  );
}

/** @param {string} id */
async function download(id) {
  const response = await send("get", "/v1/incidents/{id}/report", {
    path: { id },
    query: { format: "html" },
  });
  // Without its type, the browser can only save the document, and never shows it on the origin that has the key.
  const url = URL.createObjectURL(
    new Blob([await response.arrayBuffer()], {
      type: "application/octet-stream",
    }),
  );
  h("a", { href: url, download: `incident-${id}.html` }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

/** @param {Incident} incident */
function summary({ cause, causes, failures: [failure], impact }) {
  /** @param {string} label @param {string} value @param {Child} detail */
  const cell = (label, value, detail) =>
    h(
      "div",
      {},
      h("span", {}, label),
      h("strong", {}, value),
      h("small", {}, detail),
    );
  /** @param {Schemas["IncidentCause"]} cause */
  const place = ({ kind, subject, service }) => [
    subject && [h("code", {}, subject), " "],
    `${kind === "failed-calls" ? "to" : "in"} ${service}`,
  ];
  const further = causes
    .slice(1)
    .map((other) =>
      h(
        "p",
        {},
        h("b", {}, `Also: ${other.title}`),
        ` (${other.confidence_level} confidence) `,
        place(other),
      ),
    );
  return h(
    "section",
    { class: "card summary", "aria-label": "Finding" },
    cell(
      "Cause",
      cause?.title ?? causeOf(cause),
      cause ? place(cause) : "The telemetry does not explain the symptom.",
    ),
    cell(
      "Confidence",
      confidenceOf(cause),
      cause && CONFIDENCE[cause.confidence_level],
    ),
    cell(
      "Slow or failed",
      number(impact.bad_requests),
      `of ${plural(impact.requests, "request")}`,
    ),
    cell(
      "Error budget used",
      `${number(100 * impact.budget_used, 2)}%`,
      "of the 30-day budget",
    ),
    failure?.is_new &&
      failure.message !== "" &&
      h(
        "p",
        {},
        h("b", {}, "Most common new error: "),
        h("code", {}, failure.message),
      ),
    further,
  );
}

/** @param {Schemas["RequestCount"]} count */
function requests({ matching, total, median }) {
  const share = `${number(matching)} of ${number(total)}`;
  return median ? `median ${median} (${share})` : share;
}

/** @type {Columns<Schemas["Difference"]>} */
const DIFFERENCES = [
  { title: "Property", kind: "wide", cell: ({ property }) => property },
  { title: "Affected requests", cell: ({ affected }) => requests(affected) },
  { title: "Other requests", cell: ({ others }) => requests(others) },
  { title: "Before", cell: ({ before }) => requests(before) },
];

/** @param {Incident} incident */
const differences = ({ differences }) =>
  differences.length > 0 &&
  card(
    { title: "What differs", subtitle: "Among requests to the same endpoints" },
    table(DIFFERENCES, differences),
  );

/** @param {Incident} incident */
function coincidences({ coincidences }) {
  const items = coincidences.map((text) => h("li", {}, text));
  return (
    items.length > 0 &&
    card(
      { title: "Also at the onset" },
      h("div", { class: "runbook" }, h("ul", {}, items)),
    )
  );
}

/** @param {Schemas["Evidence"]} evidence */
const proof = ({ text, query }) =>
  h("li", {}, text, query && h("code", {}, query));

/** @param {Schemas["IncidentCause"]} cause */
const evidence = ({ evidence, advice }) =>
  card(
    { title: "Evidence", subtitle: advice },
    h("div", { class: "runbook" }, h("ul", {}, evidence.map(proof))),
  );

/** @param {Incident} incident */
function failures({ failures }) {
  const items = failures.map(({ service, operation, message, before, after }) =>
    h(
      "li",
      {},
      `${plural(after, "request")} in ${service}, ${number(before)} before the onset`,
      h("code", {}, message || operation),
    ),
  );
  return (
    items.length > 0 &&
    card(
      { title: "Failures by message" },
      h("div", { class: "runbook" }, h("ul", {}, items)),
    )
  );
}

/** Draws all charts on the same time axis. @param {Incident} incident */
function charts({ charts, timeline, onset }) {
  /** @type {import("../../lib/chart.js").Mark[]} */
  const marks = [{ x: 0, label: "Onset", tone: "bad" }];
  for (const event of timeline) {
    const { label, tone } = EVENTS[event.kind] ?? {};
    if (label && tone)
      marks.push({
        x: (Date.parse(event.at) - Date.parse(onset)) / 1000,
        label,
        tone,
      });
  }
  const times = [
    ...charts.flatMap(({ seconds }) => seconds),
    ...marks.map(({ x }) => x),
  ];
  const axis = {
    from: Math.min(-10, ...times),
    to: Math.max(10, ...times),
    origin: "onset",
    marks,
  };
  const figures = charts.map(({ title, unit, seconds, values }) =>
    chart(
      {
        title,
        unit,
        points: seconds.map((x, index) => ({ x, y: values[index] })),
      },
      axis,
    ),
  );
  return (
    figures.length > 0 &&
    card({}, h("div", { class: "charts" }, figures), legend(axis))
  );
}

const EXEMPLARS = {
  slow: "A slow request",
  failed: "A failed request",
  delayed: "A delayed message",
};

/** @param {Schemas["Exemplar"]} exemplar */
function waterfall({ kind, trace_id, spans, logs }) {
  const total = Math.max(
    0.001,
    ...spans.map(({ start_ms, duration_ms }) => start_ms + duration_ms),
  );
  const rows = spans.map(({ name, depth, start_ms, duration_ms, error }) => {
    const label = h("span", { class: "truncate", title: name }, name);
    label.style.setProperty("--depth", String(Math.min(depth, 8)));
    const width = Math.max(0.5, (100 * duration_ms) / total);
    const bar = svg("rect", {
      x: `${Math.min((100 * start_ms) / total, 100 - width)}%`,
      width: `${width}%`,
      height: "100%",
      rx: 2,
    });
    const duration = h("span", { class: "muted" }, quantity(duration_ms, "ms"));
    const attributes = { class: error ? "failed" : "" };
    return h(
      "li",
      attributes,
      label,
      svg("svg", { "aria-hidden": "true" }, bar),
      duration,
      error && h("small", {}, error),
    );
  });
  return card(
    {
      title: EXEMPLARS[kind],
      subtitle: h("span", { class: "mono" }, `trace ${trace_id}`),
    },
    h("ol", { class: "waterfall" }, rows),
    logs.length > 0 && [
      h("p", { class: "muted" }, "Its log lines"),
      h("pre", {}, logs.join("\n")),
    ],
  );
}

/** Lists the steps of the investigation. Those without a finding start collapsed.
 * @param {Schemas["RunbookResult"][]} steps @param {Map<string, boolean>} opened */
function runbook(steps, opened) {
  const items = steps.map(({ step, finding, evidence }) => {
    const changes = evidence.filter(({ is_change }) => is_change).length;
    const state =
      changes > 0
        ? badge(plural(changes, "finding"), "warn")
        : h("small", {}, "No finding");
    const heading = h(
      "summary",
      { onclick: () => opened.set(step, !details.open) },
      icon("right"),
      h("strong", {}, words(step)),
      state,
    );
    const open = opened.get(step) ?? changes > 0;
    /** @type {HTMLDetailsElement} */
    const details = h(
      "details",
      { open },
      heading,
      h("p", {}, finding),
      h("ul", {}, evidence.map(proof)),
    );
    return details;
  });
  return card(
    {
      title: "Investigation",
      subtitle: "Each step of the runbook, with its evidence",
    },
    h("div", { class: "runbook" }, items),
  );
}

/** @param {Incident} incident */
function timeline({ timeline }) {
  const items = timeline.map(({ at, kind, text }) =>
    h(
      "li",
      { class: EVENTS[kind]?.tone ?? "neutral" },
      h("small", { class: "muted" }, clock(at)),
      h("p", {}, text),
    ),
  );
  return card({ title: "Timeline" }, h("ol", { class: "timeline" }, items));
}

/** @param {Schemas["RecoveryCheck"][]} checks */
function verification(checks) {
  const items = checks.map(({ text, passed }) => {
    const result = h(
      "span",
      { class: "visually-hidden" },
      passed ? "Passed: " : "Not passed: ",
    );
    return h(
      "li",
      { class: passed ? "good" : "bad" },
      icon(passed ? "check" : "close"),
      h("span", {}, result, text),
    );
  });
  return (
    items.length > 0 &&
    card({ title: "Recovery checks" }, h("ul", { class: "checks" }, items))
  );
}
