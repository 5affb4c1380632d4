// The dialog of an action on a selection: a live preview, the progress, and the rows that failed.
import { hasStatus, Problem } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { number, plural } from "../../../lib/format.js";
import { dialog, form, submitButton, valuesOf } from "../../../lib/forms.js";
import { mapParallel } from "../../../lib/parallel.js";
import { button, notice, table, toast } from "../../../lib/ui.js";
import { failureTable, reasonOf, variantName } from "./parts.js";
import { Conflict, fieldsOf, has, writeFields } from "./writes.js";

/** @typedef {Schemas["Product"]} Product */
/** @typedef {import("./actions.js").Action} Action */
/** @typedef {{ product: Product, fields: import("./writes.js").Fields }} Change */

const MAX_PREVIEW_ROWS = 100;

/** Opens the dialog. Resolves when it is closed and no write is running, to the changes that are left to do by the id of their
 * variant, or to nothing if the action has not started.
 * @param {Action} action @param {Product[]} selected @returns {Promise<Map<string, Change["fields"]> | undefined>} */
export async function bulkDialog(action, selected) {
  const products = (await action.widen?.(selected)) ?? selected;
  const preview = h("div", { class: "stack" });
  const apply = submitButton("Apply");
  /** @type {Set<Change> | undefined} The previewed changes that are not written yet. */
  let open;
  let total = 0;
  let running = Promise.resolve();

  /** @param {Values} values @returns {Change[]} */
  function plan(values) {
    const fieldsFor = action.plan(values);
    const changes = products
      .map((product) => ({ product, fields: fieldsFor(product) }))
      .filter(({ product, fields }) => !has(product, fields));
    const negative = changes.find(
      ({ fields }) => (fields.regular_price ?? 0) < 0,
    );
    if (!negative) return changes;
    const message = `is more than the price of ${negative.product.name} (${negative.product.sku})`;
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
    fill(preview, renderPreview(action, products, changes));
    fill(
      apply,
      changes?.length ? `Change ${plural(changes.length, "variant")}` : "Apply",
    );
    apply.disabled = changes?.length === 0;
  }

  /** @param {Set<Change>} changes */
  async function write(changes) {
    const progress = h("progress", {
      max: total,
      value: total - changes.size,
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
    const failures = await mapParallel([...changes], async (change) => {
      if (!element.isConnected) return [];
      const { product, fields } = change;
      try {
        await writeFields(product, fields);
        changes.delete(change);
        return [];
      } catch (error) {
        const isFinal = error instanceof Conflict || hasStatus(error, 404);
        return [{ product, reason: reasonOf(error), isFinal }];
      } finally {
        progress.value++;
      }
    });
    report(changes, failures.flat());
  }

  /** @param {Set<Change>} changes @param {(import("./parts.js").Failure & { isFinal: boolean })[]} failures */
  function report(changes, failures) {
    const done = `Changed ${number(total - changes.size)} of ${plural(total, "variant")}.`;
    if (changes.size === 0) {
      toast(`Changed ${plural(total, "variant")}`);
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
      open = new Set(plan(values));
      total = open.size;
      return (running = write(open));
    },
    [
      action.hint && h("p", { class: "muted" }, action.hint),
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
  return (
    open &&
    new Map([...open].map(({ product, fields }) => [product.id, fields]))
  );
}

/** @param {Action} action @param {Product[]} products @param {Change[] | undefined} changes Missing while the input is incomplete. */
function renderPreview({ show }, products, changes) {
  const rows = changes ?? products.map((product) => ({ product, fields: {} }));
  if (rows.length === 0)
    return notice("info", "This changes none of the selected variants.");
  /** @type {Columns<Change>} */
  const columns = [
    { title: "Product", cell: ({ product }) => variantName(product) },
    {
      title: "Now",
      kind: "number",
      cell: ({ product }) =>
        h("span", { class: "before" }, show(fieldsOf(product))),
    },
    {
      title: "After",
      kind: "number",
      cell: ({ product, fields }) =>
        changes ? show({ ...fieldsOf(product), ...fields }) : "–",
    },
  ];
  const notes = [
    rows.length > MAX_PREVIEW_ROWS &&
      `These are the first ${MAX_PREVIEW_ROWS} of ${plural(rows.length, "variant")}.`,
    rows.length < products.length &&
      `${plural(products.length - rows.length, "other variant")} will not change.`,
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
