// Choosing, dropping and saving files.
import { Problem } from "../../lib/api.js";
import { h, icon } from "../../lib/dom.js";

/** A browser may read the file some time after the click. */
const KEEP_FILE_MS = 60_000;

/** Makes an element accept dropped files. @param {HTMLElement} element @param {(files: File[]) => unknown} receive */
export function acceptFiles(element, receive) {
  element.ondragover = (event) => {
    event.preventDefault();
    element.classList.toggle(
      "dropping",
      event.dataTransfer?.types.includes("Files"),
    );
  };
  element.ondragleave = () => element.classList.remove("dropping");
  element.ondrop = (event) => {
    event.preventDefault();
    element.classList.remove("dropping");
    if (event.dataTransfer?.files.length)
      receive([...event.dataTransfer.files]);
  };
  return element;
}

/** Creates a zone that opens the file picker. @param {string} label @param {import("../../lib/dom.js").Attributes} attributes
 * @param {(files: File[]) => unknown} receive */
export function filePicker(label, attributes, receive) {
  const picker = h("input", {
    type: "file",
    class: "visually-hidden",
    ...attributes,
  });
  picker.onchange = () => {
    if (picker.files?.length) receive([...picker.files]);
    picker.value = "";
  };
  return h("label", { class: "dropzone" }, icon("upload"), label, picker);
}

/** Saves a response as `NAME-DATE.csv`. @param {Response} response @param {string} name */
export async function saveCsv(response, name) {
  const file = await response.blob().catch(() => {
    throw new Problem(0, { detail: "The export was interrupted. Try again." });
  });
  const href = URL.createObjectURL(file);
  h("a", {
    href,
    download: `${name}-${new Date().toISOString().slice(0, 10)}.csv`,
  }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEEP_FILE_MS);
}
