// The page that shows and edits a product with its variants: `#/catalog/ID`, `#/catalog/new`, and a copy at `#/catalog/new?from=ID`.
import {
  api,
  can,
  person,
  Problem,
  randomKey,
  unlessMissing,
} from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import {
  field,
  form,
  formDialog,
  input,
  select,
  submitButton,
} from "../../lib/forms.js";
import { languages, loadLanguages } from "../../lib/languages.js";
import { amountInput, integerInput } from "../../lib/numbers.js";
import { href } from "../../lib/router.js";
import { loadShop, shop } from "../../lib/shop.js";
import {
  button,
  card,
  foldUnless,
  linkButton,
  page,
  time,
  toast,
} from "../../lib/ui.js";
import { Tree } from "../categories/model.js";
import { salesCard } from "../reports/parts.js";
import { translationCard } from "../translations/card.js";
import { attributeEditor } from "./editor/attributes.js";
import { categoryFields } from "./editor/categories.js";
import {
  follow,
  FOR_SALE,
  lockForReaders,
  sharedField,
} from "./editor/controls.js";
import { descriptionEditor } from "./editor/description.js";
import { Draft, LABELS, parseCell } from "./editor/draft.js";
import { margins } from "./editor/margin.js";
import { marketCard } from "./editor/markets.js";
import { mediaCard, savePhotos } from "./editor/media.js";
import { optionsEditor } from "./editor/options.js";
import {
  dateFields,
  reductionWarning,
  SALE_DATES,
  savedSales,
} from "./editor/sales.js";
import { saver } from "./editor/save.js";
import {
  hasQuantity,
  hasVariants,
  isCounted,
  variantTable,
} from "./editor/variants.js";
import { lastVisit } from "./frame.js";
import { deletedProduct, historyCard } from "./history.js";
import {
  deleteProduct,
  loadProduct,
  priceRange,
  someOf,
  statusBadge,
  STATUSES,
  unitsToWriteOff,
  variantName,
} from "./product.js";

/** @typedef {import("./product.js").Product} Product */

