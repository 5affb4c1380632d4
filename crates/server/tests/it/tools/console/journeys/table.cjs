// Journeys through the list of the catalog, the spreadsheet and the categories.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { HOSTILE } = require("../user.cjs");

const numbered = (count) =>
  Array.from({ length: count }, (_, index) =>
    String(index).padStart(2, "0"),
  ).map((n) => ({ sku: `MUG-${n}`, name: `Mug ${n}` }));
const tee = {
  name: "Tee",
  variants: ["S", "M"].map((Size) => ({
    sku: `TEE-${Size}`,
    options: { Size },
    regular_price: 1000,
  })),
};

/** Imports active products that cost 10 euros, and signs in. */
async function openShop(user, products) {
  const lines = products.map((fields) =>
    JSON.stringify({
      categories: ["Kitchen"],
      status: "active",
      ...(fields.sku && { regular_price: 1000 }),
      currency: "EUR",
      ...fields,
    }),
  );
  const response = await fetch(`${user.base}/v1/catalog/import`, {
    method: "POST",
    headers: {
      authorization: `Bearer ${user.key}`,
      "content-type": "application/x-ndjson",
    },
    body: lines.join("\n"),
  });
  const variants = products.flatMap((product) => product.variants ?? product);
  assert.equal((await response.json()).summary.created, variants.length);
  await user.signIn();
}

/** Returns all variants by SKU. */
const all = async (user) =>
  (await user.api("GET", "/v1/variants?limit=200")).items;
const productOf = async (user, sku) =>
  (await user.api("GET", `/v1/products?sku=${sku}`)).items[0];
const change = async (user, sku, patch) =>
  user.api("PATCH", `/v1/products/${(await productOf(user, sku)).id}`, patch);
const onHand = async (user, sku) =>
  (await user.api("GET", `/v1/stock/${sku}`)).on_hand;
const control = (user, label) => user.page.getByLabel(label, { exact: true });

exports.table = async (user) => {
  const { page } = user;
  await openShop(user, [
    ...numbered(20).map((mug) => ({ ...mug, regular_price: 2000 })),
    {
      sku: "ODD",
      name: `Z${HOSTILE}`,
      categories: [HOSTILE],
      track_stock: false,
    },
  ]);
  await user.api("POST", "/v1/stock/MUG-00/adjustments", { delta: 10 });
  await user.open("catalog");
  await user.completes(
    "change twenty prices in the table",
    { clicks: 1, fields: 20 },
    async () => {
      await control(user, "Regular price of MUG-00").click();
      for (let n = 0; n < 20; n++) await page.keyboard.type(`${20 + n},50\n`);
      for (const key of ["Control+Enter", "Enter"])
        await page.keyboard.press(key);
      await user.sees("Saved 20 changes");
    },
  );
  assert.deepEqual(
    (await all(user)).map(({ price }) => price.amount),
    [...numbered(20).map((_, n) => 2050 + 100 * n), 1000],
  );
  const [save] = (await user.api("GET", "/v1/actions")).items;
  assert.equal(save.change_count, 20);

  await user.fill({
    "On hand of MUG-00": 15,
    "On hand of MUG-01": 4,
    "Regular price of MUG-02": "7",
    "Regular price of MUG-03": "1.950",
    "Sale price of MUG-04": "9,9",
  });
  await user.fill({ "Regular price of MUG-05": "1" });
  await page.keyboard.press("Escape");
  await user.sees("5 unsaved changes");
  // The input survives a filter, and an attempt to leave.
  await page.getByRole("searchbox").pressSequentially("odd");
  await user.row("MUG-00").waitFor({ state: "detached" });
  await user.answers("dismiss", () => user.link("Inventory").click());
  await user.api("POST", "/v1/stock/MUG-00/adjustments", { delta: -1 });
  await change(user, "MUG-02", { regular_price: 3300 });
  await change(user, "MUG-04", { name: "Mug 04, renamed" });
  await page.getByRole("searchbox").clear();
  await user.row("MUG-00").waitFor();
  await user.press("Save");
  await user.confirm("Save anyway");
  await user.row(/MUG-00.*from 10 to 9/).waitFor();
  await user.row(/MUG-02.*changed the regular price to 33,00/).waitFor();
  await user.row(/MUG-03.*ambiguous/).waitFor();
  assert.deepEqual(
    [await onHand(user, "MUG-00"), await onHand(user, "MUG-01")],
    [9, 4],
  );
  assert.equal((await user.variant("MUG-02")).price.amount, 3300);
  assert.deepEqual((await user.variant("MUG-04")).sale, {
    price: 990,
    starts_at: null,
    ends_at: null,
  });
  await user.sees("Running", user.row("MUG-04"));
  await user.audit();
  await user.fill({ "Regular price of MUG-03": "19,5" });
  await user.press("Save");
  await user.confirm("Save anyway");
  await user.sees("Saved 3 changes");
  assert.equal(await onHand(user, "MUG-00"), 15);
  assert.equal((await user.variant("MUG-02")).price.amount, 700);

  // A quantity includes the unshipped units, and is saved even if it is too low for them.
  await user.order("MUG-01", 4);
  await user.fill({ "On hand of MUG-01": 3 });
  await user.press("Save");
  await user.sees("Saved 1 change");
  const { on_hand, confirmed, shortage } = await user.api(
    "GET",
    "/v1/stock/MUG-01",
  );
  assert.deepEqual([on_hand, confirmed, shortage], [3, 4, 1]);

  // A retry does not bring back the units that have left since the first attempt.
  await user.fill({ "On hand of MUG-00": 20 });
  await user.loseResponse("**/stock-counts");
  await user.press("Save");
  await user.row(/MUG-00.*cannot be reached/).waitFor();
  await user.api("POST", "/v1/stock/MUG-00/adjustments", { delta: -5 });
  await user.press("Save");
  await page.getByText("unsaved change").waitFor({ state: "hidden" });
  assert.equal(await onHand(user, "MUG-00"), 15);
};
exports.table.options = { locale: "de-DE" };

