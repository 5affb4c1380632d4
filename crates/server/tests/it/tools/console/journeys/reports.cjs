// The journey of a merchant who learns what sells, and reorders it.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { HOSTILE } = require("../user.cjs");

/** Sells 20 of 50 tees in size M, of which 3 come back as damaged. The mugs have no cost, and only one of them sells. */
async function fillShop(user) {
  await user.api("POST", "/v1/products", {
    status: "active",
    currency: "EUR",
    sku: "MUG",
    name: HOSTILE,
    regular_price: 900,
    stock: { on_hand: 41 },
  });
  await user.api("POST", "/v1/products", {
    name: "Linen tee",
    status: "active",
    options: [{ name: "Size", values: ["S", "M"] }],
    variants: ["S", "M"].map((Size) => ({
      sku: `TEE-${Size}`,
      options: { Size },
      regular_price: 2000,
      cost: 500,
      stock: { on_hand: 50 },
    })),
  });
  await user.order("MUG", 1, "1001");
  const { id } = await user.order("TEE-M", 20, "1002");
  await user.api("POST", `/v1/reservations/${id}/fulfill`, {});
  await user.api("PUT", "/v1/locations/damaged", {
    name: "Damaged",
    priority: 1,
    sellable: false,
  });
  await user.api("POST", `/v1/reservations/${id}/returns`, {
    lines: [{ sku: "TEE-M", quantity: 3 }],
    location: "damaged",
  });
  await user.until(
    "/v1/reports/sales",
    ({ sold, returned }) => sold === 21 && returned === 3,
  );
}

const chart = (user, title) => user.page.locator(".chart", { hasText: title });

/** A variant that is younger than a day counts as on sale for one, so the tee sells 20 a day. */
async function reorderTees(user) {
  const { page } = user;
  await user.link("Reorder list").click();
  await user.sees(/^570$/, user.row("TEE-M"));
  await user.sees("3 more not sellable", user.row("TEE-M"));
  assert.equal(await page.locator("tbody tr").count(), 1);
  await user.audit();
  await page.getByLabel("Days").selectOption("Enough for 7 days");
  await user.sees(/^110$/, user.row("TEE-M"));

  const [download] = await Promise.all([
    page.waitForEvent("download"),
    user.press("Download CSV"),
  ]);
  assert.match(download.suggestedFilename(), /^reorder-.*\.csv$/);
  const file = fs.readFileSync(await download.path(), "utf8");
  assert.match(file, /^TEE-M,Linen tee,M,110,/m);

  await user.link("Receive TEE-M").click();
  await page.locator(".stock-lines input:focus").waitFor();
  await user.types("110\n");
  await user.press("Receive");
  await user.sees("Received 110 units of 1 variant");
  assert.equal(page.url(), `${user.base}/#/inventory/delivery`);
  await page.goBack();
  await user.sees("Nothing to reorder");
  assert.equal(await page.getByLabel("Days").inputValue(), "7");
}

async function readReports(user) {
  const { page } = user;
  await user.link("Stock value").click();
  await user.sees("€950.00", page.locator(".stat"));
  await user.sees("The value leaves out 41 units of 1 variant");
  await user.audit();
  await page.getByLabel("Only without a cost").check();
  await user.row("TEE-S").waitFor({ state: "detached" });
  await user.row(HOSTILE).waitFor();
  await user.link("Not sold").click();
  await user.sees("Nothing has gone unsold for that long");

  await user.link("Best sellers").click();
  await user.sees("Linen tee", page.locator("tbody tr").first());
  await user.link("Linen tee").click();
  await user.sees("20 units", chart(user, "Sold"));
  await user.link("See report").click();
  await user.sees("Sales of Linen tee");
  await user.sees("20 units", chart(user, "Sold"));
  await user.sees("3 units", chart(user, "Returned"));
  await user.audit();
}

async function setTimeZone(user) {
  await user.link("Settings").click();
  await user.press("Change time zone");
  await user.confirm("Save");
  await user.sees(
    "Pacific/Auckland",
    user.page.getByRole("group", { name: "Time zone" }),
  );
  await user.link("Reports").click();
  await user.sees("Days begin at midnight in Pacific/Auckland");
}

exports.reorder = async (user) => {
  const { page } = user;
  await fillShop(user);

  // Thirty units are not few, and the shop has no threshold, but they last only a day.
  await user.signIn();
  const card = page.locator(".card", { hasText: "1 variant to reorder" });
  await user.sees("Reorder 570 × M", card);
  await user.sees("1 day left", card);
  await user.sees("3 not sellable", card);
  await user.sees("21 units", chart(user, "Sold"));
  await user.audit();
  assert.doesNotMatch(
    await page.locator("main").innerText(),
    /Nothing is running low/,
  );
  await reorderTees(user);
  await readReports(user);
  await setTimeZone(user);

  const { key } = await user.api("POST", "/v1/keys", {
    name: "Sam",
    scopes: ["stock:read"],
  });
  await page.goto("about:blank");
  await user.signIn(key);
  await user.open("reports/stock-value");
  await user.sees("You do not have permission to see costs");
  assert.equal(await user.link("Stock value").count(), 0);
  await user.link("Reorder").click();
  await user.row("TEE-M").waitFor();
  assert.equal(await user.link("Receive TEE-M").count(), 0);
};
exports.reorder.options = { timezoneId: "Pacific/Auckland" };