/** @param {View} view @param {string | undefined} id Missing for a new product. */
export async function editor(view, id) {
  const { signal } = view;
  const isEditable = can("catalog:write");
  const source = id ?? view.query.get("from");
  const [product, catalog] = await Promise.all([
    source ? unlessMissing(loadProduct(source, signal)) : undefined,
    loadCatalog(signal),
    loadShop(signal),
    loadLanguages(signal),
  ]);
  if (source && !product) {
    if (!isEditable) throw new Problem(404, {});
    return deletedProduct(view, source, catalog.tree);
  }
  const draft = new Draft(product, { isCopy: !id && !!product });
  const { stored } = draft;
  const currency = shop.currency
    ? undefined
    : input("currency", {
        required: true,
        pattern: "[A-Za-z]{3}",
        maxlength: 3,
        placeholder: "EUR",
      });
  // A copy starts without translations, which would describe the old product.
  const translations =
    languages.length > 0
      ? translationCard(view, {
          type: "product",
          originals: draft.fields,
          translations: stored?.translations,
        })
      : undefined;
  if (translations) draft.addEventListener("cells", translations.showOriginals);
  const editors = {
    translations,
    attributes: attributeEditor({
      field: "attributes",
      noun: "attribute",
      stored: product?.attributes ?? {},
      known: catalog.attributes,
    }),
    private_attributes: attributeEditor({
      field: "private_attributes",
      noun: "private attribute",
      stored: product?.private_attributes ?? {},
      known: new Map(),
    }),
  };
  const inventory = inventoryCard(draft, catalog.locations);
  const variants = variantTable(draft, {
    columns: () => [
      "sku",
      "regular_price",
      "sale_price",
      "barcode",
      ...(hasQuantity(draft) ? [inventory.quantityCell()] : []),
    ],
    moreColumns: [...SALE_DATES, "cost", "weight_grams", "enabled"],
    isMain: true,
  });
  const markets =
    draft.markets.length > 0 ? marketCard(view, draft) : undefined;
  const save = saver(draft, editors, (row, cell) =>
    (parseCell(cell).market ? markets : variants)?.reveal(row, cell),
  );

  async function submit() {
    if (currency) await setCurrency(currency.value.toUpperCase());
    const actionKey = randomKey();
    const saved = await save(actionKey).catch(translations?.revealError);
    if (!saved) return false;
    content.inert = true;
    const failures = await savePhotos(draft, saved, actionKey);
    toast(id ? "Product saved" : "Product created");
    for (const failure of failures) toast(failure, "bad");
    element.classList.remove("edited");
    if (signal.aborted) return;
    // The empty form leaves the history, so that going back leads to the list.
    if (!id) return location.replace(href(["catalog", saved.id]));
    const top = scrollY;
    await view.reload();
    scrollTo(0, top);
  }

  const name = input("name", {
    required: true,
    maxlength: 200,
    placeholder: "Linen shirt",
  });
  const stack = (/** @type {Child[]} */ ...cards) =>
    h("div", { class: "stack" }, cards);
  /** A page that cannot be edited has no buttons to unfold a card. @type {typeof foldUnless} */
  const fold = (card, isNeeded) => foldUnless(card, isNeeded || !isEditable);
  const hasOwnMarketValues = (product?.variants ?? []).some(
    ({ markets }) => Object.keys(markets ?? {}).length > 0,
  );
  const hasOutdatedTexts = Object.values(stored?.translations ?? {}).some(
    ({ outdated }) => outdated?.length,
  );
  const content = h(
    "div",
    { class: `stack product-form${isEditable ? "" : " read-only"}` },
    lockForReaders(
      h(
        "div",
        { class: "split" },
        stack(
          card({}, sharedField(draft, name), descriptionEditor(draft, signal)),
          mediaCard(view, draft),
          pricingCard(draft, currency),
        ),
        stack(organizationCard(draft, catalog.tree), inventory),
      ),
    ),
    (isEditable || hasVariants(draft)) &&
      card(
        {
          title: "Variants",
          subtitle:
            isEditable &&
            "Does it come in several sizes or colors? Each combination becomes a variant.",
        },
        isEditable && optionsEditor(draft),
        variants,
      ),
    lockForReaders(
      card(
        {
          title: "Attributes",
          subtitle: "Facts that customers can filter by, such as the material.",
        },
        editors.attributes,
        isEditable && [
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
        ],
      ),
    ),
    markets && fold(markets, hasOwnMarketValues),
    translations &&
      fold(translations.element, hasOutdatedTexts || view.query.has("locale")),
    lockForReaders(
      fold(
        searchEngineCard(draft),
        Boolean(product?.seo_title || product?.seo_description),
      ),
    ),
  );
  const saveButton = submitButton(id ? "Save changes" : "Create product");
  const element = form(
    submit,
    content,
    isEditable && [linkButton("Cancel", lastVisit.url), saveButton],
  );
  saveOnlyOnPurpose(element, saveButton);
  draft.addEventListener("rows", () => element.classList.add("edited"));
  function archive() {
    draft.set("status", "archived");
    element.classList.add("edited");
    element.requestSubmit(saveButton);
  }
  return page(
    {
      title: stored?.name ?? (product ? "Duplicate product" : "New product"),
      subtitle: stored && summary(stored),
      back: ["Catalog", lastVisit.url],
      actions: stored && [
        shopLink(stored),
        can("stock:read") &&
          linkButton("Stock", stockUrl(stored), { icon: "inventory" }),
        isEditable && actions(stored, element, archive),
      ],
    },
    element,
    stored && can("stock:read") && salesCard(view, stored.id),
    stored && isEditable && historyCard(view, stored.id, catalog.tree),
    stored && isEditable && deletionCard(stored, element),
  );
}

