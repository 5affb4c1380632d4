// The sections of `#/settings`: the shop, its markets and languages, API keys, switches and mitigations.
import { Problem, api, caller, can, grants } from "../lib/api.js";
import { fill, h } from "../lib/dom.js";
import { duration, number, words } from "../lib/format.js";
import { checkbox, field, formDialog, input, select } from "../lib/forms.js";
import { integerIn, integerInput } from "../lib/numbers.js";
import { href } from "../lib/router.js";
import { showSecret } from "../lib/secret.js";
import {
  announce,
  badge,
  button,
  card,
  empty,
  notice,
  page,
  paged,
  region,
  table,
  tabs,
  time,
  toast,
} from "../lib/ui.js";
import { consequence, switchEffect } from "./settings/effects.js";
import { languageList } from "./settings/languages.js";
import { markets } from "./settings/markets.js";
import { shopSettings } from "./settings/shop.js";

const SMALL = { small: true };
/** @type {{ path: string, title: string, scope: Schemas["Scope"], render: (view: View) => Child }[]} */
const SECTIONS = [
  { path: "shop", title: "Shop", scope: "catalog:write", render: shopSettings },
  {
    path: "markets",
    title: "Markets",
    scope: "catalog:write",
    render: markets,
  },
  {
    path: "languages",
    title: "Languages",
    scope: "catalog:write",
    render: languageList,
  },
  { path: "keys", title: "API keys", scope: "ops", render: keys },
  { path: "switches", title: "Switches", scope: "ops", render: switches },
  {
    path: "mitigations",
    title: "Mitigations",
    scope: "ops",
    render: mitigations,
  },
];

/** @type {Record<Schemas["Scope"], string>} */
const SCOPES = {
  "catalog:read": "Read active products",
  "catalog:write": "Change the catalog",
  "markets:read": "Read prices in private markets",
  "stock:read": "Read stock",
  "stock:write": "Adjust, reserve and ship stock",
  "jobs:read": "Read queues",
  "jobs:enqueue": "Enqueue jobs",
  "jobs:work": "Claim and run jobs",
  "jobs:admin": "Retry, cancel and discard jobs",
  "limits:check": "Check rate limits",
  "limits:admin": "Change rate limits",
  "changes:read": "Read the change feed",
  "webhooks:admin": "Manage webhooks",
  "metrics:read": "Read metrics",
  "telemetry:write": "Send telemetry",
  "telemetry:peer":
    "Forward a server’s telemetry, which can trigger mitigations",
  ops: "Operate the service",
};

/** @param {View} view */
export function render(view) {
  const sections = SECTIONS.filter(({ scope }) => can(scope));
  const current =
    sections.find(({ path }) => path === view.path[0]) ?? sections[0];
  const links = tabs(
    sections.map((section) => [
      section.title,
      href(["settings", section.path]),
      section === current,
    ]),
  );
  return page(
    {
      title: "Settings",
      subtitle:
        can("ops") &&
        "Your shop, access to the API, and controls for emergencies",
    },
    links,
    current.render(view),
  );
}

