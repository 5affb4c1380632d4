// The shop's languages at `#/settings/languages`.
import {
  api,
  etagOf,
  hasStatus,
  Problem,
  unlessMissing,
} from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { field, formDialog, input, invalid } from "../../lib/forms.js";
import { languageName, languages, loadLanguages } from "../../lib/languages.js";
import { href } from "../../lib/router.js";
import {
  button,
  card,
  empty,
  region,
  stateBadge,
  table,
  toast,
} from "../../lib/ui.js";

/** @typedef {import("../../lib/languages.js").Language} Language */

/** @param {View} view */
export function languageList(view) {
  /** @type {Columns<Language>} */
  const columns = [
    {
      title: "Language",
      kind: "wide",
      cell: ({ tag }) =>
        h(
          "a",
          { href: href(["translations"], { locale: tag }) },
          languageName(tag),
        ),
    },
    { title: "Code", cell: ({ tag }) => tag },
    {
      title: "Status",
      cell: ({ status }) =>
        status && stateBadge(status, { public: "good", draft: "warn" }),
    },
    {
      title: "Actions",
      kind: "actions",
      cell({ tag, status }) {
        const isPublic = status === "public";
        const change = isPublic ? unpublish : publish;
        return button(
          isPublic ? "Unpublish" : "Publish",
          () => change(tag).then(list.refresh),
          { small: true },
        );
      },
    },
  ];
  const list = region(view, {
    load: loadLanguages,
    render: () =>
      table(
        columns,
        languages,
        empty({
          icon: "translations",
          title: "No other languages",
          text: "Add one to translate your products and categories.",
        }),
      ),
  });

  async function addAndShow() {
    if (!(await add())) return;
    toast("Language added. Its texts are under Translations.");
    // The first language also adds a screen to the sidebar.
    await loadLanguages(view.signal);
    await view.reload();
  }

  return card(
    {
      title: "Languages",
      subtitle:
        "The languages that you translate your shop into. You do not need to add the one that you write in.",
      actions: button("Add language", addAndShow, {
        kind: "primary",
        icon: "plus",
      }),
    },
    list,
  );
}

function add() {
  const code = input("tag", { required: true, maxlength: 35 });
  // A country's code is easily taken for its language's: `se` is Northern Sami, and Swedish is `sv`.
  const meaning = h("strong", { role: "status" });
  code.oninput = () => fill(meaning, languageName(code.value.trim()));

  /** @param {Values} values */
  async function submit(values) {
    const path = { tag: values.tag.trim() };
    if (await unlessMissing(api.get("/v1/locales/{tag}", { path })))
      throw invalid("tag", "is already one of your languages");
    await api.put("/v1/locales/{tag}", { path, body: { status: "draft" } });
  }
  return formDialog(
    { title: "Add language", action: "Add as a draft", submit },
    h(
      "p",
      {},
      "Customers do not see a language until you publish it. Check its code, because a language cannot be deleted.",
    ),
    field(
      "Code",
      code,
      "Such as fr for French, or fr-CH for the texts that differ in Switzerland.",
    ),
    meaning,
  );
}

/** @param {string} tag */
const publish = (tag) =>
  formDialog(
    {
      title: `Publish ${languageName(tag)}?`,
      action: "Publish",
      submit: () => setStatus(tag, "public"),
    },
    h(
      "p",
      {},
      "Customers can then browse and search in this language. Products that are not translated yet stay visible.",
    ),
  );

/** @param {string} tag */
const unpublish = (tag) =>
  formDialog(
    {
      title: `Unpublish ${languageName(tag)}?`,
      action: "Unpublish",
      danger: true,
      submit: () => setStatus(tag, "draft"),
    },
    h(
      "p",
      {},
      "Customers will no longer see its translations. They stay saved, and you can publish them again at any time.",
    ),
  );

/** @param {string} tag @param {"draft" | "public"} status */
async function setStatus(tag, status) {
  const path = { tag };
  // The listed version may be old, because it rises with every label that a translator saves.
  const ifMatch = etagOf(await api.get("/v1/locales/{tag}", { path }));
  try {
    await api.put("/v1/locales/{tag}", { path, body: { status }, ifMatch });
  } catch (error) {
    if (!hasStatus(error, 412)) throw error;
    throw new Problem(412, {
      detail:
        "Someone else was saving this language at the same moment. Try again.",
    });
  }
}
