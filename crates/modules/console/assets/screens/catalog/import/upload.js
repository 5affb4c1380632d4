// Sends a file. A browser reads no response before it has sent the whole request, so JSON lines go in chunks. CSV goes in one request,
// which the server reads completely before it responds.
import { Problem, send } from "../../../lib/api.js";

const CHUNK_BYTES = 1 << 20;
export const MAX_SHOWN_ERRORS = 100;
export const MAX_SHOWN_CHANGES = 200;
const NEWLINE = 10;
const COUNTS = /** @type {const} */ ([
  "created",
  "updated",
  "unchanged",
  "failed",
]);

/** @typedef {Schemas["ShopFileWarning"]} Warning */
/** @typedef {Record<(typeof COUNTS)[number], number> & { bytes: number, errors: Schemas["BadLine"][], warnings: Warning[], changes: Schemas["ProductChange"][] }} Counts */
/** @typedef {Counts & { file?: Schemas["ShopFileReport"] | null, missing?: Schemas["ImportMissing"] | null } & Pick<Schemas["ImportSummary"], "stock" | "images">} Report */

/** @returns {Report} */
export const emptyReport = () => ({
  bytes: 0,
  created: 0,
  updated: 0,
  unchanged: 0,
  failed: 0,
  errors: [],
  warnings: [],
  changes: [],
});

/** @param {File[]} files Several only if they are CSV. @param {{ isCsv: boolean, query: Query, signal: AbortSignal }} request
 * @param {Report} report @param {() => void} onProgress */
export async function importFiles(
  files,
  { isCsv, query, signal },
  report,
  onProgress,
) {
  const file = new Blob(files);
  let linesBefore = 0;
  while (report.bytes < file.size) {
    const chunk = isCsv
      ? undefined
      : await wholeLines(file.slice(report.bytes));
    const body = new Blob([chunk ?? file]);
    // The server cannot see duplicates across chunks, so the last line of a SKU wins everywhere.
    const options = {
      body: files.length > 1 ? formOf(files) : body,
      query: { ...query, allow_duplicates: !isCsv },
      signal,
    };
    const response = await (
      await send("post", "/v1/catalog/import", options)
    ).text();
    for (const text of response.trim().split("\n")) {
      const line = /** @type {Schemas["ImportLine"]} */ (JSON.parse(text));
      if ("summary" in line) {
        for (const count of COUNTS) report[count] += line.summary[count];
        report.changes.push(
          ...(line.changes ?? []).slice(
            0,
            MAX_SHOWN_CHANGES - report.changes.length,
          ),
        );
        Object.assign(report, {
          file: line.file,
          missing: line.missing,
          stock: line.summary.stock,
          images: line.summary.images,
        });
        for (const warning of [
          ...(line.file?.warnings ?? []),
          ...(line.warnings ?? []),
        ]) {
          const known = report.warnings.find(
            ({ kind }) => kind === warning.kind,
          );
          if (known) known.count += warning.count;
          else
            report.warnings.push({
              ...warning,
              line: linesBefore + warning.line,
            });
        }
        if (line.error) throw new Problem(line.error.status, line.error);
      } else if (report.errors.length < MAX_SHOWN_ERRORS) {
        report.errors.push({ ...line, line: linesBefore + line.line });
      }
    }
    linesBefore += chunk?.filter((byte) => byte === NEWLINE).length ?? 0;
    report.bytes += body.size;
    onProgress();
  }
}

/** @param {File[]} files */
function formOf(files) {
  const form = new FormData();
  for (const file of files) form.append("file", file);
  return form;
}

/** Reads the next chunk, which ends with a complete line. @param {Blob} rest */
async function wholeLines(rest) {
  for (let size = CHUNK_BYTES; ; size *= 2) {
    const bytes = new Uint8Array(await rest.slice(0, size).arrayBuffer());
    const end =
      size >= rest.size ? bytes.length : bytes.lastIndexOf(NEWLINE) + 1;
    if (end > 0) return bytes.subarray(0, end);
  }
}