exports.list = async (user) => {
  const { page } = user;
  const cap = {
    name: "Cap",
    status: "draft",
    variants: ["S", "M", "L"].map((Size, index) => ({
      sku: `CAP-${Size}`,
      options: { Size },
      regular_price: 1000 + 100 * index,
    })),
  };
  await openShop(user, [
    { sku: "APRON", name: "Apron", status: "archived" },
    { sku: "BOWL", name: "Bowl" },
    cap,
    ...numbered(90),
  ]);
  for (const sku of ["CAP-S", "CAP-L"])
    await user.api("POST", `/v1/stock/${sku}/adjustments`, { delta: 4 });
  const prices = (...skus) =>
    Promise.all(
      skus.map(async (sku) => (await user.variant(sku)).regular_price),
    );

  // Browsing needs no search index.
  await page.route("**/v1/search?*", (route) =>
    route.fulfill({ status: 501, json: {} }),
  );
  await user.open("catalog");
  await user.row(/Cap.*3 variants.*Draft.*€10.00 – €12.00.*8/).waitFor();
  await user.row(/Apron.*Archived/).waitFor();
  assert.equal(await page.locator("tbody tr").count(), 50);
  await page.getByRole("searchbox").fill("cap-l");
  await user.row("Apron").waitFor({ state: "detached" });
  await user.link("Cap").waitFor();
  await page.unrouteAll();
  await page.getByRole("searchbox").fill("apron");
  await user.row(/Apron.*Archived/).waitFor();
  // The index finds a draft by a variant's SKU too.
  await page.getByRole("searchbox").fill("cap-m");
  await user.row("Apron").waitFor({ state: "detached" });
  await user.row(/Cap.*Draft/).waitFor();
  await page.getByRole("searchbox").clear();
  await user.link("Bowl").waitFor();

  // A pasted column ends at a folded product, and continues through an unfolded one.
  await user.pastes("Regular price of APRON", [1, 2, 3]);
  await user.sees("Pasted only 2 of 3 values");
  await user.press("3 variants");
  await user.pastes("Regular price of BOWL", [4, 5, 6, 7, 8]);
  await user.sees("6 unsaved changes");
  await user.audit();
  const { id } = await user.variant("CAP-M");
  await user.api("PATCH", `/v1/variants/${id}`, { regular_price: 9900 });
  await user.press("Save");
  await user.confirm("Save anyway");
  await user.row(/CAP-M.*changed the regular price to €99.00/).waitFor();
  assert.deepEqual(
    await prices("APRON", "BOWL", "CAP-S", "CAP-M", "CAP-L", "MUG-00"),
    [100, 400, 500, 9900, 700, 800],
  );
  await user.press("Save");
  await user.sees("€99.00 → €6.00", user.dialog);
  await user.confirm("Keep editing");
  assert.deepEqual(await prices("CAP-M"), [9900]);
  await user.press("Save");
  await user.confirm("Save anyway");
  await user.row(/Cap.*€5.00 – €7.00/).waitFor();

  // Both ways back lead to the same filter, page and position.
  await control(user, "Status").selectOption("Active");
  await user.row("Apron").waitFor({ state: "detached" });
  await user.press("Next");
  const link = user.link("Mug 80");
  for (const back of [
    () => page.goBack(),
    () => page.locator(".back").click(),
  ]) {
    await link.evaluate((element) =>
      element.scrollIntoView({ block: "center" }),
    );
    const top = await page.evaluate(() => scrollY);
    assert.ok(top > 0);
    await link.click();
    await user.button("Save changes").waitFor();
    await back();
    await user.sees("Page 2");
    await page.waitForFunction((top) => Math.abs(scrollY - top) < 2, top);
    assert.equal(await control(user, "Status").inputValue(), "active");
  }
};

