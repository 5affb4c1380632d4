// Journeys through the warehouse: what runs out, deliveries, counts, transfers, locations, bundles, corrections and preorders.
const assert = require("node:assert/strict");
const { HOSTILE } = require("../user.cjs");

/** Returns the EAN-13 of a number. It starts with a zero, so it is a UPC-A too. */
function barcode(n) {
  const digits = `0360002914${String(n).padStart(2, "0")}`;
  const sum = [...digits].reduce(
    (sum, digit, at) => sum + digit * (at % 2 ? 3 : 1),
    0,
  );
  return digits + ((10 - (sum % 10)) % 10);
}

/** Creates the product `P-n` with its units. */
async function create(user, n, name, units, more) {
  await user.api("POST", "/v1/products", {
    sku: `P-${n}`,
    name,
    categories: ["kitchen"],
    status: "active",
    regular_price: 1290,
    currency: "EUR",
    barcode: barcode(n),
    ...more,
  });
  if (units)
    await user.api("POST", `/v1/stock/P-${n}/adjustments`, { delta: units });
}

/** Types like a scanner: wherever the focus is, and without waiting for the page. */
const scan = (user, ...codes) =>
  user.page.keyboard.type(codes.map((code) => `${code}\n`).join(""));

/** Types a whole scan at one instant. Keys that are sent one by one can be far apart on a busy machine. */
async function scanAtOnce(user, code) {
  const session = await user.page.context().newCDPSession(user.page);
  const timestamp = Date.now() / 1000;
  for (const key of [...code, "Enter"])
    await session.send("Input.dispatchKeyEvent", {
      type: "keyDown",
      key,
      text: key === "Enter" ? "\r" : key,
      timestamp,
    });
}

const line = (user, hasText) =>
  user.page.locator(".stock-lines li").filter({ hasText });
const isReady = (user) =>
  user.page.locator(".stock-scanner input:focus").waitFor();
const onHand = async (user) =>
  (await user.api("GET", "/v1/stock")).items.map(({ on_hand }) => on_hand);

/** Waits until the list has these SKUs, in this order. */
const lists = (user, ...skus) =>
  user.page.waitForFunction(
    (expected) =>
      [...document.querySelectorAll("td > .stock-item .muted")]
        .map((it) => it.textContent)
        .join() === expected,
    skus.join(),
  );

exports.runningOut = async (user) => {
  const { page } = user;
  await user.api("POST", "/v1/products", {
    name: "Linen shirt",
    status: "active",
    currency: "EUR",
    variants: Object.entries({ Small: 4, Large: 40 }).map(
      ([size, on_hand], index) => ({
        sku: `P-${index + 1}`,
        options: { size },
        regular_price: 1290,
        stock: { on_hand },
      }),
    ),
  });
  await create(user, 3, `Mug ${HOSTILE}`, 2);
  await create(user, 4, "Apron", 0);
  await create(user, 5, "Old kettle", 0, { status: "archived" });
  await user.signIn();

  await user.completes(
    "find what runs out",
    { clicks: 5, fields: 1 },
    async () => {
      await user.link("Inventory").click();
      await user.link("Sold out").click();
      await lists(user, "P-4");
      await user.link("Low").click();
      await user.sees("No variant has reached its threshold");
      await user.press("Set threshold");
      await user.confirm("Save", { "Stock is low at": 5 });
      await lists(user, "P-3", "P-1");
    },
  );
  await user.sees("Small", user.row("Linen shirt"));
  await user.audit();

  await user.fill({ "Search the inventory": "shirt lin" });
  await lists(user, "P-1");
  await user.link("All stock").click();
  await lists(user, "P-1", "P-2");
  await page.getByLabel("Sort by").selectOption("Most available first");
  await page.reload();
  await lists(user, "P-2", "P-1");
  await user.fill({ "Search the inventory": `0${barcode(3)}` });
  await lists(user, "P-3");

  await user.open("inventory/P-3");
  await user.press("Settings");
  await user.confirm("Save", {
    "Low-stock threshold": 1,
    "Backorder limit": 9,
  });
  await user.sees("In stock");
  await user.press("Settings");
  await user.confirm("Save", { "Low-stock threshold": "" });
  await user.sees("Low at (shop-wide)");
  const { availability, backorder_limit } = await user.api(
    "GET",
    "/v1/stock/P-3",
  );
  assert.deepEqual([availability, backorder_limit], ["low", 9]);
};

