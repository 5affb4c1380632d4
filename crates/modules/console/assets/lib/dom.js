// Builds elements. Data only ever becomes text nodes and attribute values, so it cannot inject markup.

/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Attributes */

/** Creates an element: `h("a", { href, onclick }, "Text")`. `true` sets an empty attribute, and `false` or `null` none.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag @param {Attributes} [attributes] @param {Child[]} children */
export function h(tag, attributes = {}, ...children) {
  return build(document.createElement(tag), attributes, children);
}

/** Creates an SVG element, like `h`.
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Tag} tag @param {Attributes} [attributes] @param {Child[]} children */
export function svg(tag, attributes = {}, ...children) {
  return build(
    document.createElementNS("http://www.w3.org/2000/svg", tag),
    attributes,
    children,
  );
}

/** Replaces the content of an element. If the focus was inside, it moves to the control at the same place among those with the same
 * `data-key`, or among those without one. If that control is gone, the table gets the focus, so Enter never acts on another row.
 * @template {Element} E
 * @param {E} element @param {Child[]} children */
export function fill(element, ...children) {
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  const all = (/** @type {string} */ selector) =>
    /** @type {HTMLElement[]} */ ([...element.querySelectorAll(selector)]);
  const peers = () =>
    all("a, button, input, select, summary, [tabindex]").filter(
      ({ dataset }) => dataset.key === focused.dataset.key,
    );
  const place = element.contains(focused) ? peers().indexOf(focused) : -1;
  element.replaceChildren(...nodes(children));
  if (place >= 0)
    (peers()[place] ?? all(".table")[0])?.focus({ preventScroll: true });
  return element;
}

/** @param {Child} child @returns {(Node | string)[]} */
function nodes(child) {
  if (Array.isArray(child)) return child.flatMap(nodes);
  if (child === false || child == null) return [];
  return [child instanceof Node ? child : String(child)];
}

/** @template {Element} E @param {E} element @param {Attributes} attributes @param {Child[]} children */
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function")
      element.addEventListener(name.slice("on".length), value);
    else if (value !== false && value != null)
      element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...nodes(children));
  return element;
}

/** Returns "s" for Ctrl+S, or for Cmd+S on a Mac, and "" for a key without that modifier. @param {KeyboardEvent} event */
export function shortcutLetter({
  key,
  code,
  ctrlKey,
  metaKey,
  altKey,
  shiftKey,
}) {
  // On a Mac, Ctrl+B moves the cursor.
  const hasModifier = navigator.userAgent.includes("Mac") ? metaKey : ctrlKey;
  if (!hasModifier || altKey || shiftKey) return "";
  // A Greek or Cyrillic layout has no "b", so the key's position decides.
  const letter = /^\p{ASCII}/u.test(key) ? key : code.replace("Key", "");
  return letter.toLowerCase();
}

