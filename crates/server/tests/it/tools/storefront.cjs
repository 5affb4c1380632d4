// Copies `examples/storefront` into the working directory, starts it as its README says, and shops in it.
// It needs the STANCHION_URL and an ADMIN_KEY of an empty server in this directory, its STANCHION_BINARY, and a free PORT and DEMO_PORT.
const assert = require("node:assert/strict");
const { execSync, spawn, spawnSync } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const http = require("node:http");
const { createRequire } = require("node:module");
const path = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");
const { parseEnv } = require("node:util");
const axe = require("axe-core");
const { chromium } = require("playwright-core");

const { STANCHION_URL: apiUrl, ADMIN_KEY: adminKey, STANCHION_BINARY, PORT, DEMO_PORT } = process.env;
const shopUrl = `http://127.0.0.1:${PORT}`;
const REPOSITORY = path.join(__dirname, "../../../../..");
const COPY = path.resolve("examples/storefront");
// Both are shorter than the lifetime of the shop's cache, so only a webhook can refresh a page in time.
const DEADLINE_MS = 60_000;
const TOTAL_MS = 570_000;
const SCRIPT = `${COPY}/scripts/demo.js`;
const SHOP_SCOPES = ["catalog:read", "stock:read", "stock:write"];
const HOSTILE = `</script><script>window.injected=1</script>`;

const readSettings = () => parseEnv(fs.readFileSync(`${COPY}/.env.local`, "utf8"));
const readExample = (name) => fs.readFileSync(`${REPOSITORY}/docs/examples/tutorial/${name}`);
const installed = createRequire(`${COPY}/package.json`);
const pageErrors = [];
let admin, etagOf, settings, browser, paidOrderUrl, relay, shop;

// Starts a server, and waits until its output matches `ready`.
async function start(program, args, ready, { cwd, env } = {}) {
  env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1", NODE_PATH: "", ...env };
  // It gets its own process group, so that npm and the build end with it.
  const child = spawn(program, args, { cwd, env, detached: true, stdio: ["ignore", "pipe", "inherit"] });
  const kill = () => child.exitCode === null && child.signalCode === null && process.kill(-child.pid, "SIGKILL");
  const fail = () => assert.fail(`${args.join(" ")} has ended`);
  process.on("exit", kill);
  child.on("exit", fail);
  child.stdout.pipe(process.stdout);
  let output = "";
  await new Promise((resolve) => child.stdout.on("data", (text) => ready.test((output += text)) && resolve()));
  async function stop(signal) {
    child.off("exit", fail);
    process.kill(-child.pid, signal);
    await once(child, "close");
  }
  return { output, stop };
}