/** @param {View} view */
function keys(view) {
  /** @type {Map<string | null | undefined, Schemas["Key"]>} The keys of the pages so far, by the name that `created_by` has for them. */
  const known = new Map();
  /** The demo key and its descendants stop working with the server. @param {Schemas["Key"] | undefined} key @returns {boolean} */
  const isTemporary = (key) =>
    key !== undefined &&
    (key.scopes.includes("demo") || isTemporary(known.get(key.created_by)));
  /** @param {Schemas["Key"]} key */
  const isValid = ({ revoked_at, expires_at }) =>
    !revoked_at && !(expires_at && Date.parse(expires_at) < Date.now());
  /** @param {Schemas["Key"]} key */
  const state = (key) =>
    isValid(key)
      ? [badge("Valid", "good"), " ", key.orphaned && badge("Orphaned", "warn")]
      : badge(key.revoked_at ? "Revoked" : "Expired");
  /** @param {Schemas["Key"]} key */
  const scopes = ({ scopes }) =>
    (Object.keys(SCOPES).every((name) => grants(scopes, name))
      ? ["All scopes"]
      : scopes
    ).map((scope) => badge(scope));
  /** @param {Schemas["Key"]} key */
  const queues = ({ queues }) =>
    queues && badge(`Queues: ${queues.join(", ")}`, "info");
  /** @param {Schemas["Key"]} key */
  const limits = ({ limits }) =>
    limits && badge(`Limits: ${limits.join(", ")}`, "info");
  /** @type {Columns<Schemas["Key"]>} */
  const columns = [
    {
      title: "Name",
      cell: ({ id, name }) => [
        h("strong", {}, name),
        " ",
        id === caller?.id && badge("This key", "info"),
      ],
    },
    {
      title: "Scopes",
      kind: "wide",
      cell: (key) =>
        h("div", { class: "row" }, scopes(key), queues(key), limits(key)),
    },
    { title: "State", cell: state },
    { title: "Created", cell: ({ created_at }) => time(created_at) },
    {
      title: "Expires",
      cell: (key) =>
        key.expires_at
          ? time(key.expires_at)
          : isTemporary(key)
            ? "When this server stops"
            : "Never",
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (key) =>
        isValid(key) &&
        button("Revoke", () => revoke(key, list.refresh), SMALL),
    },
  ];
  const list = paged(view, {
    load: (cursor, signal) =>
      api.get("/v1/keys", { query: { cursor, limit: 25 }, signal }),
    render({ items }) {
      for (const key of items) known.set(`key:${key.id}`, key);
      return table(
        columns,
        items,
        empty({ icon: "key", title: "No API keys yet" }),
      );
    },
  });
  const create = () =>
    createKey(list.restart, isTemporary(known.get(`key:${caller?.id}`)));
  const actions = button("Create key", create, {
    kind: "primary",
    icon: "plus",
  });
  return card(
    {
      title: "API keys",
      subtitle:
        "Give each application its own key, with only the scopes it needs.",
      actions,
    },
    list,
  );
}

/** @param {() => unknown} refresh @param {boolean} isTemporary */
function createKey(refresh, isTemporary) {
  const grantable = /** @type {Schemas["Scope"][]} */ (
    Object.keys(SCOPES)
  ).filter(can);
  const choices = grantable.map((name) =>
    checkbox(h("span", {}, h("code", {}, name), h("small", {}, SCOPES[name])), {
      name,
    }),
  );
  const lifetimes = {
    "": "As late as possible",
    86400: "In 1 day",
    2592000: "In 30 days",
    31536000: "In 1 year",
  };
  /** @param {string} text */
  const namesIn = (text) => text.match(/[^\s,]+/g) ?? undefined;
  /** @param {Values} values */
  async function submit({
    name,
    queues,
    limits,
    expires_in_seconds,
    ...checked
  }) {
    const scopes = grantable.filter((scope) => scope in checked);
    const body = {
      name,
      scopes,
      queues: namesIn(queues),
      limits: namesIn(limits),
      expires_in_seconds: Number(expires_in_seconds) || undefined,
    };
    const { key } = await api.post("/v1/keys", { body });
    refresh();
    showSecret(
      `Key for ${name}`,
      key,
      "Copy the key now. It cannot be shown again.",
    );
  }
  return formDialog(
    { title: "Create an API key", action: "Create key", submit },
    field(
      "Name",
      input("name", {
        required: true,
        maxlength: 100,
        placeholder: "storefront",
      }),
    ),
    h(
      "fieldset",
      { name: "scopes", class: "field" },
      h("legend", {}, "Scopes"),
      h("div", { class: "scopes" }, choices),
    ),
    field(
      "Queues",
      input("queues", {
        placeholder: (caller?.queues ?? ["mail", "reports"]).join(", "),
      }),
      `The key sees and changes only the jobs of these queues. Leave it empty for ${caller?.queues ? "the queues of your own key" : "all queues"}.`,
    ),
    field(
      "Rate limits",
      input("limits", {
        placeholder: (caller?.limits ?? ["searches", "mails"]).join(", "),
      }),
      `The key checks and changes only these limits. Leave it empty for ${caller?.limits ? "the limits of your own key" : "all limits"}.`,
    ),
    field(
      "Expires",
      select("expires_in_seconds", lifetimes, ""),
      "A key expires no later than the key that creates it.",
    ),
    isTemporary &&
      notice(
        "warn",
        "Keys created with the demo key stop working when this server stops.",
      ),
  );
}

/** @param {Schemas["Key"][]} keys */
const namesOf = (keys) => keys.map(({ name }) => name).join(", ");

