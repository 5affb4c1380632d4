// How prices are shown, and what the product form writes for sales and costs.
import assert from "node:assert/strict";
import { mock, test } from "node:test";

process.env.TZ = "Europe/Berlin";
// The shared components start a timer for the page, which would keep this process alive.
mock.timers.enable({ apis: ["setInterval"] });
const load = (file) => import(`../../../../../modules/console/assets/${file}`);
const { amountIn, toMajor } = await load("lib/numbers.js");
const { shop, shopMoney } = await load("lib/shop.js");
const { saleState } = await load("screens/catalog/sale.js");
const { Draft } = await load("screens/catalog/editor/draft.js");
const { toRequest } = await load("screens/catalog/editor/request.js");

Object.assign(shop, { currency: "PKR", decimals: 2 });
const ended = {
  price: 900,
  starts_at: "2020-01-01T00:00:00Z",
  ends_at: "2020-02-01T00:00:00Z",
};
// It starts in the hour that Berlin repeats, and ends at a time with seconds.
const scheduled = {
  price: 900,
  starts_at: "2090-10-29T01:30:00Z",
  ends_at: "2090-12-31T22:59:59Z",
};

/** Types into the form of a product with this sale, and returns the patch or the cells with mistakes. */
function edit(sale, cells) {
  const product = {
    id: "1",
    sku: "LAMP",
    name: "Lamp",
    description: "",
    category: "home",
    status: "active",
    track_stock: true,
    attributes: {},
    images: [],
    regular_price: 2900,
    cost: 2150,
    sale,
  };
  const draft = new Draft({ slug: "lamp", variants: [{ product }] });
  for (const [cell, text] of Object.entries(cells)) draft.set(cell, text);
  const unchanged = { apply: (attributes) => attributes };
  const { shared, mistakes } = toRequest(draft, {
    attributes: unchanged,
    private_attributes: unchanged,
  });
  return mistakes.length > 0 ? mistakes.map(({ cell }) => cell) : shared;
}

test("rupees have the decimal places of the shop, although Intl has none", () => {
  const digits = (text) => text.replaceAll(/\D/g, "");
  assert.equal(amountIn({ price: "5000" }, "price"), 500_000);
  assert.match(toMajor(500_000), /^5000[.,]00$/);
  assert.match(shopMoney(500_000), /5\D?000(\D00)?\D*$/);
  assert.equal(digits(shopMoney(500_050)), "500050");
});

test("a sale is scheduled, running, ended or without effect", () => {
  const states = [scheduled, { price: 900 }, ended, { price: 2900 }].map(
    (sale) => saleState(sale, 2900),
  );
  assert.deepEqual(states, ["Scheduled", "Running", "Ended", "No effect"]);
});

test("an untouched sale and cost are not written", () => {
  for (const sale of [undefined, ended, scheduled])
    assert.deepEqual(edit(sale, { regular_price: "31" }), {
      regular_price: 3100,
    });
});

test("a new sale removes the dates of an ended one", () => {
  assert.deepEqual(edit(ended, { sale_price: "9" }), {
    sale: { price: 900, starts_at: null, ends_at: null },
  });
});

test("a new sale price keeps the exact dates of a scheduled sale", () => {
  assert.deepEqual(edit(scheduled, { sale_price: "8" }), {
    sale: { ...scheduled, price: 800 },
  });
});

test("dates are typed in local time, and need a price and an order", () => {
  const sale_ends_at = "2090-01-01T00:00";
  assert.deepEqual(edit(undefined, { sale_price: "8", sale_ends_at }), {
    sale: { price: 800, starts_at: null, ends_at: "2089-12-31T23:00:00.000Z" },
  });
  assert.deepEqual(edit(undefined, { sale_ends_at }), ["sale_price"]);
  assert.deepEqual(edit(scheduled, { sale_ends_at }), ["sale_ends_at"]);
});

test("emptied cells remove the sale and the cost", () => {
  assert.deepEqual(edit(scheduled, { sale_price: "", cost: "" }), {
    sale: null,
    cost: null,
  });
});
