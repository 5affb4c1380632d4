// Journeys through webhooks, selections of jobs, limits of routes, and a mitigation that blocks the console.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const http = require("node:http");
const { HOSTILE } = require("../user.cjs");

const MUG = {
  sku: "MUG-1",
  name: "Mug",
  categories: ["kitchen"],
  regular_price: 1290,
  currency: "EUR",
};

/** Starts a receiver that records its requests, and responds with its `status`. */
async function startReceiver() {
  const receiver = { status: 401, requests: [] };
  const server = http.createServer(async (request, response) => {
    const event = JSON.parse(Buffer.concat(await request.toArray()));
    receiver.requests.push({ path: request.url, type: event.type });
    receiver.token = request.headers["x-token"];
    response
      .writeHead(event.type === receiver.rejectedType ? 400 : receiver.status)
      .end(receiver.status === 401 ? HOSTILE : "thanks");
  });
  server.on("connection", (socket) => socket.unref());
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return Object.assign(receiver, {
    url: `http://127.0.0.1:${server.address().port}/hooks`,
  });
}

exports.webhooks = async (user) => {
  const { page } = user;
  const receiver = await startReceiver();
  const secret = () => user.dialog.locator(".secret").textContent();
  let first;
  await user.signIn();
  await user.completes(
    "add a webhook and see why it fails",
    { clicks: 6, fields: 1 },
    async () => {
      await user.link("Webhooks").click();
      await user.press("Add webhook");
      await user.dialog.waitFor();
      await page.keyboard.type(receiver.url);
      await user.dialog.getByRole("checkbox", { name: "Products" }).check();
      await user.press("Add webhook", user.dialog);
      first = await secret();
      await user.press("Done");
      await user.press("Send test event");
      await user.sees("Check that it has the current signing secret");
      await user.sees(HOSTILE, user.row("Failed · 401"));
    },
  );
  assert.match(first, /^whsec_/);
  await user.audit();

  receiver.status = 410;
  const mug = await user.api("POST", "/v1/products", MUG);
  await user.sees("Stopped by the receiver");
  receiver.status = 200;
  await user.press("Resume");
  await user.sees("Product created", user.row("Delivered · 200"));

  await user.press("Edit");
  await user.dialog.getByLabel("Sold out").check();
  await user.api("PUT", "/v1/webhooks/webhook", { types: ["job.dead"] });
  await user.press("Save");
  await user.sees("Someone else has changed this webhook to send Jobs");
  await user.audit();
  await user.confirm("Save");
  await user.sees("Sold out");

  const sent = receiver.requests.length;
  await user.press("Replay");
  await user.confirm("Replay");
  await user.until(
    "/v1/webhooks/webhook",
    () => receiver.requests.length > sent,
  );
  assert.deepEqual(receiver.requests.at(-1), {
    path: "/hooks",
    type: "product.created",
  });
  await user.press("Rotate secret");
  await user.confirm("Rotate");
  assert.notEqual(await secret(), first);
  await user.press("Done");

  await user.api("PUT", "/v1/webhooks/webhook", {
    types: ["product.*"],
    headers: { "X-Token": "old-token" },
  });
  await user.sees("x-token");
  await user.sees("Last changed by");
  await user.press("Edit");
  await user.fill({ "New URL": `${receiver.url}/new` });
  await user.press("Save");
  await user.sees("Enter every header again");
  await user.fill({ "x-token": "new-token" });
  await user.confirm("Save");

  receiver.rejectedType = "product.created";
  await user.api("POST", "/v1/products", { ...MUG, sku: "MUG-2", name: "Cup" });
  await user.api("DELETE", `/v1/products/${mug.id}`);
  await user.sees("They are retried for a week");
  assert.equal(receiver.token, "new-token");
  await user.audit();

  await user.open("webhooks");
  await user.press("Add webhook");
  await user.fill({ URL: "https://pager.example/" });
  await user.dialog.getByLabel("Low stock").check();
  await user.press("Add webhook", user.dialog);
  await user.sees("is the name of another webhook");
  await user.answers("accept", () => user.press("Cancel"));
  await user.audit();
  await user.link("pager").click();
  await user.sees("In the configuration");
  assert.equal(await user.button("Edit").count(), 0);
  await user.api("PUT", "/v1/webhooks/webhook", { types: ["*"] });
  await user.open("webhooks/webhook");
  await user.sees(
    "All events except orders, quantities, and job notifications",
  );
  await user.press("Edit");
  await user.dialog.getByLabel("Quantity changed").check();
  await user.confirm("Save");
  await user.sees("All events except orders and job notifications");
  await user.press("Delete");
  await user.confirm("Delete");
  await user.link("pager").waitFor();
  assert.equal(await user.link("webhook").count(), 0);
};

