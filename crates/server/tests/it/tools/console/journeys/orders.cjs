// Journeys through the orders: a morning in the warehouse, and a customer's question.
const assert = require("node:assert/strict");
const { HOSTILE } = require("../user.cjs");

const BARCODES = {
  MUG: "4006381333931",
  TEA: "036000291452",
  LAMP: "96385074",
};

/** Creates products with 9 units each, a bundle of a mug and two teas, and a card whose stock is not tracked. */
async function fillShop(user) {
  const stock = { on_hand: 9 };
  for (const [sku, fields] of Object.entries({
    MUG: { name: "Enamel mug", stock },
    TEA: { name: "Green tea", stock },
    LAMP: { name: `Lamp ${HOSTILE}`, stock },
    CARD: { name: "Greeting card", track_stock: false },
    SET: { name: "Tea set", components: linesOf({ MUG: 1, TEA: 2 }) },
  }))
    await user.api("POST", "/v1/products", {
      sku,
      barcode: BARCODES[sku],
      status: "active",
      regular_price: 1290,
      currency: "EUR",
      ...fields,
    });
}

const linesOf = (units) =>
  Object.entries(units).map(([sku, quantity]) => ({ sku, quantity }));

/** Creates a paid order, and returns its route. */
async function order(user, reference, units) {
  const lines = linesOf(units);
  const cart = await user.api("POST", "/v1/reservations", { lines, reference });
  await user.api("POST", `/v1/reservations/${cart.id}/confirm`, {});
  return `/v1/reservations/${cart.id}`;
}

/** Waits until these elements match the patterns, one each and in this order. */
const shows = (user, selector, ...patterns) =>
  user.page.waitForFunction(
    ([selector, patterns]) => {
      const all = [...document.querySelectorAll(`#view ${selector}`)];
      return (
        all.length === patterns.length &&
        all.every(({ innerText }, index) =>
          patterns[index].test(innerText.replaceAll(/\s+/g, " ").trim()),
        )
      );
    },
    [selector, patterns],
  );

async function signInAsStaff(user) {
  const { key } = await user.api("POST", "/v1/keys", {
    name: "Sam",
    scopes: ["catalog:read", "stock:write"],
  });
  await user.signIn(key);
}

async function printPickList(user) {
  const { page } = user;
  await shows(
    user,
    ".pick-shelves li",
    /^Greeting card CARD #1001 × 1$/,
    /^Lamp .* LAMP #1003, #1004 × 2$/,
    /^Enamel mug MUG #1001, #1002 × 4$/,
    /^Green tea TEA #1001, #1005 × 3$/,
  );
  await user.audit();
  await page.evaluate(() =>
    addEventListener("beforeprint", () => (window.hasPrinted = true)),
  );
  await user.press("Print");
  await page.waitForFunction(() => window.hasPrinted);
  await page.emulateMedia({ media: "print" });
  const paper = await page.locator("body").innerText();
  assert.match(
    paper,
    /5 orders, 10 units.*Parcels.*2 × Enamel mug MUG\s+2 × Green tea/s,
  );
  assert.doesNotMatch(paper, /Inventory|Print|Check parcel/);
  await page.emulateMedia({ media: null });
}

/** The first order has a mug, a set and a card. */
async function checkParcel(user, route) {
  const { MUG, TEA, LAMP } = BARCODES;
  await user.link("Check parcel").first().click();
  await user.page.locator(".stock-scanner input:focus").waitFor();
  // This scanner adds a zero to a UPC.
  await user.types(`${MUG}\n${LAMP}\n0${TEA}\n${MUG}\n${MUG}\n`);
  await user.sees("does not belong in this parcel");
  await user.sees("One too many: take Enamel mug out again");
  await user.sees("3 of 5 units packed");
  await user.audit();
  await user.press("Pack Greeting card");
  await user.types(`${TEA}\n`);
  await user.sees("Everything is in the parcel");
  await user.press("Ship");
  await user.sees("Some scans did not match");
  assert.equal((await user.api("GET", route)).state, "confirmed");
  await user.button("Dismiss").first().click();
  await user.press("Dismiss");

  await user.loseResponse("**/fulfill");
  await user.press("Ship");
  await user.sees("cannot be reached", user.page.locator("form"));
  await user.press("Ship");
  await user.sees("4 orders, 5 units");
}

/** The second order has two mugs, which need two parcels. */
async function shipPart(user) {
  await user.link("Check parcel").first().click();
  await user.page.locator(".stock-scanner input:focus").waitFor();
  await user.types(`${BARCODES.MUG}\n`);
  await user.sees("1 of 2 units packed");
  await user.press("Ship a part…");
  await user.confirm("Ship");
  await user.sees("4 orders, 4 units");
}

