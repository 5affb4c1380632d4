// Rate limits with their decisions at `#/limits`, and one limit with its buckets at `#/limits/NAME`.
import { api, can, send } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { number, rateOf } from "../lib/format.js";
import { href } from "../lib/router.js";
import {
  badge,
  button,
  card,
  empty,
  notice,
  page,
  region,
  table,
} from "../lib/ui.js";
import { bucket } from "./limits/bucket.js";
import { create, edit, remove } from "./limits/editor.js";
import { keys } from "./limits/keys.js";
import { plansOf, quotaOf } from "./limits/quota.js";
import { denials, usage } from "./limits/reports.js";
import { coverage, PER } from "./limits/routes.js";

/** @typedef {Schemas["Limit"]} Limit */

const SUBTITLE = "Requests are counted since this server started";

/** @param {View} view */
export async function render(view) {
  const [name] = view.path;
  if (name) {
    const limit = await api.get("/v1/limits/{name}", {
      path: { name },
      signal: view.signal,
    });
    return page(
      {
        title: name,
        subtitle: SUBTITLE,
        back: ["Rate limits", href(["limits"])],
      },
      list(view, name),
      can("limits:check") && bucket(view, limit),
      keys(view, limit),
      denials(view, limit),
      limit.quota && usage(view, limit),
    );
  }
  const { routes } = await api.get("/v1/limits", { signal: view.signal });
  const actions = [
    button("New limit for an application", () => create(view, "check")),
    button("New quota", () => create(view, "quota")),
    routes.length > 0 &&
      button("Protect a route", () => create(view, "client"), {
        kind: "primary",
        icon: "plus",
      }),
  ];
  return page(
    { title: "Rate limits", subtitle: SUBTITLE, actions },
    list(view),
  );
}

/** @param {View} view @param {string} [only] The name of the only limit to show. */
function list(view, only) {
  const none = card(
    {},
    empty({
      icon: "limits",
      title: "No limits",
      text: "Protect a route of this API, or create a limit that your applications check.",
    }),
  );
  return region(view, {
    load: (signal) =>
      Promise.all([api.get("/v1/limits", { signal }), loadDecisions(signal)]),
    render: ([{ items, routes }, decisions]) => [
      routes.length === 0 &&
        notice(
          "warn",
          "No limit applies to routes, because the configuration sets limiter.enabled to false.",
        ),
      table(
        columns(view, decisions),
        items.filter(({ name }) => !only || name === only),
        none,
      ),
    ],
    every: 2000,
  });
}

/** Reads the counts by "LIMIT OUTCOME" from the metrics, which need a scope and can be on another port. @param {AbortSignal} signal */
async function loadDecisions(signal) {
  if (!can("metrics:read")) return null;
  const response = await send("get", "/metrics", { signal }).catch(() => null);
  const lines =
    (await response?.text().catch(() => ""))?.matchAll(
      /^stanchion_limiter_(?:decisions|shadow_denials)_total{(.*)} (\S+)$/gm,
    ) ?? [];
  const key = (/** @type {string} */ labels) =>
    `${/limit="(.*?)"/.exec(labels)?.[1]} ${/outcome="(.*?)"/.exec(labels)?.[1] ?? "shadow"}`;
  return (
    response &&
    Object.fromEntries(
      [...lines].map(([, labels, count]) => [key(labels), Number(count)]),
    )
  );
}

/** @param {View} view @param {Record<string, number> | null} decisions @returns {Columns<Limit>} */
function columns(view, decisions) {
  /** @param {string} name @param {string} outcome */
  const count = (name, outcome) =>
    number(decisions && (decisions[`${name} ${outcome}`] ?? 0));
  const link = (/** @type {string} */ name) =>
    h("a", { href: href(["limits", name]) }, name);
  const changes = (/** @type {Limit} */ limit) => [
    button("Edit", () => edit(view, limit.name), { small: true }),
    button("Delete", () => remove(view, limit), {
      small: true,
      kind: "danger",
    }),
  ];
  return [
    {
      title: "Name",
      cell: ({ name, shadow }) => [link(name), " ", shadow && badge("Dry run")],
    },
    { title: "Applies to", kind: "wide", cell: coverage },
    {
      title: "Rate",
      cell: ({ rate, burst, quota, plans, per, local }) => [
        quota ? quotaOf(quota, burst) : rateOf(rate),
        plans && h("p", { class: "muted" }, `Plans: ${plansOf(plans)}`),
        h("p", { class: "muted" }, PER[per], local && ", on each server"),
      ],
    },
    { title: "Burst", kind: "number", cell: ({ burst }) => number(burst) },
    {
      title: "Allowed",
      kind: "number",
      cell: ({ name }) => count(name, "allowed"),
    },
    {
      title: "Denied",
      kind: "number",
      cell: ({ name, shadow }) =>
        shadow ? `would be ${count(name, "shadow")}` : count(name, "denied"),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (limit) =>
        limit.source === "api" ? changes(limit) : badge("In the configuration"),
    },
  ];
}
