// Journeys through the catalog and the inventory.
const assert = require("node:assert/strict");
const path = require("node:path");
const { HOSTILE } = require("../user.cjs");

const PHOTO = path.join(
  __dirname,
  "../../../../../../../docs/images/demo-product.jpg",
);

const product = (sku, name, more) => ({
  sku,
  name,
  categories: ["kitchen"],
  status: "active",
  regular_price: 1290,
  currency: "EUR",
  ...more,
});
const total = (user, count) =>
  user.page.waitForFunction(
    (count) => document.querySelectorAll(".sheet tbody tr").length === count,
    count,
  );

async function importAndSearch(user) {
  const { page } = user;
  const mug = {
    name: "Enamel mug",
    slug: "mug",
    categories: ["kitchen"],
    status: "active",
    currency: "EUR",
    variants: ["red", "blue"].map((color) => ({
      sku: `MUG-${color}`,
      options: { color },
      regular_price: 1290,
    })),
  };
  const lamp = product("LAMP-1", "Desk lamp", {
    attributes: { color: "black" },
    regular_price: 4900,
  });
  const lines = [mug, lamp, product("BAD-1", "")].map((line) =>
    JSON.stringify(line),
  );
  await user.press("Import");
  await page.locator("[type=file]").setInputFiles({
    name: "shop.jsonl",
    mimeType: "text/plain",
    buffer: Buffer.from(lines.join("\n")),
  });
  await user.press("Import now");
  await user.sees("Imported shop.jsonl");
  await user.row(/^3\s*name/).waitFor();
  await user.audit();
  await user.until("/v1/search", ({ total }) => total === 2);
  await page.reload();
  await total(user, 2);
  await user.audit();

  await page.getByRole("searchbox").pressSequentially("ename");
  await total(user, 1);
  await page.getByRole("searchbox").clear();
  await total(user, 2);
  await page.getByRole("searchbox").pressSequentially("blue");
  await total(user, 1);
  await page.reload();
  await total(user, 1);
  await user.link("Enamel mug").click();
  assert.equal(await page.getByLabel("SKU of red").inputValue(), "MUG-red");
}

async function arrangeImages(user) {
  const { page } = user;
  // Images with equal pixels would have the same renditions.
  const files = [PHOTO, `${PHOTO}/../../../examples/images/LAMP-1.webp`].map(
    (file) => path.resolve(file),
  );
  await page.locator("[type=file]").setInputFiles(files);
  await user.saves();
  await page.locator(".media").scrollIntoViewIfNeeded();
  // The page shows the images as soon as they are processed.
  await page.waitForFunction(
    () =>
      [...document.querySelectorAll(".media img")].filter(
        (image) => image.naturalWidth > 0,
      ).length === 2,
  );
  await user.fill({ "Caption of image 2": "From above" });
  await user.press("Move image 2 earlier");
  await user.saves();
  const { images } = await user.api("GET", "/v1/products/mug");
  assert.deepEqual(
    images.map(({ alt }) => alt),
    ["From above", undefined],
  );
  await user.audit();
}

async function chooseShopifyExport(user) {
  await user.press("Import");
  await user.page
    .locator("[type=file]")
    .setInputFiles(
      `${__dirname}/../../../../../../../examples/products_export.csv`,
    );
}

/** Previews a file in a shop that has no currency yet. */
async function previewWithCurrency(user) {
  const { page } = user;
  await chooseShopifyExport(user);
  await user.sees("does not state its currency");
  await page.keyboard.type("EUR\n");
  await user.button("Import now").waitFor();
  // An invalid option withdraws the preview, which would import with the earlier options.
  await user.fill({ Currency: "E" });
  await page.keyboard.press("Tab");
  await user.button("Import now").waitFor({ state: "detached" });
  await user.answers("accept", () => user.press("Close", user.dialog));
  await page.locator("dialog").waitFor({ state: "detached" });
  assert.equal((await user.api("GET", "/v1/shop")).currency, null);
}

