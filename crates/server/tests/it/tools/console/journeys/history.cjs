// Journeys through the history: who changed what, and taking it back.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { HOSTILE } = require("../user.cjs");

const PHOTO = `${__dirname}/../../../../../../../examples/images/LAMP-1.webp`;

/** Signs in with a new API key, and returns it. */
async function signInAs(user, name, scopes) {
  const { key } = await user.api("POST", "/v1/keys", { name, scopes });
  await user.page.goto("about:blank");
  await user.signIn(key);
  return key;
}

/** Sends a file with the admin key. */
async function upload(user, route, type, body) {
  const response = await fetch(new URL(route, user.base), {
    method: "POST",
    headers: { authorization: `Bearer ${user.key}`, "content-type": type },
    body,
  });
  assert.ok(response.ok, await response.text());
}

exports.history = async (user) => {
  const { page } = user;
  const entry = (hasText) => page.locator(".history li").filter({ hasText });
  const { id } = await user.api("POST", "/v1/products", {
    sku: "LAMP",
    name: "Lamp",
    status: "active",
    regular_price: 66_000,
    currency: "EUR",
    attributes: { dimmable: false },
  });
  const route = `/v1/products/${id}`;
  await upload(user, `${route}/images`, "image/webp", fs.readFileSync(PHOTO));
  await user.until(route, ({ images }) => images[0]?.url);

  await signInAs(user, "Ada", ["catalog:write", "stock:write"]);
  await user.open(`catalog/${id}`);
  await user.press("Show Search engine listing");
  await user.fill({
    "Regular price": 600,
    "Page title": HOSTILE,
    "Value of dimmable": "Yes",
    Quantity: 7,
  });
  await user.saves();
  await user.link("Stock").click();
  await user.row(/Ada.*\+7/).waitFor();
  await user.api("PATCH", route, { seo_title: "A bright lamp" });

  await signInAs(user, "Ben", ["catalog:write", "stock:write"]);
  await user.completes(
    "find who changed a price",
    { clicks: 2, fields: 0 },
    async () => {
      await user.link("Catalog").click();
      await user.link("Lamp").click();
      await user.sees("Ada", entry(/Regular price\s*€660.00 → €600.00/));
    },
  );
  await entry(/Dimmable\s*No → Yes/).waitFor();
  await user.sees(HOSTILE, entry("Ada"));
  await user.audit();

  // An undo loses neither unsaved input, nor a later change, and can leave the stock alone.
  await user.fill({ Name: "Desk lamp" });
  await user.press("Undo", entry("Ada"));
  await user.sees("Save or cancel your changes first");
  await user.saves();
  await user.press("Undo", entry("Ada"));
  await user.row(/€600.00 → €660.00/).waitFor();
  await user.row(/Quantity\s*7 → 0/).waitFor();
  await page.getByLabel("Also take back its changes to the stock").uncheck();
  await user.row(/Page title.*changed/).waitFor();
  await user.audit();
  await user.press("Undo now");
  await user.saves(() => user.press("Done"));
  const { name, seo_title, attributes, variants } = await user.api(
    "GET",
    route,
  );
  assert.deepEqual(
    [name, seo_title, attributes.dimmable, variants[0].regular_price],
    ["Desk lamp", "A bright lamp", false, 66_000],
  );
  assert.equal((await user.api("GET", "/v1/stock/LAMP")).on_hand, 7);

  await user.sees("Partly undone", entry("Ada"));
  const undo = entry(/Ben.*€600.00 → €660.00/);
  await user.press("Undo", undo);
  await user.saves(() => user.confirm("Undo now"));
  await user.sees(/^Undone$/, undo);
  assert.equal(await user.button("Undo", undo).count(), 0);
  assert.equal((await user.variant("LAMP")).regular_price, 60_000);

  await user.press("Delete");
  await user.confirm("Delete");
  await user.link("New product").waitFor();
  await user.link("Activity").click();
  await user
    .row(/Updated Lamp.*Regular price.*Stock.*Ada.*(now|ago)/)
    .waitFor();
  await user.audit();
  await user.link("Ben").first().click();
  await user.link("Deleted Desk lamp").waitFor();
  await user.link("Ada").waitFor({ state: "detached" });
  await user.link("Deleted Desk lamp").click();
  await user.link("Desk lamp").click();
  await user.sees("This product was deleted");
  await user.audit();
  await user.press("Restore");
  await user.confirm("Restore now");
  await user.button("Save changes").waitFor();
  const url = await user.until(route, ({ images }) => images[0]?.url);
  assert.ok((await fetch(new URL(url, user.base))).ok);
  assert.equal((await user.api("GET", "/v1/stock/LAMP")).on_hand, 7);
  await user.link("Activity").click();
  await user.link("Deleted Desk lamp").click();
  await user.sees(/^Undone$/, page.locator(".subtitle"));
  assert.equal(await user.button("Restore").count(), 0);
};

