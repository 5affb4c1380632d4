// Uses `examples/storefront` like a shopper. Arguments: the origins of the API and of the shop, and the path of `orders.js`.
const assert = require("node:assert/strict");
const { execFileSync, execSync } = require("node:child_process");
const { setTimeout: sleep } = require("node:timers/promises");
const { chromium } = require("playwright-core");

const [api, shop, ordersScript] = process.argv.slice(2);
const DEADLINE_MS = 60_000;
const HOSTILE = `<img src=x onerror="window.injected=1"><script>window.injected=1</script>`;

async function send(method, route, body) {
  const headers = { authorization: `Bearer ${process.env.STANCHION_KEY}`, "content-type": "application/json" };
  const response = await fetch(api + route, { method, headers, body: JSON.stringify(body) });
  assert.ok(response.ok, await response.text());
}

const post = (route, body) => send("POST", route, body);

async function read(route) {
  return (await fetch(api + route, { headers: { authorization: `Bearer ${process.env.STANCHION_KEY}` } })).json();
}

// Waits until an item of a search meets a condition, which also gets the search's category.
async function searchable(query, condition) {
  for (const end = Date.now() + DEADLINE_MS; Date.now() < end; await sleep(50)) {
    const { items = [], category } = await (await fetch(`${api}/v1/search?${query}`)).json();
    if (items.some((item) => condition(item, category))) return;
  }
  assert.fail(`no such item in ${query}`);
}

// A tab that records its API requests and its errors.
class Shopper {
  requests = [];
  errors = [];

  constructor(page) {
    this.page = page;
    page.setDefaultTimeout(DEADLINE_MS);
    page.on("pageerror", (error) => this.errors.push(error));
    page.on("request", (request) => {
      if (request.resourceType() !== "image" && !request.url().startsWith(`${shop}/`)) this.requests.push(request);
    });
  }

  // Runs an action that opens a page, checks that the page needed one request, and returns the body of the response. A product page
  // also asks for recommendations, but does not wait for them.
  async open(action, status = 200, showsError = status !== 200) {
    await Promise.all([this.page.waitForEvent("load"), action()]);
    await this.page.waitForSelector("main:not([aria-busy])");
    // This fails for an image that cannot be loaded.
    await this.page.evaluate(() => Promise.all([...document.querySelectorAll("img[src]")].map((image) => image.decode())));
    const all = this.requests.splice(0);
    const requests = all.filter((it) => !new URL(it.url()).pathname.endsWith("/related"));
    assert.equal(all.length - requests.length, new URL(this.page.url()).searchParams.has("product") ? 1 : 0);
    assert.equal(requests.length, 1, `${this.page.url()}: ${requests.map((it) => it.url())}`);
    for (const request of all) assert.equal((await request.allHeaders()).authorization, undefined);
    const response = await requests[0].response();
    assert.equal(response?.status(), status, await this.text("main"));
    assert.equal(await this.page.getByRole("alert").count(), showsError ? 1 : 0, await this.text("main"));
    assert.deepEqual(this.errors, []);
    return response.json();
  }

  visit = (query, status, showsError) => this.open(() => this.page.goto(`${shop}/?${query}`), status, showsError);
  follow = (selector) => this.open(() => this.page.locator(selector).first().click());
  text = (selector) => this.page.locator(selector).first().textContent();
  names = () => this.page.locator(".card h2").allTextContents();
}