async function importExport(user) {
  const { page } = user;
  await user.link("Catalog").first().click();
  await chooseShopifyExport(user);
  await user.sees("11 applied");
  assert.equal(await page.locator("[name=currency]").count(), 0);
  await user.row(/has no SKU.*Row 12/).waitFor();
  await user.audit();
  assert.deepEqual((await user.api("GET", "/v1/products?sku=OWL-M")).items, []);
  await user.press("Import now");
  await user.sees("Imported products_export.csv");
  assert.equal((await user.api("GET", "/v1/stock/OWL-M")).on_hand, 11);
  await user.press("Done");

  const { items } = await user.api("GET", "/v1/products?sku=SKY-1");
  await user.open(`catalog/${items[0].id}`);
  for (const [label, text] of Object.entries({
    Cost: "21.50",
    "Regular price": "59.00",
  }))
    assert.equal(
      await page.getByLabel(label, { exact: true }).inputValue(),
      text,
    );
}

exports.catalog = async (user) => {
  await user.signIn();
  await user.link("Catalog").click();
  await previewWithCurrency(user);
  await importAndSearch(user);
  await arrangeImages(user);
  await user.press("Archive");
  await user.confirm("Archive");
  await user.sees("Archived", user.page.locator(".subtitle"));
  await importExport(user);
};

exports.conflict = async (user) => {
  await user.signIn();
  await user.open("catalog/new");
  await user.fill({
    Name: "Enamel mug",
    SKU: "MUG-1",
    "Regular price": "0.299",
    Currency: "eur",
  });
  await user.press("Create product");
  await user.sees("must have at most 2 decimal places");
  await user.fill({ "Regular price": "12.90" });
  const typed = {
    code: "12e3",
    ids: "[9007199254740993]",
    model: "1.10",
    size: "1.5",
  };
  for (const [name, value] of Object.entries(typed)) {
    await user.press("Add attribute");
    await user.types(`${name}\t${value}`);
  }
  await user.saves(() => user.press("Create product"));
  for (const [name, value] of Object.entries(typed))
    assert.equal(
      await user.page.getByLabel(`Value of ${name}`).inputValue(),
      value,
    );
  await user.fill({ Name: "My mug", "Regular price": "15" });
  const route = `/v1/products/${/catalog\/(.*)/.exec(user.page.url())[1]}`;
  await user.api("PATCH", route, {
    name: "Their mug",
    weight_grams: 300,
    track_stock: false,
    attributes: { waterproof: false },
  });
  await user.audit();
  await user.press("Save changes");
  await user.row(/My mug.*Their mug/).waitFor();
  await user.row(/Waterproof.*No/).waitFor();
  await user.row(/Track quantity.*Yes.*No/).waitFor();
  await user.audit();
  await user.confirm("Cancel");
  assert.equal((await user.api("GET", route)).name, "Their mug");
  await user.press("Save changes");
  await user.saves(() => user.confirm("Save my changes"));
  await user.sees("Product saved");
  const { name, attributes, variants } = await user.api("GET", route);
  const [{ price, weight_grams }] = variants;
  assert.deepEqual([name, price.amount, weight_grams], ["My mug", 1500, 300]);
  assert.deepEqual([attributes.model, attributes.size], ["1.10", 1.5]);

  const writer = await user.api("POST", "/v1/keys", {
    name: "writer",
    scopes: ["catalog:write", "stock:write"],
  });
  await user.page.evaluate(
    (key) => sessionStorage.setItem("stanchion.key", key),
    writer.key,
  );
  await user.fill({ Name: "Kept mug" });
  await user.api("DELETE", `/v1/keys/${writer.id}`);
  await user.press("Save changes");
  await user.confirm("Cancel");
  await user.press("Save changes");
  await user.press("Use an API key");
  await user.confirm("Sign in", { "API key": user.key });
  await user.press("Save changes");
  await user.until(route, ({ name }) => name === "Kept mug");
};

