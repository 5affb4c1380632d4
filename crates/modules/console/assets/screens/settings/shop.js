// The shop's own settings at `#/settings/shop`.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { plural } from "../../lib/format.js";
import { field, formDialog, input, select } from "../../lib/forms.js";
import { loadShop, shop } from "../../lib/shop.js";
import { button, card, region, toast } from "../../lib/ui.js";
import {
  setDefaultSafetyStock,
  setDefaultThreshold,
} from "../inventory/dialogs.js";

/** @param {View} view */
export function shopSettings(view) {
  /** @param {string} name @param {() => Promise<boolean>} dialog */
  function change(name, dialog) {
    async function edit() {
      if (!(await dialog())) return;
      toast("Setting saved");
      await element.refresh();
    }
    const control = button("Change", edit, { small: true });
    control.ariaLabel = `Change ${name}`;
    return control;
  }

  /** @param {boolean} isFixed @param {string | undefined} timeZone */
  const generalCard = (isFixed, timeZone) =>
    card(
      { title: "General" },
      h(
        "div",
        {},
        setting(
          "Currency",
          "All your own prices are in it, so it cannot change once you have a product or a market.",
          shop.currency || "Not set",
          !isFixed && change("currency", setCurrency),
        ),
        timeZone &&
          setting(
            "Time zone",
            "In the reports, a day begins at midnight in this zone.",
            timeZone,
            can("stock:write") &&
              change("time zone", () => setTimeZone(timeZone)),
          ),
        setting(
          "Product pages",
          [
            "The address behind “View in shop”. Whoever runs your server sets it as ",
            h("code", {}, "catalog.product_url"),
            ".",
          ],
          shop.productUrl ?? "Not set",
        ),
      ),
    );

  /** @param {Schemas["StockSettings"]} settings */
  const stockCard = ({ low_stock, safety_stock = 0 }) =>
    card(
      {
        title: "Stock",
        subtitle:
          "These apply to every variant that has no setting of its own.",
      },
      h(
        "div",
        {},
        setting(
          "Low-stock threshold",
          "Stock counts as low at this many available units or fewer.",
          units(low_stock),
          can("stock:write") &&
            change("threshold", () => setDefaultThreshold(low_stock)),
        ),
        setting(
          "Safety stock",
          "The last units, which new carts cannot take in case a count is wrong.",
          units(safety_stock),
          can("stock:write") &&
            change("safety stock", () => setDefaultSafetyStock(safety_stock)),
        ),
      ),
    );

  const element = region(view, {
    async load(signal) {
      const [products, stock, reports] = await Promise.all([
        api.get("/v1/products", { query: { limit: 1 }, signal }),
        can("stock:read") && api.get("/v1/stock-settings", { signal }),
        can("stock:read")
          ? api.get("/v1/reports/settings", { signal })
          : undefined,
        loadShop(signal),
      ]);
      const isFixed = products.items.length > 0 || shop.markets.length > 0;
      return { isFixed, stock, reports };
    },
    render: ({ isFixed, stock, reports }) => [
      generalCard(isFixed, reports?.time_zone),
      stock && stockCard(stock),
    ],
  });
  return element;
}

/** @param {number} count */
const units = (count) => (count > 0 ? plural(count, "unit") : "Off");

/** @param {string} name @param {Child} hint @param {string} value @param {Child} [action] */
const setting = (name, hint, value, action) =>
  h(
    "div",
    { class: "row setting shop-setting", role: "group", "aria-label": name },
    h("div", {}, h("strong", {}, name), h("p", { class: "muted" }, hint)),
    h("span", {}, value),
    action,
  );

/** A shop that still has the default is offered the browser's zone. @param {string} current */
function setTimeZone(current) {
  const own = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zones = [own, current, "UTC", ...Intl.supportedValuesOf("timeZone")];
  const labels = zones.map((zone) => [
    zone,
    zone === own ? `${zone} (this browser)` : zone,
  ]);
  return formDialog(
    {
      title: "Your shop’s time zone",
      action: "Save",
      submit: ({ time_zone }) =>
        api.put("/v1/reports/settings", { body: { time_zone } }),
    },
    field(
      "Time zone",
      select(
        "time_zone",
        Object.fromEntries(labels),
        current === "UTC" ? own : current,
      ),
      "Earlier sales move to their new days. In a large shop, that takes a few minutes.",
    ),
  );
}

const setCurrency = () =>
  formDialog(
    {
      title: "Your shop’s currency",
      action: "Save",
      submit: ({ currency }) =>
        api.put("/v1/shop", { body: { currency: currency.toUpperCase() } }),
    },
    field(
      "Currency code",
      input("currency", {
        required: true,
        pattern: "[A-Za-z]{3}",
        value: shop.currency,
        placeholder: "EUR",
      }),
    ),
  );
