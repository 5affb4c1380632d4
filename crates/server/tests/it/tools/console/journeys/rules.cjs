// Journeys through categories by rule, and the filters that rules are made of.
const assert = require("node:assert/strict");
const { HOSTILE } = require("../user.cjs");

const DEALS = "/v1/categories/Deals?details=true";
const ruleOf = async (user) => (await user.api("GET", DEALS)).rule;

/** Creates three products and the empty category Autumn › Deals, and signs in. Returns the products' ids by name. */
async function openShop(user) {
  const ids = {};
  for (const [name, width, material, sale] of [
    ["Bench", 80.5, "Oak", { price: 1950 }],
    ["Desk", 120, "Pine", { price: 4000 }],
    ["Stool", 40, "Oak"],
  ]) {
    const product = await user.api("POST", "/v1/products", {
      sku: name,
      name,
      status: "active",
      categories: ["Furniture"],
      regular_price: 5000,
      currency: "EUR",
      sale,
      attributes: { width, material },
    });
    ids[name] = product.id;
  }
  await user.api("PUT", "/v1/categories/Autumn", {});
  await user.api("PUT", DEALS, { parent: "Autumn" });
  await user.signIn();
  return ids;
}

/** Waits until exactly these products are linked in a part of the page. */
const lists = (user, part, ...names) =>
  user.page.waitForFunction(
    ([part, names]) =>
      [...document.querySelectorAll(`${part} .variant-name a`)]
        .map((link) => link.textContent)
        .join() === names.join(),
    [part, names],
  );

async function addCondition(user, name, label) {
  await user.press("Add condition", user.page.getByRole("group", { name }));
  await user.page.locator("select:focus").selectOption({ label });
}

exports.rule = async (user) => {
  const { page } = user;
  const previews = (...names) => lists(user, ".rule-preview", ...names);
  const suggests = (value) =>
    page.locator(`datalist [value=${value}]`).waitFor({ state: "attached" });
  await openShop(user);
  await user.open("categories/Deals");
  await user.link("Rule").click();

  // A slow preview is canceled by the next edit, so it cannot replace a newer one.
  const isSlow = (request) => request.url().includes("false");
  await page.route(/rule=.*false/, () => {});
  await Promise.all([
    page.waitForRequest(isSlow),
    addCondition(user, "All of these", "Not on sale"),
  ]);
  await Promise.all([
    page.waitForEvent("requestfailed", isSlow),
    page.locator("select:focus").selectOption({ label: "On sale" }),
  ]);
  await previews("Bench", "Desk");

  await addCondition(user, "At least one of these", "Price is at most");
  await user.types("\t1,950");
  await user.press("Save rule");
  await user.sees("is ambiguous", page.locator(".conditions"));
  await user.fill({ "Price in EUR": "19,50" });
  await previews("Bench");
  await addCondition(user, "At least one of these", "Attribute is at least");
  await user.types("\twidth\t100,5");
  await previews("Bench", "Desk");
  await addCondition(user, "None of these", "Attribute is");
  await user.types("\t");
  await suggests("material");
  await user.types("material\tOka\n");
  await suggests("Oak");
  await user.sees("No active product matches: material is “Oka”");
  await user.audit();
  await user.fill({ Value: "Oak" });
  await previews("Desk");

  await user.press("Save rule");
  await user.sees("“Autumn” and “Deals” whenever an active product matches");
  await user.confirm("Keep editing");
  assert.equal(await ruleOf(user), undefined);
  await user.answers("dismiss", () => user.link("Products").click());
  await user.press("Save rule");
  await user.confirm("Save and publish");
  await lists(user, ".entries", "Desk");
  await user.sees("Rule", page.getByLabel("Category tree"));
  const rule = {
    all: ["on_sale=true"],
    any: ["price_max=1950", "attribute_min=width:100.5"],
    none: ["attribute=material:Oak"],
  };
  assert.deepEqual(await ruleOf(user), rule);

  await user.link("Rule").click();
  await user.press("Remove rule");
  await user.button("Keep editing").waitFor();
  await user.confirm("Remove rule");
  await user.sees("No other active products");
  assert.equal(await ruleOf(user), undefined);
  await user.link("Activity").click();
  await user.page
    .getByRole("link", { name: "Updated the category" })
    .first()
    .click();
  await user.sees("Price is at most €19.50, width is at least 100.5.");
  await user.press("Undo");
  await user.press("Undo now");
  assert.deepEqual(await user.until(DEALS, ({ rule }) => rule), rule);
};

