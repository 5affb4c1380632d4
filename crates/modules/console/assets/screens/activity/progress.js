// Follows a bulk change or an undo, which runs on the server whether or not anyone watches.
import { api } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { button, notice, paged, region } from "../../lib/ui.js";
import { skipTable } from "./changes.js";

const POLL_MS = 500;

/** @param {Schemas["Action"]} action */
export const isRunning = ({ progress }) => progress?.finished === false;

/** @param {View} view @param {string} id @param {(action: Schemas["Action"]) => unknown} onFinished */
export function progressBar(view, id, onFinished) {
  let isFinished = false;
  return region(view, {
    load: (signal) => api.get("/v1/actions/{id}", { path: { id }, signal }),
    render(action) {
      isFinished = !isRunning(action);
      if (isFinished) onFinished(action);
      const { done, total } = action.progress ?? {};
      return [
        h(
          "p",
          {},
          `${number(done)} of ${number(total)} done. This continues if you close the page, and you can follow it under Activity.`,
        ),
        h("progress", { max: total, value: done, "aria-label": "Progress" }),
      ];
    },
    every: POLL_MS,
    paused: () => isFinished,
  });
}

/** Cancels an action. It says "Stop", because "Cancel" in a dialog means that nothing changes. @param {string} id */
export const stopButton = (id) =>
  button("Stop", () => api.post("/v1/actions/{id}/cancel", { path: { id } }), {
    kind: "danger",
  });

/** @param {Schemas["Action"]} action */
export const stoppedNotice = ({ progress }) =>
  progress?.canceled_by !== undefined &&
  notice(
    "warn",
    `${progress.canceled_by} stopped this after ${number(progress.done)} of ${plural(progress.total, "item")}. `,
    progress.cancel_reason && `${progress.cancel_reason} `,
    "Its changes stay until you undo them.",
  );

/** @param {View} view @param {string} id */
export const skipList = (view, id) =>
  paged(view, {
    load: (cursor, signal) =>
      api.get("/v1/actions/{id}/skipped", {
        path: { id },
        query: { cursor },
        signal,
      }),
    render: ({ items }) => skipTable(items),
  });
