// A field that finds products. A barcode scanner is a keyboard that types the code and Enter, often before the last lookup has ended.
import { api } from "../../lib/api.js";
import { fill, h, icon } from "../../lib/dom.js";
import { field, input } from "../../lib/forms.js";
import { button, explain } from "../../lib/ui.js";
import { findUnlisted, item } from "./parts.js";

const TYPING_PAUSE_MS = 250;
/** A scanner never pauses this long within a code. */
const SCAN_PAUSE_MS = 150;
const CHOICES = 8;

/** @param {View} view
 * @param {(stock: Schemas["Stock"]) => string | false} onFound Returns the reason if the product cannot be used.
 * @param {() => void} onChange @param {string} [label] */
export function scanner(view, onFound, onChange, label = "Add a product") {
  const control = input("", {
    type: "search",
    placeholder: "Scan, or type a name or SKU",
    maxlength: 200,
    enterkeyhint: "enter",
    autocapitalize: "off",
    spellcheck: "false",
  });
  const suggestions = h("div", { class: "stock-choices" });
  /** Scans that have added nothing. They stay, because the person may not look at the screen after each one. */
  const misses = h("div", { class: "stack stock-misses", role: "alert" });
  let queue = Promise.resolve();
  let waiting = 0;
  let typing = 0;

  /** @param {Query} query */
  const find = async (query) =>
    (
      await api.get("/v1/stock", {
        query: { ...query, sort: "product", limit: CHOICES },
        signal: view.signal,
      })
    ).items;

  /** @param {Schemas["Stock"]} stock */
  function use(stock) {
    const reason = onFound(stock);
    if (reason) miss(reason);
  }

  /** @param {Schemas["Stock"][]} found @param {() => void} onChosen */
  const choices = (found, onChosen) =>
    found.map((stock) => {
      const onclick = () => {
        onChosen();
        use(stock);
        control.focus();
      };
      return h("button", { type: "button", onclick }, item(stock));
    });

  /** @param {string} message @param {{ found?: Schemas["Stock"][], retry?: () => void }} [options] */
  function miss(message, { found = [], retry } = {}) {
    function dismiss() {
      element.remove();
      control.focus();
      onChange();
    }
    const again = () => {
      dismiss();
      retry?.();
    };
    const element = h(
      "div",
      { class: "notice warn" },
      h(
        "div",
        { class: "row" },
        h("span", { class: "grow" }, message),
        retry && button("Try again", again, { small: true }),
        button("Dismiss", dismiss, { small: true }),
      ),
      h("div", { class: "stock-choices" }, choices(found, dismiss)),
    );
    misses.append(element);
    navigator.vibrate?.(200);
  }

  /** @param {string} text */
  async function lookUp(text) {
    let found = await find({ code: text });
    if (found.length === 0) found = await findUnlisted(text, view.signal);
    // A part of a barcode or of a SKU is only a guess, so the person has to confirm it.
    if (found.length === 1) return use(found[0]);
    if (found.length === 0) found = await find({ q: text });
    miss(
      found.length > 0
        ? `Which product is “${text}”?`
        : `No product matches “${text}”.`,
      { found },
    );
  }

  /** Looks codes up one after another, so that the lines have the order of the scans. @param {string} text */
  function scan(text) {
    waiting++;
    queue = queue
      .then(() => lookUp(text))
      .catch((error) => {
        if (!view.signal.aborted)
          miss(`“${text}” was not added. ${explain(error)}`, {
            retry: () => scan(text),
          });
      })
      .then(() => {
        waiting--;
        onChange();
      });
    onChange();
  }

  function clear() {
    clearTimeout(typing);
    control.value = "";
    fill(suggestions);
  }

  async function suggest() {
    const text = control.value;
    // Enter reports the error, if it lasts.
    const found = text.trim() ? await find({ q: text }).catch(() => []) : [];
    if (text === control.value) fill(suggestions, choices(found, clear));
  }

  control.oninput = (event) => {
    // A search is not unsaved input.
    event.stopPropagation();
    clearTimeout(typing);
    typing = setTimeout(suggest, TYPING_PAUSE_MS);
  };
  control.onkeydown = (event) => {
    if (event.key === "ArrowDown") suggestions.querySelector("button")?.focus();
    if (event.key !== "Enter" || event.isComposing) return;
    event.preventDefault();
    const text = control.value.trim();
    clear();
    if (text) scan(text);
  };
  suggestions.onkeydown = (event) => {
    const { nextElementSibling, previousElementSibling } =
      /** @type {Element} */ (event.target);
    const next = {
      ArrowDown: nextElementSibling,
      ArrowUp: previousElementSibling ?? control,
    }[event.key];
    if (!(next instanceof HTMLElement)) return;
    event.preventDefault();
    next.focus();
  };

  /** Makes Enter in another field return to this one, instead of submitting the form. A barcode that was scanned there moves here.
   * @param {HTMLInputElement} other */
  function guard(other) {
    let burst = { text: "", before: "", at: -Infinity };
    other.addEventListener("keydown", (event) => {
      if (event.timeStamp - burst.at > SCAN_PAUSE_MS)
        burst = { text: "", before: other.value, at: 0 };
      burst.at = event.timeStamp;
      if (event.key.length === 1) burst.text += event.key;
      if (event.key !== "Enter") return;
      event.preventDefault();
      // A person may well type "PM" and Enter into a time, so only a long code counts as a scan there.
      const isScan =
        other.type === "datetime-local"
          ? burst.text.length >= 8
          : other.inputMode === "numeric" &&
            /^(.{8,}|.*[a-z].*)$/i.test(burst.text);
      if (isScan) {
        other.value = burst.before;
        other.dispatchEvent(new Event("input", { bubbles: true }));
        scan(burst.text);
      }
      burst.at = -Infinity;
      control.focus();
    });
  }

  const labeled = field(label, control);
  const box = h("div", { class: "search" }, icon("search"));
  control.replaceWith(box);
  box.append(control);
  return {
    element: h("div", { class: "stock-scanner" }, labeled, suggestions, misses),
    guard,
    focus: () => control.focus(),
    /** Resolves when all scans have been looked up. */
    settled: () => queue,
    isWaiting: () => waiting > 0,
    hasMisses: () => misses.hasChildNodes(),
  };
}

/** Sends typing to the scanner's field if no other text field has the focus. @param {View} view @param {() => void} focus */
export function catchScans(view, focus) {
  /** @param {KeyboardEvent} event */
  function onKey({ key, target, ctrlKey, metaKey, altKey }) {
    const isText =
      (target instanceof HTMLSelectElement ? /^\d$/ : /^\S$/).test(key) &&
      !ctrlKey &&
      !metaKey &&
      !altKey;
    if (
      isText &&
      !(target instanceof HTMLInputElement) &&
      !document.querySelector("dialog")
    )
      focus();
  }
  document.addEventListener("keydown", onKey, { signal: view.signal });
}