exports.injection = async (user) => {
  const { page } = user;
  const description = `<p>Cloth</p>${HOSTILE}<script>document.body.append("Ran")</script><meta http-equiv=refresh content="0;url=/docs">`;
  await user.api("POST", "/v1/products", {
    name: HOSTILE,
    description,
    description_html: description,
    slug: "odd",
    status: "active",
    currency: "EUR",
    categories: [HOSTILE],
    attributes: { material: HOSTILE },
    variants: [HOSTILE, "M"].map((size, index) => ({
      sku: `ODD-${index}`,
      options: { size },
      regular_price: 1290,
    })),
  });
  // Without a key, the page shows the product and offers no change.
  await user.open("catalog");
  await page.getByRole("link", { name: HOSTILE }).click();
  for (const part of ["h1", ".variants"])
    await user.sees(HOSTILE, page.locator(part));
  await user.sees("Cloth", page.locator(".prose"));
  assert.doesNotMatch(await page.locator(".prose").innerText(), /Ran/);
  assert.ok(await page.getByLabel("Name", { exact: true }).isDisabled());
  assert.equal(await user.button("Save changes").count(), 0);
  await user.audit();

  await user.signIn();
  await user.link("Catalog").first().click();
  await user.press("2 variants");
  await user.sees(HOSTILE, user.row("ODD-0"));
  await user.assertNoInjection();
  await page.getByRole("link", { name: HOSTILE }).click();
  const editor = page.getByRole("textbox", {
    name: "Description",
    exact: true,
  });
  await user.sees("Cloth", editor);
  await user.sees(HOSTILE, page.locator(".variants"));
  await user.audit();

  // Typed markup is text.
  await editor.press("ControlOrMeta+a");
  await editor.pressSequentially(`Plain ${HOSTILE}`);
  await user.saves();
  await user.sees(`Plain ${HOSTILE}`, editor);
  await user.assertNoInjection();
};

/** Submits an adjustment that the server applies, while the browser gets a timeout. */
async function adjustWithLostResponse(user) {
  const lose = (route) =>
    route
      .fetch()
      .then(() =>
        route.fulfill({ status: 408, json: { detail: "Response lost" } }),
      );
  await user.page.route("**/adjustments", lose, { times: 1 });
  await user.fill({ "Units to add": 1 });
  await user.press("Adjust", user.dialog);
  await user.sees("Response lost");
}

async function retryAdjustments(user) {
  await user.open("inventory/stock/MUG-1");
  await user.sees("Backorder limit");
  await user.press("Adjust");
  await user.fill({ "Units to add": 1_000_000_000_000 });
  await user.press("Adjust", user.dialog);
  await user.dialog.locator(".notice.bad").waitFor();
  await adjustWithLostResponse(user);
  await user.confirm("Adjust");
  assert.equal((await user.api("GET", "/v1/stock/MUG-1")).on_hand, 51);
  // The same values in another dialog are another adjustment.
  await user.press("Adjust");
  await adjustWithLostResponse(user);
  await user.answers("accept", () => user.confirm("Cancel"));
  await user.press("Adjust");
  await user.confirm("Adjust", { "Units to add": 1 });
  assert.equal((await user.api("GET", "/v1/stock/MUG-1")).on_hand, 53);
}

async function showLocationsAndBundles(user) {
  await user.api("PUT", "/v1/locations/berlin", { name: "Berlin store" });
  await user.api("POST", "/v1/stock/TENT-1/transfers", {
    from: "default",
    to: "berlin",
    quantity: 5,
  });
  await user.api(
    "POST",
    "/v1/products",
    product("PAIR", "Two tents", {
      components: [{ sku: "TENT-1", quantity: 2 }],
    }),
  );
  await user.api("PATCH", "/v1/stock/TENT-1", { backorder_limit: 9 });
  await user.api("POST", "/v1/reservations", {
    lines: [{ sku: "PAIR", quantity: 7 }],
  });
  await user.open("inventory/stock/PAIR");
  await user
    .row(/TENT-1\s*2/)
    .first()
    .waitFor();
  await user.audit();
  await user.open("inventory?state=backorder");
  await user.link("Product TENT-1").click();
  // Only the row of the location: a movement also names it, followed by a random ID that can contain these digits.
  await user.row(/^Berlin store\D*0\s*5\s*0\s*5/).waitFor();
  await user.sees("5 from Berlin store");
  await user.sees("2 backordered");
  await user.audit();
}

