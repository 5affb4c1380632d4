// Shows the text that a colleague has saved for a row of the worksheet, and replaces it on request.
// The list cannot return a single row with its new version, so this reads and writes the product, category or locale itself.
import { api, etagOf, hasStatus } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { checkbox } from "../../lib/forms.js";
import { writtenIn } from "../../lib/languages.js";
import { notice } from "../../lib/ui.js";
import { descriptionHtml } from "../catalog/editor/description.js";
import { toNodes } from "../catalog/editor/html.js";
import { loadProduct } from "../catalog/product.js";
import { loadCategory } from "../categories/model.js";

/** @typedef {import("./worksheet.js").Item} Item */
/** @typedef {{ original: string, current: string, write(text: string): Promise<unknown> }} Stored */

/** Returns a function to call whenever the row is rejected as `changed`. It resolves to whether it has saved the text after all.
 * @param {Item} item @param {ReturnType<typeof import("./pair.js").translationPair>} pair */
export function conflictResolver(item, pair) {
  /** @type {Stored | undefined} The texts that were on the screen when the user agreed. */
  let agreed;

  /** @param {Stored} stored */
  function show(stored) {
    const { original, current } = stored;
    agreed = undefined;
    pair.showOriginal(original);
    pair.element.querySelector(".notice")?.remove();
    pair.element.append(
      notice(
        "warn",
        current
          ? "Someone else has translated this in the meantime:"
          : "Someone else has removed this translation.",
        current &&
          h(
            "div",
            { class: "prose", translate: "no", ...writtenIn(item.locale) },
            item.field === "description_html" ? toNodes(current) : current,
          ),
        checkbox("Replace with my text", {
          onchange: ({ target }) =>
            (agreed = target.checked ? stored : undefined),
        }),
      ),
    );
  }

  const load = item.type === "label" ? loadLabel : loadText;
  return async (/** @type {string} */ text) => {
    let stored = await load(item);
    if (
      stored.current === agreed?.current &&
      stored.original === agreed.original
    ) {
      try {
        await stored.write(text);
        return true;
      } catch (error) {
        if (!hasStatus(error, 412)) throw error;
        stored = await load(item);
      }
    }
    show(stored);
    return false;
  };
}

/** @param {Item} item @returns {Promise<Stored>} */
async function loadText({ type, id, field, locale }) {
  const owner = await (type === "product" ? loadProduct(id) : loadCategory(id));
  /** @param {Record<string, any>} texts */
  const textIn = (texts) =>
    field === "description_html"
      ? descriptionHtml(texts)
      : (texts[field] ?? "");
  return {
    original: textIn(owner),
    current: textIn(owner.translations?.[locale] ?? {}),
    write(text) {
      const body = { translations: { [locale]: { [field]: text } } };
      return type === "product"
        ? api.patch("/v1/products/{product}", {
            path: { product: id },
            body,
            ifMatch: etagOf(owner),
          })
        : api.patch("/v1/categories/{key}", { path: { key: id }, body });
    },
  };
}

/** @param {Item} item @returns {Promise<Stored>} */
async function loadLabel({ id, locale: tag, original }) {
  const path = { tag };
  const locale = await api.get("/v1/locales/{tag}", { path });
  const [name, value] = id.split(/:(.*)/s);
  const entry = findInAnyCase(locale.labels, name);
  return {
    original,
    current: (value ? findInAnyCase(entry?.values, value) : entry?.label) ?? "",
    write(text) {
      const change = value ? { values: { [value]: text } } : { label: text };
      const body = { labels: { [name]: change } };
      return api.put("/v1/locales/{tag}", {
        path,
        body,
        ifMatch: etagOf(locale),
      });
    },
  };
}

/** @template T @param {Record<string, T> | undefined} labels @param {string} wanted */
function findInAnyCase(labels, wanted) {
  const fold = (/** @type {string} */ text) =>
    text.trim().toLowerCase().normalize();
  return Object.entries(labels ?? {}).find(
    ([key]) => fold(key) === fold(wanted),
  )?.[1];
}