/** Asks what becomes of the keys that a revoked key has created. Neither answer is safe as a default. @param {Schemas["Key"][]} keys */
function descendantsField(keys) {
  const choices = {
    "": "Choose…",
    revoke: "Revoke them too",
    keep: "Keep them valid",
  };
  return field(
    "Keys that it has created",
    select("descendants", choices, "", { required: true }),
    `It has created: ${namesOf(keys)}. If it has leaked, revoke them too.`,
  );
}

/** @param {Schemas["Key"]} key @param {() => unknown} refresh */
export function revoke({ id, name }, refresh) {
  const question = h("div", { hidden: true });
  /** Shows the choice if the server asks for one. @param {unknown} error @returns {never} */
  function askAboutDescendants(error) {
    if (!(error instanceof Problem) || error.kind !== "key-has-descendants")
      throw error;
    const details = /** @type {Schemas["ValidDescendants"]} */ (error.details);
    question.hidden = false;
    fill(question, descendantsField(details.valid_descendants));
    throw new Problem(error.status, {
      detail: "Nothing is revoked yet, because this key has created others.",
    });
  }
  /** @param {Values} values */
  async function submit({ descendants }) {
    const query = descendants ? { descendants: descendants === "revoke" } : {};
    const remaining = await api
      .delete("/v1/keys/{id}", { path: { id }, query })
      .catch(askAboutDescendants);
    const names = remaining && namesOf(remaining.valid_descendants);
    toast(
      names
        ? `Key revoked. The keys that it created stay valid: ${names}`
        : "Key revoked",
      names ? "warn" : "good",
    );
    refresh();
  }
  return formDialog(
    { title: `Revoke ${name}?`, action: "Revoke", danger: true, submit },
    h(
      "p",
      {},
      "Every request with this key is rejected from now on. This cannot be undone.",
    ),
    id === caller?.id &&
      notice(
        "warn",
        "You are signed in with this key, and will be signed out.",
      ),
    question,
  );
}

const reasonField = (required = false) =>
  field(
    "Reason",
    input("reason", { required }),
    "It is recorded in the history.",
  );

/** @param {View} view */
function switches(view) {
  /** @param {Schemas["Switch"]} current */
  function flip({ name, permanently_enabled }) {
    const [enabled, state] = permanently_enabled
      ? [false, "off"]
      : [true, "on"];
    /** @param {Values} values */
    async function submit({ reason }) {
      announce(
        `${name} is ${state}`,
        await api.put("/v1/switches/{name}", {
          path: { name },
          body: { enabled, reason: reason || null },
        }),
      );
      list.refresh();
    }
    const text = h(
      "p",
      {},
      "This applies to all servers until someone changes it again.",
    );
    return formDialog(
      { title: `Turn ${state} ${name}?`, action: `Turn ${state}`, submit },
      text,
      reasonField(),
    );
  }
  /** @param {Schemas["Switch"]} row */
  function setting(row) {
    const override =
      row.mitigation &&
      badge(`${row.enabled ? "On" : "Off"} during ${row.mitigation}`, "warn");
    const attributes = {
      role: "switch",
      "aria-checked": String(row.permanently_enabled),
      "aria-label": row.name,
      "data-key": row.name,
    };
    const label = h(
      "div",
      { class: "grow" },
      h("strong", {}, row.name),
      h(
        "p",
        { class: "muted" },
        row.enabled ? "On. " : "Off. ",
        switchEffect(row.name, row.enabled),
      ),
    );
    return h(
      "div",
      { class: "row setting" },
      label,
      override,
      h("button", { ...attributes, onclick: () => flip(row) }),
    );
  }
  const list = region(view, {
    load: (signal) => api.get("/v1/switches", { signal }),
    render: ({ items }) => h("div", {}, items.map(setting)),
    every: 5000,
  });
  return card(
    {
      title: "Switches",
      subtitle:
        "Feature flags for all servers. For a temporary change, start a mitigation.",
    },
    list,
  );
}

/** @param {Schemas["GuardChange"]} change */
function describe({ switch: name, enabled, scope, requests_per_second }) {
  if (name) return `Turn ${enabled ? "on" : "off"} ${name}`;
  return scope
    ? `Limit ${scope} to ${number(requests_per_second)} requests/s`
    : "–";
}