/** Returns the units of the lamp: on hand, confirmed and not sellable. */
async function lamps(user) {
  const stock = await user.api("GET", "/v1/stock/LAMP");
  return [stock.on_hand, stock.confirmed, stock.unsellable];
}

/** Submits a dialog whose request arrives, but whose response is lost. */
async function submitWithLostResponse(user, url, action) {
  await user.loseResponse(url);
  await user.press(action, user.dialog);
  await user.sees("cannot be reached", user.dialog);
}

async function shipAndReturn(user) {
  await user.api("POST", "/v1/products", product("LAMP", "Lamp"));
  await user.api("POST", "/v1/stock/LAMP/adjustments", { delta: 9 });
  await user.order("LAMP", 5, "order-1");
  await user.order("LAMP", 2, "order-2");
  await user.order("LAMP", 2, "order-3");
  await user.open("inventory/locations");
  await user.press("Add location");
  await user.dialog.getByLabel("Not sellable").check();
  await user.confirm("Save", { Name: "Damaged" });
  await user.sees("Not sellable", user.row("Damaged"));

  await user.open("orders");
  await user.sees("order-1", user.row("LAMP").first());
  await user.press("Ship", user.row("order-1"));
  await user.fill({ "Units to ship: LAMP": 2 });
  await user.audit();
  await submitWithLostResponse(user, "**/fulfill", "Ship");
  await user.confirm("Ship");
  await user.sees("2 shipped", user.row("order-1"));
  assert.deepEqual(await lamps(user), [7, 7, 0]);

  await user.link("order-1").click();
  await user.press("Return");
  await user.fill({ "Units returned: LAMP": 1 });
  await user.dialog.getByLabel("Restock at").selectOption("damaged");
  await submitWithLostResponse(user, "**/returns", "Save return");
  await user.confirm("Save return");
  await user.sees("1 returned");
  await user.press("Return");
  await user.dialog.getByLabel("Restock at").selectOption("Do not restock");
  await user.confirm("Save return", { "Units returned: LAMP": 1 });
  await user.sees("2 returned");
  assert.deepEqual(await lamps(user), [7, 7, 1]);
}

async function resolveShortage(user) {
  await user.api("POST", "/v1/stock/LAMP/transfers", {
    from: "default",
    to: "berlin",
    quantity: 5,
  });
  await user.link("Inventory").click();
  await user.link("Short").click();
  await user.sees("5 short at Default");
  await user.sees("order-3", user.row("order-").first());
  await user.audit();
  await user.press("Cancel order", user.row("order-3"));
  await user.confirm("Cancel order");
  await user.sees("3 short");
  await user.press("Move", user.row("order-2"));
  await user.dialog.getByLabel("Move to").selectOption("berlin");
  await user.confirm("Move");
  await user.sees("1 short");
  await user.press("Ship", user.row("order-1"));
  await user.dialog.getByLabel("Ship from").selectOption("berlin");
  await user.confirm("Ship");
  await user.sees("Nothing is short");
  assert.deepEqual(await lamps(user), [4, 2, 1]);
}

async function refuseDeletion(user) {
  await user.open("inventory/stock/LAMP");
  await user.link("Product").click();
  await user.press("Delete");
  await user.sees("4 units in stock and 1 unsellable unit will", user.dialog);
  await user.press("Delete", user.dialog);
  await user.sees("LAMP has orders that are not shipped", user.dialog);
  await user.confirm("Cancel");
}