exports.storedRule = async (user) => {
  const { page } = user;
  const ids = await openShop(user);
  const kept = {
    all: ["category=Furniture", "attribute_min=Width:80.50"],
    none: [`attribute=note:a:b&c=${HOSTILE}`, "category=Gone"],
  };
  await user.api("PUT", "/v1/categories/Gone", {});
  await user.api("PATCH", DEALS, {
    rule: { ...kept, any: ["price_max=1950"] },
    featured: [ids.Bench, ids.Stool],
  });
  await user.api("DELETE", "/v1/categories/Gone");
  await user.open("categories/Deals?tab=rule");
  await lists(user, ".rule-preview", "Bench");
  await user.assertNoInjection();
  assert.equal(await page.getByLabel("Price in EUR").inputValue(), "19.50");
  await user.press(
    "Remove condition",
    page.getByRole("group", { name: "At least one of these" }),
  );
  await user.api("PATCH", DEALS, { rule: { any: ["has_image=true"] } });
  await user.press("Save rule");
  await user.sees(/another rule in the meantime.*Has an image/);
  await user.confirm("Save and publish");
  await lists(user, ".entries", "Bench", "Stool", "Desk");
  assert.deepEqual(await ruleOf(user), kept);
  assert.deepEqual(await page.locator(".entries .badge").allTextContents(), [
    "By rule",
    "Not in this category",
    "By rule",
  ]);
  // Moving the desk would take it out of Furniture, and not out of Deals.
  assert.equal(await user.button("Move to…: Desk").count(), 0);
  await user.audit();

  await user.link("Prices and stock").click();
  await lists(user, ".sheet", "Bench", "Desk");
  await user.press("Sign out");
  await user.sees("This is the public catalog");
  await user.open("catalog?category=Deals&sort=newest");
  await lists(user, ".sheet", "Desk", "Bench");
};

exports.filters = async (user) => {
  const { page } = user;
  await openShop(user);
  await user.open("catalog");
  await page.getByLabel("Sale", { exact: true }).selectOption("On sale");
  await lists(user, ".sheet", "Bench", "Desk");
  await user.press("Range…");
  await user.confirm("Filter", {
    Attribute: "width",
    "At least": "-1",
    "At most": "80,5",
  });
  await lists(user, ".sheet", "Bench");
  await user.audit();
  await user.press("Remove the filter width is at most 80.5");
  await lists(user, ".sheet", "Bench", "Desk");

  const tee = {
    name: "Tee",
    currency: "EUR",
    variants: ["M", "m"].map((Size, index) => ({
      sku: `TEE-${index}`,
      options: { Size },
      regular_price: 1000,
    })),
  };
  await user.press("Import");
  await page.locator("[type=file]").setInputFiles({
    name: "tee.ndjson",
    mimeType: "application/x-ndjson",
    buffer: Buffer.from(JSON.stringify(tee)),
  });
  await user.sees("filters and facets treat them as one", user.dialog);
  await user.press("Import now");
  await user.press("Done");
  const { id } = await user.until(
    "/v1/products?sku=TEE-0",
    ({ items }) => items[0],
  );
  await user.open(`catalog/${id}`);
  const warning = page.getByText("treat “M” and “m” as one value");
  await warning.waitFor();
  await user.fill({ "Rename m": "Mini" });
  await warning.waitFor({ state: "detached" });
};
