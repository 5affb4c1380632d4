// The dialog of a bulk change or an undo: the server's preview, the progress, and what was skipped.
import { api, Problem } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import {
  checkbox,
  dialog,
  form,
  submitButton,
  valuesOf,
} from "../../lib/forms.js";
import { View } from "../../lib/router.js";
import { button, loading, notice, toast } from "../../lib/ui.js";
import { reasonOf } from "../catalog/list/parts.js";
import { changeTable, skipTable } from "./changes.js";
import {
  progressBar,
  skipList,
  stopButton,
  stoppedNotice,
} from "./progress.js";

/** @typedef {Schemas["ActionPreview"]} Preview */
/** @typedef {import("../categories/model.js").Tree} Tree */
/**
 * @typedef {object} Task
 * @property {string} title
 * @property {string} hint
 * @property {(view: View) => Child} [controls]
 * @property {(values: Values) => Schemas["BulkOperation"]} operation Throws a `Problem` for invalid values.
 * @property {(preview: Preview) => string} label For the button that starts it, such as "Change 12 variants".
 * @property {boolean} [danger]
 */

const TYPING_PAUSE_MS = 300;
/** A preview lists at most this many fields. */
const SAMPLE_SIZE = 100;

/** Opens the dialog, and resolves when it is closed. `finished` is missing if the user has not waited for the end.
 * @param {Task} task @param {string[] | undefined} productIds @param {Tree} tree
 * @returns {Promise<{ mayHaveStarted: boolean, finished?: Schemas["Action"] }>} */
export async function actionDialog(task, productIds, tree) {
  const lifetime = new AbortController();
  const view = new View(lifetime.signal, () => {});
  /** @type {Schemas["ActionInput"] | undefined} The request whose preview is on the screen. No other is ever started. */
  let previewed;
  /** @type {Schemas["Action"] | undefined} */
  let finished;
  let mayHaveStarted = false;
  let timer = 0;

  const controls = h("fieldset", { class: "stack" }, task.controls?.(view));
  const outlet = h("div", { class: "stack" });
  const apply = submitButton("Preview", task.danger ? "danger" : "primary");
  const cancel = button("Cancel", () => element.close());
  const settings = form(
    submit,
    [
      h("p", { class: "muted" }, task.hint),
      controls.hasChildNodes() && controls,
      outlet,
    ],
    [cancel, apply],
    { savesNothing: true },
  );
  const content = h("div", { class: "stack" }, settings);
  const element = dialog({ title: task.title, wide: true }, content);
  element.classList.add("anchored", "changes");

  /** Cancels the preview when the values change. */
  let request = new AbortController();
  function dropPreview() {
    request.abort();
    clearTimeout(timer);
    previewed = undefined;
    fill(outlet);
    fill(apply, "Preview").disabled = false;
  }

  /** @param {Values} values */
  async function showPreview(values) {
    dropPreview();
    const body = { operation: task.operation(values), product_ids: productIds };
    const { signal } = (request = new AbortController());
    fill(outlet, loading());
    try {
      const preview = await api.post("/v1/actions/preview", { body, signal });
      signal.throwIfAborted();
      previewed = { ...body, unchanged_since: preview.previewed_at };
      fill(outlet, renderPreview(preview, body.operation, tree));
      const isPartial = preview.checked < preview.total;
      fill(
        apply,
        isPartial
          ? `Apply to all ${number(preview.total)}`
          : task.label(preview),
      );
      apply.disabled = preview.changed === 0 && !isPartial;
    } catch (error) {
      if (!signal.aborted) fill(outlet, notice("bad", reasonOf(error)));
    }
  }

  async function previewIfComplete() {
    try {
      if (settings.checkValidity()) await showPreview(valuesOf(settings));
    } catch (error) {
      // The form explains invalid input when it is submitted, not while it is typed.
      if (!(error instanceof Problem)) throw error;
    }
  }

  /** @param {Values} values */
  async function submit(values) {
    if (!previewed) return showPreview(values);
    const isRetry = mayHaveStarted;
    // Until the outcome is known, only the same request can be sent, so that a price cannot be raised twice.
    controls.disabled = mayHaveStarted = true;
    try {
      const { id } = await api.post("/v1/actions", {
        body: previewed,
        onceFor: previewed,
      });
      const close = button("Continue working", () => element.close());
      fill(
        content,
        progressBar(view, id, report),
        h("footer", { class: "row end" }, stopButton(id), close),
      );
      close.focus();
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      const isRefused =
        error.status >= 400 && error.status < 500 && error.status !== 408;
      if (isRefused && !isRetry) controls.disabled = mayHaveStarted = false;
      else fill(apply, "Try again");
      throw error;
    }
  }

  /** @param {Schemas["Action"]} action */
  function report(action) {
    finished = action;
    const skipped = action.progress?.skipped ?? 0;
    const stopped = stoppedNotice(action);
    if (!skipped && !stopped) {
      toast("Finished. You can undo this under Activity.");
      return element.close("submitted");
    }
    const close = button("Done", () => element.close());
    fill(
      content,
      h(
        "div",
        { role: "alert" },
        stopped ||
          notice(
            "warn",
            `Finished, but changes to ${plural(skipped, "item")} were skipped.`,
          ),
      ),
      skipped > 0 &&
        h("div", { class: "scrolling" }, skipList(view, action.id)),
      h("footer", { class: "row end" }, close),
    );
    close.focus();
  }

  controls.oninput = () => {
    dropPreview();
    timer = setTimeout(previewIfComplete, TYPING_PAUSE_MS);
  };
  previewIfComplete();
  await new Promise((resolve) => element.addEventListener("close", resolve));
  dropPreview();
  lifetime.abort();
  if (mayHaveStarted && !finished)
    toast(
      "Closing does not stop a change. Check its result under Activity.",
      "warn",
    );
  return { mayHaveStarted, finished };
}