/** A browser submits a form at Enter in any field, and a barcode scanner ends each code with Enter. That would publish a half-finished
 * product, so Enter works only on a button that nothing was typed into. Ctrl+Enter leads to Save.
 * @param {HTMLFormElement} form @param {HTMLElement} save */
function saveOnlyOnPurpose(form, save) {
  /** @type {EventTarget | null} The element that got the previous key, if that was a character. */
  let typedInto = null;
  form.addEventListener("keydown", (event) => {
    const { key, target } = event;
    const isScan = target instanceof HTMLButtonElement && target === typedInto;
    typedInto = /^\S$/.test(key) ? target : null;
    if (key !== "Enter" || event.isComposing) return;
    const isField =
      target instanceof Element &&
      target.matches("input:not([type=file]), select");
    const isShortcut = event.ctrlKey || event.metaKey;
    if (isField || isScan || isShortcut) event.preventDefault();
    if (isShortcut) save.focus();
  });
}

/** @param {Product} product */
const summary = ({ status, variants, updated_at }) => [
  statusBadge(status),
  h(
    "span",
    { class: "price" },
    priceRange(variants.map(({ price }) => price.amount)),
  ),
  variants.length > 1 && h("span", {}, plural(variants.length, "variant")),
  h("span", {}, "Changed ", time(updated_at)),
];

/** @param {Product} product */
const stockUrl = ({ name, variants }) =>
  variants.length > 1
    ? href(["inventory"], { q: name })
    : href(["inventory", "stock", variants[0].sku]);

/** Only a product that customers can see has a page. @param {Product} product */
function shopLink({ slug, status, variants }) {
  const isPublic =
    status === "active" && variants.some(({ enabled }) => enabled);
  if (!shop.productUrl || !isPublic) return undefined;
  const url = shop.productUrl.replaceAll("{slug}", encodeURIComponent(slug));
  const link = linkButton("View in shop", url, { icon: "external" });
  return Object.assign(link, { target: "_blank", rel: "noreferrer" });
}

/** Returns "All 2 variants (S, M)", or the only SKU. @param {Product} product */
function nameVariants(product) {
  const { variants } = product;
  const names = someOf(
    variants.map((variant) => variantName(product, variant)),
  );
  return variants.length > 1
    ? `All ${plural(variants.length, "variant")} (${names})`
    : variants[0].sku;
}

/** @param {Product} product @param {HTMLFormElement} form */
function deletionCard(product, form) {
  const { name, variants } = product;
  const all = nameVariants(product);

  async function askToDelete() {
    const units = (await unitsToWriteOff(variants)) ?? "any stock";
    const isDeleted = await formDialog(
      {
        title: `Delete ${name}?`,
        action: "Delete",
        danger: true,
        submit: () => deleteProduct(product),
      },
      h(
        "p",
        {},
        `${all} will be deleted, including the images, and ${units} will be written off. For 30 days, you can restore it under Activity. If you only want to stop selling it, archive the product instead.`,
      ),
    );
    if (!isDeleted) return;
    toast("Product deleted");
    form.classList.remove("edited");
    location.replace(lastVisit.url);
  }

  return card({
    title: "Delete this product",
    subtitle: "To stop selling it but keep its stock, archive it instead.",
    actions: button("Delete", askToDelete, { kind: "danger", icon: "trash" }),
  });
}

