// The controls for one key of a limit: look it up, reset it, refund tokens, and override its rate and burst.
import { api, hasStatus } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { duration, number, rateOf } from "../../lib/format.js";
import {
  field,
  form,
  formDialog,
  input,
  select,
  submitButton,
} from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import {
  badge,
  button,
  card,
  facts,
  notice,
  region,
  table,
} from "../../lib/ui.js";
import { allowanceField, allowanceIn, quotaOf } from "./quota.js";

/** @typedef {{ rate: Schemas["Rate"], burst: number }} Size */

const SHOWN_OVERRIDES = 100;

/** @type {Record<Schemas["LimitPer"], string>} */
const KEYS = {
  client: "The IP address of a client.",
  key: "“key:” and the id of an API key, or “person:” and the id of a person.",
  route: "A route, such as GET /v1/search.",
  global: "This limit has only the key “global”.",
  check: "The bucket key that your application sends with its checks.",
};

/** @param {string} name @param {number} value */
const integer = (name, value) => integerInput(name, { required: true, value });

/** Creates the fields that a limit and an override have in common. @param {Size} [limit] */
export function rateFields(limit) {
  const tokens = field(
    "Tokens",
    integer("rate/tokens", limit?.rate.tokens ?? 60),
  );
  const period = field(
    "Period in seconds",
    integer("rate/period_seconds", limit?.rate.period_seconds ?? 60),
  );
  const burst = field(
    "Burst",
    integer("burst", limit?.burst ?? 20),
    "The number of tokens in a full bucket.",
  );
  return [h("div", { class: "columns narrow" }, tokens, period), burst];
}

/** Reads the values of `rateFields`. @param {Values} values */
export function rateIn(values) {
  const [tokens, period_seconds, burst] = [
    "rate/tokens",
    "rate/period_seconds",
    "burst",
  ].map((name) => integerIn(values, name, { min: 1 }));
  return { rate: { tokens, period_seconds }, burst };
}

