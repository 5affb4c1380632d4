// What switches and mitigations do, in plain words.
import { caller } from "../../lib/api.js";
import { plural } from "../../lib/format.js";

/** What each kind of switch does while it is on, and while it is off. @type {Record<string, [on: string, off: string]>} */
const SWITCHES = {
  search: ["Text search is available", "Text searches are rejected"],
  renditions: ["Images can be downloaded", "Image downloads are rejected"],
  imports: ["New imports can start", "New imports are rejected"],
  "sort-popular": [
    "Products can be sorted by popularity",
    "Sorting by popularity is rejected",
  ],
  "stale-reads": [
    "Cached lists can be up to a minute old",
    "Cached lists are as fresh as usual",
  ],
  "read-only": [
    "Catalog and stock changes are rejected",
    "The catalog and the stock can be changed",
  ],
  queue: ["Workers receive jobs from this queue", "Jobs wait in this queue"],
  sources: [
    "Messages are taken from all brokers",
    "Messages wait in all brokers",
  ],
  source: [
    "Messages are taken from this broker",
    "Messages wait in this broker",
  ],
  webhooks: [
    "Events are sent to all webhooks",
    "Events are held back for all webhooks",
  ],
  webhook: [
    "Events are sent to this webhook",
    "Events are held back for this webhook",
  ],
};

/** @type {Record<string, string>} */
const CLASSES = {
  sales: "reservations, limit checks and worker reports",
  reads: "reads of single items",
  writes: "changes",
  lists: "lists",
  searches: "searches",
  bulk: "imports, exports and administrative requests",
};

/** @param {string} name @param {boolean} enabled */
export const switchEffect = (name, enabled) =>
  SWITCHES[name.split(".")[0]]?.[enabled ? 0 : 1];

/** Returns the requests of a scope such as `class:lists`, and whether those of the console are among them. @param {string} scope */
function requestsOf(scope) {
  const [, kind, target] = /^(\w+):(.*)$/s.exec(scope) ?? [];
  const also = "This includes the console.";
  if (kind === "class") return [CLASSES[target] ?? scope, also];
  if (kind === "route") return [`calls of ${target}`, also];
  if (kind === "client")
    return [
      `requests from ${target}`,
      "This includes a console at that address.",
    ];
  if (kind === "keyless")
    return [`requests without an API key from ${target}`, ""];
  if (kind !== "key") return [scope, ""];
  return target === caller?.id
    ? ["requests with your key", also]
    : [`requests with the key ${target}`, ""];
}

/** Describes what clients notice while a mitigation is in effect. @param {Schemas["GuardChange"]} change */
export function consequence({
  switch: name,
  enabled,
  scope,
  requests_per_second: rate,
}) {
  if (name) return `${switchEffect(name, Boolean(enabled))}.`;
  const [requests, console] = requestsOf(scope ?? "");
  return rate
    ? `Each server rejects ${requests} beyond ${plural(rate, "request")} per second. ${console}`
    : `All ${requests} are rejected. ${console}`;
}
