// The dialog of an action on a selection: a live preview, the progress, and the rows that failed.
import { hasStatus, Problem } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { number, plural } from "../../../lib/format.js";
import { dialog, form, submitButton, valuesOf } from "../../../lib/forms.js";
import { mapParallel } from "../../../lib/parallel.js";
import { button, notice, table, toast } from "../../../lib/ui.js";
import { failureTable, nameOf, reasonOf } from "./parts.js";
import { byProduct, Conflict, has, writeChanges } from "./writes.js";

/** @typedef {import("./actions.js").Action} Action */
/** @typedef {import("./writes.js").Change} Change */

const MAX_PREVIEW_ROWS = 100;

/** Opens the dialog. Resolves when it is closed and no write is running, to the changes that are left to do by the id of their
 * product, or to nothing if the action has not started.
 * @param {Action} action @param {import("../product.js").Item[]} products @returns {Promise<Map<string, Change[]> | undefined>} */
export async function bulkDialog(action, products) {
  const { noun, remove } = action;
  const verb = remove ? "Delete" : "Change";
  /** @type {Change[]} */
  const subjects = products.flatMap((product) =>
    noun === "product"
      ? [{ product, fields: {} }]
      : (product.variants ?? []).map((variant) => ({
          product,
          variant,
          fields: {},
        })),
  );
  const preview = h("div", { class: "stack" });
  const apply = submitButton("Apply", remove ? "danger" : "primary");
  /** @type {Map<string, Change[]> | undefined} The previewed changes that are not written yet. */
  let open;
  let total = 0;
  let running = Promise.resolve();
  const countDone = () => total - [...(open?.values() ?? [])].flat().length;

  /** @param {Values} values @returns {Change[]} */
  function plan(values) {
    const fieldsFor = action.plan(values);
    const changes = subjects
      .map((subject) => ({ ...subject, fields: fieldsFor(targetOf(subject)) }))
      .filter((change) => !has(targetOf(change), change.fields));
    const negative = changes.find(({ fields }) => fields.regular_price < 0);
    if (!negative) return changes;
    const message = `is more than the price of ${negative.product.name} (${negative.variant?.sku})`;
    throw new Problem(422, { errors: [{ pointer: "/value", message }] });
  }

  function showPreview() {
    /** @type {Change[] | undefined} */
    let changes;
    try {
      if (settings.checkValidity()) changes = plan(valuesOf(settings));
    } catch (error) {
      // The form explains invalid input when it is submitted, not while it is typed.
      if (!(error instanceof Problem)) throw error;
    }
    fill(preview, renderPreview(action, subjects, changes));
    fill(
      apply,
      changes?.length ? `${verb} ${plural(changes.length, noun)}` : "Apply",
    );
    apply.disabled = changes?.length === 0;
  }

  /** @param {Map<string, Change[]>} changes */
  async function write(changes) {
    const progress = h("progress", {
      max: total,
      value: countDone(),
      "aria-label": "Progress",
    });
    // An edited form makes the console ask before it closes the dialog.
    fill(
      content,
      h(
        "form",
        { class: "stack edited" },
        h("p", {}, "Saving. Closing this dialog stops it."),
        progress,
      ),
    );
    const failures = await mapParallel([...changes.values()], async (own) => {
      if (!element.isConnected) return [];
      try {
        await (remove ? remove(own[0].product) : writeChanges(own));
        changes.delete(own[0].product.id);
        return [];
      } catch (error) {
        const isFinal = hasStatus(error, 412) || hasStatus(error, 404);
        const subject = error instanceof Conflict ? error.change : own[0];
        return [{ ...subject, reason: reasonOf(error), isFinal }];
      } finally {
        progress.value += own.length;
      }
    });
    report(changes, failures.flat());
  }

  /** @param {Map<string, Change[]>} changes @param {(import("./parts.js").Failure & { isFinal: boolean })[]} failures */
  function report(changes, failures) {
    const done = `${verb}d ${number(countDone())} of ${plural(total, noun)}.`;
    if (changes.size === 0) {
      toast(`${verb}d ${plural(total, noun)}`);
      return element.close("submitted");
    }
    if (!element.isConnected) return toast(`Stopped. ${done}`, "warn");
    const close = button("Done", () => element.close());
    const retry = button("Try again", () => (running = write(changes)), {
      kind: "primary",
      icon: "retry",
    });
    fill(
      content,
      h(
        "div",
        { role: "alert" },
        notice("warn", `${done} The others stay selected.`),
      ),
      failureTable(failures),
      h(
        "footer",
        { class: "row end" },
        close,
        failures.some((it) => !it.isFinal) && retry,
      ),
    );
    close.focus();
  }

  const settings = form(
    (values) => {
      const changes = plan(values);
      open = byProduct(changes);
      total = changes.length;
      return (running = write(open));
    },
    [
      h("p", { class: "muted" }, action.hint),
      action.controls?.(products),
      preview,
    ],
    [button("Cancel", () => element.close()), apply],
    { savesNothing: true },
  );
  settings.addEventListener("input", showPreview);
  showPreview();
  const content = h("div", { class: "stack" }, settings);
  const element = dialog({ title: action.title, wide: true }, content);
  element.classList.add("anchored");
  await new Promise((resolve) => element.addEventListener("close", resolve));
  await running;
  return open;
}

/** @param {Change} change */
const targetOf = ({ product, variant }) => variant ?? product;

/** @param {Action} action @param {Change[]} subjects @param {Change[] | undefined} changes Missing while the input is incomplete. */
function renderPreview({ show, noun }, subjects, changes) {
  const rows = changes ?? subjects;
  if (rows.length === 0)
    return notice("info", "This changes none of the selected products.");
  /** @type {Columns<Change>} */
  const columns = [
    { title: "Product", cell: nameOf },
    {
      title: "Now",
      kind: "number",
      cell: (row) => h("span", { class: "before" }, show(targetOf(row))),
    },
    {
      title: "After",
      kind: "number",
      cell: (row) =>
        changes ? show({ ...targetOf(row), ...row.fields }) : "–",
    },
  ];
  const notes = [
    rows.length > MAX_PREVIEW_ROWS &&
      `These are the first ${MAX_PREVIEW_ROWS} of ${plural(rows.length, noun)}.`,
    rows.length < subjects.length &&
      `${plural(subjects.length - rows.length, `other ${noun}`)} will not change.`,
  ].filter(Boolean);
  return [
    h(
      "div",
      { class: "scrolling" },
      table(columns, rows.slice(0, MAX_PREVIEW_ROWS)),
    ),
    notes.length > 0 && h("p", { class: "muted" }, notes.join(" ")),
  ];
}
