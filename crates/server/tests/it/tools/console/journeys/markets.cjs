// Journeys of a euro shop that starts to sell abroad.
const assert = require("node:assert/strict");

const control = (user, label) => user.page.getByLabel(label, { exact: true });
const choose = (user, label, value) =>
  control(user, label).last().selectOption(value);
const suggests = (user, label, text) =>
  control(user, label)
    .and(user.page.getByPlaceholder(text, { exact: true }))
    .waitFor();

const createShirt = (user) =>
  user.api("POST", "/v1/products", {
    name: "Shirt",
    status: "active",
    currency: "EUR",
    options: [{ name: "Size", values: ["S", "M"] }],
    variants: [
      { sku: "SHIRT-S", options: { Size: "S" }, regular_price: 2900 },
      { sku: "SHIRT-M", options: { Size: "M" }, regular_price: 3900 },
    ],
  });

/** Switzerland converts the shirt's prices, and Japan has no rate. */
async function openAbroad(user) {
  const shirt = await createShirt(user);
  await user.api("PUT", "/v1/markets/ch", {
    currency: "CHF",
    status: "public",
    rate: "0.94",
    rounding: { step: 100, ending: 90 },
    follows_sales: true,
  });
  await user.api("PUT", "/v1/markets/jp", {
    currency: "JPY",
    status: "public",
  });
  await user.signIn();
  return shirt;
}

/** Returns the price of each variant that is for sale in a market, or in the base currency. */
async function prices(user, market) {
  const response = await fetch(
    `${user.base}/v1/products/shirt${market ? `?market=${market}` : ""}`,
    {
      headers: {
        authorization: `Bearer ${user.key}`,
        "cache-control": "no-cache",
      },
    },
  );
  if (response.status === 404) return [];
  const { variants } = await response.json();
  return variants.map(({ price }) => price.amount);
}

exports.marketSettings = async (user) => {
  const { page } = user;
  const RATE = "Rate: CHF for 1 EUR";
  const { id } = await createShirt(user);
  const { key } = await user.api("POST", "/v1/keys", {
    name: "Ada",
    scopes: ["catalog:write"],
  });
  await user.signIn(key);
  await user.open(`catalog/${id}`);
  await user.button("Save changes").waitFor();
  assert.doesNotMatch(await page.locator("#view").innerText(), /market/i);

  await user.link("Settings").click();
  await user.link("Markets").click();
  await user.sees("No markets");
  assert.deepEqual(await page.locator(".tabs a").allTextContents(), [
    "Shop",
    "Markets",
    "Languages",
  ]);
  await user.press("Add market");
  await user.fill({ Code: "CH", Currency: "sfr" });
  await user.press("Add as a draft");
  await user.sees("ISO 4217", user.dialog);
  await user.confirm("Add as a draft", { Currency: "chf" });
  await user.fill({
    [RATE]: "0,94",
    "Rounding step in CHF": 1,
    "Ending in CHF": "0.90",
  });
  await choose(user, "Status", "public");
  await user.press("Save");
  await page.locator("[name=follows_sales][aria-invalid]").waitFor();
  await user.audit();
  await choose(user, "Your shop’s sales", "true");

  // The first rate is confirmed by its prices, which are those that the server then charges.
  await user.fill({ [RATE]: "0.0001" });
  await user.press("Save");
  await user.row(/Shirt.*€29.00.*CHF\s0.01/).waitFor();
  await user.audit();
  await user.confirm("Cancel");
  await user.sees("nothing was saved");
  assert.equal((await user.api("GET", "/v1/markets/ch")).status, "draft");
  await user.fill({ [RATE]: "0,94" });
  await user.press("Save");
  await user.row(/Shirt.*€29.00.*CHF\s27.90/).waitFor();
  await user.press("Use these prices");
  await user.row(/Public.*1 EUR = 0.94 CHF/).waitFor();
  await user.audit();
  assert.deepEqual(await prices(user, "ch"), [2790, 3690]);

  // A slipped decimal point changes nothing unless it is confirmed.
  await user.press("Edit");
  await user.fill({
    [RATE]: "9.4",
    "Rounding step in CHF": "",
    "Ending in CHF": "",
  });
  await user.press("Save");
  await user.sees("1 EUR = 9.4 CHF");
  await user.confirm("Cancel");
  await user.sees("nothing was saved");
  assert.deepEqual(await prices(user, "ch"), [2790, 3690]);
  await user.press("Save");
  await user.press("Change the rate");
  await user.row("1 EUR = 9.4 CHF").waitFor();
  assert.deepEqual(await prices(user, "ch"), [27_260, 36_660]);

  // A program sets the rate while the dialog is open.
  await user.press("Edit");
  await choose(user, "Status", "private");
  await page.request.put(`${user.base}/v1/markets/ch`, {
    headers: { authorization: `Bearer ${key}`, "if-match": "*" },
    data: { rate: "10" },
    failOnStatusCode: true,
  });
  await user.press("Save");
  await user.sees("This market has changed");
  await user.answers("accept", () => user.press("Cancel"));
  await user.row(/Public.*1 EUR = 10 CHF/).waitFor();

  await user.press("Edit");
  await user.fill({ [RATE]: "" });
  await user.press("Save");
  await user.press("Remove the rate");
  await user.row("Own prices only").waitFor();
  assert.deepEqual(await prices(user, "ch"), []);

  // A market that is already public gets the same question with its first rate.
  await user.press("Edit");
  await user.fill({ [RATE]: "0.945" });
  await user.press("Save");
  await user.row(/Shirt.*CHF\s27.41/).waitFor();
  await user.press("Use these prices");
  await user.row("1 EUR = 0.945 CHF").waitFor();
  assert.deepEqual(await prices(user, "ch"), [2741, 3686]);

  await user.press("Add market");
  await user.fill({ Code: "ch", Currency: "CHF" });
  await user.press("Add as a draft");
  await user.sees("is already a market");
};