/** Names the variants that the start or end of a sale does not reach.
 * @param {Record<string, number>} counts By market. @param {Schemas["BulkOperation"]} operation */
function missedNotice(counts, { type, market }) {
  const missed = Object.entries(counts).map(
    ([key, count]) => `${plural(count, "variant")} in market ${key}`,
  );
  return (
    missed.length > 0 &&
    notice(
      "info",
      `This does not reach ${missed.join(", ")}. `,
      !market && "To include them, repeat it with their market selected.",
      market && type === "end_sale" && "They still get your shop’s sale.",
    )
  );
}

/** @param {Preview} preview @param {Schemas["BulkOperation"]} operation @param {Tree} tree */
function renderPreview(
  {
    total,
    checked,
    changed,
    skipped,
    changes,
    skips,
    warnings,
    missed_by_market,
  },
  operation,
  tree,
) {
  const isPartial = checked < total;
  const notes = [
    changed === 0 && !isPartial && "This changes nothing.",
    changed > 0 && `This changes ${plural(changed, "item")}.`,
    (changes.length < changed ||
      changes.flatMap(({ fields, stock = [] }) => [...fields, ...stock])
        .length >= SAMPLE_SIZE) &&
      "The preview shows only the first changes.",
    skipped > 0 && `Changes to ${plural(skipped, "item")} will be skipped.`,
  ].filter(Boolean);
  const cautions = warnings.map(({ message, count, example }) => [
    h("strong", {}, message),
    ` This affects ${plural(count, "variant")}, such as ${example}.`,
  ]);
  if (isPartial)
    cautions.push([
      `Only ${number(checked)} of ${plural(total, "item")} could be checked in time. The others will change too.`,
    ]);
  return [
    missedNotice(missed_by_market ?? {}, operation),
    cautions.length > 0 && [
      h(
        "div",
        { class: "stack", role: "alert" },
        cautions.map((caution) => notice("warn", h("p", {}, caution))),
      ),
      checkbox("I have checked this, and want to continue", { required: true }),
    ],
    h(
      "div",
      { class: "stack scrolling" },
      skipTable(skips),
      changeTable(changes, tree),
    ),
    notes.length > 0 && h("p", { class: "muted" }, notes.join(" ")),
  ];
}
