// Journeys through what all forms have in common: typing numbers, and leaving.
const assert = require("node:assert/strict");
const { User } = require("../user.cjs");

async function createMug(user) {
  const mug = {
    sku: "MUG-1",
    name: "Mug",
    categories: ["kitchen"],
    status: "active",
    regular_price: 1290,
    currency: "EUR",
  };
  const { id } = await user.api("POST", "/v1/products", mug);
  await user.api("POST", "/v1/stock/MUG-1/adjustments", { delta: 50 });
  return id;
}

/** Types each text into a field, and expects that submitting marks this field. */
async function isRejected(user, label, texts, submit) {
  for (const text of texts) {
    await user.fill({ [label]: text });
    await user.page.locator("form [aria-busy]").waitFor({ state: "detached" });
    await submit();
    await user.page
      .getByLabel(label, { exact: true })
      .and(user.page.locator("[aria-invalid=true]"))
      .waitFor();
  }
}

/** Saves a price in the product form, after the form has rejected some other texts. */
async function savesPrice(user, id, text, amount, rejected = []) {
  const save = () => user.press("Save changes");
  await user.open(`catalog/${id}`);
  await isRejected(user, "Regular price", rejected, save);
  await user.fill({ "Regular price": text });
  await user.saves();
  const { variants } = await user.api("GET", `/v1/products/${id}`);
  const [{ price }] = variants;
  assert.equal(price.amount, amount, `${text} ${price.currency}`);
}

/** Runs an action on a product in a currency. The product is then deleted, because only an empty shop can change its currency. */
async function inCurrency(user, currency, action) {
  await user.api("PUT", "/v1/shop", { currency });
  const cup = {
    sku: `CUP-${currency}`,
    name: `Cup ${currency}`,
    categories: ["kitchen"],
    regular_price: 1,
  };
  const { id } = await user.api("POST", "/v1/products", cup);
  await action(id);
  await user.api("DELETE", `/v1/products/${id}`);
}

async function typeInCurrencies(user, german) {
  await inCurrency(user, "JPY", (id) => savesPrice(user, id, "1950", 1950));
  await inCurrency(user, "PKR", async (id) => {
    await savesPrice(user, id, "5000", 500_000);
    await user.sees(/^PKR\s5,000(\.00)?$/);
  });
  await inCurrency(user, "KWD", async (id) => {
    await savesPrice(user, id, "1.950", 1950, ["1,950"]);
    await savesPrice(german, id, "1,250", 1250, ["1.250"]);
    const price = german.page.getByLabel("Regular price", { exact: true });
    assert.equal(await price.inputValue(), "1,250");
  });
  await inCurrency(user, "EUR", (id) => savesPrice(german, id, "19.50", 1950));
}

exports.numbers = async (user) => {
  const save = () => user.press("Save changes");
  await user.signIn();
  await User.run(
    { base: user.base, key: user.key, locale: "de-DE" },
    async (german) => {
      await german.signIn();
      await typeInCurrencies(user, german);
    },
  );
  const id = await createMug(user);
  await savesPrice(user, id, "19,50", 1950);
  await savesPrice(user, id, " 1.1 ", 110);
  await isRejected(
    user,
    "Regular price",
    ["1,950", "1.950", "1.950,00", "19 50", "1e3", "-5", " ", "9".repeat(17)],
    save,
  );
  await user.fill({ "Regular price": "24,9" });
  await isRejected(user, "Sale price", ["2.500"], save);
  await user.fill({ "Sale price": "20" });
  await isRejected(user, "Weight in grams", ["1,5", "1.000"], save);
  await user.audit();
  await user.fill({ "Weight in grams": "1500" });
  await user.saves();
  const saved = await user.variant("MUG-1");
  assert.deepEqual(
    [saved.price.amount, saved.regular_price, saved.weight_grams],
    [2000, 2490, 1500],
  );

  await user.open("inventory/stock/MUG-1");
  await user.press("Adjust");
  await isRejected(user, "Units to add", ["1,5", "1.000", "1e3"], () =>
    user.press("Adjust", user.dialog),
  );
  await user.confirm("Adjust", { "Units to add": "-5" });
  assert.equal((await user.api("GET", "/v1/stock/MUG-1")).on_hand, 45);
};

