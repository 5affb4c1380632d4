// The import dialog. Every file is previewed in a dry run first, and then imported with the same options.
import { Problem, can, hasStatus } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import {
  checkbox,
  dialog,
  field,
  input,
  protectInput,
  valuesOf,
} from "../../lib/forms.js";
import { shop } from "../../lib/shop.js";
import { button, explain, notice } from "../../lib/ui.js";
import { acceptFiles, filePicker } from "./files.js";
import { columnMapping } from "./import/columns.js";
import { renderReport } from "./import/report.js";
import { emptyReport, importFiles } from "./import/upload.js";

/** @typedef {{ files: File[], name: string, isCsv: boolean, mapping: ReturnType<typeof columnMapping> }} Source */

/** Opens the dialog. Closing it stops the import. @param {() => unknown} onImported Called after that, if anything may have changed. */
export function importDialog(onImported) {
  let request = new AbortController();
  let hasWritten = false;
  const content = h("div", { class: "stack import" });
  const element = dialog({ title: "Import products", wide: true }, content);
  element.classList.add("anchored");
  element.addEventListener("close", () => {
    request.abort();
    if (hasWritten) onImported();
  });
  const options = csvOptions();
  const [status, result] = [
    h("div", { role: "status" }),
    h("div", { class: "stack" }),
  ];
  const footer = h("footer", { class: "row end" });
  const another = button("Choose another file", askForFile);
  askForFile();

  function askForFile() {
    request.abort();
    fill(
      content,
      h(
        "p",
        {},
        "Choose a CSV file that you have exported here, from Shopify or from WooCommerce, a supplier’s CSV file, or a file of JSON lines. If an export has several parts, choose them all. You will see what changes before anything is saved.",
      ),
      acceptFiles(
        filePicker(
          "Drop a file here, or choose one",
          { multiple: true },
          choose,
        ),
        choose,
      ),
    );
  }

  /** @param {File[]} files */
  async function choose(files) {
    const [file] = files;
    const name = files.map((part) => part.name).join(", ");
    const isCsv =
      files.length > 1 ||
      (!/^\s*{\s*"/m.test(await file.slice(0, 200).text()) && file.size > 0);
    const source = { files, name, isCsv, mapping: columnMapping(refresh) };
    /** @returns {unknown} */
    function refresh() {
      if (options.reportValidity()) return preview(source);
      // The last preview has other options than the form shows.
      request.abort();
      fill(result);
      fill(footer, another);
    }
    options.onchange = refresh;
    options.forgetComplete();
    fill(
      content,
      status,
      isCsv && options,
      source.mapping.element,
      result,
      footer,
    );
    await preview(source);
  }

  /** @param {Source} source */
  async function preview(source) {
    const query = source.isCsv
      ? { ...options.query(), ...source.mapping.query() }
      : {};
    const { name } = source;
    say("info", `Reading ${name}…`);
    try {
      const report = await run(source, { ...query, dry_run: true });
      if (!report) return;
      if (report.file) source.mapping.show(report.file.columns);
      const { created, updated, failed, stock, images, missing } = report;
      if (
        created + updated + failed === 0 &&
        !stock?.applied &&
        !images &&
        !missing?.items.length &&
        !missing?.failure
      )
        return say(
          "good",
          `${name} matches your catalog, so there is nothing to import.`,
        );
      say("info", `This is a preview of ${name}. Nothing has changed yet.`);
      fill(
        footer,
        another,
        button("Import now", () => apply(source, query), { kind: "primary" }),
      );
    } catch (error) {
      if (error instanceof Problem && "columns" in error.details) {
        const columns = /** @type {Schemas["ShopFileColumn"][]} */ (
          error.details.columns
        );
        source.mapping.show(columns, { isRefused: true });
      }
      if (
        source.isCsv &&
        hasStatus(error, 400) &&
        !shop.currency &&
        !query.currency &&
        String(error).includes("no currency")
      ) {
        say(
          "warn",
          `${name} does not state its currency. Type a code such as EUR, and press Enter.`,
        );
        options.askForCurrency();
      } else say("bad", explain(error));
    }
  }

  /** @param {Source} source @param {Query} query */
  async function apply(source, query) {
    const { name } = source;
    hasWritten = true;
    options.hidden = source.mapping.element.hidden = true;
    // An edited form makes the console ask before it closes the dialog.
    fill(
      status,
      h(
        "form",
        { class: "edited" },
        notice(
          "info",
          `Importing ${name}. Closing this dialog stops the import.`,
        ),
      ),
    );
    try {
      const report = await run(source, query);
      if (!report) return;
      if (report.failed > 0)
        say("warn", `Imported ${name}, except for the rows below.`);
      else say("good", `Imported ${name}.`);
      options.classList.remove("edited");
      const done = button("Done", () => element.close(), { kind: "primary" });
      fill(footer, done);
      done.focus();
    } catch (error) {
      say(
        "bad",
        `The import has stopped; you can repeat it safely. ${explain(error)}`,
      );
      options.hidden = false;
      source.mapping.element.hidden = !source.isCsv;
      fill(
        footer,
        another,
        button("Try again", () => apply(source, query), { kind: "primary" }),
      );
    }
  }

  /** Sends the file and shows its report. Returns nothing if a later request has replaced this one.
   * @param {Source} source @param {Query} query */
  async function run({ files, isCsv }, query) {
    request.abort();
    const { signal } = (request = new AbortController());
    const report = emptyReport();
    const progress = h("progress", {
      max: new Blob(files).size,
      "aria-label": "Progress",
    });
    fill(result, progress);
    fill(footer, query.dry_run ? another : null);
    try {
      await importFiles(
        files,
        { isCsv, query, signal },
        report,
        () => (progress.value = report.bytes),
      );
    } catch (error) {
      if (signal.aborted) return undefined;
      fill(
        result,
        report.created + report.updated + report.failed > 0 &&
          renderReport(report),
      );
      throw error;
    }
    fill(result, renderReport(report));
    return report;
  }

  /** @param {Tone} tone @param {string} text */
  function say(tone, text) {
    fill(status, notice(tone, text));
  }
}

/** Creates the form with the options that only CSV has. */
function csvOptions() {
  const currency = input("currency", {
    pattern: "[A-Za-z]{3}",
    maxlength: 3,
    placeholder: "EUR",
    class: "short",
  });
  const more = h(
    "details",
    {},
    h("summary", { class: "muted" }, "More options"),
    h(
      "div",
      { class: "stack" },
      !shop.currency &&
        field(
          "Currency",
          currency,
          "It becomes your shop’s currency. Needed if the file does not state it, as in Shopify and WooCommerce exports.",
        ),
      can("stock:write") &&
        field(
          "Default location",
          input("default_location"),
          "For a Shopify inventory file: the location whose stock came with your product import.",
        ),
      checkbox("Let a future or past sale end a running one at once", {
        name: "force",
      }),
    ),
  );
  const complete = checkbox("This is my whole catalog: list what is missing", {
    name: "complete",
  });
  const withdraw = checkbox("Take what is missing off sale", {
    name: "withdraw",
  });
  complete.onchange = () => {
    withdraw.hidden = !("complete" in valuesOf(form));
  };
  const form = h(
    "form",
    { class: "stack" },
    can("stock:write") &&
      checkbox("Also overwrite my stock with the quantities in the file", {
        name: "set_stock",
      }),
    complete,
    withdraw,
    more,
  );
  protectInput(form);
  form.onsubmit = (event) => event.preventDefault();
  return Object.assign(form, {
    /** @returns {Query} */
    query() {
      const values = valuesOf(form);
      return {
        ...values,
        set_stock: "set_stock" in values,
        force: "force" in values,
        complete: "complete" in values,
        withdraw: "complete" in values && "withdraw" in values,
      };
    },
    /** The next file may be only a part of the catalog. */
    forgetComplete() {
      for (const { control } of [complete, withdraw])
        /** @type {HTMLInputElement} */ (control).checked = false;
      withdraw.hidden = true;
    },
    askForCurrency() {
      more.open = true;
      currency.focus();
    },
  });
}
