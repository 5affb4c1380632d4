// The markets at `#/settings/markets`.
import { api, etagOf, hasStatus, Problem } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { field, formDialog, input, invalid, select } from "../../lib/forms.js";
import {
  amountIn,
  amountInput,
  rateIn,
  toLocalDecimal,
  toMajor,
} from "../../lib/numbers.js";
import { loadShop, shop, shopMoney } from "../../lib/shop.js";
import {
  button,
  card,
  empty,
  region,
  stateBadge,
  table,
  toast,
} from "../../lib/ui.js";
import { confirmPrices, showsNewPrices } from "./markets/examples.js";

/** @typedef {import("../../lib/shop.js").Market} Market */

const STATUSES = {
  draft: "Draft: only editors see its prices",
  private: "Private: a price list, such as for dealers",
  public: "Public: everyone sees its prices",
};
const SALES = {
  "": "Choose…",
  true: "Also apply to converted prices",
  false: "Do not apply in this market",
};

/** Returns "1 EUR = 0.94 CHF". @param {string} rate @param {string} currency */
const describeRate = (rate, currency) =>
  `1 ${shop.currency} = ${toLocalDecimal(rate)} ${currency}`;

/** @param {Market} market */
function describeRounding({ key, rounding }) {
  if (!rounding) return "–";
  const steps = `Steps of ${shopMoney(rounding.step, key)}`;
  return rounding.ending
    ? `${steps}, ending in ${shopMoney(rounding.ending, key)}`
    : steps;
}

/** @param {View} view */
export function markets(view) {
  /** @type {Columns<Market>} */
  const columns = [
    { title: "Market", cell: ({ key }) => h("strong", {}, key) },
    { title: "Currency", cell: ({ currency }) => currency },
    {
      title: "Status",
      cell: ({ status }) =>
        status &&
        stateBadge(status, { public: "good", private: "info", draft: "warn" }),
    },
    {
      title: "Rate",
      cell: ({ rate, currency }) =>
        rate ? describeRate(rate, currency) : "Own prices only",
    },
    { title: "Rounding", kind: "wide", cell: describeRounding },
    {
      title: "Shop’s sales",
      cell: ({ rate, follows_sales }) =>
        rate && follows_sales ? "Apply" : "Do not apply",
    },
    {
      title: "Actions",
      kind: "actions",
      cell: ({ key }) =>
        button("Edit", () => edit(view, key).then(list.refresh), {
          small: true,
        }),
    },
  ];
  const list = region(view, {
    load: loadShop,
    render: () =>
      table(
        columns,
        shop.markets,
        empty({
          icon: "catalog",
          title: "No markets",
          text: "Add one to sell in another currency, or to give dealers their own prices.",
        }),
      ),
  });

  // The other settings come second, because they need the currency's decimal places from the server.
  async function addAndEdit() {
    await list.refresh();
    if (!shop.currency)
      return toast(
        "Create a product first, which sets your shop’s currency.",
        "warn",
      );
    const key = await add();
    await list.refresh();
    if (key) await edit(view, key).then(list.refresh);
  }

  return card(
    {
      title: "Markets",
      subtitle:
        "Countries or groups of customers with their own prices. All markets sell from the same stock.",
      actions: button("Add market", addAndEdit, {
        kind: "primary",
        icon: "plus",
      }),
    },
    list,
  );
}

/** Creates a draft, and resolves to its key unless the user cancels. */
async function add() {
  let key = "";
  /** @param {Values} values */
  async function submit(values) {
    key = values.key.toLowerCase();
    try {
      await api.put("/v1/markets/{key}", {
        path: { key },
        // With only its currency, the request would also succeed for a market that is in use.
        body: {
          currency: values.currency.toUpperCase(),
          status: "draft",
          rate: null,
        },
      });
    } catch (error) {
      throw hasStatus(error, 428)
        ? invalid("key", "is already a market")
        : error;
    }
  }
  const isAdded = await formDialog(
    { title: "Add market", action: "Add as a draft", submit },
    h(
      "p",
      {},
      `You cannot delete a market later, or change its code or currency. Your shop’s own currency also stays ${shop.currency} from then on.`,
    ),
    field(
      "Code",
      input("key", {
        required: true,
        pattern: "[A-Za-z0-9\\-]+",
        maxlength: 32,
        placeholder: "ch",
      }),
      "Letters, digits and hyphens. Your storefront uses it to ask for this market’s prices.",
    ),
    field(
      "Currency",
      input("currency", {
        required: true,
        pattern: "[A-Za-z]{3}",
        maxlength: 3,
        placeholder: "CHF",
      }),
    ),
  );
  return isAdded ? key : undefined;
}

