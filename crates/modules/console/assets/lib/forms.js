// Forms and dialogs. A control is named after the JSON Pointer of its field, such as `rate/tokens`, so errors appear next to it.
import { Problem } from "./api.js";
import { fill, h } from "./dom.js";
import { button, explain, notice, whileBusy } from "./ui.js";

/** @typedef {import("./dom.js").Attributes} Attributes */
/** @typedef {(values: Values, form: HTMLFormElement) => unknown} Submit */

let fields = 0;

/** Labels a control. @param {string} label @param {HTMLElement} control @param {Child} [hint] */
export function field(label, control, hint) {
  control.id ||= `field-${++fields}`;
  return h(
    "div",
    { class: "field" },
    h("label", { for: control.id }, label),
    control,
    hint && h("small", { class: "muted" }, hint),
  );
}

/** @param {string} name @param {Attributes} [attributes] */
export const input = (name, attributes) =>
  h("input", { name, autocomplete: "off", ...attributes });

/** Creates a control for a time in the browser's time zone. Without `max`, browsers accept years of six digits.
 * @param {string} name */
export const dateInput = (name) =>
  input(name, { type: "datetime-local", max: "2199-12-30T23:59" });

/** Converts an instant to the value of a `dateInput`. @param {string | null | undefined} at */
export function toLocal(at) {
  if (!at) return "";
  const offset = new Date(at).getTimezoneOffset() * 60_000;
  return new Date(Date.parse(at) - offset).toISOString().slice(0, 16);
}

/** @param {string} name @param {Record<string, string>} labels By value. @param {string | null} [value] @param {Attributes} [attributes] */
export function select(name, labels, value, attributes) {
  const options = Object.entries(labels).map(([key, label]) =>
    h("option", { value: key, selected: key === value }, label),
  );
  return h("select", { name, ...attributes }, options);
}

let lists = 0;

/** Creates a list of suggestions. A control refers to its `id`. @param {string[]} values */
export const suggestions = (values) =>
  h("datalist", { id: `suggestions-${++lists}` }, optionsOf(values));

/** @param {string[]} values */
export const optionsOf = (values) =>
  values.map((value) => h("option", { value }));

/** @param {Child} label @param {Attributes} attributes */
export const checkbox = (label, attributes) =>
  h(
    "label",
    { class: "check" },
    h("input", { type: "checkbox", ...attributes }),
    label,
  );

/** Creates a form. If `submit` fails, the input stays and the form shows the errors. The input counts as unsaved until `submit` succeeds
 * with a result other than `false`.
 * @param {Submit} submit @param {Child} content @param {Child} footer Contains the submit button.
 * @param {{ savesNothing?: boolean }} [options] The user can leave a form that saves nothing, such as a search, without being asked. */
export function form(submit, content, footer, { savesNothing } = {}) {
  const summary = h("div", { role: "alert" });
  const element = h(
    "form",
    { class: "stack" },
    content,
    h("footer", { class: "row" }, summary, footer),
  );
  if (!savesNothing) protectInput(element);
  async function save() {
    const values = valuesOf(element);
    const isSaved = (await submit(values, element)) !== false;
    // The user may have typed more while the request was running.
    if (isSaved && JSON.stringify(valuesOf(element)) === JSON.stringify(values))
      element.classList.remove("edited");
  }
  element.onsubmit = (event) => {
    event.preventDefault();
    fill(summary);
    clearErrors(element);
    whileBusy(event.submitter ?? element, save).catch((error) =>
      fill(summary, showErrors(element, error)),
    );
  };
  return element;
}

/** Marks a form as unsaved as soon as the user changes it. @param {HTMLFormElement} form */
export const protectInput = (form) =>
  form.addEventListener("input", () => form.classList.add("edited"));

/** Tells whether rendering the view again would lose what the user has typed. */
export const hasInput = () => document.querySelector("form.edited") !== null;

