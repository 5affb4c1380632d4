// The form for a product with all its variants: `#/catalog/new`, a copy at `#/catalog/new?from=ID`, and `#/catalog/ID/edit`.
import { api, can } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { field, form, input, select, submitButton } from "../../lib/forms.js";
import { amountInput, integerInput } from "../../lib/numbers.js";
import { go, href } from "../../lib/router.js";
import { loadShop, shop } from "../../lib/shop.js";
import { button, card, linkButton, page, toast } from "../../lib/ui.js";
import { attributeEditor } from "./editor/attributes.js";
import {
  entry,
  follow,
  sharedField,
  STATUSES,
  suggestions,
  VARIES,
} from "./editor/controls.js";
import { descriptionEditor } from "./editor/description.js";
import { Draft, LABELS } from "./editor/draft.js";
import { mediaCard } from "./editor/media.js";
import { optionsEditor } from "./editor/options.js";
import { withoutOptions } from "./editor/request.js";
import { proposeUnusedSlug, saver } from "./editor/save.js";
import { hasVariants, isCounted, variantTable } from "./editor/variants.js";
import { loadGroup, someOf, variantName } from "./group.js";
import { dateInput, describeSale } from "./sale.js";

/** @param {View} view @param {string | undefined} id Any variant; missing for a new product. */
export async function editor({ signal, query }, id) {
  const source = id ?? query.get("from");
  const [group, catalog] = await Promise.all([
    source ? loadGroup(source, signal) : undefined,
    loadCatalog(signal),
    loadShop(signal),
  ]);
  const draft = new Draft(group, { isCopy: !id && !!group });
  const currency = shop.currency
    ? undefined
    : input("currency", {
        required: true,
        pattern: "[A-Za-z]{3}",
        maxlength: 3,
        placeholder: "EUR",
      });
  const products = group?.variants.map(({ product }) => product) ?? [];
  const editors = {
    attributes: attributeEditor({
      field: "attributes",
      noun: "attribute",
      stored: products.map(withoutOptions),
      known: catalog.attributes,
    }),
    private_attributes: attributeEditor({
      field: "private_attributes",
      noun: "private attribute",
      stored: products.map((it) => it.private_attributes ?? {}),
      known: new Map(),
    }),
  };
  const inventory = inventoryCard(draft, catalog.locations);
  const variants = variantTable(draft, inventory.quantityCell);
  const media = mediaCard(draft, signal);
  const save = saver(draft, id ? group : undefined, editors, variants.reveal);

  async function submit() {
    if (currency) await setCurrency(currency.value.toUpperCase());
    const saved = await save();
    if (!saved) return false;
    content.inert = true;
    const failures = await media.upload(saved);
    toast(id ? "Product saved" : "Product created");
    for (const failure of failures) toast(failure, "bad");
    element.classList.remove("edited");
    const { product } =
      saved.variants.find(({ product }) => product.id === id) ??
      saved.variants[0];
    if (!signal.aborted) go(["catalog", product.id]);
  }

  const name = input("name", {
    required: true,
    maxlength: 200,
    placeholder: "Linen shirt",
  });
  // Saving looks again, and reports an error.
  name.onchange = () => proposeUnusedSlug(draft).catch(() => {});
  const stack = (/** @type {Child[]} */ ...cards) =>
    h("div", { class: "stack" }, cards);
  const content = h(
    "div",
    { class: "stack product-form" },
    h(
      "div",
      { class: "split" },
      stack(
        card({}, sharedField(draft, name), descriptionEditor(draft, signal)),
        media,
        pricingCard(draft, id ? products : [], currency),
      ),
      stack(organizationCard(draft, catalog.categories), inventory),
    ),
    card(
      {
        title: "Variants",
        subtitle:
          "Does it come in several sizes or colors? Each combination becomes a variant.",
      },
      optionsEditor(draft, [...catalog.attributes.keys()]),
      variants,
    ),
    h(
      "div",
      { class: "columns top" },
      card(
        {
          title: "Attributes",
          subtitle: "Facts that customers can filter by, such as the material.",
        },
        editors.attributes,
        h(
          "div",
          {},
          h("h3", {}, "Private attributes"),
          h(
            "p",
            { class: "muted" },
            "Hidden from customers, such as the supplier.",
          ),
        ),
        editors.private_attributes,
      ),
      searchEngineCard(draft),
    ),
  );
  const back = href(source ? ["catalog", source] : ["catalog"]);
  const element = form(submit, content, [
    linkButton("Cancel", back),
    submitButton(id ? "Save changes" : "Create product"),
  ]);
  draft.addEventListener("rows", () => element.classList.add("edited"));
  const title = id
    ? "Edit product"
    : group
      ? "Duplicate product"
      : "New product";
  return page({ title, back: [products[0]?.name ?? "Catalog", back] }, element);
}

