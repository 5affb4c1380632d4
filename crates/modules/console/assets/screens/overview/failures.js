// Warnings about open incidents, and about background work that has failed.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { notice, region } from "../../lib/ui.js";
import { isUnresolved } from "../incidents/finding.js";

/** @param {View} view */
export const failures = (view) => region(view, { load, render });

/** @param {AbortSignal} signal */
async function load(signal) {
  const [incidents, queues, webhooks] = await Promise.all([
    can("ops")
      ? api.get("/v1/incidents", { query: { limit: 20 }, signal })
      : undefined,
    can("jobs:admin") ? api.get("/v1/queues", { signal }) : undefined,
    can("webhooks:admin") ? api.get("/v1/webhooks", { signal }) : undefined,
  ]);
  return {
    incidents: incidents?.items.filter(isUnresolved).length ?? 0,
    deadLetters: queues?.items.reduce((sum, { dead }) => sum + dead, 0) ?? 0,
    failing:
      webhooks?.items.filter(
        ({ gone, connection, failed_events }) =>
          gone || connection === "failing" || failed_events > 0,
      ).length ?? 0,
  };
}

/** @param {Awaited<ReturnType<typeof load>>} counts */
function render({ incidents, deadLetters, failing }) {
  /** @param {string} text @param {string} action @param {string[]} path */
  const warning = (text, action, path) =>
    notice(
      "warn",
      h("p", {}, `${text} `, h("a", { href: href(path) }, action)),
    );
  const warnings = [
    incidents > 0 &&
      warning(
        `The server has ${plural(incidents, "open incident")}.`,
        "Check its health",
        ["health"],
      ),
    failing > 0 &&
      warning(
        `Events cannot be delivered to ${plural(failing, "receiver")}.`,
        "Check the webhooks",
        ["webhooks"],
      ),
    deadLetters > 0 &&
      warning(
        `${plural(deadLetters, "background job")} failed for good.`,
        "Retry or discard",
        ["jobs", "dead"],
      ),
  ];
  return warnings.some(Boolean) && h("div", { class: "columns" }, warnings);
}
