// The arithmetic of the bulk actions.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

// Node.js would read a `.js` file as CommonJS.
const source = readFileSync(
  new URL(
    "../../../../../modules/console/assets/screens/catalog/list/pricing.js",
    import.meta.url,
  ),
);
const { addPercentage, discounted } = await import(
  `data:text/javascript;base64,${source.toString("base64")}`
);

test("a percentage is exact, and halves round up", () => {
  assert.equal(addPercentage(1999, -2000), 1599);
  assert.equal(addPercentage(50, 1500), 58);
  assert.equal(addPercentage(1000, 1250), 1125);
  assert.equal(addPercentage(1999, -10_000), 0);
  assert.equal(addPercentage(999_999_999_999_999, -1000), 899_999_999_999_999);
});

const dates = { starts_at: null, ends_at: "2090-01-01T00:00:00Z" };

test("a sale has the discounted regular price and its own dates", () => {
  assert.deepEqual(discounted(1999, 2000, dates), { price: 1599, ...dates });
  assert.deepEqual(discounted(1999, 5000, dates), { price: 1000, ...dates });
});

test("a price that is not reduced is no sale", () => {
  for (const price of [0, 1, 2])
    assert.equal(discounted(price, 2000, dates), null);
});