// Passes the shop's requests on to Stanchion, and lets a test delay or drop a response.
async function startRelay() {
  let trap;
  const server = http.createServer((request, response) => {
    const options = { method: request.method, headers: { ...request.headers, connection: "close" } };
    const upstream = http.request(apiUrl + request.url, options, (answer) => {
      const deliver = () => answer.pipe(response.writeHead(answer.statusCode, answer.headers));
      if (!trap || !request.url.startsWith(trap.prefix)) return deliver();
      trap.resolve({ deliver, drop: () => response.destroy() });
      trap = undefined;
    });
    request.pipe(upstream).on("error", () => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    // Waits until Stanchion has answered a request whose URL has the prefix, and leaves the response to the caller.
    holdResponse: (prefix) => new Promise((resolve) => (trap = { prefix, resolve })),
  };
}

function copyShop() {
  const files = execSync("git ls-files examples/storefront clients/typescript", { cwd: REPOSITORY, encoding: "utf8" });
  for (const file of files.trim().split("\n")) fs.cpSync(path.join(REPOSITORY, file), file);
}

// Returns the name and the scopes of each API key that is not revoked.
function validKeys(cwd) {
  const lines = spawnSync(STANCHION_BINARY, ["key", "list", "--json"], { cwd, encoding: "utf8" }).stdout.split("\n");
  const keys = lines.filter(Boolean).map((line) => JSON.parse(line));
  return keys.filter((key) => !key.revoked_at).map(({ name, scopes }) => [name, scopes.toSorted()]);
}

function refuseWrongSetups() {
  const cwd = "elsewhere";
  function complaint(env) {
    const { status, stderr } = spawnSync("node", [SCRIPT], { cwd, env: { ...process.env, ...env }, encoding: "utf8" });
    assert.equal(status, 1, stderr);
    return stderr;
  }
  fs.mkdirSync(cwd);
  assert.match(complaint({ STANCHION_BINARY: "./missing" }), /Set STANCHION_BINARY/);
  assert.match(complaint(), /failed in .*elsewhere.*where you started Stanchion/s);
  assert.equal(spawnSync(STANCHION_BINARY, ["migrate"], { cwd }).status, 0);
  assert.match(complaint(), /does not use the database/);
  assert.deepEqual(validKeys(cwd), []);
}

// Repeats a check until it no longer throws.
async function eventually(check) {
  for (const end = Date.now() + DEADLINE_MS; ; await sleep(200)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

// A browser with its own cookies.
class Shopper {
  static async arrive(options) {
    const shopper = new Shopper();
    shopper.page = await browser.newPage({ baseURL: shopUrl, ...options });
    shopper.page.setDefaultTimeout(DEADLINE_MS);
    shopper.page.on("pageerror", (error) => pageErrors.push(error));
    return shopper;
  }

  follow = (name) => this.page.getByRole("link", { name }).first().click();
  press = (name) => this.page.getByRole("button", { name }).click();
  texts = (selector) => this.page.locator(selector).allTextContents();
  sees = (selector, ...texts) => eventually(async () => assert.deepEqual(await this.texts(selector), texts));

  // Loads a page again and again, until it has the texts.
  finds = (url, selector, ...texts) =>
    eventually(async () => {
      await this.page.goto(url);
      assert.deepEqual(await this.texts(selector), texts);
    });

  async add(slug) {
    await this.finds(`/products/${slug}`, ".offer button:enabled", "Add to cart");
    await this.press("Add to cart");
    await this.sees("h1", "Your cart");
  }

  // Goes to the payment page, and returns the only reservation that is held.
  async checkOut() {
    await this.press("Check out");
    await this.sees("h1", "Payment");
    return onlyHold();
  }

  // Checks that the page is accessible, fits a phone, and contains no secret.
  async audit() {
    const { page } = this;
    await eventually(async () => assert.ok(await page.title()));
    await page.evaluate(axe.source);
    const { violations } = await page.evaluate(() => axe.run());
    assert.deepEqual(
      violations.map(({ id, nodes }) => `${page.url()}: ${id}: ${nodes[0].html}`),
      [],
    );
    const size = page.viewportSize();
    await page.setViewportSize({ width: 360, height: 740 });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360, page.url());
    await page.setViewportSize(size);
    assert.doesNotMatch(await page.content(), /stn_|whsec_/);
  }
}

async function onlyHold() {
  const { items } = await admin.listReservations({ state: "held" });
  assert.equal(items.length, 1);
  return admin.getReservation(items[0].id);
}

const stateOf = async ({ id }) => (await admin.getReservation(id)).state;
const eventsDelivered = () => eventually(async () => assert.equal((await admin.getWebhook("example-storefront")).backlog, 0));

async function sendWebhook(name, secret, event, time = new Date()) {
  const { Webhook } = installed("standardwebhooks");
  const body = JSON.stringify(event);
  const headers = {
    "webhook-id": "1",
    "webhook-timestamp": String(Math.floor(time / 1000)),
    "webhook-signature": new Webhook(secret).sign("1", time, body),
  };
  return (await fetch(`${shopUrl}/webhooks/${name}`, { method: "POST", headers, body })).status;
}

function reportPayment(status, hold, { id = "session", secret = settings.PAYMENT_WEBHOOK_SECRET, time } = {}) {
  return sendWebhook("payment", secret, { id, status, lines: hold.lines, metadata: { reservationId: hold.id, etag: etagOf(hold) } }, time);
}

async function importIntoEmptyShop(shopper) {
  assert.equal((await shopper.page.goto("/")).status(), 200);
  await shopper.sees(".card");
  await admin.importCatalog(readExample("catalog.ndjson"));
  await admin.createImage("harbor-mug", readExample("mug.png"));
  for (const sku of ["MUG-BLUE-S", "MUG-BLUE-L"]) await admin.adjustStock(sku, { delta: 50 });
  await eventually(async () => assert.equal((await admin.getProduct("harbor-mug")).images[0].state, "ready"));
  await eventsDelivered();
  await shopper.finds("/", ".card:has(img) .name", "Harbor mug");
  await shopper.page.locator(".hero img").evaluate((image) => image.decode());
  await shopper.sees("header nav a", "Kitchen", "Textiles");
  await shopper.audit();
}

async function browse(shopper) {
  await shopper.follow("Kitchen");
  await shopper.follow("Highest price");
  await shopper.sees(".card .price", "€39.00", "From €14.00");
  // The first one is on sale, but has never had a higher price here.
  await shopper.sees(".badge.sale");
  await shopper.follow("White 1");
  await shopper.sees(".card .price", "€14.00");
  await shopper.audit();
  await shopper.follow("In stock only");
  await shopper.sees(".toolbar p", "0 products");
  await shopper.follow("Remove the filter White");
  await shopper.sees(".card .name", "Harbor mug");

  await shopper.page.getByRole("searchbox").fill("harbr");
  await shopper.page.keyboard.press("Enter");
  await shopper.sees(".toolbar p", "1 product, with “harbor” instead of “harbr”");
  const searchBoxHas = (text) => eventually(async () => assert.equal(await shopper.page.getByRole("searchbox").inputValue(), text));
  await searchBoxHas("harbr");
  await shopper.page.reload();
  await searchBoxHas("harbr");
  await shopper.follow("Textiles");
  await searchBoxHas("");
  await shopper.page.goBack();
  await searchBoxHas("harbr");
  await shopper.follow("Harbor mug");
  await shopper.follow("Large");
  await shopper.sees(".offer .price, .availability", "€18.00", "In stock");
  await shopper.audit();
  // There is no large white mug.
  await shopper.follow("White");
  await shopper.sees(".offer .price, .availability, .offer :disabled", "€14.00", "Sold out", "Add to cart");

  for (const section of ["products", "categories", "orders", "pay"]) {
    assert.equal((await fetch(`${shopUrl}/${section}/unknown`)).status, 404, section);
  }
  assert.equal((await fetch(`${shopUrl}/search?color=${"%FF".repeat(4000)}`)).status, 404);
  const line = { sku: "MUG-BLUE-S", quantity: 1 };
  for (const lines of [[{ ...line, quantity: -1 }], [{ ...line, sku: "\0" }], [line, line]]) {
    const headers = { cookie: `cart=${encodeURIComponent(JSON.stringify({ id: crypto.randomUUID(), lines }))}` };
    assert.match(await (await fetch(`${shopUrl}/cart`, { headers })).text(), /Your cart is empty/);
  }
}

async function changePrice(shopper) {
  await shopper.finds("/categories/kitchen?sort=price", "li:first-child .price", "From €14.00");
  await shopper.finds("/products/harbor-mug", ".offer .price", "€14.00");
  const { variants } = await admin.getProduct("harbor-mug");
  const change = (patch) => admin.modifyVariant(variants[0].id, () => patch);
  await change({ regular_price: 2000, sale: { price: 1500 } });
  await shopper.finds("/products/harbor-mug", ".offer .price", "€15.00");
  console.log("backdate the variants");
  await eventually(async () =>
    assert.ok((await admin.getAvailability({ sku: [variants[0].sku], details: true })).items[0].lowest_prior_price),
  );
  // The mug has cost 14.00, so this is no reduction.
  await change({ sale: { price: 1450 } });
  await shopper.finds("/products/harbor-mug", ".offer .price", "€14.50");
  await change({ sale: { price: 1425 } });
  await change({ sale: { price: 1150 } });
  await shopper.finds("/products/harbor-mug", ".offer .price", "€11.50, was €14.00");
  const [data] = await shopper.texts("script[type='application/ld+json']");
  const offers = JSON.parse(data).hasVariant.map(({ offers }) => `${offers.price} ${path.basename(offers.availability)}`);
  assert.deepEqual(offers, ["11.50 InStock", "18.00 InStock", "14.00 OutOfStock"]);
  await shopper.finds("/categories/kitchen?sort=price", "li:first-child .price", "From €11.50");
  await shopper.sees(".card:has(.badge.sale) .name", "Harbor mug");
}

// The webhook for a second change overtakes a response that still has the first one.
async function overtakeSlowResponses() {
  const read = async (url) => (await fetch(shopUrl + url)).text();
  let price = 6000;
  async function raisePrice() {
    price += 100;
    await admin.modifyProduct("linen-apron", () => ({ variants: [{ sku: "APRON-1", regular_price: price }] }));
    await eventsDelivered();
    return admin.getProduct("linen-apron");
  }
  const priceOf = (product) => `€${product.variants[0].price.decimal}`;
  for (const [url, route, textOf] of [
    ["/products/linen-apron", "/v1/products/linen-apron", priceOf],
    ["/search?sort=newest", "/v1/search", priceOf],
    ["/sitemap.xml", "/v1/products?", (product) => product.updated_at],
  ]) {
    await raisePrice();
    const held = relay.holdResponse(route);
    const slowPage = read(url);
    const { deliver } = await held;
    const latest = textOf(await raisePrice());
    deliver();
    await slowPage;
    await eventually(async () => assert.ok((await read(url)).includes(latest), `${url} lacks ${latest}`));
  }
}

async function renameAndArchive(shopper) {
  const sitemap = async () => (await fetch(`${shopUrl}/sitemap.xml`)).text();
  const moved = `${shopUrl}/products/${encodeURIComponent("エプロン")}`;
  assert.match(await sitemap(), /categories\/kitchen<.*products\/linen-apron</s);
  await shopper.finds("/products/linen-apron", "h1", "Linen apron");
  await admin.modifyProduct("linen-apron", () => ({ slug: "エプロン", name: HOSTILE, description_html: `<b>Linen</b>${HOSTILE}` }));
  await shopper.finds("/products/linen-apron", "h1, .prose b", HOSTILE, "Linen");
  assert.equal(shopper.page.url(), moved);
  assert.equal(await shopper.page.evaluate(() => window.injected), undefined);
  assert.ok((await sitemap()).includes(moved));
  await admin.modifyProduct("エプロン", () => ({ status: "archived" }));
  await eventually(async () => assert.equal((await fetch(moved)).status, 404));
  assert.ok(!(await sitemap()).includes(moved));

  const { key } = await admin.getCategory("kitchen");
  await admin.updateCategory(key, { slug: "cooking", in_menu: false, seo_title: "Cookware" });
  await shopper.finds("/categories/kitchen", "title, header nav a", "Cookware · Corner Shop");
  assert.equal(shopper.page.url(), `${shopUrl}/categories/cooking`);
}

async function followOldLinks() {
  const destination = async (url) => (await fetch(shopUrl + url)).url.replace(shopUrl, "");
  const links = ["/categories/kitchen?sort=price&color=Blue", "/search?sort=price&page=9"];
  assert.deepEqual(await Promise.all(links.map(destination)), ["/categories/cooking?sort=price&color=Blue", "/search?sort=price&page=1"]);
}

async function competeForLastUnit(first) {
  const shoppers = [first, await Shopper.arrive()];
  await admin.adjustStock("TEAPOT-1", { delta: 1 });
  for (const shopper of shoppers) await shopper.add("morning-teapot");
  await Promise.all(shoppers.map((shopper) => shopper.press("Check out")));
  const outcomes = await Promise.all(shoppers.map(({ page }) => page.locator("form h1, form [role=alert]").textContent()));
  assert.deepEqual(outcomes.toSorted(), ["Payment", "Sorry, we don’t have enough of: Morning teapot."]);
  const [winner, loser] = outcomes[0] === "Payment" ? shoppers : shoppers.toReversed();
  for (const shopper of shoppers) await shopper.audit();

  const order = await onlyHold();
  const id = path.basename(winner.page.url());
  assert.equal(await reportPayment("paid", order, { id, secret: settings.SHOP_WEBHOOK_SECRET }), 401);
  assert.equal(await reportPayment("paid", order, { id, time: new Date(Date.now() - 3_600_000) }), 401);
  await winner.finds(`/orders/${id}`, "h1", "Payment");
  assert.equal(await stateOf(order), "held");
  await winner.press("Pay now");
  await winner.sees(".cart-link, h1, .total", "Cart 0", "Thank you for your order", "Total €39.00");
  assert.match(order.reference, /^\d{10}$/);
  await winner.sees(".panel > .muted", `Order #${order.reference}`);
  await winner.audit();
  paidOrderUrl = `${shopUrl}/orders/${id}`;
  for (const status of ["paid", "expired"]) assert.equal(await reportPayment(status, order, { id }), 204);
  // Not even the order's own ETag lets an expired session cancel it.
  assert.equal(await reportPayment("expired", await admin.getReservation(order.id)), 204);
  const { on_hand, held, confirmed } = await admin.getStock("TEAPOT-1");
  assert.deepEqual({ on_hand, held, confirmed }, { on_hand: 1, held: 0, confirmed: 1 });
  await winner.finds("/products/morning-teapot", ".availability", "Sold out");

  // The merchant cancels the order, and a repeat of its webhook does not refund it again.
  await admin.releaseReservation(order.id);
  assert.equal(await reportPayment("paid", order, { id }), 204);
  await winner.finds(`/orders/${id}`, "h1, .refunded, .cart-link", "Cart 0", "Your order was canceled", "Refunded €39.00");

  // Now the loser gets the teapot, but it breaks during the payment.
  const hold = await loser.checkOut();
  await admin.adjustStock("TEAPOT-1", { delta: -1 });
  await loser.press("Pay now");
  await loser.sees("h1", "Your payment has been refunded");
  await admin.adjustStock("TEAPOT-1", { delta: 1 });
  assert.equal(await reportPayment("paid", hold), 204);
  assert.equal(await stateOf(hold), "released");
}

async function submitTwiceWithoutJavaScript() {
  const shopper = await Shopper.arrive({ javaScriptEnabled: false });
  await shopper.add("harbor-mug");
  const twin = await Shopper.arrive({ javaScriptEnabled: false, storageState: await shopper.page.context().storageState() });
  await twin.page.goto("/cart");
  const staleTab = await Shopper.arrive({ javaScriptEnabled: false, storageState: await shopper.page.context().storageState() });
  await staleTab.page.goto("/cart");
  const [hold] = await Promise.all([shopper.checkOut(), twin.checkOut()]);
  assert.equal(twin.page.url(), shopper.page.url());

  // Once the cart has changed, its old payment page no longer works.
  await shopper.page.goto("/cart");
  await shopper.press("One more");
  await shopper.sees(".total", "Total €23.00");
  await twin.press("Pay now");
  await twin.sees("h1", "Your cart");
  assert.equal(await stateOf(hold), "expired");
  await staleTab.press("Check out");
  await staleTab.sees("form [role=alert]", "That checkout has already ended. Check out again to place a new order.");

  const canceled = await shopper.checkOut();
  await shopper.press("Cancel payment");
  await shopper.sees("h1", "Your cart");
  assert.equal(await stateOf(canceled), "expired");
}

async function reportPaymentsLate() {
  const lines = [{ sku: "MUG-BLUE-L", quantity: 1 }];
  const late = await admin.createReservation({ lines, ttl_seconds: 1 });
  await eventually(async () => assert.equal(await stateOf(late), "expired"));
  assert.deepEqual([await reportPayment("paid", late), await stateOf(late)], [204, "confirmed"]);

  for (const [edit, state] of [
    [{ ttl_seconds: 3600 }, "confirmed"],
    [{ lines: [{ ...lines[0], quantity: 2 }] }, "released"],
  ]) {
    const hold = await admin.createReservation({ lines });
    await admin.modifyReservation(hold.id, () => edit);
    for (const delivery of ["first", "repeat"])
      assert.deepEqual([await reportPayment("paid", hold), await stateOf(hold)], [204, state], delivery);
  }
}

// Puts large mugs for 18.00 each and a teapot for 39.00 into a cart, and goes to the payment page.
async function startOrder(quantity) {
  const shopper = await Shopper.arrive();
  await admin.adjustStock("TEAPOT-1", { delta: 1 });
  const lines = [
    { sku: "MUG-BLUE-L", quantity },
    { sku: "TEAPOT-1", quantity: 1 },
  ];
  const value = encodeURIComponent(JSON.stringify({ id: crypto.randomUUID(), lines }));
  await shopper.page.context().addCookies([{ name: "cart", value, url: shopUrl }]);
  await shopper.page.goto("/cart");
  const { id } = await shopper.checkOut();
  const url = `/orders/${path.basename(shopper.page.url())}`;
  return { shopper, id, url };
}

async function placeOrder(quantity) {
  const order = await startOrder(quantity);
  await order.shopper.press("Pay now");
  await order.shopper.sees("h1", "Thank you for your order");
  await eventsDelivered();
  return order;
}

const mugs = (quantity) => ({ lines: [{ sku: "MUG-BLUE-L", quantity }] });
const returnMugs = (id, quantity) => admin.returnReservation(id, { ...mugs(quantity), location: "default" });

async function shipAndRefund() {
  const { shopper, id, url } = await placeOrder(3);
  const shows = (...texts) => shopper.finds(url, "h1, .progress, .refunded", ...texts);
  const setPrice = (price) => admin.modifyProduct("harbor-mug", () => ({ variants: [{ sku: "MUG-BLUE-L", regular_price: price }] }));
  await setPrice(2500);
  await admin.fulfillReservation(id, mugs(2));
  await shows("Part of your order has shipped", "2 shipped");
  // The teapot's line leaves the order.
  await admin.modifyReservation(id, () => mugs(3));
  await shows("Part of your order has shipped", "2 shipped", "1 canceled", "Refunded €39.00");
  await admin.releaseReservation(id);
  await shows("Your order has shipped", "2 shipped, 1 canceled", "1 canceled", "Refunded €57.00");
  await shopper.audit();
  await returnMugs(id, 2);
  await shows("We’ve received your return", "2 shipped, 1 canceled, 2 returned", "1 canceled", "Refunded €93.00");
  await setPrice(1800);

  // Support confirms a part of a cart and cancels it, before the shop hears of the payment for all of it.
  const early = await startOrder(2);
  await admin.confirmReservation(early.id, { lines: [...mugs(1).lines, { sku: "TEAPOT-1", quantity: 1 }] });
  await admin.releaseReservation(early.id);
  await eventsDelivered();
  await early.shopper.press("Pay now");
  await early.shopper.sees("h1, .refunded", "Your order was canceled", "Refunded €75.00");
}

async function refundEachUnitOnce() {
  const { shopper, id, url } = await placeOrder(6);
  const send = (type, key = id) => sendWebhook("stanchion", settings.SHOP_WEBHOOK_SECRET, { type, subject: key, data: { key } });
  const holdRead = () => relay.holdResponse(`/v1/reservations/${id}`);
  async function assertRefunded(...amounts) {
    await shopper.page.goto(url);
    assert.deepEqual(await shopper.texts(".refunded .money"), amounts);
  }
  // From here on, the shop gets only the order events that this test sends.
  const { types } = await admin.getWebhook("example-storefront");
  const subscribe = (types) => admin.putWebhook("example-storefront", { url: `${shopUrl}/webhooks/stanchion`, types });
  await subscribe(types.filter((type) => !type.startsWith("order.")));
  await admin.fulfillReservation(id, mugs(6));

  // The first return's event is lost, and the second one's comes five times at once.
  await returnMugs(id, 1);
  await returnMugs(id, 1);
  await assertRefunded();
  assert.deepEqual(await Promise.all(Array.from({ length: 5 }, () => send("order.returned"))), Array(5).fill(204));
  await assertRefunded("€36.00");

  // One event reads three returns, and another one arrives for a fourth before that read ends.
  await returnMugs(id, 1);
  let held = holdRead();
  const slow = send("order.returned");
  const { deliver } = await held;
  await returnMugs(id, 1);
  const next = send("order.confirmed");
  deliver();
  assert.deepEqual(await Promise.all([slow, next]), [204, 204]);
  await assertRefunded("€72.00");

  // If the shop cannot read the order, it asks for the event again.
  await returnMugs(id, 2);
  await admin.releaseReservation(id);
  holdRead().then(({ drop }) => drop());
  assert.equal(await send("order.canceled"), 500);
  await assertRefunded("€72.00");

  // That event is lost too, and the first attempt to catch up fails.
  held = holdRead();
  assert.equal(await sendWebhook("stanchion", settings.SHOP_WEBHOOK_SECRET, { type: "feed.gap", data: {} }), 204);
  (await held).drop();
  await shopper.finds(url, ".total, .refunded", "Total €147.00", "Refunded €147.00");
  assert.deepEqual([await send("order.canceled"), await send("order.canceled", crypto.randomUUID())], [204, 204]);
  await assertRefunded("€147.00");
  await subscribe(types);
}

async function showRestockDate(shopper) {
  const { sku } = (await admin.getProduct("harbor-mug")).variants.find((variant) => variant.availability === "sold_out");
  const url = `/products/harbor-mug?sku=${sku}`;
  await admin.updateStock(sku, { backorder_limit: 5, preorder: true }, { ifMatch: "*" });
  await shopper.finds(url, ".availability", "On backorder");
  await admin.updateStock(sku, { restock_expected_at: "2099-03-01T00:00:00Z" }, { ifMatch: "*" });
  await shopper.finds(url, ".availability", "On backorder, expected on March 1, 2099");
}

async function filterByRanges(shopper) {
  const table = { categories: ["Tables"], status: "active", currency: "EUR" };
  await admin.createProduct({ ...table, sku: "SIDE", name: "Side table", regular_price: 1999, attributes: { width: 45.5 } });
  await admin.createProduct({ ...table, sku: "DESK", name: "Desk", regular_price: 2000, attributes: { width: 120 } });
  const field = (name) => shopper.page.getByRole("textbox", { name });
  await shopper.finds("/categories/tables?sort=price&price_min=-1&width_max=wide", ".card .name", "Side table", "Desk");
  await field("price to").fill("19,99");
  await shopper.press("Apply the price range");
  await shopper.sees(".card .name", "Side table");
  await shopper.page.locator("summary", { hasText: "width" }).click();
  await field("width from").fill("45.6");
  await shopper.press("Apply the width range");
  await shopper.sees(".toolbar p, .toolbar [aria-current=true]", "0 products", "Lowest price");
  await shopper.follow("Remove the filter price to 19.99");
  await shopper.sees(".card .name", "Desk");
  assert.equal(await field("price to").inputValue(), "");
  await shopper.audit();
  await shopper.follow("45.5 1");
  await shopper.sees(".card .name", "Side table");
  await shopper.finds("/search?price_min=30&price_max=10&width_min=9&width_max=1", ".toolbar p", "0 products");
  await shopper.finds("/search?sort=price", ".toolbar p", "4 products");
  await shopper.follow("On sale only");
  await shopper.sees(".card .name", "Harbor mug", "Morning teapot");
}

async function followScheduledSale(shopper) {
  await admin.putCategory("Deals", { rule: { all: ["on_sale=true", "category=Tables"] } });
  const isHidden = async () => {
    assert.equal((await fetch(`${shopUrl}/categories/deals`)).status, 404);
    assert.doesNotMatch(await (await fetch(shopUrl)).text(), /categories\/deals/);
  };
  await isHidden();
  const { variants } = await admin.getProduct("desk");
  const schedule = (dates) => admin.modifyVariant(variants[0].id, () => ({ sale: { price: 1500, ...dates } }));
  const soon = () => new Date(Date.now() + 2000).toISOString();
  // Until the time has come, each attempt caches the old listing again.
  await schedule({ starts_at: soon() });
  await shopper.finds("/categories/deals", "h1, .card .name", "Deals", "Desk");
  await shopper.finds("/", "header nav a[href$=deals]", "Deals");
  await schedule({ ends_at: soon() });
  await eventually(isHidden);
}

async function shopAbroad() {
  const shopper = await Shopper.arrive();
  const switchTo = async (name) => {
    await shopper.page.locator(".countries summary").click();
    await shopper.follow(name);
    await shopper.sees(".countries summary", name);
  };
  const japan = await admin.putMarket("jp", { currency: "JPY", status: "public", rate: "160", follows_sales: true });
  await admin.putMarket("us", { currency: "USD", status: "public" });
  await admin.putMarket("ch", { currency: "CHF", status: "private", rate: "0.5", follows_sales: false });
  await admin.modifyProduct("desk", () => ({ variants: [{ sku: "DESK", markets: { us: { regular_price: 3500 } } }] }));
  await admin.adjustStock("DESK", { delta: 1 });
  await eventsDelivered();
  await shopper.finds("/", ".countries a", "International", "Japan (JPY)", "United States (USD)");
  await shopper.finds("/us/search", ".card .name, .card .price", "Desk", "$35.00");
  for (const url of ["/ch", "/ch/products/desk", "/ch/cart", "/us/products/side-table"]) {
    assert.equal((await fetch(shopUrl + url)).status, 404, url);
  }
  assert.match(await (await fetch(`${shopUrl}/products/desk`, { headers: { "x-prefix": "/us" } })).text(), /€20\.00/);
  assert.equal((await fetch(`${shopUrl}/jp/categories/kitchen`)).url, `${shopUrl}/jp/categories/cooking`);

  // The search moves along, but not its range in euros. The side table is not for sale in the United States.
  await shopper.finds("/search?q=table&price_max=25", ".card .name:text-is('Side table')", "Side table");
  await shopper.follow("Lowest price");
  await shopper.sees(".toolbar [aria-current=true]", "Lowest price");
  await switchTo("Japan");
  assert.equal(shopper.page.url(), `${shopUrl}/jp/search?q=table&sort=price`);
  await shopper.follow("Side table");
  await shopper.sees("h1", "Side table");
  await switchTo("United States");
  assert.equal(shopper.page.url(), `${shopUrl}/us`);

  await shopper.follow("Tables");
  await shopper.sees("h1, .card .name", "Tables", "Desk");
  await switchTo("Japan");
  await shopper.page.getByRole("textbox", { name: "price from" }).fill("3199");
  await shopper.press("Apply the price range");
  await shopper.sees(".card .price", "¥3,200");
  await shopper.follow("Desk");
  await shopper.sees(".offer .price", "¥3,200");
  await shopper.sees("a:not([href^='/jp'], [href^='#'], .countries a)");
  await shopper.audit();
  await admin.putMarket("jp", { rate: "170" }, { ifMatch: etagOf(japan) });
  await shopper.finds("/jp/products/desk", ".offer .price", "¥3,400");
  await shopper.press("Add to cart");
  const inYen = await shopper.checkOut();
  await shopper.sees(".total", "Total ¥3,400");

  // The shopper changes countries in the middle of the payment for the last desk.
  await switchTo("United States");
  await shopper.follow("Cart");
  await shopper.press("Continue to payment");
  await shopper.sees("h1, .total", "Payment", "Total $35.00");
  assert.equal(await stateOf(inYen), "expired");
  await shopper.press("Pay now");
  await shopper.sees("h1, .countries summary", "United States", "Thank you for your order");
  await shopper.finds(`/jp/orders/${path.basename(shopper.page.url())}`, ".total", "Total $35.00");
}

async function shopInGerman() {
  const shopper = await Shopper.arrive();
  const switchTo = async (menu, name, url) => {
    await shopper.page.locator(`${menu} summary`).click();
    await shopper.follow(name);
    await shopper.page.waitForURL(shopUrl + url);
  };
  await admin.putLocale("de", { labels: { color: { label: "Farbe", values: { blue: "Blau" } } } });
  await admin.modifyProduct("harbor-mug", () => ({ translations: { de: { name: "Hafenbecher" } } }));
  await admin.updateCategory("Tables", { translations: { de: { name: "Tische" } } });
  await eventsDelivered();
  await shopper.finds("/", ".languages");
  for (const url of ["/intl", "/intl/de", "/jp/de/products/desk", "/intl/de/sitemap.xml", "/jp/de-a1-a1/search"]) {
    assert.equal((await fetch(shopUrl + url)).status, 404, url);
  }

  await admin.putLocale("de", { status: "public" }, { ifMatch: "*" });
  await shopper.finds("/intl/de/search?q=becher", ".card .name", "Hafenbecher");
  await shopper.finds("/search", ".languages a", "English", "Deutsch");
  await shopper.follow("Blue 1");
  await shopper.sees(".chips a", "Blue ×");
  await switchTo(".languages", "Deutsch", "/intl/de/search?color=Blue");
  await shopper.sees("[lang=de] header [href$=tables], .chips a, .card .name", "Tische", "Blau ×", "Hafenbecher");
  await shopper.sees("details:has([aria-current=true]) :is(summary, [aria-current=true])", "Farbe", "Blau 1");
  await shopper.audit();
  await shopper.follow("Hafenbecher");
  await shopper.sees("h1, legend, .offer [aria-current=true]", "Hafenbecher", "Farbe", "Blau", "size", "Small");
  await shopper.sees("a:not([href^='/intl/de'], [href^='#'], .switch a)");
  await admin.putLocale("de", { labels: { size: { values: { small: "Klein" } } } }, { ifMatch: "*" });
  await shopper.finds("/intl/de/products/harbor-mug", ".offer [aria-current=true]", "Blau", "Klein");
  await shopper.press("In den Warenkorb");
  await shopper.sees(".cart li a, .total", "Hafenbecher, Blau, Klein", "Summe 11,50\u00a0€");

  await switchTo(".countries", "Japan", "/jp/de/cart");
  await shopper.press("Zur Kasse");
  await shopper.press("Jetzt bezahlen");
  await shopper.sees("h1, .total", "Vielen Dank für Ihre Bestellung", "Summe 1.955\u00a0¥");
  // Untranslated products stay in the shop.
  await shopper.finds("/jp/de/categories/tables?sort=price", "h1, .card .name", "Tische", "Side table", "Desk");
  await switchTo(".languages", "English", "/jp/categories/tables?sort=price");
  // This is how the page writes 3,400 yen, so it must not be read as 3.4.
  await shopper.finds("/jp/de/categories/tables?price_max=3.400", ".toolbar p", "2 Produkte");
}

async function crawlLanguages() {
  const crawler = await Shopper.arrive({ javaScriptEnabled: false });
  const read = async (url) => (await (await fetch(shopUrl + url)).text()).replaceAll(shopUrl, "");
  const links = (selector) =>
    crawler.page.locator(selector).evaluateAll((all) => all.map((link) => [link.hreflang || link.lang || link.rel, link.href]));
  await admin.putLocale("de-CH", { status: "public" });
  await crawler.finds("/jp/de-ch/products/harbor-mug", "[lang=de-CH] h1", "Hafenbecher");
  for (const page of ["", "/products/harbor-mug", "/categories/tables?sort=price"]) {
    const [en, de, swiss] = ["/jp", "/jp/de", "/jp/de-ch"].map((prefix) => shopUrl + prefix + page);
    const languages = { en, de, "de-CH": swiss };
    await crawler.page.goto(de);
    const head = await links("head [rel=canonical], head [hreflang]");
    assert.deepEqual(Object.fromEntries(head), { canonical: de, "x-default": en, ...languages });
    assert.deepEqual(Object.fromEntries(await links(".languages a")), languages);
  }
  assert.equal((await fetch(`${shopUrl}/jp/de/categories/kitchen`)).url, `${shopUrl}/jp/de/categories/cooking`);

  const robots = await read("/robots.txt");
  assert.match(robots, /^Disallow: \/jp\/de\/cart$/m);
  assert.deepEqual(robots.match(/(?<=Sitemap: ).*/g), ["/sitemap.xml", "/intl/de/sitemap.xml", "/intl/de-ch/sitemap.xml"]);
  assert.match(await read("/intl/de/sitemap.xml"), /<loc>\/intl\/de\/products\/harbor-mug</);
  assert.match(await read("/sitemap.xml"), /<loc>\/products\/harbor-mug</);

  await admin.putLocale("de-CH", { status: "draft" }, { ifMatch: "*" });
  await eventually(async () => assert.equal((await fetch(`${shopUrl}/jp/de-ch/products/harbor-mug`)).status, 404));
}

async function translateOwnTexts() {
  const shopper = await Shopper.arrive();
  for (const tag of ["fr-CH", "ja"]) await admin.putLocale(tag, { status: "public" });
  await admin.modifyProduct("side-table", () => ({ attributes: { foldable: true } }));
  await admin.adjustStock("SIDE", { delta: 1 });
  await shopper.finds("/intl/fr-ch/search?q=side", "h1, .toolbar p", "Résultats pour «\u00a0side\u00a0»", "1 produit");
  assert.equal(await shopper.page.title(), "Recherche · Corner Shop");
  await shopper.finds("/intl/fr-ch/products/side-table", ".offer button:enabled, dl div:first-child dd", "Ajouter au panier", "oui");
  await shopper.press("Ajouter au panier");
  await shopper.sees("h1", "Votre panier");
  await admin.adjustStock("SIDE", { delta: -1 });
  await shopper.press("Commander");
  await shopper.sees("form [role=alert]", "Désolés, notre stock ne suffit pas pour\u00a0: Side table.");
  await shopper.audit();
  await shopper.page.goto("/intl/fr-ch/products/unknown");
  await shopper.sees("h1", "Cette page est introuvable");
  // The shop has no Japanese texts, and Japanese has no singular.
  await shopper.finds("/intl/ja/search?q=side", "[lang=ja] :is(h1, .toolbar p)", "Results for “side”", "1 product");
}

async function showEveryCategory() {
  const shopper = await Shopper.arrive();
  const names = Array.from({ length: 14 }, (_, index) => `Department ${index + 10}`);
  names[0] += " for everything that belongs in a large garden or on a small balcony";
  for (const [index, name] of names.entries()) {
    await admin.createProduct({ sku: `ITEM-${index}`, name, categories: [name], status: "active", regular_price: 100, currency: "EUR" });
  }
  await eventsDelivered();
  await eventually(async () => {
    await shopper.page.goto("/jp/de/search");
    assert.equal(await shopper.page.locator("header nav [href*=department]").count(), names.length);
  });
  await shopper.page.locator("header nav summary").click();
  assert.equal(await shopper.page.locator("header .switch").count(), 2);
  // A control is cut off if something else is at one of its ends.
  const findCutOff = (controls) =>
    controls.flatMap((control) => {
      const { left, right, top, height } = control.getBoundingClientRect();
      const isWhole = [left + 2, right - 2].every((x) => control.contains(document.elementFromPoint(x, top + height / 2)));
      return isWhole ? [] : [control.outerHTML];
    });
  for (const width of [320, 600, 801, 1024, 1360, 1920]) {
    await shopper.page.setViewportSize({ width, height: 1200 });
    const controls = shopper.page.locator("header :is(nav a, summary, input, .logo, .cart-link)");
    assert.deepEqual(await controls.evaluateAll(findCutOff), [], `${width} px`);
  }
  await shopper.audit();
}

// Connecting again revokes the running shop's API key. From then on, a page loads only for as long as its data is cached.
async function connectAgain() {
  const status = async () => (await fetch(`${shopUrl}/products/harbor-mug`)).status;
  await eventsDelivered();
  assert.equal(await status(), 200);
  const { connect } = await import(`${COPY}/scripts/connect.js`);
  const { accessWithKey } = await import(`${COPY}/scripts/access.js`);
  await connect({ apiUrl, access: accessWithKey(adminKey), shopUrl, file: `${COPY}/.env.local` });
  const renewed = readSettings();
  const useKey = async (key) => (await fetch(`${apiUrl}/v1/stock`, { headers: { authorization: `Bearer ${key}` } })).status;
  await eventually(async () => assert.deepEqual([await useKey(settings.SHOP_API_KEY), await useKey(renewed.SHOP_API_KEY)], [401, 200]));

  assert.match(await (await fetch(paidOrderUrl)).text(), /confirming your order/);

  // An order's event leaves the catalog in the cache.
  const shipped = { type: "order.fulfilled", data: { key: crypto.randomUUID() } };
  assert.deepEqual([await sendWebhook("stanchion", settings.SHOP_WEBHOOK_SECRET, shipped), await status()], [204, 200]);
  const gap = { type: "feed.gap", data: {} };
  assert.deepEqual([await sendWebhook("stanchion", renewed.SHOP_WEBHOOK_SECRET, gap), await status()], [401, 200]);
  assert.equal(await sendWebhook("stanchion", settings.SHOP_WEBHOOK_SECRET, gap), 204);
  await eventually(async () => assert.equal(await status(), 500));
  const shopper = await Shopper.arrive();
  await shopper.page.goto("/products/harbor-mug");
  await shopper.sees("h1", "Something went wrong");
}

// Moves the shop to a real demo. It keeps its build, because a second one would take minutes.
async function surviveRestartOfDemo(shopper) {
  const cwd = path.resolve("demo");
  const demoUrl = `http://127.0.0.1:${DEMO_PORT}`;
  async function startDemo() {
    const KEY = /admin key +(\S+) /;
    const args = ["serve", "--demo", "--listen", `127.0.0.1:${DEMO_PORT}`];
    const { output, stop } = await start(STANCHION_BINARY, args, KEY, { cwd, env: { STANCHION_SERVER__SHUTDOWN_DELAY_MS: "0" } });
    const { Stanchion } = installed("stanchion-client");
    return { stop, admin: new Stanchion(demoUrl, { apiKey: output.match(KEY)[1] }) };
  }
  await shop.stop("SIGKILL");
  fs.mkdirSync(cwd);
  const first = await startDemo();
  const { connect } = await import(`${COPY}/scripts/connect.js`);
  const { accessWithCommandLine } = await import(`${COPY}/scripts/access.js`);
  const access = accessWithCommandLine(demoUrl, cwd);
  const { resumeWebhook } = await connect({ apiUrl: demoUrl, access, shopUrl, file: `${COPY}/.env.local` });
  const next = ["node_modules/next/dist/bin/next", "start", "--hostname", "127.0.0.1", "--port", PORT];
  shop = await start("node", next, /Ready/, { cwd: COPY, env: { STANCHION_URL: demoUrl } });
  await resumeWebhook();
  const lamp = { sku: "LAMP", name: "Restart lamp", status: "active", regular_price: 4900, currency: "EUR", categories: ["Lighting"] };
  const { slug } = await first.admin.createProduct(lamp);
  await shopper.finds(`/products/${slug}`, ".availability", "Sold out");

  await first.stop("SIGINT");
  const second = await startDemo();
  const shopKeys = validKeys(cwd).filter(([name]) => name.startsWith("example-storefront"));
  assert.deepEqual(shopKeys, [["example-storefront", SHOP_SCOPES]]);
  await assert.rejects(first.admin.getCurrentKey(), { status: 401 });
  // The page is cached, so it needs the webhook, and the checkout needs the shop's API key.
  await second.admin.adjustStock(lamp.sku, { delta: 1 });
  const buyer = await Shopper.arrive();
  await buyer.add(slug);
  await buyer.press("Check out");
  await buyer.press("Pay now");
  await buyer.sees("h1", "Thank you for your order");
}

async function main() {
  setTimeout(() => assert.fail("the test has run out of time"), TOTAL_MS);
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  copyShop();
  refuseWrongSetups();
  const keysBefore = validKeys();
  relay = await startRelay();
  shop = await start("node", [SCRIPT], /The shop is open/, { env: { STANCHION_URL: relay.url } });
  assert.deepEqual(validKeys(), [["example-storefront", SHOP_SCOPES], ...keysBefore]);
  const client = installed("stanchion-client");
  admin = new client.Stanchion(apiUrl, { apiKey: adminKey });
  etagOf = client.etagOf;
  settings = readSettings();
  for (const file of fs.readdirSync(`${COPY}/.next/static`, { recursive: true })) {
    if (file.endsWith(".js")) assert.doesNotMatch(fs.readFileSync(`${COPY}/.next/static/${file}`, "utf8"), /stn_|whsec_/);
  }

  browser = await chromium.launch({ executablePath: execSync("command -v chromium", { encoding: "utf8" }).trim() });
  const shopper = await Shopper.arrive();
  const steps = [
    importIntoEmptyShop,
    browse,
    changePrice,
    overtakeSlowResponses,
    renameAndArchive,
    followOldLinks,
    competeForLastUnit,
    submitTwiceWithoutJavaScript,
    reportPaymentsLate,
    shipAndRefund,
    refundEachUnitOnce,
    showRestockDate,
    filterByRanges,
    followScheduledSale,
    shopAbroad,
    shopInGerman,
    crawlLanguages,
    translateOwnTexts,
    showEveryCategory,
    connectAgain,
    surviveRestartOfDemo,
  ];
  for (const step of steps) {
    console.log(`${Math.round(process.uptime())} s: ${step.name}`);
    await step(shopper);
    assert.deepEqual(pageErrors, []);
  }
  await browser.close();
  process.exit(0);
}

main();
