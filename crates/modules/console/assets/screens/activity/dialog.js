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
import { button, loading, notice, region, toast } from "../../lib/ui.js";
import { reasonOf } from "../catalog/list/parts.js";
import { skipTable } from "./changes.js";
import { LeftOut, productList } from "./products.js";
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
 * @property {(view: View, leftOut: LeftOut) => Child} [controls]
 * @property {(values: Values) => Schemas["BulkOperation"]} operation Throws a `Problem` for invalid values.
 * @property {(preview: Preview) => string} label For the button that starts it, such as "Change 12 variants".
 * @property {boolean} [danger]
 */

const TYPING_PAUSE_MS = 300;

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

  const leftOut = new LeftOut();
  const controls = h(
    "fieldset",
    { class: "stack" },
    task.controls?.(view, leftOut),
  );
  const outlet = h("fieldset", { class: "stack" });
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
      const shown = new View(signal, () => {});
      const ids = productIds ?? preview.product_ids ?? [];
      const raised = preview.raised_product_ids ?? [];
      leftOut.propose(raised);
      // A request names the products that it includes, so all of them must be known.
      const canLeaveOut =
        ids.length === preview.total && (ids.length > 1 || raised.length > 0);
      // Without its checkbox, a product could not be included again.
      if (!canLeaveOut) leftOut.ids.clear();
      fill(
        outlet,
        raised.length > 0 && raisedNotice(raised.length),
        summary(shown, body, preview, ids),
        ids.length > 0 &&
          productList(shown, ids, {
            operation: body.operation,
            known: preview.products,
            leftOut: canLeaveOut ? leftOut : undefined,
            tree,
          }),
      );
    } catch (error) {
      if (!signal.aborted) fill(outlet, notice("bad", reasonOf(error)));
    }
  }

  /** Shows the totals and the warnings without the products that are left out, and enables the button.
   * @param {View} shown @param {Schemas["ActionInput"]} all The request for all `ids`. @param {Preview} whole Its preview.
   * @param {string[]} ids */
  function summary(shown, all, whole, ids) {
    const element = region(shown, {
      async load(signal) {
        previewed = undefined;
        if (leftOut.ids.size === 0) return { body: all, preview: whole };
        apply.disabled = true;
        const product_ids = ids.filter((id) => !leftOut.ids.has(id));
        if (product_ids.length === 0) return undefined;
        await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
        const body = { ...all, product_ids };
        const preview = await api.post("/v1/actions/preview", { body, signal });
        return { body, preview };
      },
      render(included) {
        if (!included) {
          fill(apply, task.title);
          return h("p", { class: "muted" }, "You have left out all products.");
        }
        const { body, preview } = included;
        // The rows on the screen can be as old as the first preview.
        previewed = { ...body, unchanged_since: whole.previewed_at };
        // Only a user who has seen a price rise and included it can confirm that.
        if (!preview.raised_product_ids)
          previewed.operation = { ...body.operation, force: undefined };
        const isPartial = preview.checked < preview.total;
        fill(
          apply,
          isPartial
            ? `Apply to all ${number(preview.total)}`
            : task.label(preview),
        );
        apply.disabled = preview.changed === 0 && !isPartial;
        return renderSummary(preview, body.operation, leftOut.ids.size);
      },
    });
    leftOut.addEventListener("change", element.refresh, {
      signal: shown.signal,
    });
    return element;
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
    controls.disabled = outlet.disabled = mayHaveStarted = true;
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
      if (error.kind === "stock-choice-required")
        error.message =
          "This has also changed the stock in the meantime. Cancel, and undo it again to decide on that.";
      const isRefused =
        error.status >= 400 && error.status < 500 && error.status !== 408;
      if (isRefused && !isRetry)
        controls.disabled = outlet.disabled = mayHaveStarted = false;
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

/** @param {number} count */
const raisedNotice = (count) =>
  notice(
    "warn",
    `Customers would pay more at once for ${plural(count, "product")}, because this sale replaces a running one. `,
    "Such products are left out, unless you tick them below.",
  );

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

/** @param {Preview} preview @param {Schemas["BulkOperation"]} operation @param {number} leftOut */
function renderSummary(
  {
    total,
    checked,
    changed,
    skipped,
    products,
    skips,
    warnings,
    missed_by_market,
  },
  operation,
  leftOut,
) {
  const isPartial = checked < total;
  const notes = [
    changed === 0 && !isPartial && "This changes nothing.",
    changed > 0 && `This changes ${plural(changed, "item")}.`,
    leftOut > 0 && `You have left out ${number(leftOut)}.`,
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
    notes.length > 0 && h("p", { class: "muted" }, notes.join(" ")),
    // A list of several pages would hide them.
    skipped > 0 &&
      products.length < checked &&
      h(
        "details",
        { class: "scrolling" },
        h("summary", {}, "Show the first skipped changes"),
        skipTable(skips),
      ),
  ];
}