async function browse(shopper) {
  const { page } = shopper;
  await searchable("sort=newest", (item) => item.images.length > 0);
  const home = await shopper.visit("utm_source=newsletter");
  const { featured } = await read("/v1/categories/sale");
  assert.deepEqual(home.items.slice(0, 8).map((item) => item.id), featured);
  assert.deepEqual(await shopper.names(), home.items.map((item) => item.name));
  const all = await shopper.follow("text=All products");
  assert.equal((await shopper.names()).length, 24);
  const images = await page.evaluate(() => [...document.images].map((image) => image.naturalWidth > 0 && image.currentSrc));
  assert.ok(images.length > 0 && images.every((url) => url.startsWith(`${api}/media/`)), String(images));

  const second = await shopper.follow(".pages >> text=Next");
  assert.equal(await shopper.text(".pages [aria-current]"), "2");
  assert.ok(second.items.every((item) => !all.items.some(({ id }) => id === item.id)));

  for (const facet of ["category", "color"]) {
    const choice = `[name=${facet} i] .choice`;
    const count = Number(await shopper.text(`${choice} small`));
    assert.equal((await shopper.follow(choice)).total, count);
    assert.equal(await shopper.text(`${choice}[aria-current] small`), String(count));
  }
  const lowest = page.getByLabel("Lowest price");
  await lowest.pressSequentially("2,050");
  assert.equal(await lowest.evaluate((input) => input.validity.valid), false);
  await lowest.clear();
  await lowest.pressSequentially("20,5");
  await shopper.follow("button:text-is('Go')");
  assert.equal(new URL(page.url()).searchParams.get("price_min"), "2050");
  await shopper.follow("text=In stock only");
  const cheapest = await shopper.open(() => page.getByLabel("Sort by").selectOption("price"));
  assert.ok(cheapest.items[0].variant.price.amount >= 2050);

  await shopper.visit(`product=${all.items[0].id}`);
  assert.equal(await shopper.text("h1"), all.items[0].name);
  await shopper.visit("product=unknown", 404);
  await shopper.visit("category=unknown", 200, true);
  assert.match(await shopper.text("[role=alert]"), /“unknown” was not found/);

  // The demo sells in euros. `Intl` knows no decimals for rupees, but the API does.
  const [yen, rupees, withPaisa] = await page.evaluate(async () => {
    const { money } = await import("./money.js");
    return [money("1999", "JPY"), money("5000.00", "PKR"), money("5000.50", "PKR")];
  });
  assert.equal(yen, "¥1,999");
  assert.match(rupees, /^PKR\s5,000(\.00)?$/);
  assert.match(withPaisa, /^PKR\s5,000\.50$/);
}

async function search(shopper) {
  await shopper.page.getByRole("searchbox").fill("rain jaket");
  await shopper.follow("header button");
  assert.equal(await shopper.text(".corrections a"), "rain jacket");
  assert.match((await shopper.names())[0], /rain jacket/);
  const product = await shopper.follow(".card");
  assert.equal(await shopper.page.locator(".options button").count(), product.options.flatMap((it) => it.values).length);
  assert.equal(await shopper.text(".availability"), "In stock");
}

// A product with markup in its data, a variant on sale, and one that is sold out.
async function pickVariant(shopper) {
  const { page } = shopper;
  await post("/v1/products", {
    slug: "ふろしき", name: `Furoshiki ${HOSTILE}`, status: "active", categories: ["bags"],
    description_html: `<p><b>Cloth</b></p>${HOSTILE.replace("src=x", "")}`,
    variants: [
      { sku: "ODD-0", options: { Size: "S" }, regular_price: 2000, sale: { price: 1999 } },
      { sku: "ODD-1", options: { Size: HOSTILE }, regular_price: 2000, description: HOSTILE },
    ],
  });
  await post("/v1/stock/ODD-0/adjustments", { delta: 100 });
  await searchable("q=furoshiki", (item) => item.price_range.max === 2000);
  await shopper.visit("q=furoshiki");
  assert.deepEqual(await shopper.names(), [`Furoshiki ${HOSTILE}`]);
  assert.equal(await shopper.text(".price"), "From €19.99");
  await shopper.follow(".card");
  const shown = () => Promise.all([".price", ".availability", ".description"].map(shopper.text));
  await page.getByRole("button", { name: "S", exact: true }).click();
  assert.deepEqual(await shown(), ["€19.99€20.00", "In stock", "Cloth"]);
  assert.equal(await shopper.text(".price s"), "€20.00");
  assert.equal(await shopper.text(".description b"), "Cloth");
  await page.getByRole("button", { name: HOSTILE }).click();
  assert.deepEqual(await shown(), ["€20.00", "Sold out", "Cloth"]);
  assert.equal(await shopper.text(".description.plain"), HOSTILE);
  assert.equal(await page.evaluate(() => window.injected), undefined);
  assert.deepEqual([shopper.requests, shopper.errors], [[], []]);
}