exports.morning = async (user) => {
  const { page } = user;
  await fillShop(user);
  const routes = [
    await order(user, "1001", { MUG: 1, SET: 1, CARD: 1 }),
    await order(user, "1002", { MUG: 2 }),
    await order(user, "1003", { LAMP: 1 }),
    await order(user, "1004", { LAMP: 1 }),
    await order(user, "1005", { TEA: 1 }),
    await order(user, "1006", { TEA: 1 }),
  ];
  await signInAsStaff(user);
  await user.sees("6 orders to ship");
  await user.press("Menu");
  await user.link("Orders 6 to ship").waitFor();
  await user.audit();
  await user.press("Menu");

  await user.completes(
    "get a pick list",
    { clicks: 4, fields: 0 },
    async () => {
      await user.link("Ship orders").click();
      await page.getByLabel("Select this page").check();
      await page.getByLabel("Select #1006").uncheck();
      await user.audit();
      await user.link("Pick list").click();
    },
  );
  await printPickList(user);
  await checkParcel(user, routes[0]);
  await shipPart(user);

  // A customer cancels while the dialog is open, and a response is lost. The other orders ship, and each only once.
  await user.press("Ship 4 orders");
  await user.audit();
  await user.api("POST", `${routes[2]}/release`, {});
  await user.loseResponse(`**${routes[1]}/fulfill`);
  await user.press("Ship", user.dialog);
  await user.sees("cannot be reached", user.dialog);
  await user.press("Ship", user.dialog);
  await user.sees("3 of 4 orders shipped. Not shipped: #1003.", user.dialog);
  await page.keyboard.press("Escape");
  await user.sees("Nothing is left to pick");

  await user.press("Menu");
  await user.link("Orders 1 to ship").click();
  await user.link("Inventory").waitFor({ state: "hidden" });
  await page.getByLabel("Select #1006").check();
  await user.press("Ship 1 order");
  await user.confirm("Ship");
  await user.sees("Nothing to ship");
  await user.press("Menu");
  await user.link("Orders").waitFor();
  await user.button("Clear").waitFor({ state: "detached" });
  const { items } = await user.api("GET", "/v1/stock?sku=LAMP&sku=MUG&sku=TEA");
  assert.deepEqual(
    items.map(({ sku, on_hand, confirmed }) => [sku, on_hand, confirmed]),
    [
      ["LAMP", 8, 0],
      ["MUG", 5, 0],
      ["TEA", 5, 0],
    ],
  );
};
exports.morning.options = {
  viewport: { width: 375, height: 700 },
  hasTouch: true,
};

