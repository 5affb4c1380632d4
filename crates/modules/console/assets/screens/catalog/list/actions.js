// The actions on a selection. Each turns the values of its controls into an operation, which the server previews and runs.
import { api, can } from "../../../lib/api.js";
import { h } from "../../../lib/dom.js";
import { plural } from "../../../lib/format.js";
import { dateInput, field, select } from "../../../lib/forms.js";
import { amountIn, amountInput, percentageIn } from "../../../lib/numbers.js";
import { currencyOf, marketChoices, shop } from "../../../lib/shop.js";
import { notice, region } from "../../../lib/ui.js";
import { productsById, STATUSES, unitsOf } from "../product.js";
import { datesIn } from "../sale.js";

/** @typedef {import("../../activity/dialog.js").Task} Task */
/** @typedef {import("../../activity/products.js").LeftOut} LeftOut */
/** @typedef {Omit<Task, "controls"> & { controls?: (products: import("./selection.js").Selected[], view: View, leftOut: LeftOut) => Child }} Action */

const PRICE_CHANGES = {
  "+%": "Increase by a percentage",
  "-%": "Decrease by a percentage",
  "+": "Increase by an amount",
  "-": "Decrease by an amount",
  "=": "Set to",
};

/** @type {Task["label"]} */
const changeVariants = ({ changed_variants }) =>
  `Change ${plural(changed_variants, "variant")}`;

/** @type {Task["label"]} */
const changeProducts = ({ changed }) => `Change ${plural(changed, "product")}`;

/** A shop without markets gets no field. @param {string} [hint] @param {string} [none] Names the choice of no market. */
const marketField = (
  hint,
  none = `Your shop’s own prices (${shop.currency})`,
) =>
  shop.markets.length > 0 &&
  field("Market", select("market", { "": none, ...marketChoices() }, ""), hint);

/** @param {Values} values */
const marketIn = (values) => values.market || undefined;

/** @type {Action} */
const SET_ENABLED = {
  title: "Start or stop selling",
  label: changeVariants,
  hint: "This sets “For sale” on all variants. Customers in a market can buy a variant only if it is for sale both there and in your whole shop.",
  controls: () =>
    h(
      "div",
      { class: "columns" },
      marketField(undefined, "Your whole shop"),
      field("For sale", select("enabled", { false: "No", true: "Yes" })),
    ),
  operation: (values) => ({
    type: "set_enabled",
    enabled: values.enabled === "true",
    market: marketIn(values),
  }),
};

/** @type {Task["operation"]} */
function priceOperation(values) {
  const market = marketIn(values);
  const sign = values.change.startsWith("-") ? -1 : 1;
  if (values.change.endsWith("%")) {
    const percentage = percentageIn(values, "value", sign < 0 ? 100 : Infinity);
    return { type: "scale_price", basis_points: sign * percentage, market };
  }
  return {
    type: values.change === "=" ? "set_price" : "add_to_price",
    amount: sign * amountIn(values, "value", currencyOf(market)?.decimals),
    market,
  };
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

/** @param {View} view @param {string[]} ids @param {LeftOut} leftOut */
function writeOffNotice(view, ids, leftOut) {
  /** @type {import("../product.js").Item[] | undefined} */
  let products;
  const element = region(view, {
    async load(signal) {
      products ??= await productsById(ids, signal);
      const included = products.filter(({ id }) => !leftOut.ids.has(id));
      return unitsOf(included.flatMap(({ variants }) => variants ?? []));
    },
    render: (units) =>
      units > 0 &&
      notice("warn", `This writes off ${plural(units, "unit")} in stock.`),
  });
  leftOut.addEventListener("change", () => products && element.refresh());
  return element;
}

/** @param {import("../../categories/model.js").Tree} tree @returns {Action[]} */
export const actions = (tree) => [
  {
    title: "Change prices",
    label: changeVariants,
    hint: "This changes the regular price. A sale keeps its own price.",
    controls: () => [
      marketField(
        "Amounts are in its currency. In a market, increases and decreases skip converted prices, which keep following the rate.",
      ),
      h(
        "div",
        { class: "columns" },
        field("Change", select("change", PRICE_CHANGES)),
        field(
          "Percentage or amount",
          amountInput("value", { required: true, autofocus: true }),
        ),
      ),
    ],
    operation: priceOperation,
  },
  {
    title: "Start a sale",
    label: changeVariants,
    hint: "The discount applies to the regular price. The new sale replaces one that is running or scheduled.",
    controls: () => [
      marketField(),
      field(
        "Discount in percent",
        amountInput("value", {
          required: true,
          autofocus: true,
          class: "short",
        }),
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
    operation: (values) => ({
      type: "start_sale",
      basis_points: percentageIn(values, "value", 100),
      ...datesIn(values),
      // The preview then shows each price that would rise, and leaves its product out.
      force: true,
      market: marketIn(values),
    }),
  },
  {
    title: "End the sale",
    label: changeVariants,
    hint: "Customers pay the regular price again. This also cancels a scheduled sale.",
    controls: () => marketField(),
    operation: (values) => ({ type: "end_sale", market: marketIn(values) }),
  },
  ...(shop.markets.length > 0 ? [SET_ENABLED] : []),
  {
    title: "Set status",
    label: changeProducts,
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
    operation: ({ status }) => ({
      type: "set_status",
      status: /** @type {Schemas["ProductStatus"]} */ (status),
    }),
  },
  {
    title: "Add to category",
    label: changeProducts,
    hint: "The products also stay in their current categories.",
    controls: () => categoryField(tree, "Add to"),
    operation: ({ category }) => ({ type: "add_category", category }),
  },
  {
    title: "Set category",
    label: changeProducts,
    hint: "This replaces the main category.",
    controls: () => categoryField(tree, "New category"),
    operation: ({ category }) => ({ type: "set_main_category", category }),
  },
  {
    title: "Delete",
    label: ({ changed }) => `Delete ${plural(changed, "product")}`,
    hint: "This deletes the products with their variants and images, and writes off their stock. For 30 days, you can restore them under Activity. If you only want to stop selling them, archive them instead.",
    // Without this scope, the server skips products that have stock.
    controls: (products, view, leftOut) =>
      can("stock:write") &&
      writeOffNotice(
        view,
        products.map(({ id }) => id),
        leftOut,
      ),
    operation: () => ({ type: "delete" }),
    danger: true,
  },
];

/** Returns the ids of the products that an action has skipped, unless they are deleted. It leaves out those with converted prices too,
 * because their other variants may have changed. @param {string} id @param {AbortSignal} signal */
export async function skippedProducts(id, signal) {
  const ids = new Set();
  /** @type {Query} */
  const query = { limit: 200 };
  do {
    const page = await api.get("/v1/actions/{id}/skipped", {
      path: { id },
      query,
      signal,
    });
    for (const { product_id, reason } of page.items)
      if (reason !== "missing" && reason !== "no_own_price")
        ids.add(product_id);
    query.cursor = page.next_cursor;
  } while (query.cursor);
  return ids;
}
