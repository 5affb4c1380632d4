// Journeys through the form for a product with variants.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { HOSTILE } = require("../user.cjs");

const PHOTO = `${__dirname}/../../../../../../../docs/images/demo-product.jpg`;

const control = (user, label) =>
  user.page.getByLabel(label, { exact: true }).last();
const variantsOf = async (user, slug) =>
  (await user.api("GET", `/v1/groups/${slug}?details=true`)).variants;
const each = async (user, slug, pick) =>
  (await variantsOf(user, slug)).map(({ product }) => pick(product));

/** Clicks a control and types, as a person does. */
async function type(user, label, keys) {
  await control(user, label).click();
  await user.types(keys);
}

async function createShirt(user, price) {
  await user.api("PUT", "/v1/shop", { currency: "EUR" });
  await user.signIn();
  await user.link("Catalog").click();
  await user.completes(
    "create a shirt",
    { clicks: 10, fields: 15 },
    async () => {
      await user.link("New product").click();
      await type(user, "Name", "Linen shirt");
      await type(user, "Regular price", price);
      await type(user, "Category", "Shirts");
      for (const keys of ["Size\tS\nM\nL\n", "Color\tRed, Blue\n"]) {
        await user.press("Add option");
        await user.types(keys);
      }
      await type(user, "Quantity of S / Red", "1\n2\n3\n4\n5\n6");
      await user.press("Create product");
      await user.sees("6 variants", user.page.locator("h2"));
    },
  );
  const variants = await variantsOf(user, "linen-shirt");
  assert.deepEqual(
    variants.map(({ product, stock }) => [
      product.sku,
      product.price.amount,
      product.status,
      stock[0].on_hand,
    ]),
    ["S-RED", "S-BLUE", "M-RED", "M-BLUE", "L-RED", "L-BLUE"].map(
      (end, index) => [`LINEN-SHIRT-${end}`, 4950, "active", index + 1],
    ),
  );
  return variants.map(({ product }) => product);
}

exports.shirt = async (user) => {
  const [first, second] = await createShirt(user, "49.50");
  await user.api("PATCH", `/v1/products/${second.id}`, {
    status: "draft",
    private_attributes: { shelf: 12 },
    cost: 2150,
    weight_grams: 180,
  });
  await user.audit();
  await user.completes(
    "rename the shirt",
    { clicks: 3, fields: 1 },
    async () => {
      await user.link("Edit").click();
      await control(user, "Name").click();
      await user.fill({ Name: "Summer shirt" });
      await user.press("Save changes");
      await user.sees("Summer shirt", user.page.locator("h1"));
    },
  );
  assert.deepEqual(
    await each(user, "linen-shirt", (it) => [
      it.name,
      it.status,
      it.private_attributes,
      it.cost,
      it.weight_grams,
    ]),
    [0, 1, 2, 3, 4, 5].map((index) =>
      index === 1
        ? ["Summer shirt", "draft", { shelf: 12 }, 2150, 180]
        : ["Summer shirt", "active", undefined, undefined, undefined],
    ),
  );

  // A sale while the form is open is not undone.
  await user.link("Edit").click();
  await user.fill({ "Quantity of S / Red": 10, "Barcode of L / Blue": 123 });
  await user.api("POST", `/v1/stock/${first.sku}/adjustments`, { delta: -1 });
  await user.press("Save changes");
  await user.row("L / Blue").locator(".field-error").waitFor();
  await user.fill({ "Barcode of L / Blue": "4006381333931" });
  await user.press("Save changes");
  await user.sees("changed from 1 to 0", user.row("S / Red"));
  await user.audit();
  await user.fill({ "Quantity of S / Red": 9 });
  await user.press("Save changes");
  await user.link("Edit").waitFor();
  assert.equal((await user.api("GET", `/v1/stock/${first.sku}`)).on_hand, 9);

  // A new quantity does not put the units of an unshipped order back on sale.
  await user.order(first.sku, 9);
  await user.link("Edit").click();
  await user.fill({ "Quantity of S / Red": 10 });
  await user.press("Save changes");
  await user.link("Edit").waitFor();
  assert.equal((await user.api("GET", `/v1/stock/${first.sku}`)).available, 1);
  await user.button("Archive").waitFor();

  await user.completes(
    "archive the shirt",
    { clicks: 2, fields: 0 },
    async () => {
      await user.press("Archive");
      await user.sees("All 6 variants", user.dialog);
      await user.confirm("Archive");
    },
  );
  assert.deepEqual(
    await each(user, "linen-shirt", (it) => it.status),
    Array(6).fill("archived"),
  );
};