exports.bulk = async (user) => {
  const { page } = user;
  await openShop(user, [
    ...numbered(49),
    tee,
    { sku: "ODD", name: `Z${HOSTILE}` },
  ]);
  await user.api("PUT", "/v1/categories/Clothes", {});
  await user.open("catalog");
  await user.completes(
    "start a sale of 20 % on two pages",
    { clicks: 3, fields: 1 },
    async () => {
      await control(user, "Select this page").check();
      await user.press("Select all that match");
      await user.sees("51 selected");
      await user.press("Start a sale");
      await control(user, "Discount in percent").waitFor();
      await page.keyboard.type("20");
      await user.row(/Mug 00.*€10.00 → €8.00/).waitFor();
      await user.audit();
      // After the preview, one price changes, and the response to the start is lost.
      await change(user, "MUG-01", { regular_price: 5000 });
      await user.loseResponse("**/v1/actions");
      await page.keyboard.press("Enter");
      await user.sees("cannot be reached", user.dialog);
    },
  );
  assert.ok(await control(user, "Discount in percent").isDisabled());
  await user.press("Try again");
  await user.sees("changes to 1 item were skipped");
  await user.row(/Mug 01.*changed/).waitFor();
  const { items } = await user.api("GET", "/v1/actions");
  assert.equal(items.filter(({ kind }) => kind === "bulk").length, 1);
  await user.assertNoInjection();
  for (const { sku, price } of await all(user))
    assert.deepEqual(
      [price.amount, price.compare_at?.amount],
      sku === "MUG-01" ? [5000, undefined] : [800, 1000],
      sku,
    );
  await user.press("Done");
  await user.sees("1 selected");

  /** Runs an action on some products of the first page. */
  async function act(title, names, fill, finish) {
    for (const name of names) await control(user, `Select ${name}`).check();
    await user.press(title);
    await user.dialog.waitFor();
    await fill?.();
    const start = /^(Change|Delete) \d/;
    await user.seesPreview(start);
    await user.press(start, user.dialog);
    await finish?.();
    await user.button("Deselect").waitFor({ state: "hidden" });
  }
  await page.waitForFunction(
    () =>
      document.querySelector("[aria-label='Regular price of MUG-01']").value ===
      "50.00",
  );
  await act("Change prices", [], async () => {
    await control(user, "Change").selectOption("Decrease by an amount");
    await user.fill({ "Percentage or amount": "51" });
    await page.keyboard.press("Enter");
    await user.sees("Changes to 1 item will be skipped");
    assert.ok(await user.button("Change 0 variants").isDisabled());
    await user.fill({ "Percentage or amount": "0,5" });
  });
  assert.equal((await user.variant("MUG-01")).price.amount, 4950);
  await act("End the sale", ["Mug 00"]);
  const regular = await user.variant("MUG-00");
  assert.deepEqual([regular.price.amount, regular.sale], [1000, undefined]);

  // A rise during a sale applies to the regular price, and remains when the sale ends.
  await act("Change prices", ["Mug 05"], () =>
    user.fill({ "Percentage or amount": "10" }),
  );
  const { price } = await user.variant("MUG-05");
  assert.deepEqual([price.amount, price.compare_at.amount], [800, 1100]);
  await act("End the sale", ["Mug 05"]);
  assert.equal((await user.variant("MUG-05")).price.amount, 1100);

  await act("Start a sale", ["Mug 06"], async () => {
    await user.fill({ "Discount in percent": "50" });
    await control(user, "Sale start").fill("2090-11-24T09:00");
    // The new sale ends the running one, so the mug is left out until the user includes it.
    await user.sees("Customers would pay more at once for 1 product");
    await user.sees("You have left out all products");
    await control(user, "Include Mug 06").check();
    await control(user, "I have checked this, and want to continue").check();
  });
  const scheduled = await user.variant("MUG-06");
  assert.deepEqual([scheduled.price.amount, scheduled.sale.price], [1000, 500]);
  await user.sees("Scheduled", user.row("MUG-06"));

  await act("Set status", ["Mug 03"]);
  assert.equal((await productOf(user, "MUG-03")).status, "draft");
  await user.sees("Draft", user.row("MUG-03"));
  await act("Set category", ["Tee"], () =>
    control(user, "New category").selectOption("Clothes"),
  );
  assert.deepEqual((await productOf(user, "TEE-M")).categories, ["Clothes"]);

  await act("Add to category", ["Mug 07", "Tee"], () =>
    control(user, "Add to").selectOption("Clothes"),
  );
  assert.deepEqual((await productOf(user, "MUG-07")).categories, [
    "Kitchen",
    "Clothes",
  ]);
  assert.deepEqual((await productOf(user, "TEE-M")).categories, ["Clothes"]);

  for (const name of ["Mug 08", "Tee"])
    await control(user, `Select ${name}`).check();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    user.press("Export selection"),
  ]);
  const file = fs.readFileSync(await download.path(), "utf8");
  assert.deepEqual(file.match(/MUG-\d+|TEE-\w|ODD/g).sort(), [
    "MUG-08",
    "TEE-M",
    "TEE-S",
  ]);

  // A product with an unshipped order is not deleted, and stays selected.
  await user.api("POST", "/v1/stock/MUG-09/adjustments", { delta: 1 });
  await user.order("MUG-09", 1);
  await act(
    "Delete",
    ["Mug 09"],
    async () => {
      await user.sees("writes off 1 unit");
      await user.row(/Tee.*Deleted/).waitFor();
    },
    async () => {
      await user.sees("changes to 1 item were skipped");
      await user.row(/Mug 09.*shipped/).waitFor();
      await user.press("Done");
      await user.sees("1 selected");
      await user.press("Deselect");
    },
  );
  await user.row("MUG-08").waitFor({ state: "detached" });
  assert.equal(await productOf(user, "TEE-S"), undefined);
  assert.ok(await productOf(user, "MUG-09"));

  // A product that was changed without a response leaves the selection, so repeating the action cannot change it twice.
  await user.loseResponse("**/v1/actions");
  await act(
    "Change prices",
    ["Mug 04"],
    async () => {
      await user.fill({ "Percentage or amount": "10" });
    },
    async () => {
      await user.button("Try again").waitFor();
      await user.press("Cancel");
    },
  );
  await user.until(
    "/v1/variants?sku=MUG-04",
    ({ items }) => items[0].regular_price === 1100,
  );
};

