// The guided incident of the demo. Its progress is derived from the server, so it survives a reload and a visit to another screen.
import { api, hasStatus } from "../../lib/api.js";
import { h, icon } from "../../lib/dom.js";
import { href } from "../../lib/router.js";
import {
  button,
  card,
  linkButton,
  notice,
  region,
  time,
} from "../../lib/ui.js";
import { causeOf, isUnresolved } from "../incidents/finding.js";
import {
  applySuggestion,
  effectOf,
  endMitigation,
  findMitigation,
} from "../incidents/mitigation.js";
import { startDrill } from "./drills.js";

/** @typedef {{ startedAt: string, faultAt: string, incident?: string }} Story What this tab remembers. */
/** @typedef {NonNullable<Awaited<ReturnType<typeof advance>>>} Progress */

const STORAGE = "stanchion.story";
const FAULT = "slow-statement";
/** The fault lasts five minutes, but an incident that is not detected by this time will not come. */
const DETECTION_MS = 120_000;
/** Two minutes after the fault's end, only another load can keep the checks failing. */
const RECOVERY_MS = 420_000;
const STEPS = [
  { title: "Traffic starts", text: "Shoppers send 100 requests per second." },
  {
    title: "A fault strikes",
    text: "One SQL statement takes 300\u00a0ms longer.",
  },
  {
    title: "The cause is named",
    text: "The server notices the slowdown and investigates.",
  },
  { title: "You mitigate", text: "A dry run shows the effect first." },
  { title: "Recovery is verified", text: "The fault and the mitigation end." },
];

/** @returns {Story | null} */
const recall = () => JSON.parse(sessionStorage.getItem(STORAGE) ?? "null");
/** @param {Story | null} story */
const remember = (story) =>
  sessionStorage.setItem(STORAGE, JSON.stringify(story));

/** Tells whether the story of this tab is about an incident. @param {string} id */
export const isStoryOf = (id) => recall()?.incident === id;

/** Shows the steps of the story, and moves it forward while it is visible. @param {View} view */
export function story(view) {
  const element = region(view, { load: advance, render, every: 1000 });
  /** @param {string} label @param {() => unknown} action @param {Parameters<typeof button>[2]} [options] */
  const act = (label, action, options) =>
    button(
      label,
      () => Promise.resolve(action()).then(element.refresh),
      options,
    );

  /** @param {Progress | null} progress @returns {Child} */
  function render(progress) {
    const { incident, mitigation, step = -1, obstacle } = progress ?? {};
    const isOver = step === STEPS.length;
    const mustApply = step === 3 && !mitigation && incident?.suggestion;
    const actions = [
      progress &&
        act(isOver || obstacle ? "Close" : "Stop", () => stop(progress), {
          kind: "quiet",
        }),
      incident &&
        view.screen === "health" &&
        linkButton("Open the report", href(["incidents", incident.id])),
      (!progress || obstacle) &&
        act(progress ? "Start again" : "Start the tour", start, {
          kind: "primary",
          icon: "play",
        }),
      mustApply &&
        view.screen === "health" &&
        act("Apply the mitigation", () => applySuggestion(mustApply), {
          kind: "primary",
        }),
    ];
    const subtitle =
      "A two-minute tour. The traffic and the fault are generated; the investigation is real.";
    const header = {
      title: "Watch the server handle an incident",
      subtitle,
      actions,
    };
    return h(
      "div",
      { class: "story" },
      card(
        header,
        stepper(progress),
        obstacle && h("div", { role: "alert" }, notice("warn", obstacle)),
      ),
    );
  }
  return element;
}

async function start() {
  const { items } = await api.get("/v1/mitigations");
  // The mitigation of an earlier tour would hide the fault.
  if (items.some(({ name }) => name === FAULT)) await endMitigation(FAULT);
  await startDrill(FAULT);
  const drill = await api.get("/v1/drill");
  remember({
    startedAt: drill.started_at ?? "",
    faultAt: drill.fault_starts_at ?? "",
  });
}

/** @param {Progress} progress */
async function stop({ hasFault, mitigation }) {
  if (hasFault) await startDrill("no-fault");
  if (mitigation) await endMitigation(mitigation.name);
  remember(null);
}