exports.delivery = async (user) => {
  const { page } = user;
  const all = [...Array(10).keys()];
  for (const n of all) await create(user, n, n === 9 ? HOSTILE : `Bowl ${n}`);
  await user.signIn();
  await user.open("inventory");

  await user.completes(
    "receive a delivery of ten lines",
    { clicks: 2, fields: 2 },
    async () => {
      await user.link("Receive delivery").click();
      await isReady(user);
      await scan(
        user,
        barcode(0),
        ...all.map(barcode).with(1, barcode(1).slice(1)),
      );
      await user.sees("10 variants, 11 units");
      await page.keyboard.press("Tab");
      await page.keyboard.type("24\n");
      await user.press("Receive");
      await user.sees("Received 34 units of 10 variants.");
    },
  );
  assert.deepEqual(await onHand(user), [2, 1, 1, 1, 1, 1, 1, 1, 1, 24]);

  // A scan into a quantity is a scan, and an unknown code cannot be overlooked.
  await scan(user, barcode(9), "P-0", barcode(77));
  await user.sees(`No product matches “${barcode(77)}”`);
  await line(user, "P-0").getByRole("textbox").click();
  await scanAtOnce(user, barcode(1));
  await user.sees("3 variants, 3 units");
  await user.press("Receive");
  await user.sees("Some scans were not added");
  await user.audit();
  await user.press("Dismiss");
  await user.answers("dismiss", () => page.locator(".back").click());

  // The server applies one line, but its response is lost.
  await user.loseResponse("**/P-0/adjustments");
  await user.press("Receive");
  await user.sees("1 line not saved: Bowl 0.");
  await user.sees("Not confirmed", line(user, "P-0"));
  await user.fill({ Reference: "typed later" });
  await user.press("Receive");
  await user.sees("Received 1 unit of 1 variant.");
  assert.deepEqual(await onHand(user), [3, 2, 1, 1, 1, 1, 1, 1, 1, 25]);
  await page.locator(".back").click();
  await user.row("Bowl 0").waitFor();
};

exports.count = async (user) => {
  for (const n of [0, 1, 2]) await create(user, n, `Bowl ${n}`, 5);
  await user.signIn();
  await user.open("inventory");

  await user.completes("count a shelf", { clicks: 2, fields: 1 }, async () => {
    await user.link("Count").click();
    await isReady(user);
    await user.sees("sold but not shipped yet");
    await scan(user, ...[0, 1, 0, 2, 0, 1].map(barcode));
    await user.press("Save count");
    await user.sees("Counted 6 units of 3 variants.");
  });
  assert.deepEqual(await onHand(user), [3, 2, 1]);

  // A count does not undo a shipment, and is saved even if it leaves an order short.
  await user.api("PATCH", "/v1/stock/P-2", { backorder_limit: 1 });
  await user.order("P-1", 2);
  await user.order("P-2", 2);
  await scan(user, ...[0, 1, 2].map(barcode));
  await user.sees("3 variants, 3 units");
  await user.sees("1 short for orders and carts", line(user, "P-1"));
  const { id } = await user.order("P-0", 1);
  await user.api("POST", `/v1/reservations/${id}/fulfill`, {});
  await user.press("Save count");
  await user.sees("1 line not saved: Bowl 0.");
  await user.sees("changed from 3 to 2", line(user, "P-0"));
  assert.deepEqual(await onHand(user), [2, 1, 1]);
  await user.audit();
  await user.press("Save count");
  await line(user, "P-0").waitFor({ state: "detached" });
  assert.deepEqual(await onHand(user), [1, 1, 1]);

  // A retry does not bring back a unit that has left since the first attempt, although the stock is as expected again.
  await scan(user, barcode(0), barcode(0));
  await user.sees("1 variant, 2 units");
  await user.loseResponse("**/stock-counts");
  await user.press("Save count");
  await user.sees("Not confirmed", line(user, "P-0"));
  await user.api("POST", "/v1/stock/P-0/adjustments", { delta: -1 });
  await user.press("Save count");
  await user.sees("Counted 2 units of 1 variant.");
  assert.deepEqual(await onHand(user), [1, 1, 1]);
  await user.open("inventory/short");
  await lists(user, "P-1");
};
exports.count.options = { viewport: { width: 375, height: 700 } };

