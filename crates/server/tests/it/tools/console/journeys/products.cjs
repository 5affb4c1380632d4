// Journeys through the page of a product with variants.
const assert = require("node:assert/strict");
const path = require("node:path");
const { HOSTILE } = require("../user.cjs");

const PHOTOS = [
  "docs/images/demo-product.jpg",
  "examples/images/LAMP-1.webp",
].map((file) => path.join(__dirname, "../../../../../../..", file));

const control = (user, label) =>
  user.page.getByLabel(label, { exact: true }).last();
const productOf = (user, slug) =>
  user.api("GET", `/v1/products/${slug}?details=true`);
const each = async (user, slug, pick) =>
  (await productOf(user, slug)).variants.map(pick);

/** Clicks a control and types, as a person does. */
async function type(user, label, keys) {
  await control(user, label).click();
  await user.types(keys);
}

async function createShirt(user, price) {
  await user.api("PUT", "/v1/shop", { currency: "EUR" });
  await user.api("PUT", "/v1/categories/c17", { name: "Shirts" });
  await user.signIn();
  await user.link("Catalog").click();
  await user.completes(
    "create a shirt",
    { clicks: 10, fields: 15 },
    async () => {
      await user.link("New product").click();
      await type(user, "Name", "Linen shirt");
      await type(user, "Regular price", price);
      await control(user, "Category").selectOption("Shirts");
      for (const keys of ["Size\tS\nM\nL\n", "Color\tRed, Blue\n"]) {
        await user.press("Add option");
        await user.types(keys);
      }
      await type(user, "Quantity of S / Red", "1\n2\n3\n4\n5\n6");
      await user.saves(() => user.press("Create product"));
      await user.sees("6 variants", user.page.locator(".subtitle"));
    },
  );
  const { status, options, variants } = await productOf(user, "linen-shirt");
  assert.equal(status, "active");
  assert.deepEqual(options, [
    { name: "Size", values: ["S", "M", "L"] },
    { name: "Color", values: ["Red", "Blue"] },
  ]);
  assert.deepEqual(
    variants.map(({ sku, price, enabled, locations }) => [
      sku,
      price.amount,
      enabled,
      locations[0].on_hand,
    ]),
    ["S-RED", "S-BLUE", "M-RED", "M-BLUE", "L-RED", "L-BLUE"].map(
      (end, index) => [`LINEN-SHIRT-${end}`, 4950, true, index + 1],
    ),
  );
  return variants;
}

exports.productCategories = async (user) => {
  await user.api("PUT", "/v1/shop", { currency: "EUR" });
  await user.api("PUT", "/v1/categories/c1", { name: "Clothes" });
  await user.api("PUT", "/v1/categories/c2", { name: "Hats", parent: "c1" });
  await user.api("PUT", "/v1/categories/c3", { name: HOSTILE });
  await user.signIn();
  await user.open("catalog/new");
  await user.fill({ Name: "Cap", "Regular price": 15 });
  await control(user, "Category").selectOption({ label: "Clothes › Hats" });
  await user.press("Add another");
  await control(user, "Also listed in").selectOption({ label: HOSTILE });
  await user.confirm("Add");
  await user.press("New category");
  await user.fill({ Name: "clothes" });
  await user.press("Create", user.dialog);
  await user.sees("is already the name of a category in this place");
  await control(user, "Inside").selectOption({ label: "Clothes" });
  await user.press("Create", user.dialog);
  await user.sees("Choose Create again if you want both.");
  await user.confirm("Create", { Name: "Summer" });
  await user.button("Remove from Clothes › Summer").waitFor();
  await user.audit();
  await user.press(`Remove from ${HOSTILE}`);
  await user.saves(() => user.press("Create product"));
  assert.deepEqual((await productOf(user, "cap")).categories, [
    "c2",
    "c1/Summer",
  ]);
  assert.equal((await user.api("GET", "/v1/categories")).items.length, 4);
};