exports.germanShirt = async (user) => {
  const [first] = await createShirt(user, "49,50");
  await user.link("Edit").click();
  assert.equal(
    await control(user, "Regular price of M / Red").inputValue(),
    "49,50",
  );
  await user.fill({ "Regular price of M / Red": "1.950" });
  await user.press("Save changes");
  await user.sees("is ambiguous", user.row("M / Red"));
  await user.fill({ "Regular price of M / Red": "19,5" });
  await user.press("Save changes");
  await user.row(/M \/ Red.*19,50\s€/).waitFor();

  // A new price does not reach a variant that a colleague has added.
  await user.link("Edit").click();
  await user.fill({ "Regular price": "25" });
  await user.api("POST", "/v1/products", {
    sku: "XL",
    name: first.name,
    slug: first.slug,
    category: first.category,
    position: 7,
    regular_price: 9900,
    currency: "EUR",
  });
  await user.press("Save changes");
  await user.sees("Added", user.dialog);
  await user.confirm("Save my changes");
  await user.link("Edit").waitFor();
  assert.deepEqual(await each(user, first.slug, (it) => it.price.amount), [
    ...Array(6).fill(2500),
    9900,
  ]);
};
exports.germanShirt.options = { locale: "de-DE" };

exports.sale = async (user) => {
  const ended = {
    price: 900,
    starts_at: "2020-01-01T00:00:00Z",
    ends_at: "2020-02-01T00:00:00Z",
  };
  const created = await user.api("POST", "/v1/products", {
    sku: "LAMP",
    name: "Lamp",
    category: "home",
    status: "active",
    regular_price: 2900,
    currency: "EUR",
    cost: 2150,
    sale: ended,
  });
  const route = `/v1/products/${created.id}`;
  const stored = () => user.api("GET", route);
  async function save() {
    await user.press("Save changes");
    await user.link("Edit").waitFor();
    return stored();
  }
  await user.signIn();
  await user.open(`catalog/${created.id}/edit`);
  await user.sees("Ended: €9.00");
  assert.equal(await control(user, "Cost").inputValue(), "21.50");
  await user.fill({ Name: "Desk lamp" });
  assert.deepEqual((await save()).sale, created.sale);

  // A new sale does not get the dates of the ended one.
  await user.link("Edit").click();
  await user.fill({ "Sale price": "19" });
  assert.deepEqual((await save()).sale, {
    price: 1900,
    starts_at: null,
    ends_at: null,
  });
  await user.sees("Running: €19.00");

  // The browser is five hours ahead of UTC.
  await user.link("Edit").click();
  await control(user, "Sale start").fill("2090-11-24T09:00");
  await control(user, "Sale end").fill("2090-11-20T00:00");
  await user.press("Save changes");
  await user.sees("must be after the start");
  await user.audit();
  await control(user, "Sale end").fill("2090-11-28T00:00");
  const { sale, price } = await save();
  assert.deepEqual(
    [new Date(sale.starts_at), new Date(sale.ends_at), price.amount],
    [new Date("2090-11-24T04:00Z"), new Date("2090-11-27T19:00Z"), 2900],
  );
  await user.sees("Scheduled: €19.00 from Nov 24, 2090");

  // A later save keeps the cost and the sale, including the seconds that the form cannot show.
  const scheduled = await user.api("PATCH", route, {
    sale: { ends_at: "2090-11-27T18:59:59Z" },
  });
  await user.link("Edit").click();
  assert.equal(
    await control(user, "Sale start").inputValue(),
    "2090-11-24T09:00",
  );
  await user.fill({ "Regular price": "31" });
  const raised = await save();
  assert.deepEqual(
    [raised.regular_price, raised.sale, raised.cost],
    [3100, scheduled.sale, 2150],
  );

  // In the table, a scheduled sale keeps its dates, and an ended one passes none on.
  async function saveInTable(state, text) {
    await user.sees(state, user.row("LAMP"));
    await user.fill({ "Sale price of LAMP": text });
    await user.press("Save");
    await user.page.getByText("unsaved change").waitFor({ state: "hidden" });
    return (await stored()).sale;
  }
  await user.open("catalog?view=table");
  assert.deepEqual(await saveInTable("Scheduled", "18"), {
    ...scheduled.sale,
    price: 1800,
  });
  await user.api("PATCH", route, { sale: ended });
  await user.page.reload();
  assert.deepEqual(await saveInTable("Ended", "17"), {
    price: 1700,
    starts_at: null,
    ends_at: null,
  });

  await user.open(`catalog/${created.id}/edit`);
  await control(user, "Sale price").clear();
  const regular = await save();
  assert.deepEqual([regular.sale, regular.price.amount], [undefined, 3100]);
};
exports.sale.options = { timezoneId: "Asia/Karachi" };

