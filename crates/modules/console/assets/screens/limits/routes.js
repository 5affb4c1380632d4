// The fields of a limit that protects routes of this API, and the words for what it covers.
import { api, Problem, send } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { duration, plural } from "../../lib/format.js";
import { checkbox, field, input, select } from "../../lib/forms.js";
import { integerInput } from "../../lib/numbers.js";
import { notice } from "../../lib/ui.js";

/** @typedef {Schemas["Limit"]} Limit */

/** @type {Record<Schemas["LimitPer"], string>} */
export const PER = {
  client: "for each IP address",
  key: "for each API key",
  route: "for each route",
  global: "for all together",
  check: "for each checked key",
};

/** @type {Record<Schemas["LimitCallers"], string>} */
const CALLERS = {
  anonymous: "Visitors without an API key",
  authenticated: "Callers with an API key",
  all: "Everyone",
};

const PERIODS = { 1: "second", 60: "minute", 3600: "hour", 86400: "day" };

/** @param {Limit} limit */
export const routesOf = ({ routes }) =>
  routes.length > 3
    ? `${routes[0]} and ${plural(routes.length - 1, "other route")}`
    : routes.join(", ") || "all routes";

/** Shows the requests that a limit covers. @param {Limit} limit */
export function coverage(limit) {
  if (limit.per === "check") return "Checks by your applications";
  return [
    limit.routes.length > 0 ? h("code", {}, routesOf(limit)) : "All routes",
    h("p", { class: "muted" }, CALLERS[limit.callers]),
  ];
}

/** Returns the OpenAPI operation of each route. The form works without them, because a limit may block the document.
 * @returns {Promise<(route: string) => { summary: string, security: object[] } | undefined>} */
async function loadOperations() {
  const { paths } = await send("get", "/openapi.json")
    .then((response) => response.json())
    .catch(() => ({}));
  return (route) => {
    const [method, path] = route.split(" ");
    return paths?.[path]?.[method.toLowerCase()];
  };
}

/** Creates a searchable list of checkboxes, with the chosen routes first.
 * @param {Limit | undefined} limit @param {(routes: string[]) => void} changed */
async function routePicker(limit, changed) {
  const [{ routes }, operationOf] = await Promise.all([
    api.get("/v1/limits"),
    loadOperations(),
  ]);
  const storefront = [
    "GET /v1/search",
    "GET /v1/products",
    "POST /v1/reservations",
  ].filter((route) => routes.includes(route));
  const byPath = routes.toSorted((a, b) =>
    a.split(" ")[1].localeCompare(b.split(" ")[1]),
  );
  const ordered = new Set([
    ...(limit?.routes ?? []),
    ...storefront,
    ...byPath.filter(operationOf),
    ...byPath,
  ]);
  const rows = [...ordered].map((route) =>
    checkbox(
      [
        h("span", { class: "grow" }, operationOf(route)?.summary),
        h("code", { class: "muted" }, route),
      ],
      {
        value: route,
        checked: limit?.routes.includes(route),
      },
    ),
  );
  const none = h("p", { class: "muted", hidden: true }, "No route matches.");
  const list = h("div", { class: "route-list" }, rows, none);
  const chosen = () =>
    [...list.querySelectorAll("input")]
      .filter((box) => box.checked)
      .map((box) => box.value);
  const search = input("", {
    type: "search",
    class: "grow",
    placeholder: "Find a route",
    "aria-label": "Find a route",
  });
  const all = checkbox("All routes", {
    name: "all",
    checked: limit?.routes.length === 0,
  });
  const count = h("small", { class: "muted", role: "status" });
  const isAll = () => all.matches(":has(:checked)");
  function update() {
    const terms = search.value.toLowerCase().split(/\s+/);
    for (const row of rows)
      row.hidden = !terms.every((term) =>
        row.textContent?.toLowerCase().includes(term),
      );
    none.hidden = rows.some((row) => !row.hidden);
    list.hidden = search.disabled = isAll();
    count.textContent = isAll()
      ? "The routes that manage limits and incidents are never limited, so you can always remove this limit."
      : `${plural(chosen().length, "route")} selected`;
    changed(isAll() ? ["all-routes"] : chosen());
  }
  search.onkeydown = (event) => event.key !== "Enter";
  const element = h(
    "fieldset",
    { name: "routes", class: "field", oninput: update },
    h("legend", {}, "Routes"),
    h("div", { class: "row" }, search, all),
    list,
    count,
  );
  update();
  function read() {
    if (isAll()) return [];
    if (chosen().length > 0) return chosen();
    throw new Problem(422, {
      errors: [{ pointer: "/routes", message: "Select at least one route." }],
    });
  }
  /** Returns a chosen route that visitors cannot call. An empty requirement stands for them. */
  const needingKey = () =>
    (isAll() ? [] : chosen()).find(
      (route) => Object.keys(operationOf(route)?.security[0] ?? {}).length > 0,
    );
  return { element, read, needingKey };
}

/** @param {Limit | undefined} limit @param {HTMLInputElement} name Gets a proposal until the user types into it. */
export async function routeFields(limit, name) {
  let proposal = "";
  const picker = await routePicker(limit, ([route = ""]) => {
    if (name.value !== proposal) return;
    name.value = proposal = (
      route
        .replace(/^GET |\/v1\/|{\w+}/g, " ")
        .toLowerCase()
        .match(/[a-z0-9]+/g) ?? []
    ).join("-");
  });
  const { tokens = 60, period_seconds: period = 60 } = limit?.rate ?? {};
  const { check, ...counted } = PER;
  const per = select("per", counted, limit?.per ?? "client");
  const callers = select("callers", CALLERS, limit?.callers ?? "anonymous");
  // Visitors have no API key.
  per.onchange = () => {
    if (per.value === "key" && callers.value === "anonymous")
      callers.value = "authenticated";
  };
  callers.onchange = () => {
    if (per.value === "key" && callers.value === "anonymous")
      per.value = "client";
  };
  const warning = h("div", { role: "alert" });
  function warn() {
    const route = callers.value === "anonymous" && picker.needingKey();
    fill(
      warning,
      route &&
        notice(
          "warn",
          `${route} needs an API key, so a limit for visitors does not protect it. Apply it to everyone.`,
        ),
    );
  }
  for (const control of [picker.element, callers, per])
    control.addEventListener("change", warn);
  warn();
  const fields = [
    picker.element,
    h(
      "div",
      { class: "columns narrow" },
      field(
        "Requests",
        integerInput("rate/tokens", { required: true, value: tokens }),
      ),
      field(
        "Per",
        select(
          "rate/period_seconds",
          { [period]: duration(period * 1000), ...PERIODS },
          String(period),
        ),
      ),
      field(
        "Burst",
        integerInput("burst", { required: true, value: limit?.burst ?? 20 }),
        "How many requests may arrive at once.",
      ),
    ),
    h(
      "div",
      { class: "columns" },
      field("Applies to", callers),
      field("Counted", per),
    ),
    warning,
    checkbox(
      "Count on each server separately (faster, but each one allows the whole limit)",
      { name: "local", checked: limit?.shared === false },
    ),
  ];
  /** @param {Values} values */
  const read = (values) => ({
    routes: picker.read(),
    per: /** @type {Schemas["LimitPer"]} */ (values.per),
    callers: /** @type {Schemas["LimitCallers"]} */ (values.callers),
    shared: !("local" in values),
  });
  return { fields, read };
}
