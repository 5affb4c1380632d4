// Journeys about keys, and about a server that goes away.
const assert = require("node:assert/strict");

const screens = (user) =>
  user.page.getByLabel("Screens").getByRole("link").allTextContents();

exports.keys = async (user) => {
  const { page } = user;
  await user.api("POST", "/v1/products", {
    sku: "MUG-1",
    name: "Enamel mug",
    categories: ["kitchen"],
    status: "active",
    regular_price: 1290,
    currency: "EUR",
  });
  await user.until("/v1/search", ({ total }) => total === 1);
  await page.goto(user.base);
  await user.sees("Enamel mug");
  assert.deepEqual(await screens(user), ["Catalog", "API reference"]);
  await user.assertSmallDownload();
  await user.audit();
  await user.open("jobs");
  await user.press("Sign in", page.locator("#view"));
  await user.dialog.getByText("Setting up a new shop?").click();
  await user.sees("stanchion people invite", user.dialog);
  await user.press("Use an API key");
  await user.fill({ "API key": "stn_wrong" });
  await user.press("Sign in", user.dialog);
  await user.dialog.locator(".notice.bad").waitFor();

  const reader = await user.api("POST", "/v1/keys", {
    name: "reader",
    scopes: ["catalog:read", "jobs:read"],
  });
  await user.api("POST", "/v1/jobs", { kind: "welcome", queue: "mail" });
  await user.confirm("Sign in", { "API key": reader.key });
  await user.row("mail").waitFor();
  assert.deepEqual(await screens(user), ["Catalog", "Jobs", "API reference"]);
  assert.deepEqual(
    await page.locator("#view :is(a, button)").allTextContents(),
    ["Queues"],
  );
  await user.open("settings");
  await user.sees("Your key cannot open this");
  await user.open("catalog");
  await user.sees("Enamel mug");
  assert.equal(await user.link("New product").count(), 0);

  await user.open("jobs");
  await user.row("mail").waitFor();
  await user.api("DELETE", `/v1/keys/${reader.id}`);
  await user.sees("Sign in to continue");
  assert.doesNotMatch(
    await page.evaluate(() => JSON.stringify([sessionStorage, localStorage])),
    /stn_/,
  );

  await page.goto("about:blank");
  await user.signIn();
  assert.equal(page.url(), `${user.base}/#/overview`);
  await page.goBack();
  assert.equal(page.url(), "about:blank");

  // An operator's bookmark of the overview leads to the charts that it used to have.
  const operator = await user.api("POST", "/v1/keys", {
    name: "operator",
    scopes: ["ops"],
  });
  await user.signIn(operator.key);
  await user.open("overview");
  await page.waitForURL("**/#/health");
  assert.deepEqual(
    await page
      .getByRole("group", { name: "System" })
      .getByRole("link")
      .allTextContents(),
    ["Health", "Incidents", "Webhooks"],
  );
};

exports.outage = async (user) => {
  await user.api("POST", "/v1/jobs", { kind: "welcome", queue: "mail" });
  await user.signIn();
  await user.link("Jobs").click();
  await user.row("mail").waitFor();
  process.kill(Number(process.env.PID), "SIGKILL");
  await user.sees(
    "The server cannot be reached",
    user.page.locator("#offline"),
  );
  assert.ok(await user.row("mail").isVisible());
  await user.link("Rate limits").click();
  await user.button("Try again").waitFor();
  await user.audit();
  // The test waits for this line.
  console.log("start the server");
  await user.page.locator("#offline .notice").waitFor({ state: "detached" });
  await user.link("Jobs").click();
  await user.row("mail").waitFor();
};

exports.settings = async (user) => {
  const { page } = user;
  await user.signIn();
  await user.link("Settings").click();
  await user.link("API keys").click();
  await user.press("Create key");
  await page.getByLabel("stock:read").check();
  await user.audit();
  await user.confirm("Create key", {
    Name: "warehouse",
    Queues: "picking, labels",
  });
  const headers = {
    authorization: `Bearer ${await page.locator(".secret").textContent()}`,
  };
  const status = async () =>
    (await fetch(`${user.base}/v1/stock`, { headers })).status;
  assert.equal(await status(), 200);
  await page.keyboard.press("Escape");
  await user.sees("Queues: labels, picking", user.row("warehouse"));
  await user.press("Revoke", user.row("warehouse"));
  await user.confirm("Revoke");
  await user.sees("Revoked", user.row("warehouse"));
  assert.equal(await status(), 401);
  await user.audit();

  await user.press("Create key");
  await user.dialog.locator("[name=ops]").check();
  await user.confirm("Create key", { Name: "leaked" });
  const created = await fetch(`${user.base}/v1/keys`, {
    method: "POST",
    headers: {
      authorization: `Bearer ${await page.locator(".secret").textContent()}`,
      "content-type": "application/json",
    },
    body: JSON.stringify({ name: "backdoor", scopes: ["ops"] }),
  });
  assert.equal(created.status, 201);
  await page.keyboard.press("Escape");
  await user.press("Revoke", user.row("leaked"));
  await user.press("Revoke", user.dialog);
  await user.sees("It has created: backdoor", user.dialog);
  await user.audit();
  await page.getByLabel("Keys that it has created").selectOption("revoke");
  await user.confirm("Revoke");
  await user.sees("Revoked", user.row("backdoor"));

  await user.link("Switches").click();
  await page.getByRole("switch", { name: "imports" }).press("Space");
  await user.confirm("Turn off");
  await page.getByRole("switch", { name: "imports", checked: false }).waitFor();
  await user.audit();

  await user.link("Mitigations").click();
  await user.press("Start mitigation");
  await user.dialog.getByLabel("Effect").selectOption("search");
  await user.confirm("Start", { Name: "no-search", Reason: "Slow database" });
  await user.until("/v1/switches", ({ items }) =>
    items.some(({ name, enabled }) => name === "search" && !enabled),
  );
  await user.press("End");
  await user.confirm("End mitigation");
  await user.sees("No mitigation is in effect");
  await user.audit();
  await user.press("Start mitigation");
  await user.confirm("Start", {
    Name: "few-lists",
    Requests: "class:lists",
    "Requests per second on each server": 250,
    Reason: "Crawler",
  });
  await user.sees(/250/, user.row("few-lists"));
};