const isRendered = ({ variants }) =>
  variants
    .flatMap(({ product }) => product.images)
    .every(({ state }) => state === "ready");

exports.variants = async (user) => {
  const { page } = user;
  const photo = fs.readFileSync(PHOTO);
  // A byte after the end of a JPEG makes it another file.
  const file = (name, ...bytes) => ({
    name,
    mimeType: "image/jpeg",
    buffer: Buffer.concat([photo, Buffer.of(...bytes)]),
  });
  const pictures = (slug) =>
    each(user, slug, ({ sku, images }) => `${sku} ${images.length}`);
  await user.signIn();
  await user.open("catalog/new");
  await user.fill({
    Name: "Cap",
    "Regular price": 15,
    Currency: "EUR",
    Category: "Hats",
  });
  for (const keys of ["Size\tS\n", "Color\tRed,Blue\n"]) {
    await user.press("Add option");
    await user.types(keys);
  }
  await page
    .locator("[type=file]")
    .setInputFiles([file("all.jpg"), file("red.jpg", 0)]);
  await control(user, "Show red.jpg for").selectOption("Color: Red");
  await user.audit();
  await user.press("Create product");
  await user.link("Edit").waitFor();
  assert.deepEqual(await pictures("cap"), ["CAP-S-RED 2", "CAP-S-BLUE 1"]);
  await user.until("/v1/groups/cap", isRendered);

  // A new size gets the images of its color, and a renamed value keeps its variants.
  await user.link("Edit").click();
  await page.getByLabel("Option values").first().pressSequentially("M\n");
  await control(user, "Rename Blue").fill("Navy");
  await user.press("Remove variant S / Navy");
  await user.press("Save changes");
  await user.sees("Saving deletes S / Blue", user.dialog);
  await user.confirm("Delete and save");
  await user.sees("3 variants", page.locator("h2"));
  assert.deepEqual(await pictures("cap"), [
    "CAP-S-RED 2",
    "CAP-M-RED 2",
    "CAP-M-NAVY 1",
  ]);

  await user.link("Duplicate").click();
  await user.sees("Duplicate product");
  await user.fill({ Name: "Cap" });
  await user.press("Create product");
  await user.sees("Draft", page.locator(".subtitle"));
  const copies = ["CAP-2-S-RED 2", "CAP-2-M-RED 2", "CAP-2-M-NAVY 1"];
  assert.deepEqual(await pictures("cap-2"), copies);
  await user.press("Delete");
  await user.sees("S / Red, M / Red, M / Navy", user.dialog);
  await user.confirm("Delete");
  assert.deepEqual(
    (await user.api("GET", "/v1/groups")).items.map(({ slug }) => slug),
    ["cap"],
  );

  // The original has kept its files, and an image leaves all its variants at once.
  const [{ product }] = await variantsOf(user, "cap");
  assert.ok(
    (await fetch(new URL(product.images[0].renditions[0].url, user.base))).ok,
  );
  await user.open(`catalog/${product.id}`);
  await user.sees("Shown for all variants");
  await user.press("Show for fewer");
  await user.dialog.getByLabel("Keep it for").selectOption("Color: Red");
  await user.confirm("Save");
  await user.sees("Shown for S / Red, M / Red");
  assert.deepEqual(await pictures("cap"), [
    "CAP-S-RED 2",
    "CAP-M-RED 2",
    "CAP-M-NAVY 0",
  ]);
  await user.press("Delete image");
  await user.confirm("Delete");
  assert.deepEqual(await pictures("cap"), [
    "CAP-S-RED 1",
    "CAP-M-RED 1",
    "CAP-M-NAVY 0",
  ]);

  // Proposed SKUs give way to those of other products, and sizes need no space after their commas.
  await user.api("PATCH", `/v1/products/${product.id}`, { sku: "BOOT-39" });
  await user.open("catalog/new");
  await user.fill({ Name: "Boot", "Regular price": 90, Category: "Shoes" });
  await user.press("Add option");
  await user.types("Size\t38,39,40, 40,5\n");
  await user.press("Add attribute");
  await user.types("constructor\tAcme");
  await user.press("Create product");
  await user.link("Edit").waitFor();
  assert.deepEqual(
    await each(user, "boot", (it) => `${it.sku} ${it.attributes.constructor}`),
    ["38", "39", "40", "40-5"].map((size) => `BOOT-2-${size} Acme`),
  );
  await user.link("Edit").click();
  await user.press("Remove attribute constructor");
  await user.press("Save changes");
  await user.link("Edit").waitFor();
  const [boot] = await each(user, "boot", (it) => it.attributes);
  assert.deepEqual(Object.values(boot), ["38"]);
};