exports.shirt = async (user) => {
  const [first, second] = await createShirt(user, "49.50");
  // A change of a variant does not conflict with one of the product's own fields.
  await user.api("PATCH", `/v1/variants/${second.id}`, {
    enabled: false,
    private_attributes: { shelf: 12 },
    cost: 2150,
    weight_grams: 180,
  });
  await user.audit();
  await user.completes(
    "rename the shirt",
    { clicks: 2, fields: 1 },
    async () => {
      await control(user, "Name").click();
      await user.fill({ Name: "Summer shirt" });
      await user.saves();
      await user.sees("Summer shirt", user.page.locator("h1"));
    },
  );
  assert.equal((await productOf(user, "linen-shirt")).name, "Summer shirt");
  assert.deepEqual(
    await each(user, "linen-shirt", (it) => [
      it.enabled,
      it.private_attributes,
      it.cost,
      it.weight_grams,
    ]),
    [0, 1, 2, 3, 4, 5].map((index) =>
      index === 1
        ? [false, { shelf: 12 }, 2150, 180]
        : [true, undefined, undefined, undefined],
    ),
  );

  // A sale while the form is open is not undone.
  await user.fill({ "Quantity of S / Red": 10, "Barcode of L / Blue": 123 });
  await user.api("POST", `/v1/stock/${first.sku}/adjustments`, { delta: -1 });
  await user.press("Save changes");
  await user.row("L / Blue").locator(".field-error").waitFor();
  await user.fill({ "Barcode of L / Blue": "4006381333931" });
  await user.press("Save changes");
  await user.sees("changed from 1 to 0", user.row("S / Red"));
  await user.audit();
  await user.fill({ "Quantity of S / Red": 9 });
  await user.saves();
  assert.equal((await user.api("GET", `/v1/stock/${first.sku}`)).on_hand, 9);

  // A new quantity does not put the units of an unshipped order back on sale.
  await user.order(first.sku, 9);
  await user.fill({ "Quantity of S / Red": 10 });
  await user.saves();
  assert.equal((await user.api("GET", `/v1/stock/${first.sku}`)).available, 1);
  await user.button("Archive").waitFor();

  await user.completes(
    "archive the shirt",
    { clicks: 2, fields: 0 },
    async () => {
      await user.press("Archive");
      await user.sees("All 6 variants", user.dialog);
      await user.saves(() => user.confirm("Archive"));
    },
  );
  assert.equal((await productOf(user, "linen-shirt")).status, "archived");
};

exports.germanShirt = async (user) => {
  const [first] = await createShirt(user, "49,50");
  assert.equal(
    await control(user, "Regular price of M / Red").inputValue(),
    "49,50",
  );
  await user.fill({ "Regular price of M / Red": "1.950" });
  await user.press("Save changes");
  await user.sees("is ambiguous", user.row("M / Red"));
  await user.fill({ "Regular price of M / Red": "19,5" });
  await user.saves();
  await user.sees(/19,50\s€ – 49,50\s€/, user.page.locator(".subtitle"));

  // A new price does not reach a variant that a colleague has added, and it does not bring back one that they have deleted.
  await user.fill({ "Regular price": "25" });
  await user.api("PATCH", "/v1/products/linen-shirt", {
    variants: [
      { sku: "XL", options: { Size: "XL", Color: "Red" }, regular_price: 9900 },
    ],
    remove_variants: [first.id],
  });
  await user.press("Save changes");
  await user.row(/XL \/ Red.*Added/).waitFor();
  await user.row(/S \/ Red.*Deleted/).waitFor();
  await user.saves(() => user.confirm("Save my changes"));
  assert.deepEqual(await each(user, "linen-shirt", (it) => it.price.amount), [
    ...Array(5).fill(2500),
    9900,
  ]);

  // The colleague has saved the same delivery, and it has left again.
  await user.fill({ "Quantity of XL / Red": "8" });
  await user.api("PATCH", "/v1/products/linen-shirt", {
    variants: [{ sku: "XL", stock: { on_hand: 8 } }],
  });
  await user.api("POST", "/v1/stock/XL/adjustments", { delta: -8 });
  await user.press("Save changes");
  await user.row(/Quantity.*8.*0 again, after another save/).waitFor();
  await user.saves(() => user.confirm("Save my changes"));
  assert.equal((await user.api("GET", "/v1/stock/XL")).on_hand, 8);
};
exports.germanShirt.options = { locale: "de-DE" };

