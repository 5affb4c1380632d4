// The page of a product, with its images, its variants and its description.
import { can } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { money, number, plural, words } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { loadShop, shopMoney } from "../../lib/shop.js";
import {
  card,
  facts,
  linkButton,
  page,
  stateBadge,
  table,
  time,
} from "../../lib/ui.js";
import { productActions } from "./actions.js";
import {
  loadGroup,
  optionsOf,
  PAGE_SIZE,
  variantName,
  variantPager,
} from "./group.js";
import { gallery } from "./images.js";
import { describeSale } from "./sale.js";

/** @typedef {Schemas["Product"]} Product */
/** @typedef {import("./group.js").Variant} Variant */

/** @param {Schemas["Availability"]} availability */
export const availabilityBadge = (availability) =>
  stateBadge(availability, {
    in_stock: "good",
    low: "warn",
    backorder: "warn",
    sold_out: "bad",
  });

/** @param {Schemas["Status"]} status */
const statusBadge = (status) =>
  stateBadge(status, { active: "good", draft: "warn" });

/** Shows the price that is paid, followed by the crossed-out one. @param {Pick<Product, "price">} product */
export function price({ price: { decimal, currency, compare_at } }) {
  return h(
    "span",
    { class: "price" },
    money(decimal, currency),
    compare_at && h("s", {}, money(compare_at.decimal, currency)),
  );
}

/** @param {View} view @param {string} id */
export async function productPage(view, id) {
  const isMerchant = can("catalog:write");
  const [group] = await Promise.all([
    loadGroup(id, view.signal),
    isMerchant && loadShop(view.signal),
  ]);
  const { variants } = group;
  const { product, availability } =
    variants.find((variant) => variant.product.id === id) ?? variants[0];
  const offer = card(
    {},
    h(
      "div",
      { class: "row offer" },
      price(product),
      availability && availabilityBadge(availability),
    ),
    optionsOf(variants).map((option) =>
      optionPicker(option, product, variants),
    ),
    product.description_html
      ? description(product.description_html)
      : product.description && h("p", { class: "lines" }, product.description),
  );
  const details = facts({
    Sale: isMerchant && describeSale(product),
    "Cost (private)": product.cost != null && shopMoney(product.cost),
    ...readable(product.attributes),
    ...readable(product.private_attributes, " (private)"),
    "Listed in": [product.category, ...(product.collections ?? [])].join(", "),
    Barcode: product.barcode,
    "Shipping weight":
      product.weight_grams && `${number(product.weight_grams)} g`,
    "Last change": time(product.updated_at),
  });
  return page(
    {
      title: product.name,
      subtitle: [h("code", {}, product.sku), statusBadge(product.status)],
      back: [
        "Catalog",
        href(["catalog"], {
          status: product.status === "active" ? null : product.status,
        }),
      ],
      actions: [
        can("stock:read") &&
          linkButton("Stock", href(["inventory", "stock", product.sku]), {
            icon: "inventory",
          }),
        isMerchant && productActions(view, group, product),
      ],
    },
    h(
      "div",
      { class: "columns top" },
      gallery(view, group, product.id),
      h("div", { class: "stack" }, offer, card({ title: "Details" }, details)),
    ),
    variants.length > 1 &&
      card(
        { title: plural(variants.length, "variant") },
        variantTable(variants),
      ),
  );
}

/** @param {Record<string, unknown> | null | undefined} attributes */
function readable(attributes, suffix = "") {
  return Object.fromEntries(
    Object.entries(attributes ?? {}).map(([name, value]) => [
      words(name) + suffix,
      [value].flat().join(", "),
    ]),
  );
}

/** Links each value of an option to the variant that differs least from the current one.
 * @param {Schemas["GroupOption"]} option @param {Product} current @param {Variant[]} variants */
function optionPicker({ name, values }, current, variants) {
  /** @param {Variant} variant */
  const differences = ({ product }) =>
    current.options?.filter(
      (key) => `${product.attributes[key]}` !== `${current.attributes[key]}`,
    ).length ?? 0;
  const nearestFirst = variants.toSorted(
    (a, b) => differences(a) - differences(b),
  );
  const links = values.map((value) => {
    const target = nearestFirst.find(
      ({ product }) => String(product.attributes[name]) === value,
    )?.product;
    const isCurrent = target?.id === current.id;
    return (
      target &&
      h(
        "a",
        {
          class: "button",
          href: href(["catalog", target.id]),
          "aria-current": isCurrent && "true",
        },
        value,
      )
    );
  });
  return h(
    "fieldset",
    {},
    h("legend", {}, words(name)),
    h("div", { class: "row" }, links),
  );
}

/** Shows untrusted HTML. The empty `sandbox` gives the frame no scripts, no forms and an origin of its own. @param {string} html */
function description(html) {
  const head = `<!doctype html><html lang="en" class="description"><link rel="stylesheet" href="console/console.css">`;
  return h("iframe", {
    sandbox: "",
    title: "Description",
    class: (html.length > 240 || /<(li|tr|h\d)|<\/p>\s*</.test(html)) && "long",
    srcdoc: head + html,
  });
}

/** @param {Variant[]} variants */
function variantTable(variants) {
  /** @param {Variant} variant */
  const quantity = ({ product, stock }) =>
    stock && product.track_stock && !product.components
      ? number(stock.reduce((sum, { on_hand }) => sum + on_hand, 0))
      : "–";
  /** @type {Columns<Variant>} */
  const columns = [
    {
      title: "Variant",
      cell: ({ product }) =>
        h("a", { href: href(["catalog", product.id]) }, variantName(product)),
    },
    { title: "SKU", cell: ({ product }) => h("code", {}, product.sku) },
    { title: "Status", cell: ({ product }) => statusBadge(product.status) },
    {
      title: "Stock",
      cell: ({ availability }) =>
        availability && availabilityBadge(availability),
    },
    { title: "Price", kind: "number", cell: ({ product }) => price(product) },
  ];
  if (variants[0].stock)
    columns.splice(-1, 0, {
      title: "Quantity",
      kind: "number",
      cell: quantity,
    });
  const element = h("div", { class: "region" });
  /** @param {number} first @returns {HTMLElement} */
  const turn = (first) =>
    fill(
      element,
      table(columns, variants.slice(first, first + PAGE_SIZE)),
      variantPager(first, variants.length, turn),
    );
  return turn(0);
}