/** An empty field gives `null`, because a missing one would keep its value. @param {Values} values @param {Market} market */
function fieldsIn(values, { currency, decimals }) {
  const amount = (/** @type {string} */ name) =>
    values[name].trim() ? amountIn(values, name, decimals) : undefined;
  const rate = values.rate.trim() ? rateIn(values, "rate") : null;
  const step = amount("rounding/step");
  const ending = amount("rounding/ending");
  if (ending !== undefined && step === undefined)
    throw invalid("rounding/step", "is needed for an ending");
  if (rate && !values.follows_sales)
    throw invalid("follows_sales", "is needed with a rate");
  return {
    currency,
    status: /** @type {Schemas["MarketStatus"]} */ (values.status),
    rate,
    rounding: step === undefined ? null : { step, ending },
    follows_sales: values.follows_sales
      ? values.follows_sales === "true"
      : null,
  };
}

/** @param {View} view @param {string} key */
async function edit({ signal }, key) {
  // The list may be old, for example if a program sets the rate every day.
  const market = await api.get("/v1/markets/{key}", { path: { key }, signal });
  const { currency, decimals, rounding } = market;
  const major = (/** @type {number | undefined} */ amount) =>
    toMajor(amount, decimals);

  /** @param {ReturnType<typeof fieldsIn>} body @param {true} [force] @returns {Promise<void>} */
  async function save(body, force) {
    try {
      await api.put("/v1/markets/{key}", {
        path: { key },
        query: { force },
        body,
        ifMatch: etagOf(market),
      });
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      if (error.status === 412)
        error.message =
          "This market has changed since you opened it. Cancel, and edit it again to see its current settings.";
      if (error.kind !== "rate-change-too-large") throw error;
      if (await confirmRate(market, body.rate)) return save(body, true);
      throw invalid("rate", "was not confirmed, so nothing was saved");
    }
  }

  const isSaved = await formDialog(
    {
      title: `Edit market ${key}`,
      action: "Save",
      async submit(values) {
        const body = fieldsIn(values, market);
        if (
          showsNewPrices(market, body) &&
          !(await confirmPrices({ ...market, ...body }, signal))
        )
          throw invalid(
            body.rate ? "rate" : "status",
            "was not confirmed, so nothing was saved",
          );
        await save(body);
      },
    },
    field("Status", select("status", STATUSES, market.status)),
    field(
      `Rate: ${currency} for 1 ${shop.currency}`,
      amountInput("rate", { value: toLocalDecimal(market.rate ?? "") }),
      "Include any difference in tax. Without a rate, only products with their own price in this market are for sale.",
    ),
    field(
      "Your shop’s sales",
      select("follows_sales", SALES, String(market.follows_sales ?? "")),
    ),
    h(
      "div",
      { class: "columns narrow" },
      field(
        `Rounding step in ${currency}`,
        amountInput("rounding/step", { value: major(rounding?.step) }),
      ),
      field(
        `Ending in ${currency}`,
        amountInput("rounding/ending", {
          value: major(rounding?.ending || undefined),
        }),
      ),
    ),
    h(
      "small",
      { class: "muted" },
      `Optional. With the step ${major(100)} and the ending ${major(90)}, a converted price of ${major(2726)} becomes ${major(2790)}. Sale prices are rounded down.`,
    ),
  );
  if (isSaved) toast("Market saved");
}

/** Asks about a change that the server takes for a typo. @param {Market} market @param {string | null} rate */
const confirmRate = ({ rate: before, currency }, rate) =>
  formDialog(
    {
      title: rate ? "Is this rate correct?" : "Remove the rate?",
      action: rate ? "Change the rate" : "Remove the rate",
      danger: true,
      submit() {},
    },
    h(
      "p",
      {},
      before && `Until now, ${describeRate(before, currency)}. `,
      rate
        ? [
            "The new rate, ",
            h("strong", {}, describeRate(rate, currency)),
            ", is far from that. Customers pay the new prices at once.",
          ]
        : "Without a rate, customers in this market can buy only the products that have their own price there.",
    ),
  );