/** @param {Product} product @param {HTMLFormElement} form @param {() => void} archive Saves the form with the new status. */
function actions(product, form, archive) {
  const { id, name, status } = product;
  const all = nameVariants(product);

  async function askToArchive() {
    const isConfirmed = await formDialog(
      {
        title: `Archive ${name}?`,
        action: "Archive",
        danger: true,
        submit() {},
      },
      h(
        "p",
        {},
        `${all} will be hidden from customers and can no longer be sold. You can make the product active again at any time.`,
        form.matches(".edited") && " Your other changes are saved too.",
      ),
    );
    if (isConfirmed) archive();
  }

  return [
    linkButton("Duplicate", href(["catalog", "new"], { from: id })),
    status !== "archived" && button("Archive", askToArchive),
  ];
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
  const [tree, search, locations] = await Promise.all([
    Tree.load(signal),
    api
      .get("/v1/search", { query: { facet: "*", limit: 1 }, signal })
      .catch(() => undefined),
    can("stock:read") ? api.get("/v1/locations", { signal }) : undefined,
  ]);
  const facets = search?.facets.filter(({ name }) => name !== "category") ?? [];
  return {
    tree,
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

/** @param {Draft} draft @param {HTMLInputElement | undefined} currency Only if the shop has none. */
function pricingCard(draft, currency) {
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
      can("catalog:write") &&
        sharedField(draft, amountInput("cost"), "Hidden from customers."),
      currency &&
        field(
          LABELS.currency,
          currency,
          "For your whole shop. It cannot be changed once you have a product.",
        ),
    ),
    can("catalog:write") && margins(draft),
    dateFields(draft),
    draft.stored && savedSales(draft.stored),
    draft.stored && reductionWarning(draft.stored),
    hint,
  );
}

/** @param {Draft} draft @param {Tree} tree */
const organizationCard = (draft, tree) =>
  card(
    {},
    sharedField(
      draft,
      select("status", STATUSES),
      "Customers see only active products.",
    ),
    categoryFields(draft, tree),
  );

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
  const [, untracked] = tracking.options;
  const trackingHint = h(
    "small",
    { class: "muted" },
    "Only someone who may change stock can turn this off.",
  );
  const trackingField = sharedField(draft, tracking);
  const countHint = h(
    "small",
    { class: "muted" },
    "If units were shipped while this was off, saving sets the quantity to 0 unless you enter a new one.",
  );
  trackingField.append(trackingHint, countHint);
  const [sku, barcode, counted] = [
    input("sku", { maxlength: 64 }),
    integerInput("barcode"),
    quantity,
  ].map((control) => sharedField(draft, control));
  const each = h("small", { class: "muted" }, "For each variant.");
  counted.append(each);
  const place = field("Location", location);
  const enabled = sharedField(draft, select("enabled", FOR_SALE));
  follow(draft, "rows", () => {
    sku.hidden = barcode.hidden = hasVariants(draft);
    // One number for all stored variants would too easily overwrite their stock.
    const isStored = draft.rows.some(({ stored }) => stored);
    counted.hidden = (hasVariants(draft) && isStored) || !hasQuantity(draft);
    // The status takes a single variant off sale, so this only brings back one that is disabled.
    enabled.hidden =
      hasVariants(draft) || draft.kept[0].origin?.enabled !== false;
    each.hidden = !hasVariants(draft);
    const mustTrack =
      Boolean(person()) &&
      !can("stock:write") &&
      draft.kept.some(({ stored }) => stored?.track_stock);
    untracked.disabled = mustTrack;
    trackingHint.hidden = !mustTrack;
    countHint.hidden = !draft.kept.some(
      (row) => row.stored?.track_stock === false && isCounted(row),
    );
    place.hidden = location.length < 2 || !hasQuantity(draft);
  });
  const element = card(
    { title: "Inventory" },
    enabled,
    trackingField,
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
  const preview = h("div", { class: "search-preview" });
  follow(draft, "cells", () => {
    const { name, seo_title, seo_description, description, description_html } =
      draft.fields;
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
    {
      title: "Search engine listing",
      subtitle: "The page title, meta description and URL handle.",
    },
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
    sharedField(
      draft,
      input("slug", { maxlength: 200, placeholder: "Made from the name" }),
      draft.stored
        ? "If you change it, the old address redirects to the new one."
        : "The last part of the product’s address in your shop.",
    ),
  );
}