exports.spreadsheet = async (user) => {
  const { page } = user;
  await openShop(user, numbered(4));
  const adjust = (sku, delta) =>
    user.api("POST", `/v1/stock/${sku}/adjustments`, { delta });
  await adjust("MUG-00", 5);
  await user.open("catalog");
  await user.completes(
    "edit the catalog in a spreadsheet",
    { clicks: 5, fields: 1 },
    async () => {
      const [download] = await Promise.all([
        page.waitForEvent("download"),
        user.press("Export"),
      ]);
      assert.match(download.suggestedFilename(), /^products-.*\.csv$/);
      const text = fs.readFileSync(await download.path(), "utf8");
      const rows = text
        .trim()
        .split(/\r?\n/)
        .map((row) => row.split(","));
      const lineOf = (sku) => rows.findIndex((row) => row.includes(sku));
      function edit(sku, column, before, after) {
        const [row, at] = [rows[lineOf(sku)], rows[0].indexOf(column)];
        assert.equal(row[at], before);
        row[at] = after;
      }
      edit("MUG-00", "regular_price", "10.00", "12.50");
      edit("MUG-01", "name", "Mug 01", `"${HOSTILE.replaceAll('"', '""')}"`);
      assert.match(rows[0].join(), /,exported_quantity,quantity\b/);
      for (const sku of ["MUG-02", "MUG-03"]) edit(sku, "quantity", "", "7");
      // The file must undo neither change, although only the second row has a new quantity.
      await adjust("MUG-00", -5);
      await adjust("MUG-03", 2);

      await user.press("Import");
      const [chooser] = await Promise.all([
        page.waitForEvent("filechooser"),
        page.getByText("Drop a file here").click(),
      ]);
      await chooser.setFiles({
        name: "edited.csv",
        mimeType: "text/csv",
        buffer: Buffer.from(rows.join("\n")),
      });
      await user.row(/MUG-00\s*Regular price\s*€10.00 → €12.50/).waitFor();
      await user.sees(HOSTILE, user.row(/Name\s*Mug 01 →/));
      const preview = page.getByRole("dialog");
      assert.equal(await preview.getByText("MUG-02").count(), 0);
      await page.getByLabel("Also overwrite my stock").check();
      await user.row(/Mug 02.*Quantity\s*0 → 7/).waitFor();
      await user
        .row(
          new RegExp(
            `^${lineOf("MUG-03") + 1}.*changed since the export and is now 2`,
          ),
        )
        .waitFor();
      await user.audit();
      assert.equal((await user.variant("MUG-00")).price.amount, 1000);
      await user.press("Import now");
      await user.sees("Imported edited.csv");
    },
  );
  await user.press("Done");
  await page
    .locator("[aria-label='Regular price of MUG-00'][value='12.50']")
    .waitFor();
  assert.equal((await productOf(user, "MUG-01")).name, HOSTILE);
  for (const [sku, units] of Object.entries({
    "MUG-00": 0,
    "MUG-02": 7,
    "MUG-03": 2,
  }))
    assert.equal(await onHand(user, sku), units, sku);

  const [unedited] = await Promise.all([
    page.waitForEvent("download"),
    user.press("Export"),
  ]);
  await user.press("Import");
  await user.dialog.locator("[type=file]").setInputFiles(await unedited.path());
  await user.sees("there is nothing to import");
  await user.press("Close", user.dialog);
};

