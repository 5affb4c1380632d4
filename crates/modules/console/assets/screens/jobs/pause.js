// Queues, sources and webhooks are paused by their switches, such as `queue.mail`.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { formDialog } from "../../lib/forms.js";
import { announce, badge, button } from "../../lib/ui.js";

/** Returns `null` if the key may not use switches. @param {AbortSignal} signal */
export const loadSwitches = async (signal) =>
  can("ops") ? (await api.get("/v1/switches", { signal })).items : null;

/** @param {string} name @param {boolean} enabled */
async function set(name, enabled) {
  const result = await api.put("/v1/switches/{name}", {
    path: { name },
    body: { enabled },
  });
  announce(`${name} is ${enabled ? "on" : "off"}`, result);
}

/** @param {string} name */
function pause(name) {
  const consequence = h(
    "p",
    {},
    "Work in progress will finish. No server starts new work until you resume.",
  );
  return formDialog(
    {
      title: `Pause ${name.replace(".", " ")}?`,
      action: "Pause",
      submit: () => set(name, false),
    },
    consequence,
  );
}

/** Creates the last column of a table, which pauses and resumes its rows.
 * @template Row
 * @param {Schemas["Switch"][] | null} switches @param {(row: Row) => string} nameOf @param {() => unknown} changed
 * @returns {Columns<Row>[number]} */
export function pauseColumn(switches, nameOf, changed) {
  /** @param {Row} row */
  function cell(row) {
    const name = nameOf(row);
    const { enabled = true, mitigation } =
      switches?.find((item) => item.name === name) ?? {};
    if (mitigation)
      return badge(
        `${enabled ? "Resumed" : "Paused"} by ${mitigation}`,
        "warn",
      );
    if (enabled)
      return (
        switches &&
        button("Pause", () => pause(name).then(changed), {
          small: true,
          icon: "pause",
        })
      );
    return [
      badge("Paused", "warn"),
      button("Resume", () => set(name, true).then(changed), {
        small: true,
        icon: "play",
      }),
    ];
  }
  return { title: "Actions", kind: "actions", cell };
}

/** Like `pauseColumn`, but also shows the pauses that the user cannot end here.
 * @param {Schemas["PausedQueue"][]} paused @param {Schemas["Switch"][] | null} switches @param {() => unknown} changed
 * @returns {Columns<{ queue: string }>[number]} */
export function queuePauseColumn(paused, switches, changed) {
  /** @param {{ queue: string }} row */
  const nameOf = ({ queue }) => `queue.${queue}`;
  const column = pauseColumn(switches, nameOf, changed);
  /** @param {{ queue: string }} row @returns {Child} */
  function cell(row) {
    const cause = paused.find(({ queue }) => queue === row.queue)?.switch;
    if (cause === nameOf(row))
      return switches ? column.cell(row) : badge("Paused", "warn");
    return [cause && badge(`Paused by ${cause}`, "warn"), column.cell(row)];
  }
  return { ...column, cell };
}