exports.leaving = async (user) => {
  const { page } = user;
  const id = await createMug(user);
  /** Tries each way out, chooses to stay, and expects the same address and input. */
  async function stays(label, ways) {
    const url = page.url();
    await user.fill({ [label]: "Kept" });
    for (const leave of ways) {
      await user.answers("dismiss", leave);
      await page.waitForFunction((url) => location.href === url, url);
      await page.getByLabel(label, { exact: true }).waitFor();
      assert.equal(
        await page.getByLabel(label, { exact: true }).inputValue(),
        "Kept",
        String(leave),
      );
    }
  }
  const back = () => page.evaluate(() => history.back());
  const reload = () =>
    page.evaluate(() => void setTimeout(() => location.reload()));
  const click = (name) => () => user.link(name).click();
  const press = (name) => () => user.press(name);
  const escape = () => page.keyboard.press("Escape");

  await user.signIn();
  await user.open(`catalog/${id}`);
  // An untouched form does not ask.
  await user.link("Cancel").click();
  await user.link("Mug").click();
  await stays("Name", [
    back,
    click("Inventory"),
    click("Cancel"),
    click("API reference"),
    reload,
    press("Sign out"),
  ]);
  // After a conflict, the input is still not saved.
  await user.api("PATCH", `/v1/products/${id}`, { name: "Theirs" });
  await user.press("Save changes");
  await user.confirm("Cancel");
  await user.answers("accept", click("Inventory"));

  await user.press("Adjust", user.row("MUG-1"));
  await stays("Reason", [
    escape,
    escape,
    press("Close"),
    press("Cancel"),
    back,
    reload,
  ]);
  await user.answers("accept", escape);
  await page.locator("dialog").waitFor({ state: "detached" });
  // A saved form does not ask either.
  await user.press("Adjust", user.row("MUG-1"));
  await user.confirm("Adjust", { "Units to add": 1 });
  await user.link("Catalog").click();
  await user.press("Import");
  await page.locator("[type=file]").setInputFiles({
    name: "stock.csv",
    mimeType: "text/csv",
    buffer: Buffer.from("sku,exported_quantity,quantity\nMUG-1,1,3"),
  });
  await page.getByLabel("Also overwrite my stock").check();
  await user.answers("accept", back);
  await user.row("MUG-1").waitFor();
};

exports.supplier = async (user) => {
  const { page } = user;
  await user.api("POST", "/v1/products", {
    sku: "OLD",
    name: "Old vase",
    regular_price: 100,
    currency: "EUR",
    status: "active",
  });
  await user.signIn();
  await user.open("catalog");
  await user.press("Import");
  await page.locator("[type=file]").setInputFiles(
    ["A;Lamp;9,50;Acme;6", "B;Bowl;4;Acme;6"].map((row, index) => ({
      name: `${index}.csv`,
      mimeType: "text/csv",
      buffer: Buffer.from(`Item no;Title;Retail;Maker;Pack\n${row}`),
    })),
  );
  await user.sees("columns are not known");
  const column = (header) => page.getByLabel(`Column “${header}”`);
  assert.equal(await column("Retail").inputValue(), "regular_price");
  await user.press("Use the proposed mapping");
  await user.sees("would be dropped");
  assert.equal(await column("Pack").inputValue(), "ignore");
  await user.press("Use the proposed mapping");
  await user.row(/Lamp.*€9.50/).waitFor();
  await column("Maker").selectOption("Public attribute");
  await page.getByLabel("This is my whole catalog").check();
  await user.row("old-vase").waitFor();
  await page.getByLabel("Take what is missing off sale").check();
  await user.sees("This import takes them off sale");
  await user.audit();
  const product = (slug) => user.api("GET", `/v1/products/${slug}`);
  assert.equal((await product("old-vase")).status, "active");
  await user.press("Import now");
  await user.press("Done");
  assert.equal((await product("old-vase")).status, "archived");
  assert.deepEqual((await product("bowl")).attributes, { maker: "Acme" });

  await user.api("PUT", "/v1/markets/se", { currency: "SEK" });
  await page.reload();
  await user.press("Import");
  await page.locator("[type=file]").setInputFiles({
    name: "products_export.csv",
    mimeType: "text/csv",
    buffer: Buffer.from(
      "Handle,Title,Body (HTML),Variant Price,Included / Sweden,Price / Sweden,Compare At Price / Sweden\nring,Ring,,99,false,1199,1399\n",
    ),
  });
  await user.sees("were not imported");
  await page.getByText("Map columns", { exact: true }).click();
  await column("Included / Sweden").selectOption("For sale in se (SEK)");
  await column("Price / Sweden").selectOption("Price in se (SEK)");
  await column("Compare At Price / Sweden").selectOption(
    "Compare-at price in se (SEK)",
  );
  await user.row(/Ring.*1,399.00/).waitFor();
  await user.press("Import now");
  await user.press("Done");
  const { se } = (await product("ring?details=true")).variants[0].markets;
  assert.deepEqual(
    [se.enabled, se.regular_price, se.sale.price],
    [false, 139900, 119900],
  );
};