/** @param {View} view */
function mitigations(view) {
  const refresh = () => Promise.all([active.refresh(), history.restart()]);
  /** @param {string} name */
  function end(name) {
    /** @param {Values} values */
    async function submit({ reason }) {
      announce(
        "Mitigation ended",
        await api.delete("/v1/mitigations/{name}", {
          path: { name },
          query: { reason },
        }),
      );
      refresh();
    }
    return formDialog(
      { title: `End ${name}?`, action: "End mitigation", danger: true, submit },
      reasonField(),
    );
  }
  /** @type {Columns<Schemas["ActiveMitigation"]>} */
  const activeColumns = [
    { title: "Name", cell: ({ name }) => h("strong", {}, name) },
    {
      title: "Effect",
      kind: "wide",
      cell: (row) => [
        describe(row),
        h("p", { class: "muted" }, consequence(row)),
      ],
    },
    { title: "Reason", kind: "wide", cell: ({ reason }) => reason },
    {
      title: "Requests in the last minute",
      kind: "number",
      cell: ({ affected_requests }) => number(affected_requests),
    },
    {
      title: "Time left",
      kind: "number",
      cell: ({ remaining_seconds }) => duration(remaining_seconds * 1000),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: ({ name }) => name && button("End", () => end(name), SMALL),
    },
  ];
  /** @type {Columns<Schemas["GuardChange"]>} */
  const historyColumns = [
    { title: "When", cell: ({ at }) => time(at) },
    {
      title: "Action",
      cell: ({ action, name }) => [words(action), " ", h("strong", {}, name)],
    },
    { title: "Effect", kind: "wide", cell: describe },
    { title: "Reason", kind: "wide", cell: ({ reason }) => reason ?? "–" },
    {
      title: "Author",
      cell: ({ author }) =>
        h("div", { class: "truncate author muted", title: author }, author),
    },
  ];
  const active = region(view, {
    load: (signal) => api.get("/v1/mitigations", { signal }),
    render: ({ items }) =>
      table(
        activeColumns,
        items,
        empty({ icon: "check", title: "No mitigation is in effect" }),
      ),
    every: 1000,
  });
  const history = paged(view, {
    load: (cursor, signal) =>
      api.get("/v1/mitigation-history", {
        query: { cursor, limit: 10 },
        signal,
      }),
    render: ({ items }) =>
      table(historyColumns, items, empty({ title: "No changes yet" })),
  });
  const actions = button("Start mitigation", () => startMitigation(refresh), {
    kind: "primary",
    icon: "plus",
  });
  return [
    card(
      {
        title: "In effect",
        subtitle:
          "A mitigation changes a switch or limits requests for a limited time. It can never block this page.",
        actions,
      },
      active,
    ),
    card({ title: "History" }, history),
  ];
}

/** @param {() => unknown} refresh */
async function startMitigation(refresh) {
  const { items } = await api.get("/v1/switches");
  const flips = items.map(({ name, permanently_enabled }) => [
    name,
    `Turn ${permanently_enabled ? "off" : "on"} ${name}`,
  ]);
  const limit = h(
    "fieldset",
    { class: "stack" },
    field(
      "Requests",
      input("scope", { required: true }),
      "class:lists, route:GET /v1/search, client:ADDRESS or key:ID",
    ),
    field(
      "Requests per second on each server",
      integerInput("requests_per_second", { required: true }),
    ),
  );
  const effect = select("switch", {
    "": "Limit requests",
    ...Object.fromEntries(flips),
  });
  effect.onchange = () => (limit.hidden = limit.disabled = effect.value !== "");
  /** @param {Values} values */
  async function submit({ name, reason, ttl_seconds, scope, ...values }) {
    const enabled = !items.find(({ name }) => name === effect.value)
      ?.permanently_enabled;
    const change = effect.value
      ? { switch: effect.value, enabled }
      : {
          scope,
          requests_per_second: integerIn(values, "requests_per_second"),
        };
    const body = { ...change, reason, ttl_seconds: Number(ttl_seconds) };
    announce(
      "Mitigation started",
      await api.put("/v1/mitigations/{name}", { path: { name }, body }),
    );
    refresh();
  }
  formDialog(
    { title: "Start a mitigation", action: "Start", submit },
    field(
      "Name",
      input("name", { required: true, placeholder: "slow-search" }),
    ),
    field("Effect", effect),
    limit,
    field(
      "Duration",
      select(
        "ttl_seconds",
        { 300: "5 minutes", 900: "15 minutes", 3600: "1 hour" },
        "900",
      ),
    ),
    reasonField(true),
  );
}