/** Finds the current step. Once the mitigation is shown to work, it plays the engineer who fixes the cause. @param {AbortSignal} signal */
async function advance(signal) {
  const story = recall();
  if (!story) return null;
  const drill = await api.get("/v1/drill", { signal });
  const hasFault =
    drill.fault === FAULT && drill.started_at === story.startedAt;
  const incident = await findIncident(story, signal);
  const mitigation =
    incident?.suggestion && (await findMitigation(incident.suggestion, signal));
  if (incident?.status === "mitigated") {
    if (hasFault) await startDrill("no-fault");
    if (mitigation) await endMitigation(mitigation.name);
  }
  const sinceFault = Date.now() - Date.parse(story.faultAt);
  const step = incident
    ? { open: 3, unverified: 4, mitigated: 4, recovered: 5 }[incident.status]
    : sinceFault < 0
      ? 1
      : 2;
  const obstacle =
    (incident?.status === "unverified" &&
      "The observation ended before the recovery was verified.") ||
    (incident &&
      step < STEPS.length &&
      sinceFault > RECOVERY_MS &&
      notRecovered(incident)) ||
    (!incident &&
      !hasFault &&
      "The drill has ended, or another one has replaced it.") ||
    (!incident &&
      sinceFault > DETECTION_MS &&
      "No slowdown was detected. An earlier incident or a busy machine can disturb the baseline.");
  return { story, step, obstacle, hasFault, incident, mitigation };
}

/** @param {Schemas["Incident"]} incident */
function notRecovered({ checks }) {
  const failed = checks.find(({ passed }) => !passed);
  return `The fault has ended, but the recovery is not verified yet, perhaps because this machine is busier than before. ${failed?.text ?? ""}`;
}

/** Returns the incident that began with the fault, preferring one that names it. @param {Story} story @param {AbortSignal} signal */
async function findIncident(story, signal) {
  if (!story.incident) {
    const { items } = await api.get("/v1/incidents", {
      query: { limit: 8 },
      signal,
    });
    const recent = items.filter(
      (item) =>
        isUnresolved(item) &&
        item.onset >= story.startedAt &&
        item.cause?.kind === FAULT,
    );
    story.incident = (
      recent[0] ??
      items.findLast(
        ({ onset }) => Date.parse(onset) >= Date.parse(story.faultAt) - 10_000,
      )
    )?.id;
    signal.throwIfAborted();
    if (!story.incident || recall()?.startedAt !== story.startedAt)
      return undefined;
    remember(story);
  }
  const request = api.get("/v1/incidents/{id}", {
    path: { id: story.incident },
    signal,
  });
  return request.catch((error) =>
    hasStatus(error, 404) ? undefined : Promise.reject(error),
  );
}

/** Returns the text of each step that has more to say than its description. @param {Progress} progress @returns {Child[]} */
function narrate({ story, step, incident, mitigation }) {
  const { cause, suggestion, checks = [] } = incident ?? {};
  const passed = `${checks.filter((check) => check.passed).length} of ${checks.length} checks pass.`;
  const advice = suggestion
    ? `It is your turn. The server suggests “${effectOf(suggestion)}”.`
    : "No mitigation fits this cause. The fault ends after five minutes.";
  return [
    null,
    step === 1 && [
      "The server is learning its normal latency. The fault starts ",
      time(story.faultAt),
      ".",
    ],
    step === 2
      ? "Detection takes about 25 seconds. Watch the charts."
      : cause &&
        `${causeOf(cause)}, with ${cause.confidence_level} confidence.`,
    step === 3 &&
      (mitigation
        ? `Applied. The server watches its effect: ${passed}`
        : advice),
    step === 4
      ? `Fault and mitigation have ended. ${passed}`
      : step === 5 && "The latency is normal without a mitigation.",
  ];
}

/** @param {Progress | null} progress */
function stepper(progress) {
  const [texts, current] = progress
    ? [narrate(progress), progress.step]
    : [[], -1];
  const items = STEPS.map(({ title, text }, index) =>
    h(
      "li",
      {
        class: index < current && "done",
        "aria-current": index === current && !progress?.obstacle && "step",
      },
      h(
        "span",
        { class: "marker" },
        index < current
          ? [icon("check"), h("span", { class: "visually-hidden" }, "Done:")]
          : index + 1,
      ),
      h("div", {}, h("strong", {}, title), h("p", {}, texts[index] || text)),
    ),
  );
  return h("ol", { class: "steps" }, items);
}
