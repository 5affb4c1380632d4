// Fills a column of a table with the cells that were copied from a spreadsheet.
import { plural } from "../../lib/format.js";
import { toast } from "../../lib/ui.js";

/** Pastes one line into each cell. A single line is left to the browser.
 * @param {ClipboardEvent} event @param {((text: string) => unknown)[]} cells Sets each cell, from the focused one downward. */
export function pasteColumn(event, cells) {
  const text = event.clipboardData?.getData("text/plain") ?? "";
  // Spreadsheets end the last row with a line break too.
  const lines = text.replace(/\r?\n$/, "").split(/\r\n?|\n/);
  if (lines.length < 2) return;
  event.preventDefault();
  if (text.includes("\t")) return toast("Paste one column at a time.", "warn");
  lines
    .slice(0, cells.length)
    .forEach((line, index) => cells[index](line.trim()));
  if (lines.length > cells.length)
    toast(
      `Pasted only ${cells.length} of ${plural(lines.length, "value")}, because no further variant is shown below them.`,
      "warn",
    );
}