exports.orderHistory = async (user) => {
  const { page } = user;
  const finds = async (text, ...numbers) => {
    await user.fill({ "Search the orders": text });
    await page.waitForURL(({ hash }) =>
      hash.endsWith(`?${new URLSearchParams({ q: text })}`),
    );
    await shows(user, "td .order-head a", ...numbers);
  };
  await fillShop(user);
  const first = await order(user, "1001", { MUG: 3, CARD: 1 });
  await order(user, HOSTILE, { SET: 1 });
  await order(user, "WEB-7", { LAMP: 1 });
  await user.api("POST", "/v1/reservations", {
    lines: linesOf({ MUG: 1 }),
    reference: "1002",
  });
  await signInAsStaff(user);

  await user.open("inventory/orders");
  await page.waitForURL("**/#/orders");
  await finds("#1001", /^#1001$/);
  await finds("web-7", /^WEB-7$/);
  await finds("b-7", /^WEB-7$/);
  await finds("mug", /^#1001$/, /script/);
  await finds(BARCODES.TEA, /script/);
  await user.audit();
  await finds(first.split("/").at(-1), /^#1001$/);
  await finds("1002");
  await user.link("Search all orders").click();
  await user.sees("In cart", user.row("#1002"));
  await user.open("inventory/reservations?sku=MUG");
  await shows(user, "td .order-head a", /script/, /^#1001$/);

  await user.link("#1001").click();
  await user.press("Ship");
  await user.confirm("Ship");
  await user.press("Undo shipment");
  await user.confirm("Undo shipment", {
    "Units that did not ship: CARD": 0,
    "Units that did not ship: MUG": 1,
  });
  await user.press("Cancel order");
  await user.confirm("Cancel order");
  await user.sees("Canceled", page.locator(".subtitle"));
  await user.press("Return");
  await user.confirm("Save return", { "Units returned: MUG": 1 });
  await user.sees("1 returned");
  await user.api("POST", `${first}/returns`, {
    lines: linesOf({ MUG: 1 }),
    restock: false,
  });
  await page.reload();
  await shows(
    user,
    ".order-history li",
    /^Returned 1 × Enamel mug Time unknown/,
    /^Shipped 1 × Greeting card Time unknown/,
    /^Returned by Sam .* 1 × Enamel mug$/,
    /^Canceled by Sam .* 1 × Enamel mug$/,
    /^Shipment undone by Sam .* 1 × Enamel mug$/,
    /^Shipped by Sam .* 3 × Enamel mug$/,
    /^Paid /,
    /^Checkout started /,
  );
  await user.sees(/^1 × MUG/, user.page.locator(".order-page dl"));
  await user.audit();
  await user.open("orders/canceled");
  await shows(user, "td .order-head a", /^#1001$/);
  await user.open("orders/nonsense");
  await user.sees("does not exist");
};

exports.orderSizes = async (user) => {
  const { page } = user;
  await fillShop(user);
  await user.api("POST", "/v1/products", {
    name: "Linen tee",
    status: "active",
    options: [{ name: "Size", values: ["S", "M", "L"] }],
    variants: ["S", "M", "L"].map((Size) => ({
      sku: `TEE-${Size}`,
      options: { Size },
      regular_price: 2000,
      stock: { on_hand: 9 },
    })),
  });
  const sizes = [/TEE-S/, /TEE-M/, /TEE-L/];
  await order(user, "1001", { "TEE-L": 1, MUG: 1 });
  await order(user, "1002", { "TEE-L": 1, "TEE-M": 1, "TEE-S": 1 });
  await signInAsStaff(user);

  await user.open("orders");
  await shows(user, ".order-lines li", /MUG/, /TEE-L/, ...sizes);
  await page.getByLabel("Select this page").check();
  await user.link("Pick list").click();
  await shows(user, ".pick-shelves li", /MUG/, ...sizes);
  await user.link("Check parcel").last().click();
  await shows(user, ".parcel-slots li", ...sizes);
  await user.link("#1002").click();
  await user.press("Ship");
  await user.confirm("Ship");
  await shows(user, ".order-history .good > div:not(.row)", /S$/, /M$/, /L$/);

  await user.open("inventory/delivery");
  await user.fill({ "Add a product": "linen" });
  await shows(user, ".stock-choices button", ...sizes);
};

exports.orderLink = async (user) => {
  await fillShop(user);
  const idOf = (route) => route.split("/").at(-1);
  const named = idOf(await order(user, "#7/a&b", { MUG: 1 }));
  const unnamed = idOf(await order(user, undefined, { TEA: 1 }));
  await signInAsStaff(user);

  await user.open(`orders/${named}`);
  assert.equal(
    await user.link("View in shop").getAttribute("href"),
    `https://shop.example/orders/%237%2Fa%26b?id=${named}`,
  );
  await user.audit();
  await user.open(`orders/${unnamed}`);
  await user.sees(unnamed);
  assert.equal(await user.link("View in shop").count(), 0);
};

exports.sharedSku = async (user) => {
  const ids = {};
  for (const sku of ["MUG", "TENT"]) {
    const product = await user.api("POST", "/v1/products", {
      sku,
      name: `Blue ${sku.toLowerCase()}`,
      status: "active",
      regular_price: 1000,
      currency: "EUR",
      stock: { on_hand: 1 },
    });
    ids[sku] = product.id;
  }
  const { id } = await user.api("POST", "/v1/reservations", {
    lines: Object.keys(ids).map((sku) => ({ sku, quantity: 1 })),
  });
  await user.api("POST", `/v1/reservations/${id}/fulfill`, {});
  await user.api("DELETE", `/v1/products/${ids.MUG}`);
  await user.api("PATCH", `/v1/products/${ids.TENT}`, { sku: "MUG" });
  await user.signIn();

  await user.open(`orders/${id}`);
  await user.press("Return");
  await user.dialog.getByLabel("Restock at").selectOption("Do not restock");
  await user.audit();
  await user.confirm("Save return", {
    "Units returned: MUG, ordered as MUG": 1,
  });
  const { totals } = await user.api("GET", `/v1/reservations/${id}`);
  assert.deepEqual(
    totals.map(({ sku, returned }) => [sku, returned]),
    [
      ["MUG", 1],
      ["TENT", 0],
    ],
  );
};