exports.description = async (user) => {
  const { page } = user;
  const table = `<table><tbody><tr><th scope="row">Chest</th><td colspan="2">96 &lt; 100</td></tr></tbody></table><img src="https://example.com/a.png" alt="Chart">`;
  const { id } = await user.api("POST", "/v1/products", {
    // No route may hide the stock of a SKU that is an ordinary word.
    sku: "counts",
    name: "Tee",
    category: "tops",
    status: "active",
    regular_price: 1900,
    currency: "EUR",
    description_html: `<p>Soft</p>${table}`,
    attributes: { material: "Linen", care: ["wash", "dry"] },
  });
  const stored = () => user.api("GET", `/v1/products/${id}`);
  await user.until("/v1/search", ({ total }) => total === 1);
  await user.signIn();
  await user.open(`catalog/${id}/edit`);
  const editor = page.getByRole("textbox", {
    name: "Description",
    exact: true,
  });
  await editor.getByText("Soft").click();
  await page.keyboard.press("End");
  await user.press("Bold");
  await user.types("er");
  await user.press("Bold");
  await page.keyboard.press("Enter");
  await user.press("Bulleted list");
  await user.types("Care");
  await page.keyboard.press("Shift+Home");
  await user.press("Link");
  await user.fill({ Address: "javascript:top.injected=1" });
  await user.press("Add link", user.dialog);
  await user.sees("must be a web address", user.dialog);
  await user.confirm("Add link", { Address: "example.com/care" });
  await editor.getByRole("link").waitFor();
  await user.fill({
    "Page title": "A soft tee",
    "Value of care": "wash, iron",
  });
  assert.ok(await page.locator("datalist option[value=Linen]").count());
  await user.audit();
  await user.press("Save changes");
  await user.link("Edit").waitFor();
  const saved = await stored();
  assert.equal(
    saved.description_html,
    `<p>Soft<b>er</b></p><ul><li><a href="https://example.com/care" rel="noopener noreferrer">Care</a></li></ul>${table}`,
  );
  assert.deepEqual(
    [saved.description, saved.seo_title, saved.attributes],
    [
      "Softer\nCare\nChest 96 < 100",
      "A soft tee",
      { care: ["wash", "iron"], material: "Linen" },
    ],
  );

  await user.link("Edit").click();
  await editor.getByText("Soft").click();
  await editor.evaluate((element, html) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/html", html);
    element.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
  }, `<b id="docs-internal-guid-1"><p onclick="top.injected=1"><a href=" javascript:top.injected=1">Pasted</a></p></b>${HOSTILE}<form><input></form>`);
  await editor.getByText("Pasted").click();
  assert.equal(await editor.locator("b", { hasText: "Pasted" }).count(), 0);
  assert.equal(
    await editor
      .locator("[onclick], [onerror], [src], script, input, [href*=javascript]")
      .count(),
    0,
  );
  await user.assertNoInjection();
  // Chromium reports the two event handlers while it parses them, in a document that is never shown.
  assert.deepEqual(
    user.faults.splice(0),
    Array(2).fill("script-src-attr: inline"),
  );
};