exports.scanner = async (user) => {
  const { page } = user;
  const codes = ["4006381333931", "036000291452", "96385074"];
  let creations = 0;
  page.on("request", (request) => {
    if (request.method() === "POST") creations++;
  });
  await user.api("PUT", "/v1/shop", { currency: "EUR" });
  await user.signIn();
  await user.open("catalog/new");
  // The form is valid from here on, so any submission would publish the product.
  await user.fill({ Name: "Sock", "Regular price": "5" });
  await user.types("\n");
  await type(user, "Barcode", `${codes[0]}\n`);
  await control(user, "Barcode").clear();
  await user.press("Add option");
  await user.types("Size\n\tS, M, L\n\n");
  await type(user, "Barcode of S", `${codes.join("\n")}\n\n`);
  await page.keyboard.press("Control+Enter");
  await user.types(`${codes[0]}\n`);

  await user.pastes("Regular price of M", ["6", "7,50"]);
  await user.pastes("Quantity of S", [1, 2, 3, 4]);
  await user.sees("Pasted only 3 of 4 values");
  await user.pastes("SKU of S", ["A\tB", "C\tD"]);
  await user.sees("Paste one column at a time");
  assert.equal(creations, 0);

  await page.keyboard.press("Control+Enter");
  await user.saves(() => page.keyboard.press("Enter"));
  assert.deepEqual(
    await each(user, "sock", (it) => [
      it.sku,
      it.barcode,
      it.regular_price,
      it.locations[0].on_hand,
    ]),
    [
      ["SOCK-S", codes[0], 500, 1],
      ["SOCK-M", codes[1], 600, 2],
      ["SOCK-L", codes[2], 750, 3],
    ],
  );
};

// The lamp has cost 100.00 for more than 30 days.
exports.priorPrice = async (user) => {
  await user.signIn();
  await user.open("catalog/lamp");
  await user.fill({ "Regular price": "150", "Sale price": "100" });
  await user.saves();
  await user.sees(
    "No reduction. The lowest price in the 30 days before this sale was €100.00.",
  );
  await user.audit();

  await user.open("catalog");
  await user.sees("No reduction", user.row("LAMP"));
  await user.audit();
  await user.fill({ "Sale price of LAMP": "99" });
  await user.press("Save");
  await user.page.getByText("No reduction").waitFor({ state: "hidden" });
  await user.sees("Running", user.row("LAMP"));
};

exports.sale = async (user) => {
  const ended = {
    price: 900,
    starts_at: "2020-01-01T00:00:00Z",
    ends_at: "2020-02-01T00:00:00Z",
  };
  const created = await user.api("POST", "/v1/products", {
    sku: "LAMP",
    name: "Lamp",
    categories: ["home"],
    status: "active",
    regular_price: 2900,
    currency: "EUR",
    cost: 2150,
    sale: ended,
  });
  const [variant] = created.variants;
  const route = `/v1/variants/${variant.id}`;
  const stored = () => user.api("GET", route);
  async function save() {
    await user.saves();
    return stored();
  }
  await user.signIn();
  await user.open(`catalog/${created.id}`);
  await user.sees("Ended: €9.00");
  assert.equal(await control(user, "Cost").inputValue(), "21.50");
  await user.fill({ Name: "Desk lamp" });
  assert.deepEqual((await save()).sale, variant.sale);

  // A new sale does not get the dates of the ended one.
  assert.equal(await control(user, "Sale start").isVisible(), false);
  await user.fill({ "Sale price": "19" });
  assert.deepEqual((await save()).sale, {
    price: 1900,
    starts_at: null,
    ends_at: null,
  });
  await user.sees("Running: €19.00");

  // The browser is five hours ahead of UTC.
  await control(user, "Sale start").fill("2090-11-24T09:00");
  await control(user, "Sale end").fill("2090-11-20T00:00");
  await user.press("Save changes");
  await user.sees("must be after the start");
  await user.audit();
  await control(user, "Sale end").fill("2090-11-28T00:00");
  // The form asks before the later sale ends the running one.
  await user.press("Save changes");
  await user.sees("LAMP from €19.00 to €29.00", user.dialog);
  await user.audit();
  await user.press("Cancel", user.dialog);
  assert.equal((await stored()).price.amount, 1900);
  await user.press("Save changes");
  await user.saves(() => user.confirm("End it and save"));
  const { sale, price } = await stored();
  assert.deepEqual(
    [new Date(sale.starts_at), new Date(sale.ends_at), price.amount],
    [new Date("2090-11-24T04:00Z"), new Date("2090-11-27T19:00Z"), 2900],
  );
  await user.sees("Scheduled: €19.00 from Nov 24, 2090");

  // A later save keeps the cost and the sale, including the seconds that the form cannot show.
  const scheduled = await user.api("PATCH", route, {
    sale: { ends_at: "2090-11-27T18:59:59Z" },
  });
  await user.page.reload();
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

  // In the list, a scheduled sale keeps its dates, and an ended one passes none on.
  async function saveInTable(state, text) {
    await user.sees(state, user.row("LAMP"));
    await user.fill({ "Sale price of LAMP": text });
    await user.press("Save");
    await user.page.getByText("unsaved change").waitFor({ state: "hidden" });
    return (await stored()).sale;
  }
  await user.open("catalog");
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

  await user.open(`catalog/${created.id}`);
  await control(user, "Sale price").clear();
  const regular = await save();
  assert.deepEqual([regular.sale, regular.price.amount], [undefined, 3100]);
};
exports.sale.options = { timezoneId: "Asia/Karachi" };