exports.locations = async (user) => {
  const { page } = user;
  await create(user, 1, "Teapot", 5);
  await create(user, 2, `Cup ${HOSTILE}`, 1);
  await create(user, 3, "Tea set");
  await user.signIn();
  await user.open("inventory/locations");
  await user.press("Add location");
  await user.dialog.getByLabel("Public").check();
  await user.confirm("Save", { Name: "Köln" });
  await user.press("Edit", user.row("koln"));
  await user.confirm("Save", { Name: `Store ${HOSTILE}` });
  await user.sees("Public", user.row("Store"));
  await user.audit();

  await user.link("Transfer").click();
  await isReady(user);
  await scan(user, "P-1", "P-1", "P-2", "P-2");
  await user.press("Transfer");
  await user.sees("Not enough to move: 1 unit on hand.", line(user, "P-2"));
  await user.audit();
  await user.fill({ [`To move: Cup ${HOSTILE}`]: 1 });
  await user.press("Transfer");
  await user.sees("Transferred 1 unit of 1 variant to Store");
  await user.open("inventory?sort=available");
  await page.getByLabel("Location").selectOption("koln");
  await lists(user, "P-2", "P-1");
  await user.row(/Teapot.*2\s*0\s*0\s*2/).waitFor();
  await user.link("Locations").click();
  await user.press("Delete");
  await user.press("Delete", user.dialog);
  await user.sees("still has stock", user.dialog);
  await user.confirm("Cancel");

  await user.open("inventory/stock/P-3");
  await user.press("Make a bundle");
  await isReady(user);
  await scan(user, "P-1", "P-1");
  await page.keyboard.type("cup");
  await user.dialog.getByRole("button", { name: /^Cup/ }).click();
  await user.sees("2 variants, 3 units");
  await user.audit();
  await user.confirm("Save");
  await user.row(/Teapot.*2\s*5/).waitFor();
  await user.press("Edit bundle");
  await user.press(`Remove Cup ${HOSTILE}`);
  await user.confirm("Save");
  assert.deepEqual((await user.api("GET", "/v1/stock/P-3")).components, [
    { sku: "P-1", quantity: 2 },
  ]);

  // The store sees only its own orders, and ships only its part of a split one.
  await user.order("P-1", 1, "Main only");
  const { id } = await user.order("P-3", 2, "Split");
  await user.open("orders");
  await user.row("Main only").waitFor();
  await page.getByLabel("Location").selectOption("koln");
  await user.row("Main only").waitFor({ state: "detached" });
  await user.press("Ship", user.row("Split"));
  await user.confirm("Ship");
  await user.sees("Nothing to ship");
  const { lines } = await user.api("GET", `/v1/reservations/${id}`);
  assert.deepEqual(lines[0].components[0].allocations, [
    { location: "default", quantity: 2, fulfilled: 0 },
    { location: "koln", quantity: 2, fulfilled: 2 },
  ]);
};

