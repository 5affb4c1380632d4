// Journeys through what a bulk change selects and shows, the order of the catalog, and the shop's own settings.
const assert = require("node:assert/strict");

const control = (user, label) => user.page.getByLabel(label, { exact: true });
const numbered = (name, count) =>
  Array.from(
    { length: count },
    (_, index) => `${name} ${String(index).padStart(2, "0")}`,
  );
const skuOf = (name, size) => `${name.replaceAll(" ", "-")}-${size}`;

/** Returns an active product in three sizes, which cost 10, 20 and 30 euros. */
const garment = (name, fields) => ({
  name,
  status: "active",
  currency: "EUR",
  variants: ["S", "M", "L"].map((Size, index) => ({
    sku: skuOf(name, Size),
    options: { Size },
    regular_price: 1000 * (index + 1),
  })),
  ...fields,
});

async function openShop(user, products) {
  const response = await fetch(`${user.base}/v1/catalog/import`, {
    method: "POST",
    headers: {
      authorization: `Bearer ${user.key}`,
      "content-type": "application/x-ndjson",
    },
    body: products.map((product) => JSON.stringify(product)).join("\n"),
  });
  assert.equal((await response.json()).summary.failed, 0);
  await user.signIn();
}

/** Waits until the catalog's list starts with these products. */
const startsWith = (user, ...names) =>
  user.page.waitForFunction((names) => {
    const links = document.querySelectorAll(".sheet .variant-name a");
    return names.every((name, index) => links[index]?.textContent === name);
  }, names);

async function namesOnSale(user) {
  const route = "/v1/search?on_sale=true&sort=name&limit=200";
  return (await user.api("GET", route)).items.map(({ name }) => name);
}

exports.strongMatches = async (user) => {
  const { page } = user;
  const shorts = numbered("Shorts", 60);
  await openShop(user, [
    ...shorts.map((name) => garment(name)),
    garment("Tee", { description: "Wear it with shorts." }),
  ]);
  await user.open("catalog?q=shorts&sort=name");
  await control(user, "Select this page").check();
  await user.press("Select all that match");
  await user.sees("60 selected");
  await user.press("Weak matches 1");
  await startsWith(user, "Tee");
  assert.ok(!(await control(user, "Select Tee").isChecked()));
  assert.ok(await user.button("Select all that match").isHidden());
  await user.audit();
  await user.press("Matches 60");

  // Each product has one row, and stays left out on another page and with another discount.
  const rows = user.dialog.locator("tbody tr");
  await user.press("Start a sale");
  await user.fill({ "Discount in percent": 10 });
  await user.row(/Shorts 00.*€10.00 – €30.00 → €9.00 – €27.00/).waitFor();
  assert.equal(await rows.count(), 50);
  await control(user, "Include Shorts 01").uncheck();
  await user.press("Next", user.dialog);
  await control(user, "Include Shorts 59").uncheck();
  assert.equal(await rows.count(), 10);
  await user.sees("This changes 58 items. You have left out 2.");
  await user.fill({ "Discount in percent": 20 });
  await user.row(/Shorts 00.*→ €8.00 – €24.00/).waitFor();
  assert.ok(!(await control(user, "Include Shorts 01").isChecked()));
  await user.audit();
  await user.confirm("Change 174 variants");
  assert.deepEqual(await namesOnSale(user), [
    "Shorts 00",
    ...shorts.slice(2, -1),
  ]);

  await user.link("Activity").click();
  await page.getByRole("link", { name: /sale/ }).click();
  await user.press("Undo");
  await user.row(/Shorts 02.*€8.00 – €24.00 → €10.00 – €30.00/).waitFor();
  await control(user, "Include Shorts 02").uncheck();
  await user.sees("This changes 57 items");
  await user.confirm("Undo now");
  assert.deepEqual(await namesOnSale(user), ["Shorts 02"]);

  // A deletion names all its products, and writes off only the units of those that are included.
  for (const [sku, delta] of [
    ["Shorts-00-S", 3],
    ["Shorts-49-S", 4],
  ])
    await user.api("POST", `/v1/stock/${sku}/adjustments`, { delta });
  await user.open("catalog");
  await control(user, "Select this page").check();
  await user.press("Delete");
  await user.sees("writes off 7 units");
  await user.row(/Shorts 49.*Deleted.*€10.00 – €30.00/).waitFor();
  await control(user, "Include this page").uncheck();
  await user.sees("You have left out all products");
  assert.ok(await user.button("Delete", user.dialog).isDisabled());
  await control(user, "Include Shorts 49").check();
  await user.sees("writes off 4 units");
  await user.confirm("Delete 1 product");
  assert.equal(await user.variant("Shorts-49-S"), undefined);
  assert.ok(await user.variant("Shorts-00-S"));
};

