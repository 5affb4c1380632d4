// The audit log at `#/audit`, newest first.
import { api } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { dateTime, inWords, number, rateOf, words } from "../lib/format.js";
import { field, input, select } from "../lib/forms.js";
import { go, href } from "../lib/router.js";
import { button, empty, page, paged, table } from "../lib/ui.js";

const KINDS = {
  "": "Everything",
  "person.*": "People",
  "session.*": "Sign-ins",
  "session.refused": "Failed sign-ins",
  "request.refused": "Refused requests",
  "key.*": "API keys",
  "secret.*": "The server’s secret",
  "limit.*": "Rate limits",
  "webhook.*": "Webhooks",
  "switch.*": "Switches",
  "mitigation.*": "Mitigations",
  "market.*": "Markets",
  "backup.*": "Restores",
};

/** @type {Record<string, string>} */
const ACTIONS = {
  "person.invited": "Invited a person",
  "person.updated": "Changed a person",
  "person.removed": "Removed a person",
  "person.link_created": "Reset a person’s sign-in",
  "person.password_changed": "Set a password",
  "person.linked": "Linked a company account",
  "session.started": "Signed in",
  "session.ended": "Ended a session",
  "session.refused": "Failed sign-ins",
  "request.refused": "Refused requests",
  "key.created": "Created an API key",
  "key.revoked": "Revoked an API key",
  "secret.changed": "Changed the server’s secret",
  "limit.created": "Created a rate limit",
  "limit.updated": "Changed a rate limit",
  "limit.deleted": "Deleted a rate limit",
  "limit.override_set": "Set an override",
  "limit.override_deleted": "Deleted an override",
  "webhook.created": "Created a webhook",
  "webhook.updated": "Changed a webhook",
  "webhook.deleted": "Deleted a webhook",
  "webhook.secret_rotated": "Rotated a webhook’s secret",
  "webhook.resumed": "Resumed a webhook",
  "webhook.replayed": "Replayed a webhook’s events",
  "webhook.skipped": "Skipped a webhook’s events",
  "switch.set": "Set a switch",
  "mitigation.started": "Started a mitigation",
  "mitigation.ended": "Ended a mitigation",
  "market.created": "Created a market",
  "market.updated": "Changed a market",
  "backup.restored": "Restored a backup",
};

/** What a name alone would not tell, by the start of the actor's id. @type {Record<string, string>} */
const ACTORS = {
  key: "API key",
  token: "Token",
  "command-line": "Command line",
  investigator: "Automatic mitigation",
  server: "Server",
};

/** @param {View} view */
export function render(view) {
  const filters = () => Object.fromEntries(view.query);
  const list = paged(view, {
    load(cursor, signal) {
      const { action, actor, target, from, until } = filters();
      const query = {
        action,
        actor,
        target,
        since: startOfDay(from, 0),
        until: startOfDay(until, 1),
        cursor,
      };
      return api.get("/v1/audit-log", { query, signal });
    },
    /** @param {Schemas["AuditEntryPage"]} page */
    render: ({ items }) =>
      table(
        columns(filters()),
        items,
        empty({
          icon: "audit",
          title:
            view.query.size > 0
              ? "No entries match these filters"
              : "No entries yet",
        }),
      ),
  });
  /** @param {{ target: HTMLInputElement }} event */
  function onchange({ target }) {
    view.setQuery({ [target.name]: target.value });
    list.restart();
  }
  /** @param {string} name */
  const dayInput = (name) =>
    input(name, {
      type: "date",
      max: "2199-12-30",
      value: view.query.get(name),
    });
  /** Shows a filter that a link has set, as a button that removes it. @param {string} name @param {string} label */
  const chosen = (name, label) =>
    view.query.has(name) &&
    button(
      `${label} ${view.query.get(`${name}_name`) ?? view.query.get(name)}`,
      () => go(["audit"], { ...filters(), [name]: "", [`${name}_name`]: "" }),
      { icon: "close" },
    );
  return page(
    {
      title: "Audit log",
      subtitle:
        "Who changed access or protection, and who signed in. Click a name to see only its entries.",
    },
    h(
      "div",
      { class: "row audit-filters", onchange },
      field("Kind", select("action", KINDS, view.query.get("action"))),
      field("From", dayInput("from")),
      field("Until", dayInput("until")),
      chosen("actor", "By"),
      chosen("target", "About"),
    ),
    list,
  );
}

/** Returns the start of a day in the browser's time zone, or of a later one. @param {string | undefined} date @param {number} daysLater */
function startOfDay(date, daysLater) {
  const start = new Date(`${date}T00:00`);
  start.setDate(start.getDate() + daysLater);
  return Number.isNaN(start.getTime()) ? undefined : start.toISOString();
}

/** @param {Query} filters @returns {Columns<Schemas["AuditEntry"]>} */
function columns(filters) {
  /** @param {"actor" | "target"} name @param {string} id @param {string} label */
  const filterLink = (name, id, label) =>
    h(
      "a",
      {
        href: href(["audit"], {
          ...filters,
          [name]: id,
          [`${name}_name`]: label,
        }),
      },
      label,
    );
  return [
    { title: "When", cell: ({ occurred_at }) => dateTime(occurred_at) },
    {
      title: "Who",
      kind: "wide",
      cell({ actor, actor_name, address }) {
        const [prefix] = actor.split(":");
        const kind = ACTORS[prefix];
        // The name of a server or of a shell's user is not part of the id, so the link would find others too.
        const [label, note] =
          prefix === actor
            ? [kind ?? actor, actor_name]
            : [actor_name || actor, kind];
        return [
          filterLink("actor", actor, label),
          h(
            "div",
            { class: "muted" },
            [note, address].filter(Boolean).join(" · "),
          ),
        ];
      },
    },
    {
      title: "What",
      kind: "wide",
      cell: ({ action, details, target, target_name }) => [
        h("div", {}, describe(action, details)),
        target && filterLink("target", target, target_name || target),
      ],
    },
    {
      title: "Details",
      kind: "wide",
      cell: ({ details }) =>
        Object.entries(details).map(([name, value]) => {
          const text = detail(name, value);
          const label = h("span", { class: "muted" }, `${words(name)}: `);
          return text && h("div", {}, label, text);
        }),
    },
  ];
}

/** @param {string} action @param {Record<string, unknown>} details */
function describe(action, details) {
  // Unlike a reset, this link leaves the person's password and sessions alone.
  if (details.signs_in) return "Created a sign-in link";
  if (details.first_owner) return "Became the first owner";
  return ACTIONS[action] ?? action;
}

/** @param {string} name @param {any} value */
function detail(name, value) {
  if (value === null) return "None";
  if (/(_at|_after|^since)$/.test(name)) return dateTime(value);
  if (typeof value !== "object" || Array.isArray(value)) return inWords(value);
  if (name === "rate") return rateOf(value);
  const fields = Object.entries(value);
  if (!["addresses", "callers", "routes"].includes(name))
    return fields.map(([key, value]) => `${key} ${value}`).join(", ");
  return fields
    .sort(([, a], [, b]) => b - a)
    .map(([key, count]) => `${key} (${number(count)})`)
    .join(", ");
}
