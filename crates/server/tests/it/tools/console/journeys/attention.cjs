// The journey of a merchant who starts the day on the overview.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { HOSTILE } = require("../user.cjs");

const PHOTO = `${__dirname}/../../../../../../../examples/images/LAMP-1.webp`;

exports.attention = async (user) => {
  const { page } = user;
  const card = (name) =>
    page.locator(".card", { has: page.getByRole("heading", { name }) });
  const create = (sku, name, status = "active") =>
    user.api("POST", "/v1/products", {
      sku,
      name,
      status,
      categories: ["home"],
      regular_price: 900,
      currency: "EUR",
    });
  await user.signIn();
  await user.sees("Add your products", card("First steps"));
  assert.equal(await card("Sold out").count(), 0);
  await user.audit();
  await user.press("Import a file");
  await user.confirm("Close");
  await create("VASE", "Unfinished vase", "draft");
  await page.reload();
  await user.sees("Nothing is sold out");
  await page.goto("about:blank");

  const lamp = await create("LAMP", "Desk lamp");
  await create("MUG", HOSTILE);
  await user.api("POST", "/v1/stock/LAMP/adjustments", {
    delta: 2,
    reason: "delivery",
  });
  await create("DESK", "Oak desk");
  await user.api("POST", "/v1/stock/DESK/adjustments", { delta: 40 });

  // The last units are running low even before the shop has a threshold.
  await user.order("LAMP", 1, "1001");
  await user.signIn();
  await user.sees("1 left", card("Running low"));
  assert.doesNotMatch(await card("Running low").innerText(), /Oak desk/);
  await user.sees("1 × Desk lamp", card("1 order to ship"));
  await user.link("See all: Running low").click();
  await user.sees("Desk lamp", page.locator("tbody tr").first());
  await page.goto("about:blank");
  await user.api("POST", "/v1/stock/LAMP/adjustments", { delta: 3 });
  await user.api("PATCH", "/v1/stock/LAMP", { low_stock: 5 });

  const merchant = await user.api("POST", "/v1/keys", {
    name: "merchant",
    scopes: ["catalog:write", "stock:write"],
  });
  await user.signIn(merchant.key);
  await user.sees(HOSTILE, card("Sold out"));
  await user.sees("4 left", card("Running low"));
  await user.sees("Desk lamp", card("No image"));
  await user.audit();
  await user.assertSmallDownload();
  assert.doesNotMatch(
    await page.locator("main").innerText(),
    /Unfinished vase|last five minutes/,
  );

  const upload = await fetch(`${user.base}/v1/products/${lamp.id}/images`, {
    method: "POST",
    headers: { authorization: `Bearer ${user.key}` },
    body: fs.readFileSync(PHOTO),
  });
  assert.ok(upload.ok);
  await user.until(
    "/v1/search?has_image=true",
    ({ items }) => items[0]?.variant.sku === "LAMP",
  );
  await user.link("See all: No image").click();
  await user.row(HOSTILE).waitFor();
  assert.equal(await user.row("Desk lamp").count(), 0);
  await user.link("Overview").click();
  await user.link("See all: Running low").click();
  await user.row("Desk lamp").waitFor();
  assert.equal(await user.row(HOSTILE).count(), 0);
};
