// Imports a file of JSON lines. A browser reads no response before it has sent the whole request, so the file goes in chunks.
import { Problem, send } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, words } from "../../lib/format.js";
import { dialog } from "../../lib/forms.js";
import { explain, notice, stat, table } from "../../lib/ui.js";
import { acceptFiles, filePicker } from "./images.js";

const CHUNK_BYTES = 1 << 20;
const MAX_SHOWN_ERRORS = 100;
const NEWLINE = 10;
const COUNTS = /** @type {const} */ (["created", "updated", "unchanged", "failed"]);

/** @typedef {Record<(typeof COUNTS)[number], number> & { bytes: number, errors: Schemas["BadLine"][] }} Report */

/** Opens the dialog. Closing it stops the import. @param {() => unknown} onImported */
export function importDialog(onImported) {
  const stop = new AbortController();
  const example =
    '{"sku": "MUG-1", "name": "Mug", "category": "Kitchen", "status": "active", "price": {"amount": 1290, "currency": "EUR"}}';
  const content = h(
    "div",
    { class: "stack" },
    h("p", {}, "The file has one product in JSON on each line. A line with a known SKU changes only the fields that it contains."),
    h("pre", {}, example),
    acceptFiles(filePicker("Drop a file here, or choose one", {}, start), start),
  );
  dialog({ title: "Import products", wide: true }, content).addEventListener("close", () => stop.abort());

  /** @param {File[]} files */
  async function start([file]) {
    /** @type {Report} */
    const report = { bytes: 0, created: 0, updated: 0, unchanged: 0, failed: 0, errors: [] };
    const status = h("div", { role: "status" }, notice("info", `Importing ${file.name}. Closing this dialog stops the import.`));
    const progress = h("div", { class: "stack" }, renderReport(report, file));
    fill(content, status, progress);
    try {
      await importFile(file, report, stop.signal, () => fill(progress, renderReport(report, file)));
      const tone = report.failed > 0 ? "warn" : "good";
      fill(status, notice(tone, `Imported ${file.name}${report.failed > 0 ? ", except for the lines below" : ""}.`));
    } catch (error) {
      if (!stop.signal.aborted) fill(status, notice("bad", `The import has stopped; you can repeat it safely. ${explain(error)}`));
    }
    onImported();
  }
}

/** @param {File} file @param {Report} report @param {AbortSignal} signal @param {() => void} onProgress */
async function importFile(file, report, signal, onProgress) {
  let linesBefore = 0;
  while (report.bytes < file.size) {
    const chunk = await wholeLines(file.slice(report.bytes));
    // The server cannot see duplicates across chunks, so the last line of a SKU wins everywhere.
    const options = { body: new Blob([chunk], { type: "application/x-ndjson" }), query: { allow_duplicates: true }, signal };
    const response = await (await send("post", "/v1/products/import", options)).text();
    for (const text of response.trim().split("\n")) {
      const line = /** @type {Schemas["ImportLine"]} */ (JSON.parse(text));
      if ("summary" in line) {
        for (const count of COUNTS) report[count] += line.summary[count];
        if (line.error) throw new Problem(line.error.status, line.error);
      } else if (report.errors.length < MAX_SHOWN_ERRORS) {
        report.errors.push({ ...line, line: linesBefore + line.line });
      }
    }
    linesBefore += chunk.filter((byte) => byte === NEWLINE).length;
    report.bytes += chunk.length;
    onProgress();
  }
}

/** Reads the next chunk, which ends with a complete line. @param {Blob} rest */
async function wholeLines(rest) {
  for (let size = CHUNK_BYTES; ; size *= 2) {
    const bytes = new Uint8Array(await rest.slice(0, size).arrayBuffer());
    const end = size >= rest.size ? bytes.length : bytes.lastIndexOf(NEWLINE) + 1;
    if (end > 0) return bytes.subarray(0, end);
  }
}

/** @param {Report} report @param {File} file */
function renderReport(report, file) {
  const counts = COUNTS.map((count) => stat(words(count), number(report[count])));
  /** @type {Columns<Schemas["BadLine"]>} */
  const columns = [
    { title: "Line", cell: ({ line }) => number(line) },
    { title: "Error", kind: "wide", cell: ({ reason }) => describe(reason) },
  ];
  return [
    h("progress", { max: file.size, value: report.bytes, "aria-label": "Progress" }),
    h("div", { class: "columns narrow" }, counts),
    report.errors.length > 0 && table(columns, report.errors),
    report.failed > MAX_SHOWN_ERRORS && h("p", { class: "muted" }, `These are the first ${MAX_SHOWN_ERRORS} errors.`),
  ];
}

/** @param {Schemas["Reason"]} reason */
function describe(reason) {
  if (typeof reason === "string") return words(reason);
  if ("invalid" in reason) return reason.invalid.map(({ pointer, message }) => `${pointer.slice(1)}: ${message}`).join("; ");
  return "not_a_product" in reason ? reason.not_a_product : "Duplicate SKU";
}
