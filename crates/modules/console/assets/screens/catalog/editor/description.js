// The editor for formatted descriptions. It uses `execCommand`, which is deprecated but the only way to take part in the browser's undo.
import { can, Problem } from "../../../lib/api.js";
import { h, shortcutLetter, svg } from "../../../lib/dom.js";
import { field, formDialog, input } from "../../../lib/forms.js";
import { fromClipboard, isSafeUrl, toHtml, toNodes } from "./html.js";

/** The label and the outline of each button, by its command. */
const TOOLS = {
  bold: [
    "Bold",
    "M4.5 8V2.5h4a2.75 2.75 0 0 1 0 5.5h-4v5.5H9A2.75 2.75 0 0 0 9 8",
  ],
  italic: ["Italic", "M7 2.5h5M4 13.5h5M9.5 2.5l-3 11"],
  insertUnorderedList: [
    "Bulleted list",
    "M6 4h8M6 8h8M6 12h8M2.5 4h.1M2.5 8h.1M2.5 12h.1",
  ],
  insertOrderedList: [
    "Numbered list",
    "M7 4h7M7 8h7M7 12h7M2 3l1.5-1v4.5M2 10a1.2 1.2 0 1 1 2 1.2L2 13.5h2.5",
  ],
  createLink: [
    "Link",
    "M7 4.5l1-1a3.2 3.2 0 0 1 4.5 4.5l-1 1M9 11.5l-1 1A3.2 3.2 0 0 1 3.5 8l1-1M6 10l4-4",
  ],
};

/** The command for each letter that is pressed with Ctrl or Cmd. Firefox has no such shortcuts of its own. @type {Values} */
const SHORTCUTS = { b: "bold", i: "italic" };

/** @param {string} text */
const paragraphs = (text) =>
  text.split(/\r?\n/).map((line) => h("p", {}, line || h("br")));

/** Returns a description as HTML, even if it is plain text. @param {{ description?: string, description_html?: string }} texts */
export const descriptionHtml = ({ description, description_html }) =>
  description_html ||
  (description ? toHtml(h("div", {}, paragraphs(description))) : "");

/** Nothing is written until the user edits, so an untouched description stays exactly as it is.
 * @param {import("./draft.js").Draft} draft @param {AbortSignal} signal */
export function descriptionEditor(draft, signal) {
  const html = descriptionHtml(draft.fields);
  if (!can("catalog:write"))
    return h("div", { class: "prose", tabindex: 0 }, toNodes(html));
  const { element } = richText(html, {
    attributes: { "aria-label": "Description" },
    signal,
    onEdit(edited) {
      // The server derives the text from the HTML.
      draft.set("description", "");
      draft.set("description_html", edited);
    },
  });
  return h(
    "div",
    { class: "field" },
    h("span", { class: "label" }, "Description"),
    element,
  );
}

/** Creates an editable `area` with its toolbar. @param {string} html
 * @param {{ attributes: import("../../../lib/dom.js").Attributes, signal: AbortSignal, onEdit(html: string): void }} options */
export function richText(html, { attributes, signal, onEdit }) {
  const area = h(
    "div",
    {
      class: "prose",
      contenteditable: "true",
      role: "textbox",
      "aria-multiline": "true",
      tabindex: 0,
      ...attributes,
    },
    html ? toNodes(html) : paragraphs(""),
  );
  area.onfocus = () =>
    document.execCommand("defaultParagraphSeparator", false, "p");
  area.oninput = () => {
    const isEmpty =
      !area.textContent?.trim() && !area.querySelector("img, table, hr");
    onEdit(isEmpty ? "" : toHtml(area));
  };
  area.onkeydown = (event) => {
    const command = SHORTCUTS[shortcutLetter(event)];
    if (!command) return;
    event.preventDefault();
    document.execCommand(command);
    showState();
  };
  area.onpaste = paste;
  area.ondrop = (event) => event.preventDefault();

  const buttons = Object.entries(TOOLS).map(([command, [label, outline]]) => {
    const icon = svg(
      "svg",
      { class: "icon", viewBox: "0 0 16 16", "aria-hidden": "true" },
      svg("path", { d: outline }),
    );
    const button = h(
      "button",
      {
        type: "button",
        class: "button quiet small square",
        title: label,
        "aria-label": label,
      },
      icon,
    );
    // The selection stays in the text.
    button.onmousedown = (event) => event.preventDefault();
    button.onclick = () => {
      area.focus();
      if (command === "createLink") return editLink(area);
      document.execCommand(command);
      showState();
    };
    return { command, button };
  });
  function showState() {
    const isInside = area.contains(getSelection()?.anchorNode ?? null);
    for (const { command, button } of buttons.slice(0, -1))
      button.ariaPressed = String(
        isInside && document.queryCommandState(command),
      );
  }
  document.addEventListener("selectionchange", showState, { signal });

  const element = h(
    "div",
    { class: "rich-text" },
    h(
      "div",
      { class: "row", role: "group", "aria-label": "Formatting" },
      buttons.map(({ button }) => button),
    ),
    area,
  );
  return { element, area };
}

/** Returns the element that contains the start of a range. @param {Range} range */
const elementAt = ({ startContainer: node }) =>
  node instanceof Element ? node : node.parentElement;

/** Pastes as one step that can be undone. The browser's undo would not know of inserted nodes, and would merge `insertText` with the
 * words that were typed before.
 * @param {ClipboardEvent} event */
function paste(event) {
  event.preventDefault();
  const html = event.clipboardData?.getData("text/html") ?? "";
  const text = event.clipboardData?.getData("text/plain") ?? "";
  const plain = text.includes("\n") ? paragraphs(text) : text;
  const content = h("div", {}, html ? fromClipboard(html) : plain);
  if (content.innerHTML)
    document.execCommand("insertHTML", false, content.innerHTML);
}

/** Links the selected text, or changes the link at the cursor. @param {HTMLElement} area */
async function editLink(area) {
  const range = getSelection()?.getRangeAt(0).cloneRange();
  if (!range) return;
  const link = elementAt(range)?.closest("a");
  let url = "";
  /** @param {Values} values */
  function submit({ address }) {
    const typed = address.trim();
    const scheme = /^[^\s/:]+@[^\s/]+$/.test(typed)
      ? "mailto:"
      : /^[\w-]+(\.[\w-]+)+([/?#]|$)/.test(typed)
        ? "https://"
        : "";
    url = scheme + typed;
    const message =
      "must be a web address, an email address or a path such as /care";
    if (!isSafeUrl(url))
      throw new Problem(422, { errors: [{ pointer: "/address", message }] });
  }
  const address = input("address", {
    value: link?.getAttribute("href"),
    placeholder: "https://",
    required: !link,
  });
  const isConfirmed = await formDialog(
    {
      title: link ? "Edit link" : "Add link",
      action: link ? "Save link" : "Add link",
      submit,
    },
    field("Address", address, link && "Leave it empty to remove the link."),
  );
  area.focus();
  if (link && isConfirmed) range.selectNodeContents(link);
  getSelection()?.removeAllRanges();
  getSelection()?.addRange(range);
  if (isConfirmed)
    document.execCommand(url ? "createLink" : "unlink", false, url);
}
