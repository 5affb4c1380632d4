// The dialogs that change one SKU, and those for the shop's defaults.
import { api } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number } from "../../lib/format.js";
import {
  checkbox,
  field,
  formDialog,
  input,
  toLocal,
} from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { toast } from "../../lib/ui.js";
import {
  item,
  locationSelect,
  occurredAt,
  occurredField,
  titleOf,
  unitsAt,
} from "./parts.js";

/** @param {Schemas["Stock"]} stock @param {Schemas["Location"][]} locations @param {() => unknown} refresh @param {string} [location] */
export function adjust(stock, locations, refresh, location) {
  const place = locationSelect(
    "location",
    locations,
    location || stock.locations[0]?.location,
  );
  /** @param {Values} values @param {HTMLFormElement} form */
  async function submit(values, form) {
    const body = {
      delta: integerIn(values, "delta", { min: -Infinity }),
      location: place.value,
      reason: values.reason || null,
      occurred_at: occurredAt(values),
    };
    const changed = await api.post("/v1/stock/{sku}/adjustments", {
      path: { sku: stock.sku },
      body,
      onceFor: form,
    });
    toast(`${titleOf(stock)} has ${number(changed.on_hand)} on hand`);
    refresh();
  }
  const hint = h("span");
  function describe() {
    const { on_hand, held, confirmed } = unitsAt(stock, place.value);
    fill(
      hint,
      `${number(on_hand)} on hand, ${number(held)} held and ${number(confirmed)} confirmed. A negative number removes units, down to 0.`,
    );
  }
  place.onchange = describe;
  describe();
  return formDialog(
    { title: "Adjust stock", action: "Adjust", submit },
    item(stock),
    locations.length > 1 && field("Location", place),
    // The numeric keyboard of a phone may have no minus sign.
    field(
      "Units to add",
      integerInput("delta", {
        inputmode: "text",
        required: true,
        autofocus: true,
      }),
      hint,
    ),
    field(
      "Reason",
      input("reason", {
        placeholder: "Damage, theft, correction…",
        maxlength: 200,
      }),
    ),
    occurredField(),
  );
}

/** Edits a SKU's threshold, safety stock and backorders. @param {Schemas["Stock"]} stock @param {() => unknown} refresh */
export async function editSettings(stock, refresh) {
  const shop = await api.get("/v1/stock-settings");
  const ownThreshold = stock.has_own_low_stock ? stock.low_stock : null;
  const ownSafetyStock = stock.has_own_safety_stock
    ? (stock.safety_stock ?? 0)
    : null;
  const [expectedDay] = toLocal(stock.restock_expected_at).split("T");
  /** @param {Values} values */
  async function submit(values) {
    const optional = (/** @type {string} */ name) =>
      values[name].trim() ? integerIn(values, name) : null;
    const low_stock = optional("low_stock");
    const safety_stock = optional("safety_stock");
    const backorder_limit = optional("backorder_limit");
    const preorder = "preorder" in values;
    const day = values.restock_expected_at;
    // Shoppers see the date until it has passed, so it lasts to the end of the day.
    const restock_expected_at = day
      ? new Date(`${day}T23:59:59`).toJSON()
      : null;
    // An untouched field must not undo a colleague's change, or restore a preorder limit that a delivery has just lowered.
    const body = {
      ...(low_stock !== ownThreshold && { low_stock }),
      ...(safety_stock !== ownSafetyStock && { safety_stock }),
      ...(backorder_limit !== stock.backorder_limit && { backorder_limit }),
      ...(preorder !== Boolean(stock.preorder) && { preorder }),
      ...(day !== expectedDay && { restock_expected_at }),
    };
    await api.patch("/v1/stock/{sku}", { path: { sku: stock.sku }, body });
    toast("Settings saved");
    refresh();
  }
  return formDialog(
    { title: "Stock settings", action: "Save", submit },
    item(stock),
    field(
      "Low-stock threshold",
      integerInput("low_stock", {
        value: ownThreshold,
        placeholder: `Shop default (${shop.low_stock})`,
      }),
      "Stock is low at this many available units or fewer. Leave it empty to follow the shop's default.",
    ),
    field(
      "Safety stock",
      integerInput("safety_stock", {
        value: ownSafetyStock,
        placeholder: `Shop default (${shop.safety_stock ?? 0})`,
      }),
      "Units that new carts cannot take, in case a count is wrong. It does not apply while the variant takes backorders.",
    ),
    field(
      "Backorder limit",
      integerInput("backorder_limit", { value: stock.backorder_limit }),
      "How many units customers can still order after it has sold out. Enter 0 to stop selling when it sells out.",
    ),
    checkbox("Preorder: lower this limit by each unit that arrives", {
      name: "preorder",
      checked: stock.preorder,
    }),
    field(
      "Expected on",
      input("restock_expected_at", {
        type: "date",
        max: "2199-12-30",
        value: expectedDay,
      }),
      "Your storefront can show this date while the variant is on backorder.",
    ),
  );
}

/** Resolves to whether the threshold was saved. @param {number} current */
export const setDefaultThreshold = (current) =>
  formDialog(
    {
      title: "Low-stock threshold",
      action: "Save",
      submit: (values) =>
        api.put("/v1/stock-settings", {
          body: { low_stock: integerIn(values, "low_stock") },
        }),
    },
    field(
      "Stock is low at",
      integerInput("low_stock", {
        value: current || null,
        required: true,
        placeholder: "5",
      }),
      "Stock counts as low at this many available units or fewer, including in your storefront and in notifications. Variants with their own threshold are not affected. Enter 0 to turn it off.",
    ),
  );

/** Resolves to whether the safety stock was saved. @param {number} current */
export function setDefaultSafetyStock(current) {
  /** @param {Values} values */
  async function submit(values) {
    const safety_stock = integerIn(values, "safety_stock");
    // The request must have a threshold, and a colleague may have changed it since the page was loaded.
    const { low_stock } = await api.get("/v1/stock-settings");
    await api.put("/v1/stock-settings", { body: { low_stock, safety_stock } });
  }
  return formDialog(
    { title: "Safety stock", action: "Save", submit },
    field(
      "Units to keep back",
      integerInput("safety_stock", {
        value: current || null,
        required: true,
        placeholder: "1",
      }),
      "A variant shows as sold out when only this many units are available, in case a count is wrong or a marketplace has just sold them. Variants that take backorders or have their own safety stock are not affected. Enter 0 to turn it off.",
    ),
  );
}