const isRendered = ({ images }) =>
  images.every(({ state }) => state === "ready");

exports.variants = async (user) => {
  const { page } = user;
  /** Returns the captions of a product's images, and then those of each variant. */
  async function pictures(slug) {
    const { images, variants } = await productOf(user, slug);
    const captions = (images) => images.map(({ alt }) => alt).join();
    return [
      captions(images),
      ...variants.map(({ sku, image_ids }) =>
        `${sku} ${captions(images.filter(({ id }) => image_ids.includes(id)))}`.trim(),
      ),
    ];
  }
  async function pick(variant, image, scope) {
    await user.press(`Images of ${variant}`);
    await user.dialog.getByRole("checkbox", { name: image }).check();
    await user.dialog.getByLabel("Use them for").selectOption(scope);
    await user.audit();
    await user.confirm("Choose");
  }
  await user.signIn();
  await user.open("catalog/new");
  await user.fill({
    Name: "Cap",
    "Regular price": 15,
    Currency: "EUR",
  });
  for (const keys of ["Size\tS, L\n", "Color\tRed,Blue\n"]) {
    await user.press("Add option");
    await user.types(keys);
  }
  await page.locator("[type=file]").setInputFiles(PHOTOS);
  await user.fill({ "Caption of image 1": "all", "Caption of image 2": "red" });
  await pick("S / Red", "Image 2", "Color: Red");
  await user.sees("Shows S / Red, L / Red");
  await user.audit();
  await user.saves(() => user.press("Create product"));
  assert.deepEqual(await pictures("cap"), [
    "all,red",
    "CAP-S-RED red",
    "CAP-S-BLUE",
    "CAP-L-RED red",
    "CAP-L-BLUE",
  ]);
  assert.equal((await user.api("GET", "/v1/actions")).items.length, 1);
  await user.until("/v1/products/cap", isRendered);

  // A new size gets the images of its color, and a renamed value keeps its variants.
  await page.getByLabel("Option values").first().pressSequentially("M\n");
  await user.press("Remove L");
  await control(user, "Rename Blue").fill("Navy");
  await user.press("Remove variant S / Navy");
  await user.press("Save changes");
  await user.sees("Saving deletes S / Blue, L / Red, L / Blue", user.dialog);
  await user.saves(() => user.confirm("Delete and save"));
  await user.sees("3 variants", page.locator(".subtitle"));
  assert.deepEqual(await pictures("cap"), [
    "all,red",
    "CAP-S-RED red",
    "CAP-M-RED red",
    "CAP-M-NAVY",
  ]);

  await user.link("Duplicate").click();
  await user.sees("Duplicate product");
  await user.fill({ Name: "Cap" });
  await user.saves(() => user.press("Create product"));
  await user.sees("Draft", page.locator(".subtitle"));
  assert.deepEqual(await pictures(page.url().split("/").at(-1)), [
    "all,red",
    "CAP-2-S-RED red",
    "CAP-2-M-RED red",
    "CAP-2-M-NAVY",
  ]);
  await user.press("Delete");
  await user.sees("S / Red, M / Red, M / Navy", user.dialog);
  await user.confirm("Delete");
  await user.link("New product").waitFor();
  assert.deepEqual(
    (await user.api("GET", "/v1/products")).items.map(({ slug }) => slug),
    ["cap"],
  );

  // The original has kept its files, and an image leaves all its variants at once.
  const { id, images, variants } = await productOf(user, "cap");
  assert.ok((await fetch(new URL(images[0].url, user.base))).ok);
  await user.open(`catalog/${id}`);
  await pick("M / Navy", "Image 1", "Only M / Navy");
  await user.press("Remove image 2");
  await user.press("Save changes");
  await user.sees("Delete 1 image?", user.dialog);
  await user.saves(() => user.confirm("Delete and save"));
  assert.deepEqual(await pictures("cap"), [
    "all",
    "CAP-S-RED",
    "CAP-M-RED",
    "CAP-M-NAVY all",
  ]);

  // One undo takes back that whole save, and brings back the image.
  await user.press("Undo", page.locator(".history li").first());
  await user.saves(() => user.confirm("Undo now"));
  assert.deepEqual(await pictures("cap"), [
    "all,red",
    "CAP-S-RED red",
    "CAP-M-RED red",
    "CAP-M-NAVY",
  ]);

  // Proposed SKUs give way to those of other products, and sizes need no space after their commas.
  await user.api("PATCH", `/v1/variants/${variants[0].id}`, { sku: "BOOT-39" });
  await user.open("catalog/new");
  await user.fill({ Name: "Boot", "Regular price": 90 });
  await user.press("Add option");
  await user.types("Size\t38,39,40, 40,5\n");
  await user.press("Add attribute");
  await user.types("constructor\tAcme");
  await user.saves(() => user.press("Create product"));
  assert.deepEqual(
    await each(user, "boot", (it) => it.sku),
    ["38", "39", "40", "40-5"].map((size) => `BOOT-2-${size}`),
  );
  assert.equal((await productOf(user, "boot")).attributes.constructor, "Acme");
  await user.press("Remove attribute constructor");
  await user.saves();
  assert.deepEqual((await productOf(user, "boot")).attributes, {});
};