/** Outlines on a grid of 16 by 16. */
const ICONS = {
  overview: "M2.5 7L8 2l5.5 5v6.5h-4v-4h-3v4h-4z",
  orders: "M3 5h10l.5 9h-11zM5.5 7.5v-3a2.5 2.5 0 0 1 5 0v3",
  reports: "M2 2v12h12M5.5 11V8M9 11V4M12.5 11V6.5",
  health: "M1.5 8.5h3l2-5.5 3 10 2-4.5h3",
  catalog: "M2 2h7l5.5 5.5-7 7L2 9zM5.3 5.3h.1",
  inventory: "M8 1.5l6 3v7l-6 3-6-3v-7zM2 4.5l6 3 6-3M8 7.5v7",
  activity: "M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0M8 4.5V8l2.5 1.5",
  jobs: "M8 2l6.5 3L8 8 1.5 5zM1.5 8L8 11l6.5-3M1.5 11L8 14l6.5-3",
  webhooks: "M14 2L1.5 7l5 2.5 2.5 5zM14 2L6.5 9.5",
  limits: "M3 13a6.5 6.5 0 1 1 10 0M8 9.5l3-4",
  incidents: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
  settings: "M2 4.5h7M12 4.5h2M2 11.5h2M7 11.5h7M10.5 2.5v4M5.5 9.5v4",
  categories: "M2 2.5h5v3H2zM9 6.5h5v3H9zM9 11.5h5v3H9zM4.5 5.5V13H9M4.5 8H9",
  translations:
    "M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0M2 8h12M8 2c-3.3 3-3.3 9 0 12 3.3-3 3.3-9 0-12",
  grid: "M2.5 2.5h4v4h-4zM9.5 2.5h4v4h-4zM2.5 9.5h4v4h-4zM9.5 9.5h4v4h-4z",
  table: "M2 3h12v10H2zM2 6.5h12M2 9.75h12M6 3v10",
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  grip: "M6 4h.1M10 4h.1M6 8h.1M10 8h.1M6 12h.1M10 12h.1",
  up: "M3.5 10L8 5.5l4.5 4.5",
  down: "M3.5 6L8 10.5 12.5 6",
  download: "M8 2v8.5M4.5 7L8 10.5 11.5 7M2 10.5V14h12v-3.5",
  book: "M8 4C6.5 2.5 4 2.5 1.5 3v9.5C4 12 6.5 12 8 13.5c1.5-1.5 4-1.5 6.5-1V3C12 2.5 9.5 2.5 8 4v9.5",
  people:
    "M10.8 5a2.8 2.8 0 1 1-5.6 0 2.8 2.8 0 0 1 5.6 0M2.5 14c0-5 11-5 11 0",
  audit: "M3 2h10v12H3zM5.5 5.5h5M5.5 8h5M5.5 10.5h3",
  key: "M7.5 8.5L14 2M11.5 4.5l2 2M8 11a3 3 0 1 1-6 0 3 3 0 0 1 6 0",
  exit: "M6 2.5H2.5v11H6M6.5 8H14M11 5l3 3-3 3",
  external: "M7 3H2.5v10.5H13V9M9.5 2H14v4.5M14 2L7.5 8.5",
  search: "M12 7A5 5 0 1 1 2 7a5 5 0 0 1 10 0M10.7 10.7L14 14",
  image: "M2 2.5h12v11H2zM2 11l3.5-3.5 4 4 2-2L14 12M10.5 6h.1",
  upload: "M8 10.5V2M4.5 5.5L8 2l3.5 3.5M2 10.5V14h12v-3.5",
  trash: "M2.5 4h11M6 4V2h4v2M4 4l.5 10h7L12 4",
  inbox: "M1.5 9L4 3h8l2.5 6v4h-13zM1.5 9h4l1 2h3l1-2h4",
  play: "M4.5 2.5v11l9-5.5z",
  pause: "M5.5 3v10M10.5 3v10",
  retry: "M13.5 8a5.5 5.5 0 1 1-1.8-4.1L13.5 5.5M13.5 2v3.5H10",
  barcode: "M2 3.5v9M5 3.5v9M7 3.5v9M10.5 3.5v9M14 3.5v9",
  printer: "M4.5 5.5V2h7v3.5M4.5 11.5H2v-6h12v6h-2.5M4.5 9h7v5h-7z",
  minus: "M3 8h10",
  plus: "M8 3v10M3 8h10",
  check: "M3 8.5l3.5 3.5L13 4.5",
  close: "M4 4l8 8M12 4l-8 8",
  left: "M10 3.5L5.5 8l4.5 4.5",
  right: "M6 3.5L10.5 8 6 12.5",
};

/** @typedef {keyof typeof ICONS} Icon */

/** Creates a decorative icon in the color of the text. @param {Icon} name */
export function icon(name) {
  return svg(
    "svg",
    { class: "icon", viewBox: "0 0 16 16", "aria-hidden": "true" },
    svg("path", { d: ICONS[name] }),
  );
}