exports.marketPrices = async (user) => {
  const { page } = user;
  const entry = (hasText) => page.locator(".history li").filter({ hasText });
  const { id, variants } = await openAbroad(user);
  await user.open(`catalog/${id}`);
  await user.press("Show Markets");
  await suggests(user, "Regular price (ch) of S", "27.90");
  assert.equal(await page.locator("[type=datetime-local]:visible").count(), 0);
  await choose(user, "Market", "jp");
  await suggests(user, "Regular price (jp)", "No price");
  assert.equal(await page.locator("form.edited").count(), 0);

  // A mistake brings its market back into view.
  await user.fill({ "Regular price (jp)": "48.50" });
  await choose(user, "Market", "ch");
  await choose(user, "For sale (ch) of M", "false");
  await user.fill({ "Sale price of S": 19 });
  await user.press("Save changes");
  await user.sees("without decimals", page.locator(".markets"));
  await user.audit();
  await user.fill({ "Regular price (jp)": 4800, "Sale price (jp) of M": 3900 });
  await user.saves();
  await user.sees("Running: ¥3,900 (M)");
  assert.deepEqual(await prices(user), [1900, 3900]);
  assert.deepEqual(await prices(user, "ch"), [1690]);
  assert.deepEqual(await prices(user, "jp"), [4800, 3900]);
  await entry(/Sale \(jp\)\s*none → ¥3,900/).waitFor();
  await entry(/For sale \(ch\)\s*Yes → No/).waitFor();

  // A colleague changes the same price, and another one beside it.
  await user.fill({ "Regular price (jp) of S": 5000 });
  await user.api("PATCH", `/v1/variants/${variants[0].id}`, {
    markets: { jp: { regular_price: 5200, sale: { price: 4900 } } },
  });
  await user.press("Save changes");
  await user.row(/Regular price \(jp\).*5000.*5200.*Yours/).waitFor();
  await user.row(/Sale \(jp\).*¥4,900.*Theirs/).waitFor();
  await user.saves(() => user.confirm("Save my changes"));
  assert.deepEqual(await prices(user, "jp"), [4900, 3900]);
  await user.press("Undo", entry("¥5,200 → ¥5,000"));
  await user.saves(() => user.confirm("Undo now"));
  await user.fill({
    "Sale price (jp) of S": "",
    "Regular price (jp) of M": "",
  });
  await user.saves();
  assert.deepEqual(await prices(user, "jp"), [5200]);

  // The converted prices are those of the saved price, so they go when it is edited.
  await choose(user, "Market", "ch");
  await suggests(user, "Sale price (ch) of S", "16.90");
  await user.fill({ "Regular price of S": 49 });
  await suggests(user, "Regular price (ch) of S", "Converted");
  await user.saves();
  await suggests(user, "Regular price (ch) of S", "46.90");

  await user.link("Duplicate").click();
  await user.button("Create product").waitFor();
  await user.saves(() => user.press("Create product"));
  const copy = await user.api("GET", "/v1/products/shirt-copy?details=true");
  assert.deepEqual(
    copy.variants.map(({ markets }) => markets),
    [undefined, { ch: { enabled: false } }],
  );
};

