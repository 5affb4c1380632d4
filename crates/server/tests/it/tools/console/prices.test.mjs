// How prices are shown, and what the product page and the list write.
import assert from "node:assert/strict";
import { mock, test } from "node:test";

process.env.TZ = "Europe/Berlin";
// The shared components start a timer for the page, which would keep this process alive.
mock.timers.enable({ apis: ["setInterval"] });
const load = (file) => import(`../../../../../modules/console/assets/${file}`);
const { amountIn, rateIn, toMajor } = await load("lib/numbers.js");
const { shop, shopMoney } = await load("lib/shop.js");
const { saleState } = await load("screens/catalog/sale.js");
const { Draft } = await load("screens/catalog/editor/draft.js");
const { toRequest } = await load("screens/catalog/editor/request.js");
const { bodyOf } = await load("screens/catalog/editor/save.js");
const { patchFor } = await load("screens/catalog/list/writes.js");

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

/** Returns a stored product with a variant for each of these fields. */
const lamp = (...variants) => ({
  id: "lamp",
  name: "Lamp",
  slug: "lamp",
  description: "",
  categories: ["home"],
  status: "active",
  options: [],
  attributes: {},
  images: [],
  variants: variants.map((fields, index) => ({
    id: `v${index}`,
    version: 7 + index,
    sku: `LAMP-${index}`,
    position: index + 1,
    options: {},
    image_ids: [],
    enabled: true,
    track_stock: true,
    regular_price: 2900,
    cost: 2150,
    ...fields,
  })),
});

/** Changes the form of a product, and returns the body of the request or the cells with mistakes. */
function save(product, change) {
  const draft = new Draft(product);
  change(draft);
  const none = { read: () => ({}) };
  const request = toRequest(draft, {
    attributes: none,
    private_attributes: none,
  });
  return request.mistakes.length > 0
    ? request.mistakes.map(({ cell }) => cell)
    : bodyOf(draft, product, request).body;
}

/** Types into the form of a product with this sale. Returns the changes of its variant, or else the result of `save`. */
function edit(sale, cells) {
  const result = save(lamp({ sale }), (draft) => {
    for (const [cell, text] of Object.entries(cells)) draft.set(cell, text);
  });
  if (!result.variants) return result;
  const { id, version, ...fields } = result.variants[0];
  return fields;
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

test("the main category and the further ones are saved as one list", () => {
  const saved = (cells) => edit(undefined, cells).categories;
  assert.deepEqual(saved({ further_categories: "sale\nhome" }), [
    "home",
    "sale",
  ]);
  assert.deepEqual(saved({ category: "", further_categories: "sale" }), [
    "sale",
  ]);
  assert.deepEqual(saved({ category: "" }), []);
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

test("only changed fields and variants are sent, each variant with its version", () => {
  const product = lamp({}, {}, {});
  assert.deepEqual(
    save(product, () => {}),
    {},
  );
  const body = save(product, (draft) => {
    draft.set("name", "Desk lamp");
    draft.set("regular_price", "31", [draft.rows[1]]);
    draft.toggle(draft.rows[2]);
  });
  assert.deepEqual(body, {
    name: "Desk lamp",
    variants: [{ id: "v1", version: 8, regular_price: 3100 }],
    remove_variants: ["v2"],
  });
});

test("a new variant cannot take the SKU of a stored one", () => {
  const mistakes = save(lamp({}), (draft) => {
    draft.options.push({ name: "Size", values: [] });
    for (const size of ["S", "M"]) draft.addValue(draft.options[0], size);
    draft.set("sku", "LAMP-0", [draft.rows[1]]);
  });
  assert.deepEqual(mistakes, ["sku"]);
});

test("the list replaces only the values that were seen, and repeats no write", () => {
  const product = lamp({}, {});
  const changes = product.variants.map((variant) => ({
    product,
    variant,
    fields: { regular_price: 3000 },
  }));
  assert.deepEqual(
    patchFor(lamp({ regular_price: 3000 }, { cost: 1, version: 9 }), changes),
    { variants: [{ id: "v1", version: 9, regular_price: 3000 }] },
  );
  for (const current of [lamp({}, { regular_price: 5000 }), lamp({})])
    assert.throws(() => patchFor(current, changes), { change: changes[1] });
});

/** Gives the shop markets with zero and three decimal places until the test ends. */
function openMarkets(context) {
  shop.markets = [
    { key: "jp", currency: "JPY", decimals: 0 },
    { key: "kw", currency: "KWD", decimals: 3 },
  ];
  context.after(() => (shop.markets = []));
}

test("only the edited fields of a market are written, in its own decimal places", (context) => {
  openMarkets(context);
  const product = lamp({
    markets: {
      jp: { regular_price: 4800, sale: scheduled, enabled: false },
      kw: { sale: ended, enabled: true },
    },
  });
  const type = (cell, text) => save(product, (draft) => draft.set(cell, text));
  assert.deepEqual(type("name", "Light"), { name: "Light" });
  for (const [cell, text, markets] of [
    ["regular_price:kw", "9.5", { kw: { regular_price: 9500 } }],
    ["regular_price:kw", "0", { kw: { regular_price: 0 } }],
    ["regular_price:jp", "", { jp: { regular_price: null } }],
    ["sale_price:jp", "800", { jp: { sale: { ...scheduled, price: 800 } } }],
    ["sale_price:jp", "", { jp: { sale: null } }],
    ["enabled:jp", "true", { jp: { enabled: true } }],
  ])
    assert.deepEqual(type(cell, text).variants, [
      { id: "v0", version: 7, markets },
    ]);
  assert.deepEqual(type("sale_ends_at:kw", "2090-01-01T00:00"), [
    "sale_price:kw",
  ]);
});

test("a new size starts with its sibling's prices in each market", (context) => {
  openMarkets(context);
  const product = lamp({ markets: { jp: { regular_price: 4800 } } });
  const { variants } = save(product, (draft) => {
    draft.options.push({ name: "Size", values: [] });
    for (const size of ["S", "M"]) draft.addValue(draft.options[0], size);
  });
  assert.deepEqual(variants[1].markets, { jp: { regular_price: 4800 } });
});

test("a rate keeps all its digits, and is never read with a thousands separator", () => {
  const read = (rate) => rateIn({ rate }, "rate");
  assert.equal(read("17654,123456789012"), "17654.123456789012");
  assert.throws(() => read("17,654.5"), { status: 422 });
});