exports.wrongFile = async (user) => {
  await user.api("POST", "/v1/products", {
    sku: "LAMP",
    name: "Lamp",
    status: "active",
    regular_price: 66_000,
    currency: "EUR",
    stock: { on_hand: 10 },
  });
  const rows = Array.from(
    { length: 50 },
    (_, n) => `TENT-${n},Tent ${n},1.00,active,20`,
  );
  const file = ["sku,name,price,status,quantity", "LAMP,,,,100", ...rows];
  await upload(
    user,
    "/v1/catalog/import?set_stock=true",
    "text/csv",
    file.join("\n"),
  );
  const { id } = await user.order("LAMP", 3);
  await user.api("POST", `/v1/reservations/${id}/fulfill`, {});
  await user.order("TENT-7", 1);

  await signInAs(user, "Ada", ["catalog:write", "stock:write"]);
  await user.completes(
    "undo a wrong file",
    { clicks: 4, fields: 0 },
    async () => {
      await user.link("Activity").click();
      await user.link("Imported a file").click();
      await user.row(/Lamp\s*Quantity\s*10 → 100/).waitFor();
      await user.audit();
      await user.press("Undo");
      await user.sees("97 → 7", user.dialog);
      await user.sees("This changes 51 items", user.dialog);
      await user.audit();
      await user.press("Undo now");
      await user.sees("changes to 1 item were skipped");
    },
  );
  await user.row(/Tent 7.*hidden instead of deleted/).waitFor();

  assert.deepEqual(Object.keys(await allPrices(user)), ["LAMP", "TENT-7"]);
  const shown = await (await fetch(new URL("/v1/products", user.base))).json();
  assert.deepEqual(
    shown.items.map(({ name }) => name),
    ["Lamp"],
  );
  assert.equal((await user.api("GET", "/v1/stock/LAMP")).on_hand, 7);
  assert.equal((await user.api("GET", "/v1/stock/TENT-7")).on_hand, 0);
};

/** Returns every regular price by SKU. */
async function allPrices(user) {
  const prices = {};
  const query = new URLSearchParams({ limit: 200 });
  for (;;) {
    const { items, next_cursor } = await user.api(
      "GET",
      `/v1/variants?${query}`,
    );
    for (const { sku, regular_price } of items) prices[sku] = regular_price;
    if (!next_cursor) return prices;
    query.set("cursor", next_cursor);
  }
}

exports.mistake = async (user) => {
  const { page } = user;
  const lines = Array.from({ length: 1250 }, (_, n) =>
    JSON.stringify({
      name: `Tent ${n}`,
      status: "active",
      currency: "EUR",
      variants: ["S", "M", "L", "XL"].map((Size, index) => ({
        sku: `TENT-${n}-${Size}`,
        options: { Size },
        regular_price: 66_000 - 4 * n - index,
      })),
    }),
  );
  await upload(
    user,
    "/v1/catalog/import",
    "application/x-ndjson",
    lines.join("\n"),
  );
  const before = await allPrices(user);
  assert.equal(Object.keys(before).length, 5000);

  const key = await signInAs(user, "Ada", ["catalog:write"]);
  await user.open("catalog");
  await page.getByLabel("Select this page").check();
  await user.press("Select all that match");
  await user.sees("1,250 selected");
  await user.press("Change prices");
  await page.getByLabel("Change", { exact: true }).selectOption("Set to");
  await user.fill({ "Percentage or amount": 10 });
  await user.sees("This affects 5,000 variants", user.dialog);
  await user.seesPreview("Change 5,000 variants");
  await user.audit();
  // The warning has to be confirmed.
  await user.press("Change 5,000 variants");
  await user.dialog.locator("[type=checkbox]:invalid:focus").check();

  // The browser leaves as soon as the server has the request.
  await Promise.all([
    page.waitForResponse("**/v1/actions"),
    user.press("Change 5,000 variants"),
  ]);
  await page.goto("about:blank");
  await user.until("/v1/actions", ({ items }) => items[0].progress.finished);
  assert.deepEqual(
    new Set(Object.values(await allPrices(user))),
    new Set([1000]),
  );

  const { id } = await user.variant("TENT-7-M");
  await user.api("PATCH", `/v1/variants/${id}`, { regular_price: 70_000 });
  await user.signIn(key);
  await user.completes(
    "undo a change of 5,000 prices",
    { clicks: 4, fields: 0 },
    async () => {
      await user.link("Activity").click();
      await user.row(/and 1,249 more\s*Ada/).waitFor();
      await user.link("Set prices to €10.00").click();
      await user.sees(/€6\d\d.\d\d → €10.00/);
      await user.audit();
      await user.press("Undo");
      await user.sees(/€10.00 → €6\d\d/, user.dialog);
      await user.press("Undo now");
      await user.sees("changes to 1 item were skipped");
    },
  );
  await user.sees("Regular price · TENT-7-M", user.dialog);
  assert.deepEqual(await allPrices(user), { ...before, "TENT-7-M": 70_000 });
  await user.press("Done");
  await stopADeletion(user);
};

/** Deleting the tents takes 1,250 transactions, and `read-only` pauses it after the first few. */
async function stopADeletion(user) {
  const { page } = user;
  await user.open("catalog");
  await page.getByLabel("Select this page").check();
  await user.press("Select all that match");
  await user.sees("1,250 selected");
  await user.press("Delete");
  await user.seesPreview("Delete 1,250 products");
  await Promise.all([
    page.waitForResponse("**/v1/actions"),
    user.press("Delete 1,250 products"),
  ]);
  await user.api("PUT", "/v1/mitigations/pause", {
    switch: "read-only",
    enabled: true,
    ttl_seconds: 600,
    reason: "a wrong deletion",
  });
  await user.press("Stop");
  await user.sees(/Ada stopped this after [\d,]+ of 1,250 items/, user.dialog);
  await user.audit();
  await user.press("Done");
  await user.link("Activity").click();
  await user.row(/Deleted products\s*Stopped/).waitFor();
}
