// The actions on a selection. Each has its controls, and a plan that turns their values into the new fields of a product or a variant.
import { can } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { plural } from "../../../lib/format.js";
import { field, select } from "../../../lib/forms.js";
import { amountIn, amountInput, percentageIn } from "../../../lib/numbers.js";
import { shopMoney } from "../../../lib/shop.js";
import { deleteProduct, statusBadge, STATUSES, unitsOf } from "../product.js";
import { dateInput, datesIn, describeSale, hasEnded } from "../sale.js";
import { addPercentage, discounted } from "./pricing.js";

/** @typedef {import("./writes.js").Fields} Fields */
/**
 * @typedef {object} Action
 * @property {string} title
 * @property {"product" | "variant"} noun What it changes: the selected products, or all their variants.
 * @property {string} hint
 * @property {(products: import("../product.js").Item[]) => Child} [controls]
 * @property {(values: Values) => (target: Fields) => Fields} plan Throws a `Problem` for invalid values.
 * @property {(target: Fields) => Child} show Shows the fields that the action changes.
 * @property {(product: import("../product.js").Item) => Promise<void>} [remove] Deletes a product instead of writing its fields.
 */

const PRICE_CHANGES = {
  "+%": "Increase by a percentage",
  "-%": "Decrease by a percentage",
  "+": "Increase by an amount",
  "-": "Decrease by an amount",
  "=": "Set to",
};

/** @type {Action["show"]} */
const showPrice = ({ regular_price, sale }) => [
  h("span", { class: "price" }, shopMoney(regular_price)),
  sale &&
    h("small", { class: "sale-state" }, describeSale({ regular_price, sale })),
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

/** @param {import("../../categories/model.js").Tree} tree @param {string} label */
const categoryField = (tree, label) =>
  field(
    label,
    tree.select({
      name: "category",
      none: "Choose a category",
      required: true,
    }),
  );

/** @param {import("../../categories/model.js").Tree} tree @returns {Action[]} */
export const actions = (tree) => [
  {
    title: "Change prices",
    noun: "variant",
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
    noun: "variant",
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
      // With the regular price among the fields, a product is skipped if that price has changed since the preview.
      return ({ regular_price }) => ({
        regular_price,
        sale: discounted(regular_price, percentage, dates),
      });
    },
    show: showPrice,
  },
  {
    title: "End the sale",
    noun: "variant",
    hint: "Customers pay the regular price again. This also cancels a scheduled sale.",
    plan:
      () =>
      ({ sale }) =>
        hasEnded(sale) ? {} : { sale: null },
    show: showPrice,
  },
  {
    title: "Set status",
    noun: "product",
    hint: "Customers see only active products.",
    controls: ([first]) =>
      field(
        "New status",
        select(
          "status",
          STATUSES,
          first.status === "active" ? "draft" : "active",
        ),
      ),
    plan:
      ({ status }) =>
      () => ({ status }),
    show: ({ status }) => statusBadge(status),
  },
  {
    title: "Add to category",
    noun: "product",
    hint: "The products also stay in their present categories.",
    controls: () => categoryField(tree, "Add to"),
    plan:
      ({ category }) =>
      ({ categories }) => ({
        categories: [...new Set([...categories, category])],
      }),
    show: ({ categories }) =>
      categories.map((/** @type {string} */ key) =>
        h("div", {}, tree.title(key)),
      ),
  },
  {
    title: "Set category",
    noun: "product",
    hint: "This replaces the main category.",
    controls: () => categoryField(tree, "New category"),
    plan:
      ({ category }) =>
      ({ categories }) => ({
        categories: [...new Set([category, ...categories.slice(1)])],
      }),
    show: ({ categories }) => tree.mainTitle(categories),
  },
  {
    title: "Delete",
    noun: "product",
    hint: "This deletes the products with their variants and images, and writes off their stock. It cannot be undone. If you only want to stop selling them, archive them instead.",
    plan: () => () => ({ isDeleted: true }),
    show: ({ isDeleted, variants }) =>
      isDeleted
        ? "Deleted"
        : [
            plural(variants.length, "variant"),
            can("stock:read") && `, ${plural(unitsOf(variants), "unit")}`,
          ],
    remove: deleteProduct,
  },
];
