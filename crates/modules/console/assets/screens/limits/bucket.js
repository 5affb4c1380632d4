// Checks a limit with a key, and shows its bucket. The refill is calculated here, because polling would count as decisions.
import { api } from "../../lib/api.js";
import { chart } from "../../lib/chart.js";
import { fill, h } from "../../lib/dom.js";
import { duration, number } from "../../lib/format.js";
import { field, form, input, submitButton } from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { badge, card, toastError } from "../../lib/ui.js";

const HISTORY_SECONDS = 20;
const FRAME_MS = 100;

/** @param {View} view @param {Schemas["Limit"]} limit */
export function bucket(view, { name, rate, burst, per, quota }) {
  /** @type {(Schemas["LimitDecision"] & { at: number, cost: number })[]} The last decisions for the key, with their times in seconds. */
  let decisions = [];
  const now = () => performance.now() / 1000;
  const level = h(
    "div",
    {
      class: "bucket",
      role: "meter",
      "aria-label": "Tokens",
      "aria-valuemax": burst,
    },
    h("i"),
  );
  const [history, verdict] = [
    h("div", { class: "grow" }),
    h("div", { class: "row decisions", role: "status" }),
  ];

  /** Returns the tokens at a time. They are unknown before the first decision. @param {number} at */
  function tokensAt(at) {
    const last = decisions.findLast((decision) => decision.at <= at);
    if (!last) return null;
    if (quota)
      return at < last.at + last.reset_after_seconds ? last.remaining : burst;
    const missing =
      (Math.max(0, last.at + last.reset_after_seconds - at) * rate.tokens) /
      rate.period_seconds;
    return Math.min(
      burst,
      Math.max(last.remaining, Math.floor(burst - missing)),
    );
  }
  function draw() {
    const end = now();
    const times = Array.from(
      { length: (HISTORY_SECONDS * 1000) / FRAME_MS + 1 },
      (_, index) => (-index * FRAME_MS) / 1000,
    ).reverse();
    const points = times.map((x) => ({ x, y: tokensAt(end + x) }));
    level.style.setProperty("--level", String((tokensAt(end) ?? 0) / burst));
    level.ariaValueNow = String(tokensAt(end) ?? 0);
    fill(
      history,
      chart(
        { title: "In the bucket", unit: "tokens", points, top: burst },
        { from: -HISTORY_SECONDS, to: 0, origin: "now" },
      ),
    );
  }
  /** @param {number} cost */
  async function check(cost) {
    const body = { limit: name, key: key.value, cost };
    const decision = /** @type {Schemas["LimitDecision"]} */ (
      await api.post("/v1/limits/check", { body, signal: view.signal })
    );
    if (body.key === key.value)
      decisions = [...decisions.slice(-999), { ...decision, cost, at: now() }];
    fill(
      verdict,
      describe(decisions.filter(({ cost }) => cost > 0).slice(-20)),
    );
  }
  /** Sends the requests one frame apart, so that the eye can follow them. @param {Values} values */
  async function submit(values) {
    const count = integerIn(values, "count", { min: 1, max: 100 });
    const cost = integerIn(values, "cost", { min: 1, max: burst });
    for (let sent = 0; sent < count; sent++) {
      await Promise.all([
        check(cost),
        new Promise((resolve) => setTimeout(resolve, FRAME_MS)),
      ]);
    }
  }
  /** Reads the bucket of a new key. A cost of 0 takes nothing. */
  function look() {
    decisions = [];
    if (key.value) check(0).catch(toastError);
  }
  const key = input("key", {
    required: true,
    value: per === "client" ? "203.0.113.7" : "customer-4711",
    onchange: look,
  });
  const amounts = [
    field("Requests", integerInput("count", { required: true, value: 8 })),
    field(
      "Cost per request",
      integerInput("cost", {
        required: true,
        value: quota ? 1 : Math.ceil(burst / 5),
      }),
    ),
  ];
  const controls = form(
    submit,
    [field("Key", key), h("div", { class: "pair" }, amounts)],
    submitButton("Send"),
    { savesNothing: true },
  );
  look();
  draw();
  view.poll(FRAME_MS, draw);
  const header = {
    title: `Try out ${name}`,
    subtitle:
      "These checks are real: they take tokens from the client’s bucket.",
  };
  return card(
    header,
    h(
      "div",
      { class: "trial" },
      controls,
      h(
        "div",
        { class: "stack" },
        h("div", { class: "gauge" }, level, history),
        verdict,
      ),
    ),
  );
}

/** Shows each decision as a dot, and the last one in words. @param {Schemas["LimitDecision"][]} decisions */
function describe(decisions) {
  if (decisions.length === 0)
    return h(
      "span",
      { class: "muted" },
      "Send requests, and watch the bucket drain and refill.",
    );
  const { allowed, remaining, retry_after_seconds } =
    decisions[decisions.length - 1];
  return [
    allowed ? badge("Allowed", "good") : badge("Denied", "bad"),
    h(
      "span",
      { class: "muted grow" },
      allowed
        ? `${number(remaining)} left`
        : `Retry after ${duration(retry_after_seconds * 1000)}`,
    ),
    decisions.map((decision) =>
      h("i", { class: decision.allowed ? "good" : "bad" }),
    ),
  ];
}
