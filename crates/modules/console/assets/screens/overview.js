// The last five minutes of this server, its dependencies and its open incidents.
import { api, hasStatus } from "../lib/api.js";
import { chart, legend } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { words } from "../lib/format.js";
import { href } from "../lib/router.js";
import { badge, card, empty, page, region, time } from "../lib/ui.js";
import { causeOf, isUnresolved, statusBadge } from "./incidents/finding.js";
import { drillControls } from "./overview/drills.js";
import { story } from "./overview/story.js";

/** @typedef {Result<"get", "/v1/overview">} Overview */

const WINDOW_SECONDS = 300;
/** @type {(Omit<import("../lib/chart.js").Series, "points"> & { field: Exclude<keyof Overview["points"][0], "at"> })[]} */
const CHARTS = [
  { title: "Requests", field: "requests_per_second", unit: "/s", top: 2 },
  { title: "Latency, p95", field: "p95_ms", unit: "ms", top: 2 },
  { title: "Errors", field: "errors_per_second", unit: "/s", top: 2, tone: "bad" },
  { title: "Cache hit ratio", field: "cache_hit_ratio", unit: "ratio", top: 1, tone: "good" },
  { title: "Queue depth", field: "queue_depth", unit: "jobs", top: 10 },
  { title: "Shed requests", field: "shed_per_second", unit: "/s", top: 2, tone: "warn" },
];

/** @param {View} view */
export async function render(view) {
  const drill = await api
    .get("/v1/drill", { signal: view.signal })
    .catch((error) => (hasStatus(error, 404) ? null : Promise.reject(error)));
  return page(
    { title: "Overview", subtitle: "The last five minutes of this server", actions: drill && drillControls(view) },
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
  return { ...overview, incidents: incidents.items, mitigations: mitigations.items.map(({ at }) => at) };
}

/** @param {Awaited<ReturnType<typeof load>>} data */
function dashboard({ points, dependencies, incidents, mitigations }) {
  const now = points.at(-1)?.at ?? new Date().toISOString();
  const offset = (/** @type {string} */ at) => Math.min(0, (Date.parse(at) - Date.parse(now)) / 1000);
  /** @type {import("../lib/chart.js").Mark[]} */
  const marks = [
    ...incidents.map(({ onset }) => /** @type {const} */ ({ x: offset(onset), label: "Onset of an incident", tone: "bad" })),
    ...mitigations.map((at) => /** @type {const} */ ({ x: offset(at), label: "Start of an active mitigation", tone: "good" })),
  ];
  // The axis of a young server grows with its data.
  const axis = { from: Math.max(-WINDOW_SECONDS, Math.min(-60, offset(points[0]?.at ?? now))), to: 0, origin: "now", marks };
  const charts = CHARTS.map(({ field, ...series }) =>
    card({}, chart({ ...series, points: points.map((point) => ({ x: offset(point.at), y: point[field] })) }, axis)),
  );
  return [
    h("div", { class: "charts" }, charts),
    legend(axis),
    h("div", { class: "columns" }, openIncidents(incidents.filter(isUnresolved)), dependencyList(dependencies)),
  ];
}

/** @param {Schemas["IncidentSummary"][]} incidents */
function openIncidents(incidents) {
  const items = incidents.map((incident) => {
    const link = h("a", { href: href(["incidents", incident.id]) }, incident.title);
    const detail = h("p", { class: "muted" }, `${causeOf(incident.cause)} · `, time(incident.onset));
    return h("li", {}, h("div", { class: "grow" }, link, detail), statusBadge(incident.status));
  });
  return card(
    { title: "Open incidents", actions: h("a", { href: href(["incidents"]) }, "All incidents") },
    items.length > 0 ? h("ul", { class: "list" }, items) : empty({ icon: "check", title: "No open incident" }),
  );
}

/** @param {Overview["dependencies"]} dependencies */
function dependencyList(dependencies) {
  const items = dependencies.map(({ name, healthy, detail }) => {
    const state = healthy ? badge("Healthy", "good") : badge("Failing", "bad");
    return h("li", {}, h("strong", {}, words(name)), h("span", { class: "muted grow" }, detail), state);
  });
  return card({ title: "Dependencies" }, h("ul", { class: "list" }, items));
}
