// Compares the form with what somebody else has saved in the meantime.
import { h } from "../../../lib/dom.js";
import { plural, words } from "../../../lib/format.js";
import { formDialog } from "../../../lib/forms.js";
import { badge, table } from "../../../lib/ui.js";
import { PAGE_SIZE, someOf, variantName } from "../group.js";
import { saleTerms } from "../sale.js";
import { cellsOf, LABELS } from "./draft.js";

/** @typedef {import("../group.js").Group} Group */
/** @typedef {{ label: string, mine: string, theirs: string, isBoth: boolean, variants: string[] }} Difference */

/** Returns the text of each field by its label. @param {Record<string, any>} product @returns {Values} */
function describe(product) {
  /** @param {object | undefined} attributes */
  const named = (attributes, suffix = "") =>
    Object.entries(attributes ?? {}).map(([name, value]) => [
      `${words(name)} (${suffix}attribute)`,
      [value].flat().join(", "),
    ]);
  return Object.fromEntries([
    ...Object.entries(cellsOf(product))
      .filter(([cell]) => !cell.startsWith("sale_"))
      .map(([cell, text]) => [LABELS[cell], text]),
    // A sale is saved as a whole, so its price and its dates are one field.
    ["Sale", product.sale ? saleTerms(product.sale) : ""],
    [LABELS.slug, product.slug ?? ""],
    ...named(product.attributes),
    ...named(product.private_attributes, "private "),
  ]);
}

/** Lists their changes. Variants with the same change share a line.
 * @param {Group} base @param {Group} current @param {import("./request.js").Entry[]} entries */
function differences(base, current, entries) {
  /** @type {Map<string, Difference>} */
  const found = new Map();
  /** @param {Omit<Difference, "variants">} difference @param {Schemas["Product"]} product */
  function add(difference, product) {
    const key = JSON.stringify(difference);
    if (!found.has(key)) found.set(key, { ...difference, variants: [] });
    found.get(key)?.variants.push(variantName(product));
  }
  const theirs = new Map(
    current.variants.map(({ product }) => [product.id, product]),
  );
  const mine = new Map(
    entries.map(({ variant, after }) => [variant.id, after]),
  );
  for (const { product } of base.variants) {
    const [now, edited] = [theirs.get(product.id), mine.get(product.id)];
    theirs.delete(product.id);
    if (!now) {
      if (edited)
        add(
          { label: "Variant", mine: "Kept", theirs: "Deleted", isBoth: false },
          product,
        );
      continue;
    }
    const [was, is, wanted] = [
      product,
      now,
      { slug: product.slug, ...(edited ?? product) },
    ].map(describe);
    for (const label of Object.keys({ ...was, ...is }).filter(
      (label) => was[label] !== is[label],
    ))
      add(
        {
          label,
          mine: edited ? wanted[label] : "Deleted",
          theirs: is[label],
          isBoth: !edited || wanted[label] !== was[label],
        },
        product,
      );
  }
  for (const product of theirs.values())
    add(
      { label: "Variant", mine: "", theirs: "Added", isBoth: false },
      product,
    );
  return [...found.values()].sort(
    (a, b) => Number(b.isBoth) - Number(a.isBoth),
  );
}

/** Asks whether to save on top of their changes. A new image also changes the revision, but conflicts with nothing in the form.
 * @param {Group} base @param {Group} current @param {import("./request.js").Entry[]} entries */
export async function mayOverwrite(base, current, entries) {
  const all = differences(base, current, entries);
  if (all.length === 0) return true;
  const text = (/** @type {string} */ value) =>
    h("div", { class: "lines" }, value || "–");
  /** @type {Columns<Difference>} */
  const columns = [
    {
      title: "Field",
      kind: "wide",
      cell: ({ label, variants }) => [
        label,
        (label === "Variant" || variants.length < base.variants.length) &&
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
      title: "Someone else has changed this product",
      action: "Save my changes",
      wide: true,
      submit() {},
    },
    h(
      "p",
      {},
      "If you save, your version wins where you both changed a field, and their other changes are kept. If you cancel, you return to the form.",
    ),
    table(columns, all.slice(0, PAGE_SIZE)),
    all.length > PAGE_SIZE &&
      h(
        "p",
        { class: "muted" },
        `${plural(all.length - PAGE_SIZE, "more change")} not shown.`,
      ),
  );
}