exports.description = async (user) => {
  const { page } = user;
  const table = `<table><tbody><tr><th scope="row">Chest</th><td colspan="2">96 &lt; 100</td></tr></tbody></table><img src="https://example.com/a.png" alt="Chart">`;
  const { id } = await user.api("POST", "/v1/products", {
    // No route may hide the stock of a SKU that is an ordinary word.
    sku: "counts",
    name: "Tee",
    categories: ["tops"],
    status: "active",
    regular_price: 1900,
    currency: "EUR",
    description_html: `<p>Soft</p>${table}`,
    attributes: {
      material: "Linen",
      care: ["wash", "dry"],
      vegan: "No",
      waterproof: false,
    },
  });
  const stored = () => user.api("GET", `/v1/products/${id}`);
  await user.until("/v1/search", ({ total }) => total === 1);
  await user.signIn();
  await user.open(`catalog/${id}`);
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
  assert.equal(await page.getByLabel("Value of waterproof").inputValue(), "No");
  await user.press("Show Search engine listing");
  await user.fill({
    "Page title": "A soft tee",
    "Value of vegan": "Yes",
    "Value of waterproof": "yes",
    "Value of care": "wash, iron",
  });
  assert.ok(await page.locator("datalist option[value=Linen]").count());
  await user.audit();
  await user.saves();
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
      {
        care: ["wash", "iron"],
        material: "Linen",
        vegan: "Yes",
        waterproof: true,
      },
    ],
  );

  await editor.getByText("Soft").click();
  await editor.evaluate((element, html) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/html", html);
    element.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
  }, `<b style="font-weight:normal" id="docs-internal-guid-1"><p onclick="top.injected=1"><a href=" javascript:top.injected=1">Pasted</a></p></b>${HOSTILE}<form><input></form>`);
  await editor.getByText("Pasted").click();
  assert.equal(await editor.locator("b", { hasText: "Pasted" }).count(), 0);
  assert.equal(
    await editor
      .locator("[onclick], [onerror], [src], script, input, [href*=javascript]")
      .count(),
    0,
  );
  await user.assertNoInjection();
  // Chromium reports the two event handlers while it parses them, in a document that is never shown. The style is its own: it
  // writes one when it joins two paragraphs.
  assert.deepEqual(user.faults.splice(0), [
    "script-src-attr: inline",
    "script-src-attr: inline",
    "style-src-attr: inline",
  ]);
};