exports.corrections = async (user) => {
  const { page } = user;
  const when = page.getByLabel("When it happened");
  const BEFORE_COUNT = "2024-03-01T09:30";
  async function assertUnits(expected) {
    const { on_hand, confirmed } = await user.api("GET", "/v1/stock/P-1");
    assert.deepEqual({ on_hand, confirmed }, expected);
  }
  await create(user, 1, "Teapot", 5);
  const cart = await user.api("POST", "/v1/reservations", {
    lines: [{ sku: "P-1", quantity: 2 }],
  });
  await user.signIn();

  // The customer pays while the merchant is giving up the cart.
  await user.open(`orders/${cart.id}`);
  await user.press("Give up cart");
  await user.dialog.waitFor();
  await user.api("POST", `/v1/reservations/${cart.id}/confirm`, {});
  await user.press("Give up cart", user.dialog);
  await user.sees("The customer has paid in the meantime", user.dialog);
  await user.confirm("Cancel");
  await assertUnits({ on_hand: 5, confirmed: 2 });

  // Only one of the two teapots was in the parcel.
  await user.press("Ship");
  await user.confirm("Ship");
  await user.press("Undo shipment");
  await user.fill({ "Units that did not ship: P-1": 1 });
  await user.loseResponse("**/unfulfill");
  await user.press("Undo shipment", user.dialog);
  await user.sees("cannot be reached", user.dialog);
  await user.confirm("Undo shipment");
  await assertUnits({ on_hand: 4, confirmed: 1 });

  // Nothing that happened before this count changes its result.
  await user.open("inventory/count");
  await isReady(user);
  await scan(user, "P-1", "P-1", "P-1");
  await user.press("Save count");
  await user.sees("Counted 3 units");
  await user.open(`orders/${cart.id}`);
  await user.press("Ship");
  await when.fill("2199-01-01T00:00");
  await user.press("Ship", user.dialog);
  await user.sees("must not be in the future", user.dialog);
  await when.fill(BEFORE_COUNT);
  await user.confirm("Ship");
  await user.press("Return");
  await when.fill(BEFORE_COUNT);
  await user.confirm("Save return", { "Units returned: P-1": 2 });
  await assertUnits({ on_hand: 3, confirmed: 0 });

  await user.api("PUT", "/v1/locations/store", { name: "Store" });
  for (const [form, action] of [
    ["delivery", "Receive"],
    ["transfer", "Transfer"],
  ]) {
    await user.open(`inventory/${form}`);
    await user.button(action).waitFor();
    await isReady(user);
    // The focus is still in the time when the first scan arrives.
    await when.fill(BEFORE_COUNT);
    await scanAtOnce(user, barcode(1));
    await user.press(action);
    await user.sees("1 unit of 1 variant");
    assert.equal(await when.inputValue(), "");
  }
  // The store has not been counted, so it gets the transferred unit.
  await assertUnits({ on_hand: 4, confirmed: 0 });

  await user.open("inventory/stock/P-1");
  await user.press("Adjust");
  await when.fill(BEFORE_COUNT);
  await user.confirm("Adjust", { "Units to add": -2, Reason: "Broken" });
  await user.sees(
    "Reported as -2, but a count already included it",
    user.row("Broken"),
  );
  await user.row(/Shipment undone.*\+1.*\+1/).waitFor();
  await user.audit();
  const { items } = await user.api("GET", "/v1/stock/P-1/movements?limit=6");
  assert.deepEqual(
    items.map(({ occurred_at }) => new Date(occurred_at).toJSON()),
    Array(6).fill("2024-03-01T08:30:00.000Z"),
  );
};
exports.corrections.options = { timezoneId: "Europe/Berlin" };

exports.offering = async (user) => {
  const { page } = user;
  const offers = (units) => user.sees(new RegExp(`^Can be ordered${units}$`));
  await user.api("PUT", "/v1/stock-settings", { low_stock: 1 });
  await create(user, 1, "Teapot", 2);
  await create(user, 2, "Kettle");
  await user.signIn();

  // Neither of the shop's settings undoes the other.
  await user.open("inventory");
  await user.press("Set safety stock");
  await user.api("PUT", "/v1/stock-settings", { low_stock: 4 });
  await user.confirm("Save", { "Units to keep back": 2 });
  await user.sees("Stock is low at 4 units");
  await user.row(/Teapot.*Sold out.*2 kept back/).waitFor();
  await user.press("Change threshold");
  await user.confirm("Save", { "Stock is low at": 3 });
  await user.sees("Stock is low at 3 units");
  await user.sees("Safety stock is 2 units");

  // A variant's own 0 is not the same as an empty field.
  await user.link("Teapot").click();
  await offers(0);
  await user.press("Settings");
  await user.confirm("Save", { "Safety stock": 0 });
  await offers(2);
  await user.press("Settings");
  await user.confirm("Save", { "Safety stock": "" });
  await offers(0);

  await user.open("inventory/stock/P-2");
  await user.press("Settings");
  await user.dialog.getByLabel("Preorder").check();
  await page.getByLabel("Expected on").fill("2150-03-01");
  await user.confirm("Save", { "Backorder limit": 20 });
  await offers(20);
  await user.sees("A delivery is expected on Mar 1, 2150.");

  // A delivery arrives while the dialog is open, and saving it does not open the preorders again.
  await user.order("P-2", 20);
  await user.press("Settings");
  assert.equal(await page.getByLabel("Expected on").inputValue(), "2150-03-01");
  await user.audit();
  await user.api("POST", "/v1/stock/P-2/adjustments", { delta: 15 });
  await page.getByLabel("Expected on").fill("2024-03-01");
  await user.confirm("Save");
  await user.sees("A delivery was expected on Mar 1, 2024.");
  await user.sees(/^Preorder limit: 5$/);
  await offers(0);
};
exports.offering.options = { timezoneId: "America/Los_Angeles" };
