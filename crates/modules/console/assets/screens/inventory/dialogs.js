// The dialogs that change one SKU, and the one for the default threshold.
import { api } from "../../lib/api.js";
import { fill, h } from "../../lib/dom.js";
import { number } from "../../lib/format.js";
import { field, formDialog, input } from "../../lib/forms.js";
import { integerIn, integerInput } from "../../lib/numbers.js";
import { toast } from "../../lib/ui.js";
import { item, locationSelect, titleOf, unitsAt } from "./parts.js";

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
  );
}

/** Edits the threshold and the backorder limit of a SKU. @param {Schemas["Stock"]} stock @param {() => unknown} refresh */
export async function editSettings(stock, refresh) {
  const shop = await api.get("/v1/stock-settings");
  const own = stock.has_own_low_stock ? stock.low_stock : null;
  /** @param {Values} values */
  async function submit(values) {
    const low_stock = values.low_stock.trim()
      ? integerIn(values, "low_stock")
      : null;
    const backorder_limit = values.backorder_limit.trim()
      ? integerIn(values, "backorder_limit")
      : null;
    // An untouched field must not undo the change of a colleague.
    const body = {
      ...(low_stock !== own && { low_stock }),
      ...(backorder_limit !== stock.backorder_limit && { backorder_limit }),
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
        value: own,
        placeholder: `Shop default (${shop.low_stock})`,
      }),
      "Stock is low at this many available units or fewer. Leave it empty to follow the shop's default.",
    ),
    field(
      "Backorder limit",
      integerInput("backorder_limit", { value: stock.backorder_limit }),
      "How many units customers can still order after it has sold out. Enter 0 to stop selling when it sells out.",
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