/** This comes before the first product is saved, because its prices cannot be read without the currency's decimal places.
 * @param {string} currency */
async function setCurrency(currency) {
  if (currency === shop.currency) return;
  await api.put("/v1/shop", { body: { currency } });
  await loadShop();
}

/** Loads what the form suggests. It works without the search index, and then suggests no attributes. @param {AbortSignal} signal */
async function loadCatalog(signal) {
  const [categories, search, locations] = await Promise.all([
    api.get("/v1/categories", { signal }),
    api
      .get("/v1/search", { query: { facet: "*", limit: 1 }, signal })
      .catch(() => undefined),
    can("stock:read") ? api.get("/v1/locations", { signal }) : undefined,
  ]);
  const facets = search?.facets.filter(({ name }) => name !== "category") ?? [];
  return {
    categories: categories.items.map(({ name }) => name),
    attributes: new Map(
      facets.map(({ name, values }) => [
        name,
        values.map(({ value }) => value),
      ]),
    ),
    locations: Object.fromEntries(
      locations?.items
        .filter(({ sellable }) => sellable)
        .map(({ code, name }) => [code, name]) ?? [],
    ),
  };
}

/** @param {Draft} draft @param {Schemas["Product"][]} stored @param {HTMLInputElement | undefined} currency Only if the shop has none. */
function pricingCard(draft, stored, currency) {
  const hint = h(
    "p",
    { class: "muted" },
    "These prices apply to all variants. To price one differently, use the table below.",
  );
  follow(draft, "rows", () => (hint.hidden = !hasVariants(draft)));
  return card(
    { title: "Pricing", subtitle: shop.currency && `In ${shop.currency}` },
    h(
      "div",
      { class: "columns narrow" },
      sharedField(draft, amountInput("regular_price", { required: true })),
      sharedField(draft, amountInput("sale_price"), "Empty for no sale."),
      sharedField(draft, amountInput("cost"), "Hidden from customers."),
      currency &&
        field(
          LABELS.currency,
          currency,
          "For your whole shop. It cannot be changed once you have a product.",
        ),
    ),
    h(
      "div",
      { class: "columns" },
      dateField(
        draft,
        "sale_starts_at",
        "In your local time. Empty to start now.",
      ),
      dateField(draft, "sale_ends_at", "In your local time. Empty for no end."),
    ),
    savedSales(stored),
    hint,
  );
}

/** A date control shows no placeholder, so its hint says when the variants differ.
 * @param {Draft} draft @param {string} cell @param {string} text */
function dateField(draft, cell, text) {
  const hint = h("span");
  follow(draft, "cells", () =>
    fill(hint, draft.common(cell) === undefined ? VARIES : text),
  );
  return sharedField(draft, dateInput(cell), hint);
}

/** Says whether the stored sales are scheduled, running or over. Variants with the same sale share a line.
 * @param {Schemas["Product"][]} products */
function savedSales(products) {
  /** @type {Map<string, string[]>} */
  const variantsBySale = new Map();
  for (const product of products) {
    const sale = describeSale(product);
    if (sale)
      variantsBySale.set(sale, [
        ...(variantsBySale.get(sale) ?? []),
        variantName(product),
      ]);
  }
  const lines = [...variantsBySale].map(([sale, names]) =>
    names.length < products.length ? `${sale} (${someOf(names, 3)})` : sale,
  );
  return (
    lines.length > 0 &&
    h("p", { class: "muted" }, `Saved sale – ${someOf(lines, 3)}`)
  );
}