exports.pasting = async (user) => {
  const { page } = user;
  const { id } = await user.api("POST", "/v1/products", {
    sku: "TEE",
    name: "Tee",
    regular_price: 1900,
    currency: "EUR",
  });
  await user.signIn();
  await user.open(`catalog/${id}`);
  const editor = page.getByRole("textbox", {
    name: "Description",
    exact: true,
  });
  const paste = (type, data) =>
    editor.evaluate(
      (element, [type, data]) => {
        const clipboardData = new DataTransfer();
        clipboardData.setData(type, data);
        element.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
      },
      [type, data],
    );
  await editor.click();
  await user.types("Typed:");

  const docs = `<meta charset="utf-8"><b style="font-weight:normal;" id="docs-internal-guid-1"><span style="font-weight:700">soft</span><span style="font-weight:400">,</span><span style="font-style:italic">light</span></b>`;
  const word = `<html><head><style>p.MsoNormal {margin:0}</style></head><body>\r\n<!--StartFragment--><p class=MsoNormal><b\r\nstyle='mso-bidi-font-weight:normal'>soft</b><o:p></o:p></p>\r\n\r\n<p class=MsoNormal><i>light</i></p><!--EndFragment-->\r\n</body></html>`;
  const writer = `<body dir="ltr"><p style="line-height: 100%">\n<font face="Arial"><b>very\nsoft</b></font></p>\n<ul>\n\t<li><p><i>light</i></p>\n</ul>\n</body>`;
  const nested = `<p style="font:bold 12px serif">soft<em style="font-weight:normal">light</em></p>`;
  for (const [type, data, expected] of [
    ["text/plain", "<b>", "<p>Typed:&lt;b&gt;</p>"],
    ["text/plain", "a\r\nb", "<p>Typed:a</p><p>b</p>"],
    ["text/html", word, "<p>Typed:<b>soft</b></p><p><i>light</i></p>"],
    [
      "text/html",
      writer,
      "<p>Typed:<b>very soft</b></p><ul><li><p><i>light</i></p></li></ul>",
    ],
    ["text/html", nested, "<p>Typed:<b>soft</b><i>light</i></p>"],
    ["text/html", docs, "<p>Typed:<b>soft</b>,<i>light</i></p>"],
  ]) {
    await paste(type, data);
    // The browser adds spans and styles, which are not saved.
    const html = await editor.innerHTML();
    assert.equal(html.replaceAll(/<\/?span.*?>| style=".*?"/g, ""), expected);
    await page.keyboard.press("Control+z");
    assert.equal(await editor.innerHTML(), "<p>Typed:</p>");
  }
  await page.keyboard.press("Control+Shift+z");

  // A real key press must toggle only once. Chromium ignores a dispatched one, as Firefox ignores both.
  await page.keyboard.press("Control+i");
  await user.types(",");
  await editor.dispatchEvent("keydown", { key: "b", ctrlKey: true });
  await user.types("new");
  await user.saves();
  assert.equal(
    (await user.api("GET", `/v1/products/${id}`)).description_html,
    "<p>Typed:<b>soft</b>,<i>light</i>,<b>new</b></p>",
  );
  // The policy blocks the styles that Chromium writes when it joins paragraphs, even for Backspace.
  user.faults = user.faults.filter(
    (fault) => fault !== "style-src-attr: inline",
  );
};