exports.marketActions = async (user) => {
  await openAbroad(user);
  await user.open("catalog");
  async function start(action) {
    await control(user, "Select this page").check();
    await user.press(action);
  }
  async function finish() {
    const table = await user.page.locator(".sheet").elementHandle();
    await user.seesPreview("Change 2 variants");
    await user.confirm("Change 2 variants");
    await table.waitForElementState("hidden");
  }

  await start("Change prices");
  await choose(user, "Market", "jp");
  await choose(user, "Change", "=");
  await user.fill({ "Percentage or amount": 5000 });
  await user.row(/Shirt.*none → ¥5,000/).waitFor();
  await finish();

  await start("Start a sale");
  await user.fill({ "Discount in percent": 20 });
  await user.sees("This does not reach 2 variants in market jp.");
  await user.audit();
  await choose(user, "Market", "jp");
  await user.row(/Shirt.*¥5,000 → ¥4,000/).waitFor();
  await finish();
  assert.deepEqual(await prices(user, "jp"), [4000, 4000]);

  await start("End the sale");
  await choose(user, "Market", "jp");
  await finish();
  await start("Start or stop selling");
  await choose(user, "Market", "ch");
  await user.row(/For sale \(ch\)/).waitFor();
  await finish();
  assert.deepEqual(await prices(user), [2900, 3900]);
  assert.deepEqual(await prices(user, "jp"), [5000, 5000]);
  assert.deepEqual(await prices(user, "ch"), []);

  await user.link("Activity").click();
  await user.link("Set prices to ¥5,000 in market jp").waitFor();
  await user.link("Stopped selling products in market ch").click();
  await user.press("Undo");
  await user.confirm("Undo now");
  assert.deepEqual(await prices(user, "ch"), [2790, 3690]);
};

exports.raisingSale = async (user) => {
  const { page } = user;
  const { id, variants } = await openAbroad(user);
  await user.api("PATCH", `/v1/variants/${variants[0].id}`, {
    sale: { price: 1400 },
  });
  await user.api("POST", "/v1/products", {
    name: "Cap",
    sku: "CAP",
    status: "active",
    regular_price: 1000,
  });
  const shirt = control(user, "Include Shirt");
  await user.open("catalog");
  await control(user, "Select this page").check();
  await user.press("Start a sale");
  await control(user, "Sale start").fill("2090-01-01T00:00");
  await user.fill({ "Discount in percent": 60 });
  await user.row(/Rises at once · SHIRT-S: €14.00 → €29.00/).waitFor();
  await user.button("Change 1 variant").waitFor();
  assert.equal(await shirt.isChecked(), false);
  await user.audit();
  await shirt.check();
  await user.sees("Shoppers would pay more at once");

  await user.fill({ "Discount in percent": 10, "Sale start": "" });
  await choose(user, "Market", "ch");
  await user
    .row(/Rises at once · SHIRT-S in ch: CHF\s12.90 → CHF\s25.11/)
    .waitFor();
  assert.equal(await shirt.isChecked(), false);
  // Once the discount is large enough, the product is included again.
  await user.fill({ "Discount in percent": 60 });
  await user.button("Change 3 variants").waitFor();
  await user.fill({ "Discount in percent": 10 });
  await user.seesPreview("Change 1 variant");
  await user.confirm("Change 1 variant");
  assert.deepEqual(await prices(user, "ch"), [1290, 3690]);

  // The editor can also put a new size on sale in a market that sells no other.
  const markets = { ch: { enabled: false } };
  await user.api("PATCH", `/v1/products/${id}`, {
    variants: variants.map(({ sku }) => ({ sku, markets })),
  });
  await user.open(`catalog/${id}`);
  await page.getByPlaceholder("Add another").click();
  await user.types("L\nXL\n");
  await choose(user, "For sale (ch) of XL", "true");
  await user.saves();
  assert.deepEqual(await prices(user, "ch"), [3690]);
};
