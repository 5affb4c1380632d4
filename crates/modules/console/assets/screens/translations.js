// The translator's screen at `#/translations?locale=fr`: the texts that are missing or outdated, and the same texts as a file.
import { send } from "../lib/api.js";
import { h, icon } from "../lib/dom.js";
import { hasInput, input, mayDiscard, select } from "../lib/forms.js";
import { languageChoices, languages, loadLanguages } from "../lib/languages.js";
import { href } from "../lib/router.js";
import { button, empty, linkButton, page, toast } from "../lib/ui.js";
import { saveCsv } from "./catalog/files.js";
import { progress } from "./translations/progress.js";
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
  product: "Products",
  category: "Categories",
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

  /** @param {HTMLInputElement | HTMLSelectElement} control @param {() => unknown} [onChange] */
  function filter(control, onChange) {
    let shown = control.value;
    control.onchange = () => {
      if (control.value === shown) return;
      if (!mayDiscard()) return void (control.value = shown);
      shown = control.value;
      view.setQuery({ [control.name]: shown });
      sheet.restart();
      onChange?.();
    };
    return control;
  }
  /** @param {string} name @param {string} label @param {Values} choices */
  const choice = (name, label, choices) =>
    select(name, choices, view.query.get(name), { "aria-label": label });
  const recount = () => translated.recount();
  const locale = filter(
    choice("locale", "Language", languageChoices()),
    recount,
  );
  const state = filter(choice("state", "State", STATES));
  const type = filter(choice("type", "Part of the shop", TYPES), recount);
  const search = filter(
    input("q", {
      type: "search",
      placeholder: "Search, then press Enter",
      "aria-label": "Search the texts",
      value: view.query.get("q"),
    }),
  );
  // The button that empties the field causes no `change`.
  search.oninput = (event) => search.value || search.onchange?.(event);
  const query = () => ({
    locale: locale.value,
    state:
      state.value === "all" ? null : state.value || ["missing", "outdated"],
    type: type.value,
    q: search.value.trim(),
  });
  const sheet = worksheet(view, query, (texts) => translated.add(texts));
  /** @type {ReturnType<typeof progress>} */
  const translated = progress(view, () => ({
    locale: locale.value,
    type: type.value,
  }));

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
    uploadDialog(() => {
      recount();
      return sheet.restart();
    });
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
    h(
      "div",
      { class: "row" },
      h("div", { class: "search" }, icon("search"), search),
      locale,
      state,
      type,
    ),
    translated.element,
    sheet,
  );
}