exports.cleanup = async (user) => {
  const { page } = user;
  const jobs = (kind, length) =>
    Array.from({ length }, () => ({ kind, queue: "mail" }));
  await user.api("POST", "/v1/jobs/bulk", {
    jobs: [...jobs("newsletter", 200), ...jobs("receipt", 3)],
  });
  for (let dead = 0; dead < 203;) {
    const claimed = await user.api("POST", "/v1/queues/mail/claim", {
      worker: "test",
      max: 25,
      lease_seconds: 600,
      wait_seconds: 1,
    });
    const fail = ({ id, attempt, lease }) =>
      user.api("POST", `/v1/jobs/${id}/fail`, {
        attempt,
        lease,
        reason: "permanent",
        message: HOSTILE,
      });
    dead += (await Promise.all(claimed.jobs.map(fail))).length;
  }
  await user.api("POST", "/v1/jobs", { kind: "report", queue: "reports" });
  const { key } = await user.api("POST", "/v1/keys", {
    name: "mail team",
    scopes: ["jobs:admin"],
    queues: ["mail"],
  });
  await user.signIn(key);
  await user.completes(
    "clear 200 bad jobs",
    { clicks: 7, fields: 1 },
    async () => {
      await user.link("Jobs").click();
      await user.link("Dead letters").click();
      await user.row("receipt").first().waitFor();
      await page.getByLabel("Kind", { exact: true }).click();
      await page.keyboard.type("newsletter\n");
      await user.row("receipt").first().waitFor({ state: "detached" });
      await page.getByLabel("Select this page").check();
      await user.press("Select all that match");
      await user.press("Discard selected");
      await user.confirm("Discard 200 jobs");
      await user.sees("No dead letters");
    },
  );
  const left = (await user.api("GET", "/v1/jobs?state=dead")).items;
  assert.deepEqual(
    left.map(({ kind }) => kind),
    ["receipt", "receipt", "receipt"],
  );

  await user.sees("Your key sees only: mail");
  await user.open("jobs/all?kind=receipt");
  const box = ({ id }) => page.getByLabel(`Select receipt ${id.slice(-8)}`);
  for (const job of left.slice(0, 2)) await box(job).check();
  await user.audit();
  await user.press("Retry selected");
  await user.button("Retry 2 jobs").waitFor();
  await user.api("POST", `/v1/jobs/${left[0].id}/discard`);
  await user.confirm("Retry 2 jobs");
  await user.sees(`Job ${left[0].id.slice(-8)}: its state has changed`);
  await user.until(
    `/v1/jobs/${left[1].id}`,
    ({ state }) => state === "waiting",
  );
  assert.equal((await user.api("GET", `/v1/jobs/${left[2].id}`)).state, "dead");
};

exports.protect = async (user) => {
  const { page } = user;
  const status = async () => (await fetch(`${user.base}/v1/categories`)).status;
  await user.signIn();
  await user.completes(
    "protect a route with a limit",
    { clicks: 5, fields: 4 },
    async () => {
      await user.link("Rate limits").click();
      await user.press("Protect a route");
      await user.dialog.waitFor();
      await page.keyboard.type("list categ");
      await user.dialog.getByLabel("List categories").check();
      await user.dialog.getByLabel("Requests", { exact: true }).click();
      await page.keyboard.press("ControlOrMeta+a");
      await page.keyboard.type("1");
      for (const text of ["day", "2"]) {
        await page.keyboard.press("Tab");
        await page.keyboard.type(text);
      }
      await user.confirm("Save");
      await user.sees("1 per day", user.row("GET /v1/categories"));
    },
  );
  assert.deepEqual(
    [await status(), await status(), await status()],
    [200, 200, 429],
  );
  await user.audit();

  // A limit on everything also stops the console, which says so and can still remove it.
  await user.press("Edit", user.row("categories"));
  await user.dialog.getByLabel("Create a reservation").check();
  await user.sees("POST /v1/reservations needs an API key");
  await user.audit();
  await user.dialog.getByLabel("Applies to").selectOption("all");
  await user.dialog.getByLabel("All routes").check();
  await user.confirm("Save");
  await user.link("Jobs").click();
  await user.sees("The rate limit “categories” has rejected this request");
  await page.reload();
  await user.link("Open Rate limits").click();
  await user.press("Delete");
  await user.confirm("Delete");
  assert.equal(await status(), 200);
};

exports.lockout = async (user) => {
  const start = (name, effect) =>
    user.api("PUT", `/v1/mitigations/${name}`, {
      ...effect,
      ttl_seconds: 900,
      reason: HOSTILE,
    });
  const { id } = await user.api("GET", "/v1/keys/current");
  await start("stop", { scope: `key:${id}`, requests_per_second: 0 });
  await start("freeze", { switch: "read-only", enabled: true });
  await user.signIn();
  await user.link("Jobs").click();
  await user.sees(
    "The temporary mitigation “stop” limits requests like this one",
  );
  await user.link("Open Settings › Mitigations").click();
  await user.sees(
    "All requests with your key are rejected. This includes the console.",
  );
  await user.sees("Catalog and stock changes are rejected", user.row("freeze"));
  await user.audit();
  await user.press("End", user.row("your key"));
  await user.confirm("End mitigation");
  await user.link("Jobs").click();
  await user.sees("No recent jobs");
};