/** @param {Draft} draft @param {string[]} categories */
function organizationCard(draft, categories) {
  const known = suggestions(categories);
  const chips = h("div", { class: "chips" });
  /** Each variant keeps its other collections. @param {(names: string[]) => string[]} change */
  function edit(change) {
    for (const { cells } of draft.rows)
      cells.collections = [
        ...new Set(change(cells.collections.split("\n").filter(Boolean))),
      ].join("\n");
    draft.changed("rows");
  }
  const next = entry(
    { name: "collections", list: known.id, placeholder: "Add a category" },
    (name) => edit((names) => [...names, name]),
  );
  const collections = field(LABELS.collections, next);
  collections.append(h("div", { class: "tags" }, chips, next));
  follow(draft, "rows", () => {
    const names = new Set(
      draft.kept.flatMap(({ cells }) =>
        cells.collections.split("\n").filter(Boolean),
      ),
    );
    const remove = (/** @type {string} */ name) =>
      button(
        `Remove from ${name}`,
        () => edit((names) => names.filter((it) => it !== name)),
        { kind: "quiet", icon: "close", iconOnly: true, small: true },
      );
    fill(
      chips,
      [...names].map((name) =>
        h(
          "span",
          { class: "chip" },
          h("span", { class: "truncate" }, name),
          remove(name),
        ),
      ),
    );
  });
  return card(
    {},
    sharedField(
      draft,
      select("status", STATUSES),
      "Customers see only active products.",
    ),
    sharedField(
      draft,
      input("category", { required: true, list: known.id }),
      "Choose one, or type a new one such as Men/Tops.",
    ),
    collections,
    known,
  );
}

/** A product without variants has its SKU, barcode and quantity here instead of in the table.
 * @param {Draft} draft @param {Values} locations Names by code. */
function inventoryCard(draft, locations) {
  const stocked = draft.rows.flatMap(({ expected }) => Object.keys(expected));
  const location = select(
    "location",
    locations,
    stocked.includes("default") ? "default" : (stocked[0] ?? "default"),
  );
  const quantityCell = () => `quantity/${location.value || "default"}`;
  const quantity = integerInput(quantityCell(), {
    placeholder: "0",
    readonly: !can("stock:write"),
  });
  location.onchange = () => {
    quantity.name = quantityCell();
    draft.changed("rows");
  };
  const tracking = select("track_stock", {
    true: "Yes, stop selling at zero",
    false: "No, always available",
  });
  tracking.onchange = () => draft.changed("rows");
  const [sku, barcode, counted] = [
    input("sku", { maxlength: 64 }),
    integerInput("barcode"),
    quantity,
  ].map((control) => sharedField(draft, control));
  const each = h("small", { class: "muted" }, "For each variant.");
  counted.append(each);
  const place = field("Location", location);
  follow(draft, "rows", () => {
    const hasQuantity = can("stock:read") && draft.kept.some(isCounted);
    sku.hidden = barcode.hidden = hasVariants(draft);
    // One number for all stored variants would too easily overwrite their stock.
    const isStored = draft.rows.some(({ stored }) => stored);
    counted.hidden = (hasVariants(draft) && isStored) || !hasQuantity;
    each.hidden = !hasVariants(draft);
    place.hidden = location.length < 2 || !hasQuantity;
  });
  const element = card(
    { title: "Inventory" },
    sharedField(draft, tracking),
    place,
    counted,
    sku,
    barcode,
    sharedField(draft, integerInput("weight_grams")),
  );
  return Object.assign(element, { quantityCell });
}

/** @param {Draft} draft */
function searchEngineCard(draft) {
  const stored = draft.hasOwnSlug ? draft.slug : "";
  const slug = input("slug", { maxlength: 200 });
  slug.oninput = () => {
    // An emptied handle returns to the stored one, or else to the proposal.
    draft.slug = slug.value.trim() || stored;
    draft.hasOwnSlug = draft.slug !== "";
    draft.changed("cells");
  };
  slug.onblur = () => (slug.value = draft.slug);
  const preview = h("div", { class: "search-preview" });
  follow(draft, "cells", () => {
    if (document.activeElement !== slug) slug.value = draft.slug;
    const { name, seo_title, seo_description, description, description_html } =
      draft.kept[0].cells;
    const text =
      description ||
      (description_html &&
        preview
          .closest("form")
          ?.querySelector(/** @type {"div"} */ ("div.prose"))?.innerText);
    fill(
      preview,
      h("small", { class: "muted truncate" }, `…/${draft.slug}`),
      h("strong", { class: "truncate" }, seo_title || name || "Product name"),
      h(
        "small",
        { class: "muted" },
        (seo_description || text || "").slice(0, 160),
      ),
    );
  });
  return card(
    { title: "Search engine listing" },
    preview,
    sharedField(
      draft,
      input("seo_title", { maxlength: 200, placeholder: "The product’s name" }),
    ),
    sharedField(
      draft,
      h("textarea", {
        name: "seo_description",
        rows: 2,
        maxlength: 1000,
        placeholder: "The start of the description",
      }),
    ),
    field(
      LABELS.slug,
      slug,
      stored
        ? "If you change it, the old address redirects to the new one."
        : "The last part of the product’s address in your shop.",
    ),
  );
}
