// The import dialog. Every file is previewed in a dry run first, and then imported with the same options.
import { can, hasStatus } from "../../lib/api.js";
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
import { renderReport } from "./import/report.js";
import { emptyReport, importFile } from "./import/upload.js";

/** @typedef {{ file: File, isCsv: boolean }} Source */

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
        "Choose a CSV file that you have exported here, from Shopify or from WooCommerce, or a file of JSON lines. You will see what changes before anything is saved.",
      ),
      acceptFiles(
        filePicker("Drop a file here, or choose one", {}, choose),
        choose,
      ),
    );
  }

  /** @param {File[]} files */
  async function choose([file]) {
    const isCsv =
      !/^\s*{\s*"/m.test(await file.slice(0, 200).text()) && file.size > 0;
    options.onchange = () => {
      if (options.reportValidity()) return preview({ file, isCsv });
      // The last preview has other options than the form shows.
      request.abort();
      fill(result);
      fill(footer, another);
    };
    fill(content, status, isCsv && options, result, footer);
    await preview({ file, isCsv });
  }

  /** @param {Source} source */
  async function preview(source) {
    const query = source.isCsv ? options.query() : {};
    const { name } = source.file;
    say("info", `Reading ${name}…`);
    try {
      const report = await run(source, { ...query, dry_run: true });
      if (!report) return;
      const { created, updated, failed, stock, images } = report;
      if (created + updated + failed === 0 && !stock?.applied && !images)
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
      // With these options, the currency is all that the server can miss.
      if (
        source.isCsv &&
        hasStatus(error, 400) &&
        !shop.currency &&
        !query.currency &&
        !query.default_location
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
    const { name } = source.file;
    hasWritten = true;
    options.hidden = true;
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
      fill(
        footer,
        another,
        button("Try again", () => apply(source, query), { kind: "primary" }),
      );
    }
  }

  /** Sends the file and shows its report. Returns nothing if a later request has replaced this one.
   * @param {Source} source @param {Query} query */
  async function run({ file, isCsv }, query) {
    request.abort();
    const { signal } = (request = new AbortController());
    const report = emptyReport();
    const progress = h("progress", {
      max: file.size,
      "aria-label": "Progress",
    });
    fill(result, progress);
    fill(footer, query.dry_run ? another : null);
    try {
      await importFile(
        file,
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
    { hidden: !!shop.currency && !can("stock:write") },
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
    ),
  );
  const form = h(
    "form",
    { class: "stack" },
    can("stock:write") &&
      checkbox("Also overwrite my stock with the quantities in the file", {
        name: "set_stock",
      }),
    more,
  );
  protectInput(form);
  form.onsubmit = (event) => event.preventDefault();
  return Object.assign(form, {
    /** @returns {Query} */
    query() {
      const values = valuesOf(form);
      return { ...values, set_stock: "set_stock" in values };
    },
    askForCurrency() {
      more.open = true;
      currency.focus();
    },
  });
}