/** @param {View} view @param {Schemas["Limit"]} limit */
export function keys(view, { name, per, quota, plans }) {
  const path = { name };
  /** @param {Size} size */
  const sizeOf = ({ rate, burst }) =>
    quota ? quotaOf(quota, burst) : rateOf(rate);
  const found = h(
    "div",
    { class: "stack", role: "status" },
    h("span", { class: "muted" }, "A lookup uses no tokens."),
  );

  const planNames = Object.keys(plans ?? {}).map((plan) => [plan, plan]);
  const plan = select("plan", Object.fromEntries(planNames));
  plan.prepend(new Option("No plan", "", true, true));

  /** @param {string} key */
  async function show(key) {
    const bucket = await api.get("/v1/limits/{name}/bucket", {
      path,
      query: { key, plan: plan.value || undefined },
      signal: view.signal,
    });
    const local =
      bucket.local &&
      notice(
        "warn",
        "Each server has its own bucket. A reset or refund reaches only one of them.",
      );
    const actions = [
      button("Reset", () => reset(key)),
      button("Refund", () => refund(key, bucket)),
      button("Override", () => override(key, bucket)),
    ];
    fill(
      found,
      describe(key, bucket, sizeOf(bucket), quota),
      local,
      h("div", { class: "row" }, actions),
    );
  }
  /** Asks for a change, and shows its result. @param {string} key @param {Parameters<typeof formDialog>} dialog */
  async function change(key, ...dialog) {
    if (!(await formDialog(...dialog))) return;
    const shown = show(key).catch((error) => {
      // A removed override can have had a key that no request uses.
      if (!hasStatus(error, 400)) throw error;
    });
    await Promise.all([shown, overrides.refresh()]);
  }
  /** @param {string} key */
  function reset(key) {
    const submit = () =>
      api.post("/v1/limits/{name}/bucket/reset", { path, query: { key } });
    const consequence = h(
      "p",
      {},
      "Its debt is forgiven, and it can spend a whole burst again.",
    );
    return change(
      key,
      { title: `Reset ${key}?`, action: "Reset", submit },
      consequence,
    );
  }
  /** @param {string} key @param {Schemas["LimitBucket"]} bucket */
  function refund(key, { debt }) {
    /** @param {Values} values @param {HTMLFormElement} onceFor */
    const submit = (values, onceFor) =>
      api.post("/v1/limits/{name}/bucket/refund", {
        path,
        query: { key },
        body: { tokens: integerIn(values, "tokens", { min: 1 }) },
        onceFor,
      });
    const tokens = field(
      "Tokens",
      integer("tokens", debt || 1),
      "The tokens pay off any debt first, and then fill the bucket up to the burst.",
    );
    return change(
      key,
      { title: `Refund tokens to ${key}`, action: "Refund", submit },
      tokens,
    );
  }
  /** @param {string} key @param {Size} current */
  function override(key, current) {
    const submit = (/** @type {Values} */ values) =>
      api.put("/v1/limits/{name}/override", {
        path,
        query: { key },
        body: quota ? allowanceIn(values) : rateIn(values),
      });
    return change(
      key,
      { title: `Override ${name} for ${key}`, action: "Save", submit },
      quota ? allowanceField(quota, current.burst) : rateFields(current),
    );
  }
  /** @param {string} key */
  function remove(key) {
    const submit = () =>
      api.delete("/v1/limits/{name}/override", { path, query: { key } });
    const consequence = h(
      "p",
      {},
      `The normal rate and burst of ${name} will apply again.`,
    );
    return change(
      key,
      {
        title: `Remove the override of ${key}?`,
        action: "Remove",
        danger: true,
        submit,
      },
      consequence,
    );
  }

  /** @type {Columns<Schemas["LimitOverride"]>} */
  const columns = [
    { title: "Client with an override", cell: ({ key }) => key },
    { title: "Rate", cell: sizeOf },
    { title: "Burst", kind: "number", cell: ({ burst }) => number(burst) },
    {
      title: "Actions",
      kind: "actions",
      cell: ({ key }) =>
        button("Remove", () => remove(key), { small: true, kind: "danger" }),
    },
  ];
  const overrides = region(view, {
    load: (signal) => api.get("/v1/limits/{name}/overrides", { path, signal }),
    render: ({ items }) => [
      items.length > SHOWN_OVERRIDES &&
        h(
          "p",
          { class: "muted" },
          `The first ${SHOWN_OVERRIDES} of ${number(items.length)} overrides`,
        ),
      items.length > 0 && table(columns, items.slice(0, SHOWN_OVERRIDES)),
    ],
  });
  const lookup = field(
    "Bucket key",
    input("key", { required: true }),
    KEYS[per],
  );
  const fields = [lookup, plans && field("Plan", plan)];
  const search = form(({ key }) => show(key), fields, submitButton("Look up"), {
    savesNothing: true,
  });
  const header = {
    title: `Look up a client of ${name}`,
    subtitle: "Refund tokens, or give one client a different rate.",
  };
  return card(header, h("div", { class: "trial" }, search, found), overrides);
}

/** @param {string} key @param {Schemas["LimitBucket"]} bucket @param {string} rate @param {Schemas["Quota"]} [quota] */
function describe(key, bucket, rate, quota) {
  const { burst, overridden, remaining, debt, retry_after_seconds } = bucket;
  return facts({
    "Bucket of": key,
    Rate: [rate, " ", overridden && badge("Overridden")],
    Remaining: `${number(remaining)} of ${number(burst)}`,
    Debt: debt > 0 && `${number(debt)} tokens`,
    "Next token in":
      !quota && retry_after_seconds > 0 && duration(retry_after_seconds * 1000),
    "Resets in": quota && duration(bucket.reset_after_seconds * 1000),
  });
}
