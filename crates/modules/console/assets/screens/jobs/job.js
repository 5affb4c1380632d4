// A single job with its attempts, and the actions on it.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { duration, number, plural, words } from "../../lib/format.js";
import { formDialog } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import {
  badge,
  button,
  card,
  facts,
  notice,
  page,
  region,
  stateBadge,
  table,
  time,
  toast,
} from "../../lib/ui.js";

/** @typedef {Schemas["Job"]} Job */

/** @type {Record<Schemas["JobState"], Tone>} */
export const TONES = {
  waiting: "neutral",
  running: "info",
  parked: "warn",
  completed: "good",
  dead: "bad",
  cancelled: "neutral",
};

/** A job can wait for 1,000 others, but its page links to only this many. */
const MAX_AWAITED_LINKS = 10;

/** @param {string} id */
const jobLink = (id) =>
  h("a", { href: href(["jobs", id]) }, h("code", {}, id.slice(-8)));

/** Shows a job's state. A blocked job links to the first job that it waits for. @param {Job} job @returns {Child} */
export function jobState({ state, blocked, blocked_by, waiting_for }) {
  if (!blocked) return stateBadge(state, TONES);
  return [
    badge("Blocked", "warn"),
    blocked_by && [" by ", jobLink(blocked_by)],
    waiting_for.length > 1 && ` and ${number(waiting_for.length - 1)} more`,
  ];
}

/** Links to the unfinished jobs that a job runs after. @param {string[]} ids @returns {Child} */
function awaitedJobs(ids) {
  const linked = ids.slice(0, MAX_AWAITED_LINKS);
  const others = ids.length - linked.length;
  return [
    `${plural(ids.length, "job")}: `,
    linked.map((id, index) => [index > 0 && ", ", jobLink(id)]),
    others > 0 && ` and ${number(others)} more`,
  ];
}

/** @param {Job} job @param {() => unknown} changed @param {boolean} [small] */
export function actions(
  { id, kind, state, run_at, cancel_requested },
  changed,
  small,
) {
  async function retry() {
    await api.post("/v1/jobs/{id}/retry", { path: { id } });
    toast("The job is due now.");
  }
  function cancel() {
    const submit = () => api.post("/v1/jobs/{id}/cancel", { path: { id } });
    const consequence = h(
      "p",
      {},
      `This “${kind}” job will not run again. If it is running, its worker is asked to stop.`,
    );
    return formDialog(
      { title: "Cancel the job?", action: "Cancel job", danger: true, submit },
      consequence,
    );
  }
  function discard() {
    const submit = () => api.post("/v1/jobs/{id}/discard", { path: { id } });
    const consequence = h(
      "p",
      {},
      `This “${kind}” job will be cancelled, and can no longer be retried.`,
    );
    return formDialog(
      {
        title: "Discard the dead letter?",
        action: "Discard",
        danger: true,
        submit,
      },
      consequence,
    );
  }
  const isEarly = state === "waiting" && Date.parse(run_at) > Date.now();
  const isUnfinished =
    ["waiting", "running", "parked"].includes(state) && !cancel_requested;
  return [
    (state === "dead" || isEarly) &&
      button(isEarly ? "Run now" : "Retry", () => retry().then(changed), {
        small,
      }),
    state === "dead" &&
      button("Discard", () => discard().then(changed), {
        small,
        kind: "danger",
      }),
    isUnfinished &&
      button("Cancel", () => cancel().then(changed), { small, kind: "danger" }),
  ];
}

/** @type {Columns<Schemas["JobAttempt"]>} */
const ATTEMPT_COLUMNS = [
  { title: "Attempt", cell: ({ number }) => number },
  { title: "Reason", cell: ({ reason }) => stateBadge(reason, {}) },
  {
    title: "Message",
    kind: "wide",
    cell: ({ message }) => message && h("span", { class: "lines" }, message),
  },
  { title: "Worker", cell: ({ worker }) => worker },
  {
    title: "Took",
    kind: "number",
    cell: (row) =>
      duration(
        row.started_at
          ? Date.parse(row.ended_at) - Date.parse(row.started_at)
          : null,
      ),
  },
  { title: "Ended", kind: "number", cell: ({ ended_at }) => time(ended_at) },
];

/** @param {View} view @param {string} id */
export async function jobPage(view, id) {
  const load = (/** @type {AbortSignal} */ signal) =>
    api.get("/v1/jobs/{id}", { path: { id }, signal });
  const { kind } = await load(view.signal);
  /** @param {Job} job @returns {Child} */
  function render(job) {
    const details = facts({
      State: [
        jobState(job),
        job.cancel_requested && job.state === "running" && " being cancelled",
      ],
      "Waits for": job.waiting_for.length > 0 && awaitedJobs(job.waiting_for),
      "Blocked since": job.blocked_since && time(job.blocked_since),
      Queue: `${job.queue}, priority ${job.priority}`,
      "Concurrency key": job.concurrency && [
        h(
          "a",
          {
            href: href(["jobs", "all"], {
              queue: job.queue,
              concurrency_key: job.concurrency.key,
            }),
          },
          h("code", {}, job.concurrency.key),
        ),
        `, ${number(job.concurrency.max)} at a time`,
      ],
      Failures: `${job.failures} of ${job.policy.max_attempts}`,
      Progress:
        job.progress && `${job.progress.percent}% ${job.progress.message}`,
      Producer: job.producer,
      Worker: job.worker,
      Notification: job.notify && "An event when the job ends",
      Created: time(job.created_at),
      Due: job.state === "waiting" && time(job.run_at),
      Finished: job.finished_at && time(job.finished_at),
    });
    const args = card(
      { title: "Arguments" },
      h("pre", {}, JSON.stringify(job.args, null, 2)),
    );
    return [
      job.state === "dead" &&
        notice(
          "bad",
          h("strong", {}, `${words(job.reason ?? "error")}: `),
          h("span", { class: "lines" }, job.message),
        ),
      job.state === "cancelled" &&
        job.message &&
        notice(
          "info",
          h("strong", {}, "Message: "),
          h("span", { class: "lines" }, job.message),
        ),
      job.result_dropped &&
        notice(
          "warn",
          h("strong", {}, "The result was dropped: "),
          h("span", { class: "lines" }, job.message),
        ),
      h(
        "div",
        { class: "columns" },
        card(
          { title: "Details", actions: actions(job, content.refresh) },
          details,
        ),
        args,
      ),
      job.result != null &&
        card(
          { title: "Result" },
          h(
            "pre",
            { class: "job-result", tabindex: 0 },
            JSON.stringify(job.result, null, 2),
          ),
        ),
      job.attempts.length > 0 &&
        card(
          { title: "Unsuccessful attempts" },
          table(ATTEMPT_COLUMNS, job.attempts.toReversed()),
        ),
    ];
  }
  const content = region(view, { load, render, every: 2000 });
  return page(
    {
      title: kind,
      subtitle: h("code", {}, id),
      back: ["Jobs", href(["jobs", "all"])],
    },
    content,
  );
}