/** Imports 2 sold bowls and 3 sold plates, of which one plate is missing. */
async function shipImportedOrders(user) {
  for (const sku of ["BOWL", "PLATE"])
    await user.api(
      "POST",
      "/v1/products",
      product(sku, sku, { slug: sku.toLowerCase() }),
    );
  const rows = [
    "Handle,Title,Option1 Name,Option1 Value,SKU,Location,Unavailable,Committed,Available,On hand",
    "bowl,Bowl,Title,Default Title,BOWL,Store,0,2,7,9",
    "plate,Plate,Title,Default Title,PLATE,Store,0,3,-1,2",
  ];
  await user.link("Catalog").first().click();
  await user.press("Import");
  await user.dialog.locator("[type=file]").setInputFiles({
    name: "inventory.csv",
    mimeType: "text/csv",
    buffer: Buffer.from(rows.join("\n")),
  });
  await user.press("Import now");
  await user.press("Done");

  await user.open("orders");
  await user.press("Ship all imported orders");
  await user.sees("5 units of 2 variants", user.dialog);
  await submitWithLostResponse(user, "**/fulfill", "Ship all");
  await user.confirm("Ship all");
  await user.sees("1 imported order could not ship completely");
  await user.sees("2 shipped", user.row("PLATE"));
  assert.equal(await user.row("BOWL").count(), 0);
  const units = ["BOWL", "PLATE", "LAMP"].map(async (sku) => {
    const { on_hand, confirmed } = await user.api("GET", `/v1/stock/${sku}`);
    return `${on_hand} on hand, ${confirmed} confirmed`;
  });
  assert.deepEqual(await Promise.all(units), [
    "7 on hand, 0 confirmed",
    "0 on hand, 1 confirmed",
    "4 on hand, 2 confirmed",
  ]);
}

async function followRename(user) {
  const { product } = await user.api("GET", "/v1/stock/MUG-1");
  await user.api("PATCH", `/v1/products/${product.id}`, { sku: "MUG-2" });
  await user.open("inventory/stock/MUG-2");
  await user.row(/Received.*Previous SKU MUG-1.*\+50/).waitFor();
}

exports.inventory = async (user) => {
  for (const [sku, delta] of Object.entries({ "MUG-1": 50, "TENT-1": 2 })) {
    await user.api("POST", "/v1/products", product(sku, `Product ${sku}`));
    await user.api("POST", `/v1/stock/${sku}/adjustments`, { delta });
  }
  const cart = await user.api("POST", "/v1/reservations", {
    lines: [{ sku: "TENT-1", quantity: 2 }],
  });
  await user.signIn();
  await user.link("Inventory").click();
  await user.sees("In stock", user.row("MUG-1"));
  await user.audit();
  await user.link("Sold out").click();
  await user.row("MUG-1").waitFor({ state: "detached" });
  await user.press("Adjust", user.row("TENT-1"));
  await user.confirm("Adjust", { "Units to add": 10, Reason: HOSTILE });
  await user.sees("Nothing is sold out");

  await user.link("Orders").click();
  await user.link("Carts").click();
  await user.sees(/^in 1\d min/, user.row("TENT-1"));
  await user.press("Give up cart");
  await user.dialog.waitFor();
  await user.api("PATCH", `/v1/reservations/${cart.id}`, {
    lines: [{ sku: "TENT-1", quantity: 3 }],
  });
  await user.press("Give up cart", user.dialog);
  await user.sees("This order or cart has changed", user.dialog);
  await user.confirm("Cancel");
  await user.press("Give up cart");
  await user.confirm("Give up cart");
  await user.sees("No open carts");
  await user.open(`orders/${cart.id}`);
  await user.sees("Expired", user.page.locator(".subtitle"));
  await user.link("Product TENT-1").click();
  await user.sees("+10", user.row(HOSTILE));
  await user.audit();
  assert.equal((await user.api("GET", "/v1/stock/TENT-1")).available, 12);
  await retryAdjustments(user);
  await showLocationsAndBundles(user);
  await shipAndReturn(user);
  await resolveShortage(user);
  await refuseDeletion(user);
  await shipImportedOrders(user);
  await followRename(user);
};
