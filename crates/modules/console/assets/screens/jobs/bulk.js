// Retries, discards or cancels many jobs. Dry runs find their ids first, so that the action changes only what the user has confirmed.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { dialog, field, formDialog } from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { href } from "../../lib/router.js";
import { facts, notice, toast } from "../../lib/ui.js";

/** Largest number of jobs in one request, and in one action. */
const [STEP, MAX_JOBS] = [1000, 20_000];
const SHOWN_SKIPPED = 20;
const UNFINISHED = ["waiting", "running", "parked"];

/**
 * @typedef {object} Action
 * @property {"/v1/jobs/retry" | "/v1/jobs/discard" | "/v1/jobs/cancel"} route
 * @property {string} verb
 * @property {string} done
 * @property {"primary" | "danger"} kind
 * @property {string} consequence
 * @property {string[]} states The states of the jobs that it can change.
 * @property {(filter: Schemas["JobFilter"]) => boolean} takes Whether the API accepts a filter for it.
 */

/** @type {Action[]} */
export const ACTIONS = [
  {
    route: "/v1/jobs/retry",
    verb: "Retry",
    done: "Retrying",
    kind: "primary",
    consequence:
      "Dead letters return to their queues, and waiting jobs run now, the oldest first.",
    states: ["dead", "waiting"],
    takes: ({ state = "dead" }) => state === "dead" || state === "waiting",
  },
  {
    route: "/v1/jobs/discard",
    verb: "Discard",
    done: "Discarded",
    kind: "danger",
    consequence:
      "These failed jobs will never run, and can no longer be retried.",
    states: ["dead"],
    takes: ({ state = "dead" }) => state === "dead",
  },
  {
    route: "/v1/jobs/cancel",
    verb: "Cancel",
    done: "Cancelled",
    kind: "danger",
    consequence:
      "These jobs will not run again. The workers of running jobs are asked to stop.",
    states: UNFINISHED,
    takes: ({ state = "waiting", queue }) =>
      Boolean(queue) && UNFINISHED.includes(state),
  },
];

/** @type {Record<Schemas["SkippedReason"], string>} */
const SKIPPED = {
  duplicate: "another job has the same unique key",
  args_too_large: "its arguments are too large",
  no_match: "its state has changed",
  busy: "it was being changed; try again",
};

/** Returns the jobs that an action would change, and those that it would skip.
 * @param {Action} action @param {string[] | Schemas["JobFilter"]} jobs */
async function preview({ route }, jobs) {
  /** @type {Schemas["ChangedJobs"][]} */
  const steps = [];
  /** @type {string | null | undefined} */
  let cursor;
  if (Array.isArray(jobs)) {
    for (let start = 0; start < jobs.length; start += STEP)
      steps.push(
        await api.post(route, {
          body: { ids: jobs.slice(start, start + STEP), dry_run: true },
        }),
      );
  } else {
    do {
      steps.push(
        await api.post(route, {
          body: { filter: jobs, cursor, dry_run: true },
        }),
      );
      cursor = steps.at(-1)?.next_cursor;
    } while (cursor && steps.flatMap((step) => step.jobs).length < MAX_JOBS);
  }
  return {
    ids: steps.flatMap((step) => step.jobs),
    left: steps.flatMap((step) => step.left),
    hasMore: Boolean(cursor),
  };
}

/** Asks for a confirmation, and applies an action. Resolves to whether it is complete.
 * @param {Action} action @param {string[] | Schemas["JobFilter"]} jobs Ids, or a filter. */
export async function changeMany(action, jobs) {
  const { route, verb, done, kind, consequence } = action;
  const { ids, left, hasMore } = await preview(action, jobs);
  const skipped = left.filter(({ reason }) => reason !== "no_match");
  const unaffected = left.length - skipped.length;
  if (ids.length === 0) {
    if (skipped.length > 0) showSkipped(skipped);
    else
      toast(
        `There is nothing to ${verb.toLowerCase()} in the selection.`,
        "warn",
      );
    return false;
  }
  const isRetry = route === "/v1/jobs/retry";
  const progress = h("progress", {
    max: ids.length,
    value: 0,
    hidden: true,
    "aria-label": "Progress",
  });
  let [sent, changed] = [0, 0];
  /** After an error, submitting again continues with the next step. @param {Values} values @param {HTMLFormElement} form */
  async function submit(values, form) {
    const per_second = isRetry
      ? integerIn(values, "per_second", { min: 1, max: STEP })
      : undefined;
    progress.hidden = ids.length <= STEP;
    while (sent < ids.length && form.isConnected) {
      const body = { ids: ids.slice(sent, sent + STEP), per_second };
      /** @type {Schemas["ChangedJobs"]} */
      const step = await api.post(route, { body });
      progress.value = sent += STEP;
      changed += step.jobs.length;
      skipped.push(...step.left);
      // The server paces each request by itself, so the next one must wait for it.
      if (per_second && sent < ids.length)
        await new Promise((resolve) =>
          setTimeout(resolve, (1000 * STEP) / per_second),
        );
    }
  }
  const isComplete = await formDialog(
    {
      title: `${verb} ${plural(ids.length, "job")}?`,
      action: `${verb} ${plural(ids.length, "job")}`,
      danger: kind === "danger",
      submit,
    },
    h("p", {}, consequence),
    !Array.isArray(jobs) && describe(jobs, action),
    unaffected > 0 &&
      notice(
        "neutral",
        `This skips ${number(unaffected)} of the selected jobs, because their state does not allow it.`,
      ),
    hasMore &&
      notice(
        "warn",
        "More jobs match. These are the oldest; repeat the action for the others.",
      ),
    isRetry &&
      field(
        "Jobs per second",
        integerInput("per_second", { value: 100, required: true }),
        ids.length > STEP && "Keep this dialog open until it has finished.",
      ),
    progress,
  );
  if (changed > 0) toast(`${done} ${plural(changed, "job")}.`);
  if (isComplete && skipped.length > 0) showSkipped(skipped);
  return isComplete;
}

/** @param {Schemas["JobFilter"]} filter @param {Action} action */
function describe({ queue, kind, state, reason, concurrency_key }, { states }) {
  const isRetrying = state === "waiting" && states.includes("dead");
  return facts({
    State: isRetrying
      ? "waiting for a retry"
      : (state ?? (states.includes("dead") ? "dead" : "unfinished")),
    Queue: queue ?? "any",
    Kind: kind ?? "any",
    "Concurrency key": concurrency_key,
    Reason: reason,
  });
}

/** @param {Schemas["ChangedJobs"]["left"]} skipped */
function showSkipped(skipped) {
  const lines = skipped
    .slice(0, SHOWN_SKIPPED)
    .map(({ id, reason }) =>
      h(
        "p",
        {},
        h("a", { href: href(["jobs", id]) }, `Job ${id.slice(-8)}`),
        `: ${SKIPPED[reason]}`,
      ),
    );
  const more = skipped.length - lines.length;
  dialog(
    { title: `Skipped ${plural(skipped.length, "job")}` },
    h("div", {}, lines, more > 0 && `and ${number(more)} more`),
  );
}