exports.categories = async (user) => {
  const { page } = user;
  await openShop(user, [
    tee,
    { sku: "PAN", name: "Pan", slug: "pan" },
    { sku: "POT", name: "Pot" },
    { sku: "ODD", name: HOSTILE, slug: "odd" },
    {
      sku: "CAP",
      name: "Cap",
      slug: "cap",
      categories: ["Clothes", "Kitchen"],
    },
  ]);
  await user.api("PUT", "/v1/categories/Odd", {
    name: HOSTILE,
    description: HOSTILE,
    position: 2,
  });
  const entry = (hasText) => page.locator(".entries li").filter({ hasText });
  const inTree = (name) =>
    page.getByLabel("Category tree").getByRole("link", { name, exact: true });
  const showsFirst = (...names) =>
    user.until(
      "/v1/search?category=Kitchen",
      ({ items, total }) =>
        total > 0 && names.every((name, at) => items[at].name === name),
    );
  const saved = () =>
    page.locator("form.edited").waitFor({ state: "detached" });

  await user.completes(
    "order a category",
    { clicks: 5, fields: 0 },
    async () => {
      await user.link("Categories").click();
      await inTree("Kitchen").click();
      await user.press("Feature: Tee");
      await user.press("Feature: Pan");
      await saved();
      await entry("Pot").dragTo(entry("Tee"), {
        targetPosition: { x: 100, y: 5 },
      });
      await showsFirst("Pot", "Tee", "Pan");
    },
  );
  await saved();
  // A colleague's change is kept, and the focus follows the row.
  const { featured } = await user.api("GET", "/v1/categories/Kitchen");
  await user.api("PATCH", "/v1/categories/Kitchen", {
    featured: [...featured, (await productOf(user, "ODD")).id],
  });
  await user.button("Move up: Pan").focus();
  await page.keyboard.type("\n\n");
  await showsFirst("Pan", "Pot", "Tee", HOSTILE);
  await user.button(`Unfeature: ${HOSTILE}`).waitFor();
  await user.audit();

  await change(user, "TEE-S", { categories: ["Kitchen", "Odd"] });
  await user.completes("move a product", { clicks: 2, fields: 0 }, async () => {
    await entry("Tee").dragTo(inTree("Clothes"));
    await user.confirm("Move");
  });
  const moved = await productOf(user, "TEE-S");
  assert.deepEqual(moved.categories, ["Clothes", "Odd"]);
  await user.until(
    "/v1/categories/Kitchen",
    ({ featured }) => !featured.includes(moved.id),
  );
  await entry("Tee").waitFor({ state: "detached" });
  await user.press("Move to…: Cap");
  await control(user, "New category").selectOption("Odd");
  await user.confirm("Move");
  const cap = await productOf(user, "CAP");
  assert.deepEqual(cap.categories, ["Clothes", "Odd"]);
  await saved();

  await user.press("Delete");
  await user.press("Delete", user.dialog);
  await user.sees("still has subcategories or products");
  await user.confirm("Cancel");
  await user.press("New category");
  await user.confirm("Create", { Name: "Cups" });
  await page.getByRole("heading", { name: "Cups" }).waitFor();
  await user.link("Kitchen").first().click();
  await user.link("Subcategories").click();
  await entry("Cups").getByRole("link").click();
  await page.getByRole("heading", { name: "Cups" }).waitFor();
  await user.press("Edit");
  await control(user, "Inside").selectOption("Main menu");
  await control(user, "Show in the menu").uncheck();
  await user.confirm("Save", {
    Name: "Glasses",
    "Page title": "Wine glasses",
    "Meta description": "Blown by hand.",
  });
  await page.getByRole("heading", { name: "Glasses" }).waitFor();
  const glasses = await user.api("GET", "/v1/categories/Kitchen%2FCups");
  assert.deepEqual(
    [glasses.in_menu, glasses.seo_title, glasses.seo_description],
    [false, "Wine glasses", "Blown by hand."],
  );
  await user.open("categories");
  await entry("Glasses").dragTo(entry("Clothes"), {
    targetPosition: { x: 100, y: 5 },
  });
  await user.sees(/^Saved$/);
  const { items } = await user.api("GET", "/v1/categories");
  assert.deepEqual(
    items.sort((a, b) => a.position - b.position).map(({ name }) => name),
    ["Glasses", "Clothes", "Kitchen", HOSTILE],
  );
  await user.audit();
  await inTree("Glasses").click();
  await page.getByRole("heading", { name: "Glasses" }).waitFor();
  await user.press("Delete");
  await user.confirm("Delete");
  await user.until("/v1/categories", ({ items }) => items.length === 3);
};
