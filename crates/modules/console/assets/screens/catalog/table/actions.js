// The actions on a selection. Each has its controls, and a plan that turns their values into the new fields of a variant.
import { api } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { field, select } from "../../../lib/forms.js";
import { amountIn, amountInput, percentageIn } from "../../../lib/numbers.js";
import { mapParallel } from "../../../lib/parallel.js";
import { shopMoney } from "../../../lib/shop.js";
import { unlessMissing } from "../group.js";
import { dateInput, datesIn, describeSale, hasEnded } from "../sale.js";
import { statusBadge } from "./parts.js";
import { addPercentage, discounted } from "./pricing.js";

/** @typedef {Schemas["Product"]} Product */
/** @typedef {import("./writes.js").Fields} Fields */
/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} [hint]
 * @property {(products: Product[]) => Child} [controls]
 * @property {(values: Values) => (product: Product) => Fields} plan Throws a `Problem` for invalid values.
 * @property {(fields: Required<Fields>) => Child} show Shows the fields that the action changes.
 * @property {(products: Product[]) => Promise<Product[]>} [widen] Adds variants that must change together with the selected ones.
 */

const PRICE_CHANGES = {
  "+%": "Increase by a percentage",
  "-%": "Decrease by a percentage",
  "+": "Increase by an amount",
  "-": "Decrease by an amount",
  "=": "Set to",
};

/** @type {Action["show"]} */
const showPrice = (fields) => [
  h("span", { class: "price" }, shopMoney(fields.regular_price)),
  fields.sale && h("small", { class: "sale-state" }, describeSale(fields)),
];

/** @type {Action["plan"]} */
function planPrices(values) {
  const sign = values.change.startsWith("-") ? -1 : 1;
  if (values.change.endsWith("%")) {
    const percentage =
      sign * percentageIn(values, "value", sign < 0 ? 100 : Infinity);
    return ({ regular_price }) => ({
      regular_price: addPercentage(regular_price, percentage),
    });
  }
  const amount = sign * amountIn(values, "value");
  return ({ regular_price }) => ({
    regular_price: values.change === "=" ? amount : regular_price + amount,
  });
}

/** Adds the other variants of each product. @param {Product[]} selected */
async function wholeProducts(selected) {
  const slugs = [...new Set(selected.flatMap(({ slug }) => slug ?? []))];
  const groups = await mapParallel(slugs, (slug) =>
    unlessMissing(api.get("/v1/groups/{slug}", { path: { slug } })),
  );
  const variants = groups.flatMap(
    (group) =>
      group?.variants.map(({ product }) => ({ description: "", ...product })) ??
      [],
  );
  return [
    ...new Map([...variants, ...selected].map((it) => [it.id, it])).values(),
  ];
}

/** @param {import("../../categories/model.js").Tree} tree @returns {Action[]} */
export const actions = (tree) => [
  {
    title: "Change prices",
    hint: "This changes the regular price. A sale keeps its own price.",
    controls: () =>
      h(
        "div",
        { class: "columns" },
        field("Change", select("change", PRICE_CHANGES)),
        field(
          "Percentage or amount",
          amountInput("value", { required: true, autofocus: true }),
        ),
      ),
    plan: planPrices,
    show: showPrice,
  },
  {
    title: "Start a sale",
    hint: "Customers see the regular price crossed out. The new sale replaces one that is running or scheduled.",
    controls: () => [
      field(
        "Discount in percent",
        amountInput("value", { required: true, class: "short" }),
      ),
      h(
        "div",
        { class: "columns" },
        field(
          "Sale start",
          dateInput("sale_starts_at"),
          "In your local time. Empty to start now.",
        ),
        field(
          "Sale end",
          dateInput("sale_ends_at"),
          "In your local time. Empty for no end.",
        ),
      ),
    ],
    plan(values) {
      const percentage = percentageIn(values, "value", 100);
      const dates = datesIn(values);
      // With the regular price among the fields, a variant is skipped if that price has changed since the preview.
      return ({ regular_price }) => ({
        regular_price,
        sale: discounted(regular_price, percentage, dates),
      });
    },
    show: showPrice,
  },
  {
    title: "End the sale",
    hint: "Customers pay the regular price again. This also cancels a scheduled sale.",
    plan:
      () =>
      ({ sale }) =>
        hasEnded(sale) ? {} : { sale: null },
    show: showPrice,
  },
  {
    title: "Set status",
    hint: "Customers see only active variants.",
    controls([first]) {
      const labels = { active: "Active", draft: "Draft", archived: "Archived" };
      return field(
        "New status",
        select(
          "status",
          labels,
          first.status === "active" ? "draft" : "active",
        ),
      );
    },
    plan: (values) => () => ({
      status: /** @type {Schemas["Status"]} */ (values.status),
    }),
    show: ({ status }) => statusBadge(status),
  },
  {
    title: "Set category",
    hint: "A product moves with all its variants.",
    controls: () =>
      field(
        "New category",
        tree.select({
          name: "category",
          none: "Choose a category",
          required: true,
        }),
      ),
    plan:
      ({ category }) =>
      () => ({ category }),
    show: ({ category }) => tree.title(category),
    widen: wholeProducts,
  },
];
