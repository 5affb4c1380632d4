// Compares the form with what somebody else has saved in the meantime.
import { h } from "../../../lib/dom.js";
import { inWords, plural, words } from "../../../lib/format.js";
import { formDialog } from "../../../lib/forms.js";
import { shop } from "../../../lib/shop.js";
import { badge, notice, table } from "../../../lib/ui.js";
import { Tree } from "../../categories/model.js";
import { labelOf } from "../fields.js";
import { someOf, variantName } from "../product.js";
import { saleTerms } from "../sale.js";
import { cellLabel, cellsOf, fieldsOf, parseCell } from "./draft.js";

/** @typedef {import("../product.js").Product} Product */
/** @typedef {import("./request.js").Fields} Fields */
/** @typedef {import("./request.js").Request} Request */
/** @typedef {{ label: string, mine: string, theirs: string, isBoth: boolean, variants: string[] }} Difference */

const MAX_SHOWN = 50;

/** @param {Values} cells */
const labeled = (cells) =>
  Object.entries(cells)
    .filter(([cell]) => !/^(sale_|category|further_categories)/.test(cell))
    .map(([cell, text]) => [
      cellLabel(cell),
      choiceInWords(parseCell(cell).kind, text),
    ]);

/** A select's value is not the text that the user has chosen. @param {string} cell @param {string} value */
function choiceInWords(cell, value) {
  if (cell === "enabled" || cell === "track_stock")
    return inWords(value === "true");
  return cell === "status" ? words(value) : value;
}

/** @param {object | undefined} values @param {string} kind */
const named = (values, kind) =>
  Object.entries(values ?? {}).map(([name, value]) => [
    `${words(name)} (${kind})`,
    inWords(value),
  ]);

/** Returns the texts that can be translated, of a product, a category or a translation. @param {Fields} [texts] @returns {Values} */
const textsOf = (texts = {}) => ({
  name: texts.name ?? undefined,
  description: texts.description_html ?? texts.description ?? undefined,
  seo_title: texts.seo_title ?? undefined,
  seo_description: texts.seo_description ?? undefined,
});

/** @param {Record<string, Fields>} [translations] */
const translated = (translations = {}) =>
  Object.entries(translations).flatMap(([tag, texts]) =>
    Object.entries(textsOf(texts)).map(([field, text]) => [
      labelOf(`translations/${tag}/${field}`),
      text,
    ]),
  );

/** Returns the text of each field by its label. The list of categories is saved as a whole.
 * @param {Fields} product @param {Tree} tree @returns {Values} */
const describeProduct = (product, tree) =>
  Object.fromEntries([
    ...labeled(fieldsOf(product)),
    [
      "Categories",
      [...product.categories].map((key) => tree.title(key)).join(", "),
    ],
    ...named(product.attributes, "attribute"),
    ...named(product.private_attributes, "private attribute"),
    ...translated(product.translations),
  ]);

/** @param {Fields} category @returns {Values} */
const describeCategory = (category) =>
  Object.fromEntries([
    ...Object.entries(textsOf(category)).map(([field, text]) => [
      labelOf(field),
      text,
    ]),
    ...translated(category.translations),
  ]);

/** A sale is saved as a whole, so its price and its dates are one field. @param {Fields} variant @returns {Values} */
const describeVariant = (variant) =>
  Object.fromEntries([
    ...labeled(cellsOf(variant)),
    ["Sale", variant.sale ? saleTerms(variant.sale) : ""],
    ...shop.markets.map(({ key }) => {
      const sale = variant.markets?.[key]?.sale;
      return [`Sale (${key})`, sale ? saleTerms(sale, key) : ""];
    }),
    ...named(variant.options, "option"),
  ]);

/** @param {Values} was @param {Values} is @param {Values | undefined} wanted Missing for a variant that the user deletes. */
const compare = (was, is, wanted) =>
  Object.keys({ ...was, ...is })
    .filter((label) => was[label] !== is[label])
    .map((label) => ({
      label,
      mine: wanted ? wanted[label] : "Deleted",
      theirs: is[label],
      isBoth: !wanted || wanted[label] !== was[label],
    }));

/** Lists their changes. Variants with the same change share a line.
 * @param {Product} base @param {Product} current @param {Request} request @param {Tree} tree */
