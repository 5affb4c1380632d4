// The last five minutes on this server, its dependencies and its open incidents.
import { api, hasStatus } from "../lib/api.js";
import { chart, legend } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { words } from "../lib/format.js";
import { href } from "../lib/router.js";
import { badge, card, empty, notice, page, region, time } from "../lib/ui.js";
import {
  causeOf,
  incompleteNotice,
  isUnresolved,
  statusBadge,
} from "./incidents/finding.js";
import { drillControls } from "./health/drills.js";
import { story } from "./health/story.js";

/** @import { Mark, Series } from "../lib/chart.js" */

const MIN_SECONDS = 120;
/** @type {(Omit<Series, "points"> & { field: Exclude<keyof Schemas["Activity"], "at">, factor?: number })[]} */
const CHARTS = [
  { title: "Requests", field: "requests_per_second", unit: "req/s", top: 2 },
  { title: "p95 of the slowest route", field: "p95_ms", unit: "ms", top: 2 },
  {
    title: "Errors",
    field: "errors_per_second",
    unit: "req/s",
    top: 2,
    tone: "bad",
  },
  { title: "CPU", field: "cpu_used_ratio", unit: "%", factor: 100, top: 100 },
  {
    title: "Memory",
    field: "memory_bytes",
    unit: "MB",
    factor: 1e-6,
    top: 100,
  },
  {
    title: "Slowest database statement",
    field: "statement_ms",
    unit: "ms",
    top: 2,
  },
  { title: "Queue depth", field: "queue_depth", unit: "jobs", top: 10 },
  {
    title: "Cache hit ratio",
    field: "cache_hit_ratio",
    unit: "%",
    factor: 100,
    top: 100,
    tone: "good",
  },
  {
    title: "Shed requests",
    field: "shed_per_second",
    unit: "req/s",
    top: 2,
    tone: "warn",
  },
];

/** @param {View} view */
export async function render(view) {
  const drill = await api
    .get("/v1/drill", { signal: view.signal })
    .catch((error) => (hasStatus(error, 404) ? null : Promise.reject(error)));
  return page(
    {
      title: "Health",
      subtitle: "The last five minutes on this server",
      actions: drill && drillControls(view),
    },
    drill && story(view),
    region(view, { load, render: dashboard, every: 2000 }),
  );
}

/** @param {AbortSignal} signal */
async function load(signal) {
  const [overview, incidents, mitigations] = await Promise.all([
    api.get("/v1/overview", { signal }),
    api.get("/v1/incidents", { query: { limit: 20 }, signal }),
    api.get("/v1/mitigations", { signal }),
  ]);
  return {
    ...overview,
    incidents: incidents.items,
    complete: incidents.complete,
    mitigations: mitigations.items.map(({ at }) => at),
  };
}

/** @param {Awaited<ReturnType<typeof load>>} data */
function dashboard({ points, dependencies, incidents, complete, mitigations }) {
  const now = points.at(-1)?.at ?? new Date().toISOString();
  const offset = (/** @type {string} */ at) =>
    Math.min(0, (Date.parse(at) - Date.parse(now)) / 1000);
  /** @type {Mark[]} */
  const marks = [
    ...incidents.map(
      ({ onset }) =>
        /** @type {const} */ ({
          x: offset(onset),
          label: "Onset of an incident",
          tone: "bad",
        }),
    ),
    ...mitigations.map(
      (at) =>
        /** @type {const} */ ({
          x: offset(at),
          label: "Start of an active mitigation",
          tone: "good",
        }),
    ),
  ];
  // The axis starts shortly before the first request, so that new traffic is not squeezed into a corner.
  const first =
    points[
      Math.max(
        0,
        points.findIndex((point) => point.requests_per_second > 0) - 2,
      )
    ];
  const axis = {
    from: Math.min(-MIN_SECONDS, offset(first?.at ?? now)),
    to: 0,
    origin: "now",
    marks,
  };
  const charts = CHARTS.map(({ field, factor = 1, ...series }) => {
    const values = points.map(({ at, [field]: value }) => ({
      x: offset(at),
      y: value && value * factor,
    }));
    return card({}, chart({ ...series, points: values }, axis));
  });
  return [
    points.length > 0
      ? h("div", { class: "charts" }, charts)
      : notice(
          "info",
          "The charts are on the server that receives this server’s telemetry.",
        ),
    legend(axis),
    h(
      "div",
      { class: "columns" },
      openIncidents(incidents.filter(isUnresolved), complete),
      dependencyList(dependencies),
    ),
  ];
}

/** @param {Schemas["IncidentSummary"][]} incidents @param {boolean} complete */
function openIncidents(incidents, complete) {
  const items = incidents.map((incident) => {
    const link = h(
      "a",
      { href: href(["incidents", incident.id]) },
      incident.title,
    );
    const detail = h(
      "p",
      { class: "muted" },
      `${causeOf(incident.cause)} · `,
      time(incident.onset),
    );
    return h(
      "li",
      {},
      h("div", { class: "grow" }, link, detail),
      statusBadge(incident.status),
    );
  });
  return card(
    {
      title: "Open incidents",
      actions: h("a", { href: href(["incidents"]) }, "All incidents"),
    },
    !complete && incompleteNotice(),
    items.length > 0
      ? h("ul", { class: "list" }, items)
      : complete && empty({ icon: "check", title: "No open incident" }),
  );
}

/** @param {Schemas["DependencyState"][]} dependencies */
function dependencyList(dependencies) {
  const items = dependencies.map(({ name, healthy, detail }) => {
    const state = healthy ? badge("Healthy", "good") : badge("Failing", "bad");
    return h(
      "li",
      {},
      h("strong", {}, words(name)),
      h("span", { class: "muted grow" }, detail),
      state,
    );
  });
  return card({ title: "Dependencies" }, h("ul", { class: "list" }, items));
}
