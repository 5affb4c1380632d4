// The translator's screen at `#/translations?locale=fr`: the texts that are missing or outdated, and the same texts as a file.
import { send } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { hasInput, mayDiscard, select } from "../lib/forms.js";
import { languageChoices, languages, loadLanguages } from "../lib/languages.js";
import { href } from "../lib/router.js";
import { button, empty, linkButton, page, toast } from "../lib/ui.js";
import { saveCsv } from "./catalog/files.js";
import { uploadDialog } from "./translations/upload.js";
import { worksheet } from "./translations/worksheet.js";

const STATES = {
  "": "Missing or outdated",
  missing: "Missing",
  outdated: "Outdated",
  all: "All texts",
};
const TYPES = {
  "": "Whole shop",
  category: "Categories",
  product: "Products",
  label: "Options and attributes",
};

/** @param {View} view */
export async function render(view) {
  await loadLanguages(view.signal);
  if (languages.length === 0)
    return page(
      { title: "Translations" },
      empty({
        icon: "translations",
        title: "No other languages",
        action: linkButton(
          "Add one in Settings",
          href(["settings", "languages"]),
        ),
      }),
    );

  /** @param {string} name @param {string} label @param {Values} choices */
  function filter(name, label, choices) {
    const control = select(name, choices, view.query.get(name), {
      "aria-label": label,
    });
    let shown = control.value;
    control.onchange = () => {
      if (!mayDiscard()) return void (control.value = shown);
      shown = control.value;
      view.setQuery({ [name]: shown });
      sheet.restart();
    };
    return control;
  }
  const locale = filter("locale", "Language", languageChoices());
  const state = filter("state", "State", STATES);
  const type = filter("type", "Part of the shop", TYPES);
  const query = () => ({
    locale: locale.value,
    state:
      state.value === "all" ? null : state.value || ["missing", "outdated"],
    type: type.value,
  });
  const sheet = worksheet(view, query);

  async function download() {
    const name = `translations-${locale.value}`;
    const response = await send("get", "/v1/translations", {
      query: { ...query(), format: "csv" },
    });
    await saveCsv(response, name);
  }
  function upload() {
    // The texts are loaded again afterwards.
    if (hasInput()) return toast("Save or discard your changes first.", "warn");
    uploadDialog(sheet.restart);
  }
  return page(
    {
      title: "Translations",
      subtitle:
        "Translate here, or send these texts to a translator as a file.",
      actions: [
        button("Download CSV", download, { icon: "download" }),
        button("Upload CSV", upload, { icon: "upload" }),
      ],
    },
    h("div", { class: "row" }, locale, state, type),
    sheet,
  );
}