// A category leaves the menu and gets another slug. Its old link still leads to its page.
async function followOldLink(shopper) {
  const { page } = shopper;
  const { facets } = await shopper.visit("");
  const { value: key, name, slug } = facets[0].values.find((value) => value.slug !== "sale");
  const menuLinks = (slug) => page.locator(`.menu a[href="?category=${slug}"]`).count();
  assert.equal(await menuLinks(slug), 1);
  const changes = { slug: "hidden-gems", in_menu: false, seo_title: "Hidden gems", seo_description: "Only for our readers." };
  await send("PATCH", `/v1/categories/${encodeURIComponent(key)}`, changes);
  await searchable(`category=${slug}`, (_item, category) => category?.slug === changes.slug);

  await shopper.visit("");
  assert.deepEqual([await menuLinks(slug), await menuLinks(changes.slug)], [0, 0]);
  await shopper.visit(`category=${slug}`);
  assert.equal(await shopper.text("h1"), name);
  assert.equal(await page.title(), "Hidden gems · Corner Shop");
  assert.equal(await page.locator("meta[name=description]").getAttribute("content"), changes.seo_description);
  assert.equal(await page.evaluate(() => location.search), "?category=hidden-gems");
}

async function lampStock() {
  const { on_hand, held, confirmed } = await read("/v1/stock/LAST-1");
  return { on_hand, held, confirmed };
}

// Two shoppers have the last unit in their carts, and check out at the same time.
async function compete(shoppers) {
  const lamp = { sku: "LAST-1", slug: "last-lamp", name: "Last lamp", categories: ["bags"], status: "active", regular_price: 4900 };
  await post("/v1/products", lamp);
  await post("/v1/stock/LAST-1/adjustments", { delta: 1 });
  for (const shopper of shoppers) {
    await shopper.visit("product=last-lamp");
    await shopper.page.waitForSelector(".related .card");
    assert.equal((await shopper.names()).length, 4);
    await shopper.page.getByRole("button", { name: "Add to cart" }).click();
    await shopper.follow("text=Cart (1)");
    assert.deepEqual(await Promise.all([".cart li a", ".sum"].map(shopper.text)), ["Last lamp", "Total: €49.00"]);
  }
  const carts = await Promise.all(shoppers.map(({ page }) => page.evaluate(() => localStorage.cart)));
  await Promise.all(shoppers.map(({ page }) => page.getByRole("button", { name: "Check out" }).click()));
  const messages = await Promise.all(shoppers.map((shopper) => shopper.text("[role=status]:not(:empty)")));
  assert.deepEqual([...messages].sort(), ["Sorry, we do not have enough of: Last lamp.", "Thank you for your order."]);

  // The winner sends the order again, as after a lost response.
  await post("/v1/stock/LAST-1/adjustments", { delta: 5 });
  const again = await fetch(`${shop}/checkout`, { method: "POST", body: carts[messages.findIndex((it) => it.startsWith("Thank"))] });
  assert.deepEqual([again.status, await lampStock()], [200, { on_hand: 6, held: 0, confirmed: 1 }]);
  assert.deepEqual(shoppers.flatMap((shopper) => [...shopper.requests, ...shopper.errors]), []);
}

// The winner's order ships and comes back, and a second order is canceled. Each command runs twice, as after a lost response.
async function handleOrders() {
  const order = { order: crypto.randomUUID(), lines: [{ sku: "LAST-1", quantity: 2 }] };
  assert.ok((await fetch(`${shop}/checkout`, { method: "POST", body: JSON.stringify(order) })).ok);
  const [first, second] = (await read("/v1/reservations?state=confirmed&sku=LAST-1")).items;
  const env = { ...process.env, STANCHION_URL: api };
  for (const [command, expected] of [
    [["ship", first.id, "parcel-1"], { on_hand: 5, held: 0, confirmed: 2 }],
    [["cancel", second.id], { on_hand: 5, held: 0, confirmed: 0 }],
    [["return", first.id, "return-1", "LAST-1", "1"], { on_hand: 6, held: 0, confirmed: 0 }],
  ]) {
    for (let run = 0; run < 2; run += 1) execFileSync(process.execPath, [ordersScript, ...command], { env });
    assert.deepEqual(await lampStock(), expected);
  }
}

async function main() {
  const browser = await chromium.launch({ executablePath: execSync("command -v chromium", { encoding: "utf8" }).trim() });
  try {
    // Without the content security policy, the test shows that the code alone prevents script injection.
    const shopper = new Shopper(await browser.newPage({ bypassCSP: true }));
    for (const step of [browse, search, pickVariant, followOldLink]) await step(shopper);
    // Each page has a browser context of its own, and so a cart of its own.
    await compete([shopper, new Shopper(await browser.newPage())]);
    await handleOrders();
  } finally {
    await browser.close();
  }
}

main();