function differences(base, current, { after, entries }, tree) {
  /** @type {Map<string, Difference>} */
  const found = new Map();
  /** @param {Omit<Difference, "variants">} difference @param {string} [variant] */
  function add(difference, variant) {
    const key = JSON.stringify(difference);
    if (!found.has(key)) found.set(key, { ...difference, variants: [] });
    if (variant) found.get(key)?.variants.push(variant);
  }
  for (const difference of compare(
    describeProduct(base, tree),
    describeProduct(current, tree),
    describeProduct(after, tree),
  ))
    add(difference);

  const theirs = new Map(
    current.variants.map((variant) => [variant.id, variant]),
  );
  const mine = new Map(
    entries.map(({ row, after }) => [row.stored?.id, after]),
  );
  for (const variant of base.variants) {
    const [now, edited] = [theirs.get(variant.id), mine.get(variant.id)];
    const name = variantName(base, variant);
    theirs.delete(variant.id);
    if (now)
      for (const difference of compare(
        describeVariant(variant),
        describeVariant(now),
        edited && describeVariant(edited),
      ))
        add(difference, name);
    else if (edited)
      add(
        { label: "Variant", mine: "Kept", theirs: "Deleted", isBoth: false },
        name,
      );
  }
  for (const variant of theirs.values())
    add(
      { label: "Variant", mine: "", theirs: "Added", isBoth: false },
      variantName(current, variant),
    );
  return found.size > 0 ? [...found.values()] : resaved(current, entries);
}

/** Lists the quantities that may have been saved and then sold, so that they look unchanged. Saving them again would sell the units twice.
 * @param {Product} current @param {Request["entries"]} entries @returns {Difference[]} */
const resaved = (current, entries) =>
  entries.flatMap(({ row, patch: { stock } }) => {
    const variant = current.variants.find(({ id }) => id === row.stored?.id);
    if (!variant || !stock) return [];
    const level = variant.locations?.find(
      ({ location }) => location === stock.location,
    );
    if ((level?.on_hand ?? 0) !== stock.expected) return [];
    return {
      label: cellLabel(`quantity/${stock.location}`),
      mine: String(stock.on_hand),
      theirs: `${stock.expected} again, after another save`,
      isBoth: true,
      variants: [variantName(current, variant)],
    };
  });

/** Warns of each text that the user has written or confirmed for an original that has changed since, because no list would show it later.
 * @param {Fields} base @param {Fields} current @param {Fields} patch */
function translationWarnings(base, current, patch) {
  const [was, is, mine] = [base, current, patch].map(textsOf);
  const changed = Object.keys(is).filter(
    (field) => was[field] !== is[field] && !mine[field],
  );
  return Object.entries(patch.translations ?? {}).flatMap(([tag, edits]) =>
    changed
      .filter(
        (field) => textsOf(edits)[field] || edits.confirm?.includes(field),
      )
      .map((field) => labelOf(`translations/${tag}/${field}`))
      .map((label) =>
        notice(
          "warn",
          `They have changed the original of “${label}”. Save only if your translation fits their version, because it will not be marked as outdated.`,
        ),
      ),
  );
}

/** Asks whether to save on top of their changes, unless these concern only fields that the form does not have.
 * @param {Product} base @param {Product} current @param {Request} request */
export const mayOverwrite = async (base, current, request) =>
  ask(
    "product",
    differences(base, current, request, await Tree.load()),
    translationWarnings(base, current, request.patch),
    base.variants.length,
  );

/** Asks the same before a category's translations are saved.
 * @param {Fields} base @param {Fields} current @param {{ translations: Record<string, Fields> }} patch */
export function mayOverwriteCategory(base, current, patch) {
  const translations = { ...base.translations };
  for (const [tag, edits] of Object.entries(patch.translations))
    translations[tag] = { ...translations[tag], ...edits };
  const all = compare(
    describeCategory(base),
    describeCategory(current),
    describeCategory({ ...base, translations }),
  ).map((difference) => ({ ...difference, variants: [] }));
  return ask("category", all, translationWarnings(base, current, patch));
}

/** @param {string} noun @param {Difference[]} all @param {Child} warnings */
async function ask(noun, all, warnings, variantCount = 0) {
  if (all.length === 0) return true;
  all.sort((a, b) => Number(b.isBoth) - Number(a.isBoth));
  const text = (/** @type {string} */ value) =>
    h("div", { class: "lines" }, value || "–");
  /** @type {Columns<Difference>} */
  const columns = [
    {
      title: "Field",
      kind: "wide",
      cell: ({ label, variants }) => [
        label,
        (label === "Variant" || variants.length < variantCount) &&
          h("div", { class: "muted" }, someOf(variants, 3)),
      ],
    },
    { title: "Your version", cell: ({ mine }) => text(mine) },
    { title: "Their version", cell: ({ theirs }) => text(theirs) },
    {
      title: "Saving keeps",
      cell: ({ isBoth }) => (isBoth ? badge("Yours", "warn") : badge("Theirs")),
    },
  ];
  return formDialog(
    {
      title: `Someone else has changed this ${noun}`,
      action: "Save my changes",
      wide: true,
      submit() {},
    },
    h(
      "p",
      {},
      "If you save, your version wins where you both changed a field, and their other changes are kept. If you cancel, you return to the form.",
    ),
    warnings,
    table(columns, all.slice(0, MAX_SHOWN)),
    all.length > MAX_SHOWN &&
      h(
        "p",
        { class: "muted" },
        `${plural(all.length - MAX_SHOWN, "more change")} not shown.`,
      ),
  );
}
