// Uploads a translator's file, and reports what became of its rows.
import { api, Problem } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { dialog, hasInput, withCode } from "../../lib/forms.js";
import { href } from "../../lib/router.js";
import { explain, loading, notice, table, whileBusy } from "../../lib/ui.js";
import { acceptFiles, filePicker } from "../catalog/files.js";

/** @typedef {Result<"post", "/v1/translations">} Report */

/** @param {() => unknown} onUpload Also called after a failure, because some rows may have been saved. */
export function uploadDialog(onUpload) {
  const outlet = h("div", { class: "stack", role: "status" });

  /** @param {File[]} files */
  async function upload([file, ...others]) {
    if (others.length > 0)
      return fill(outlet, notice("bad", "Upload one file at a time."));
    fill(outlet, loading());
    try {
      // On Windows, a CSV file can have Excel's media type.
      const body = new Blob([file], { type: "text/csv" });
      fill(outlet, summary(await api.post("/v1/translations", { body })));
    } catch (error) {
      const errors = error instanceof Problem ? error.errors : [];
      const messages = errors.map(({ message }) =>
        h("p", {}, withCode(message)),
      );
      fill(outlet, notice("bad", withCode(explain(error)), messages));
    }
    // The user may have closed the dialog and started typing.
    if (!hasInput()) onUpload();
  }
  const receive = (/** @type {File[]} */ files) =>
    whileBusy(outlet, () => upload(files));
  dialog(
    { title: "Upload translations", wide: true },
    h(
      "p",
      {},
      withCode(
        "Choose a file that you downloaded here. The rows with a text in the `translation` column are saved at once.",
      ),
    ),
    acceptFiles(
      filePicker(
        "Choose or drop a CSV file",
        { accept: ".csv,text/csv" },
        receive,
      ),
      receive,
    ),
    outlet,
  );
}

/** @param {Report} report */
function summary({ saved, unchanged, rejected, rejections, action_id }) {
  if (saved + unchanged + rejected === 0)
    return notice(
      "warn",
      withCode("Nothing was saved, because the `translation` column is empty."),
    );
  /** @type {Columns<Report["rejections"][number]>} */
  const columns = [
    { title: "Row", cell: ({ row }) => row },
    {
      title: "Why it was rejected",
      kind: "wide",
      cell: ({ message }) => withCode(message),
    },
  ];
  return [
    notice(
      rejected > 0 ? "warn" : "good",
      `${number(saved)} saved, ${number(unchanged)} unchanged, ${number(rejected)} rejected.`,
    ),
    action_id &&
      h(
        "a",
        { href: href(["activity", action_id]) },
        "See or undo the changes to products and categories",
      ),
    rejected > 0 && table(columns, rejections),
    rejected > rejections.length &&
      h(
        "p",
        { class: "muted" },
        `${plural(rejected - rejections.length, "more row")} not shown.`,
      ),
  ];
}