/** Tells whether the forms in an element may be removed. If one has unsaved input, the user decides. @param {ParentNode} [within] */
export function mayDiscard(within = document) {
  const edited = within.querySelectorAll("form.edited");
  if (edited.length > 0 && !confirm("Discard your unsaved changes?"))
    return false;
  for (const form of edited) form.classList.remove("edited");
  return true;
}

/** Returns the text of each control by its name. @param {HTMLFormElement} form */
export const valuesOf = (form) =>
  /** @type {Values} */ (Object.fromEntries(new FormData(form)));

/** Shows the names that the server has put between backticks as code. @param {string} message */
export const withCode = (message) =>
  message
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 ? h("code", {}, part) : part));

/** Creates an error that a form shows next to a control. @param {string} name @param {string} message */
export const invalid = (name, message) =>
  new Problem(422, { errors: [{ pointer: `/${name}`, message }] });

/** @param {HTMLElement} element */
export function clearErrors(element) {
  for (const message of element.querySelectorAll(".field-error"))
    message.remove();
  for (const control of element.querySelectorAll("[aria-invalid]"))
    control.ariaInvalid = null;
}

/** Puts each error next to its control, and returns a summary with the others. @param {HTMLFormElement} form @param {unknown} error */
function showErrors(form, error) {
  const errors = error instanceof Problem ? error.errors : [];
  const others = [];
  for (const { pointer, message } of errors) {
    const control = [...form.elements].find((control) =>
      `${pointer}/`.startsWith(`/${control.getAttribute("name")}/`),
    );
    const container = control?.closest(".field");
    if (control) control.ariaInvalid = "true";
    control?.closest(".card.folded")?.classList.remove("folded");
    if (container)
      container.append(h("small", { class: "field-error" }, withCode(message)));
    else others.push(h("p", {}, `${pointer.slice(1)}: ${message}`));
  }
  /** @type {HTMLElement | null} */ (
    form.querySelector("[aria-invalid]")
  )?.focus();
  return notice(
    "bad",
    errors.length > 0 ? "Some fields are not valid." : explain(error),
    others,
  );
}

/** @param {string} label @param {"primary" | "danger"} [kind] */
export const submitButton = (label, kind = "primary") =>
  h("button", { class: `button ${kind}` }, label);

/** Opens a modal dialog. Escape, its close button and leaving the view close it, unless the user keeps unsaved input.
 * @param {{ title: string, wide?: boolean }} options @param {Child[]} content */
export function dialog({ title, wide }, ...content) {
  const element = h("dialog", { class: wide && "wide", "aria-label": title });
  // A browser does not always let a page prevent Escape, so the dialog opens again instead. Later listeners see only a final close.
  element.onclose = (event) => {
    if (element.returnValue || mayDiscard(element)) return element.remove();
    event.stopImmediatePropagation();
    element.showModal();
  };
  const close = button("Close", () => element.close(), {
    kind: "quiet",
    icon: "close",
    iconOnly: true,
    small: true,
  });
  // The close button comes last, so that the first field gets the focus.
  document.body.append(
    fill(
      element,
      h("h2", {}, title),
      h("div", { class: "stack" }, content),
      close,
    ),
  );
  element.showModal();
  return element;
}

/** Opens a form in a dialog; without fields, it asks for a confirmation. Resolves to whether `submit` has succeeded.
 * @param {{ title: string, action: string, dismiss?: string, danger?: boolean, wide?: boolean, submit: Submit }} options
 * @param {Child[]} content
 * @returns {Promise<boolean>} */
export function formDialog(
  { title, action, dismiss = "Cancel", danger, wide, submit },
  ...content
) {
  /** @param {Parameters<Submit>} input */
  async function submitAndClose(...input) {
    await submit(...input);
    element.close("submitted");
  }
  const footer = [
    button(dismiss, () => element.close()),
    submitButton(action, danger ? "danger" : "primary"),
  ];
  const element = dialog(
    { title, wide },
    form(submitAndClose, content, footer),
  );
  return new Promise((resolve) =>
    element.addEventListener("close", () =>
      resolve(element.returnValue === "submitted"),
    ),
  );
}
