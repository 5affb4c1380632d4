// The card with a product's prices in one market at a time. The other cards always have the shop's own prices.
import { api, unlessMissing } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { clearErrors, select } from "../../../lib/forms.js";
import { amountInput, toLocalDecimal, toMajor } from "../../../lib/numbers.js";
import { marketChoices, shop } from "../../../lib/shop.js";
import { card, region } from "../../../lib/ui.js";
import { unlessEnded } from "../sale.js";
import { FOR_SALE, sharedField, VARIES } from "./controls.js";
import { inMarket, parseCell } from "./draft.js";
import {
  dateFields,
  reductionWarning,
  SALE_DATES,
  savedSales,
} from "./sales.js";
import { variantTable } from "./variants.js";

/** @typedef {import("../../../lib/shop.js").Market} Market */
/** @typedef {import("../product.js").Variant} Variant */
/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */

/** The key of the market that was shown last, which stays open after saving and on the next product. */
let lastShown = "";

/** @param {View} view @param {Draft} draft Has at least one market. */
export function marketCard(view, draft) {
  /** @type {Map<Market, ReturnType<typeof marketPanel>>} */
  const panels = new Map();
  const outlet = h("div");
  const choice = select("", marketChoices(), null, { "aria-label": "Market" });

  /** @param {string | undefined} key */
  function show(key) {
    const market =
      draft.markets.find((market) => market.key === key) ?? draft.markets[0];
    const panel = panels.get(market) ?? marketPanel(view, draft, market);
    panels.set(market, panel);
    choice.value = lastShown = market.key;
    // The form cannot reach the previous panel to remove its errors later.
    clearErrors(outlet);
    fill(outlet, panel);
    return panel;
  }

  choice.oninput = (event) => {
    // Looking at another market is not an edit.
    event.stopPropagation();
    // Once a half-typed date is out of sight, the sale would be saved without it.
    if (
      [...outlet.querySelectorAll("input")].every((control) =>
        control.reportValidity(),
      )
    )
      show(choice.value);
    else choice.value = lastShown;
  };
  show(lastShown);
  const element = card(
    {
      title: "Markets",
      subtitle: "Prices in other countries, or for other customers.",
      actions: choice,
    },
    outlet,
  );
  element.classList.add("markets");
  /** Shows the control of a cell. @param {Row} row @param {string} cell */
  const reveal = (row, cell) => show(parseCell(cell).market).reveal(row, cell);
  return Object.assign(element, { reveal });
}

/** @param {View} view @param {Draft} draft @param {Market} market */
function marketPanel(view, draft, market) {
  const { key } = market;
  const { stored } = draft;
  /** @type {Map<string | undefined, Variant>} The saved variants as the market's customers see them, by id. */
  let offers = new Map();
  /** @param {Row} row @param {string} cell */
  const placeholder = (row, cell) =>
    placeholders(market, row, offers.get(row.stored?.id))[
      parseCell(cell).kind
    ] ?? "";

  /** @param {string} kind @param {string} hint */
  function priceField(kind, hint) {
    const cell = inMarket(kind, key);
    return sharedField(draft, amountInput(cell), hint, () => {
      const texts = new Set(draft.kept.map((row) => placeholder(row, cell)));
      return texts.size === 1 ? [...texts][0] : VARIES;
    });
  }

  const sales =
    stored &&
    region(view, {
      // A product has no page in a market where nothing of it is for sale.
      load: (signal) =>
        unlessMissing(
          api.get("/v1/products/{product}", {
            path: { product: stored.id },
            query: { market: key },
            signal,
          }),
        ),
      render(offered) {
        offers = new Map(
          offered?.variants.map((variant) => [variant.id, variant]),
        );
        draft.changed("cells");
        const variants = stored.variants.map((variant) => ({
          ...variant,
          // No sale has an effect on a variant that is not for sale.
          regular_price: offers.get(variant.id)?.regular_price ?? 0,
          sale: variant.markets?.[key]?.sale,
        }));
        return [
          savedSales({ ...stored, variants }, key),
          offered && reductionWarning(offered, key),
        ];
      },
    });
  const table = variantTable(draft, {
    columns: () =>
      ["regular_price", "sale_price", "enabled"].map((kind) =>
        inMarket(kind, key),
      ),
    moreColumns: SALE_DATES.map((kind) => inMarket(kind, key)),
    placeholder,
  });
  const element = h(
    "div",
    { class: "stack" },
    h(
      "div",
      { class: "columns narrow" },
      priceField(
        "regular_price",
        market.rate
          ? `Empty to convert at 1 ${shop.currency} = ${toLocalDecimal(market.rate)} ${market.currency}.`
          : "Needed to sell here, because this market has no rate.",
      ),
      priceField(
        "sale_price",
        market.rate && market.follows_sales
          ? "Your shop’s sale applies only to converted prices."
          : "Your shop’s sale does not apply here.",
      ),
      sharedField(
        draft,
        select(inMarket("enabled", key), FOR_SALE),
        market.status === "draft" &&
          "Customers cannot see this market while it is a draft.",
      ),
    ),
    dateFields(draft, key),
    sales,
    table,
  );
  return Object.assign(element, { reveal: table.reveal });
}

/** Says what a variant costs while its price fields are empty. Only the server converts prices, so an amount is shown only as long as the
 * form still has the saved price that it comes from.
 * @param {Market} market @param {Row} row @param {Variant | undefined} offer @returns {Values} */
function placeholders(
  { key, rate, follows_sales, decimals },
  { cells, stored },
  offer,
) {
  if (cells[inMarket("enabled", key)] === "false") return {};
  if (!rate) return { regular_price: "No price" };
  if (cells[inMarket("regular_price", key)].trim()) return {};
  const own = stored?.markets?.[key];
  const isSamePrice =
    own?.regular_price == null &&
    cells.regular_price === toMajor(stored?.regular_price);
  const isSameSale =
    isSamePrice &&
    !unlessEnded(own?.sale) &&
    cells.sale_price === toMajor(stored?.sale?.price);
  /** @param {boolean} isCurrent @param {number | undefined} amount */
  const converted = (isCurrent, amount) =>
    (isCurrent && toMajor(amount, decimals)) || "Converted";
  return {
    regular_price: converted(isSamePrice, offer?.regular_price),
    sale_price:
      follows_sales && cells.sale_price.trim()
        ? converted(isSameSale, offer?.sale?.price)
        : "",
  };
}
