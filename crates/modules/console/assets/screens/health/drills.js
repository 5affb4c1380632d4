// Traffic and faults of the demo.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { checkbox, formDialog } from "../../lib/forms.js";
import { badge, button, region, time, toast } from "../../lib/ui.js";
import { nameOf } from "../incidents/finding.js";

/** @type {Record<Exclude<Schemas["DrillFault"], "no-fault">, string>} */
const FAULTS = {
  "slow-statement":
    "The SQL statement that lists products takes 300 ms longer.",
  "lock-pile-up": "A transaction keeps locking the stock of four products.",
  "hot-sku": "600 buyers reserve the same SKU.",
  "queue-backlog": "Jobs arrive faster than the worker finishes them.",
  "greedy-client": "One API key sends 600 concurrent product lookups.",
};

/** Starts the traffic again, with a fault that replaces the current one. @param {Schemas["DrillFault"]} fault */
export const startDrill = (fault) => api.put("/v1/drill", { body: { fault } });

/** Shows the running drill, with the buttons that start another. @param {View} view */
export function drillControls(view) {
  const state = region(view, {
    load: (signal) => api.get("/v1/drill", { signal }),
    render,
    every: 2000,
  });
  /** @param {Result<"get", "/v1/drill">} drill */
  function render({ fault, started_at, fault_starts_at }) {
    if (!started_at)
      return h("div", { class: "row" }, button("Start traffic", startTraffic));
    if (fault === "no-fault")
      return h("div", { class: "row" }, badge("Traffic is running", "good"));
    return h(
      "div",
      { class: "row" },
      badge([`${nameOf(fault)}: `, time(fault_starts_at)], "warn"),
      button("Remove fault", startTraffic),
    );
  }
  async function startTraffic() {
    await startDrill("no-fault");
    toast("The demo sends 100 ordinary requests per second.");
    await state.refresh();
  }
  return [
    state,
    button("Run a drill", async () => (await chooseDrill()) && state.refresh()),
  ];
}

function chooseDrill() {
  const choices = Object.entries(FAULTS).map(([value, text], index) => {
    const label = h(
      "span",
      {},
      h("strong", {}, nameOf(value)),
      h("small", { class: "muted" }, text),
    );
    return checkbox(label, {
      type: "radio",
      name: "fault",
      value,
      checked: index === 0,
    });
  });
  return formDialog(
    {
      title: "Run a drill",
      action: "Start drill",
      submit: ({ fault }) =>
        startDrill(/** @type {Schemas["DrillFault"]} */ (fault)),
    },
    h(
      "p",
      { class: "muted" },
      "The fault starts once there have been 40 seconds of ordinary traffic, and lasts five minutes.",
    ),
    h("fieldset", { class: "choices", "aria-label": "Fault" }, choices),
  );
}