exports.doubtfulMatches = async (user) => {
  const { page } = user;
  const hidden = garment("Belt");
  Object.assign(hidden.variants[0], { regular_price: 100, enabled: false });
  const cheap = (name, status) => ({
    name,
    status,
    sku: name,
    regular_price: 100,
    currency: "EUR",
  });
  await openShop(user, [
    ...numbered("Jacket", 51).map((name) => garment(name)),
    hidden,
    cheap("Cap", "active"),
    cheap("Sock", "draft"),
  ]);
  const rule = { all: ["price_max=500"] };
  await user.api("PUT", "/v1/categories/Deals", { rule });
  const search = page.getByRole("searchbox");
  const selectAll = user.button("Select all that match");

  await user.open("catalog?q=jacket");
  await control(user, "Select this page").check();
  await selectAll.waitFor();
  for (const [text, warning] of Object.entries({
    "leather jacket": "ignores “leather”",
    jaket: "reads “jaket” as “jacket”",
  })) {
    await search.fill(text);
    await user.sees(warning);
    assert.ok(await selectAll.isHidden());
  }

  await user.open("catalog?category=Deals");
  await user.button("Matches 1").waitFor();
  await startsWith(user, "Cap");
  await user.press("Weak matches 2");
  await startsWith(user, "Belt", "Sock");

  await page.route("**/v1/search?*", (route) =>
    route.fulfill({ status: 501, json: {} }),
  );
  await user.press("Matches 1");
  await user.sees("none that the category’s rule adds");
  await user.open("catalog?q=ack");
  await control(user, "Select this page").check();
  await user.sees("even inside another word");
  assert.ok(await selectAll.isHidden());
};

exports.sorting = async (user) => {
  const { page } = user;
  const vest = garment("Vest", { categories: ["Men/Tops"], status: "draft" });
  vest.variants[0].regular_price = 500;
  const wrap = garment("Wrap", { categories: ["Men"] });
  wrap.variants[2].regular_price = 9000;
  await openShop(user, [
    ...numbered("Cap", 50).map((name) => garment(name)),
    vest,
    wrap,
  ]);
  for (const [sku, delta] of Object.entries({
    "Vest-S": 4,
    "Vest-M": 4,
    "Wrap-L": 5,
  }))
    await user.api("POST", `/v1/stock/${sku}/adjustments`, { delta });

  // By name, both are on the second page.
  await user.open("catalog");
  for (const [label, names] of Object.entries({
    "Lowest price": ["Vest"],
    "Highest price": ["Wrap"],
    "Most on hand": ["Vest", "Wrap"],
    "Fewest on hand": ["Cap 00"],
  })) {
    await control(user, "Sort by").selectOption(label);
    await startsWith(user, ...names);
  }

  await user.open("inventory?q=wrap");
  await user.row("Wrap-L").waitFor();
  assert.match(
    await page.locator("tbody").textContent(),
    /Wrap-S.*Wrap-M.*Wrap-L/,
  );

  const rule = { all: ["price_max=1000"] };
  await user.api("PUT", "/v1/categories/Deals", { rule });
  await user.api("PUT", "/v1/categories/Empty", {});
  await user.open("categories");
  const entry = (hasText) => page.locator(".entries li").filter({ hasText });
  for (const text of [
    /Men.*2 products/,
    /Deals.*51 products/,
    /Empty0 products/,
  ])
    await entry(text).waitFor();
  await user.audit();
  await user.open("categories/Men");
  await user.press("Move to…: Wrap");
  await control(user, "New category").selectOption("Empty");
  await user.confirm("Move");
  await user.sees(/^1 product$/, page.locator(".subtitle"));
};

exports.shopSettings = async (user) => {
  const { page } = user;
  const setting = (name) => page.getByRole("group", { name });
  await user.signIn();
  await user.link("Settings").click();
  await user.press("Change currency");
  await user.confirm("Save", { "Currency code": "eur" });
  await user.sees("EUR", setting("Currency"));
  await user.press("Change threshold");
  await user.confirm("Save", { "Stock is low at": 5 });
  await user.press("Change safety stock");
  await user.confirm("Save", { "Units to keep back": 2 });
  await user.sees("2 units", setting("Safety stock"));
  await user.sees("5 units", setting("Low-stock threshold"));
  await user.sees("https://shop.example/p/{slug}");
  await user.audit();

  const { id } = await user.api("POST", "/v1/products", garment("Linen tee"));
  await user.open(`catalog/${id}`);
  assert.equal(
    await user.link("View in shop").getAttribute("href"),
    "https://shop.example/p/linen-tee",
  );
  assert.equal(
    await user.button("Delete", page.locator(".page-header")).count(),
    0,
  );
  await user.fill({ Cost: 6, "Sale price": 5 });
  await user.sees(/Margin40% – 80%€4.00 – €24.00 per unit/);
  await user.sees(/Margin at the sale price-20%/);
  await user.audit();
  await control(user, "Status").selectOption("Draft");
  await user.saves();
  assert.equal(await user.link("View in shop").count(), 0);

  await user.link("Settings").click();
  await user.sees("EUR", setting("Currency"));
  assert.equal(await user.button("Change currency").count(), 0);
};
