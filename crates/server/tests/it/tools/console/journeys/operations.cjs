// Journeys through the server's health, jobs, rate limits and incidents.
const assert = require("node:assert/strict");
const { HOSTILE } = require("../user.cjs");

exports.health = async (user) => {
  await user.until("/v1/jobs?queue=invoices", ({ items }) =>
    ["completed", "dead"].includes(items[0]?.state),
  );
  await user.signIn();
  await user.settle();
  assert.equal(await user.page.locator(".notice.warn").count(), 0);
  await user.assertSmallDownload();
  // The overview's only charts are those of the sales.
  await user.sees("Returned", user.page.locator(".sales-charts"));
  assert.equal(await user.page.getByRole("figure").count(), 2);
  await user.link("Health").click();
  await user.press("Start traffic");
  await user.sees("Traffic is running");
  await user.press("Start the tour");
  await user.button("Stop").waitFor();
  await user.page.reload();
  await user.reach(/A fault strikes|The cause is named/);
  await user.press("Run a drill");
  await user.page.getByLabel("Queue backlog").check();
  await user.confirm("Start drill");
  await user.sees("another one has replaced it");
  await user.press("Close");
  assert.equal((await user.api("GET", "/v1/drill")).fault, "queue-backlog");
  await user.press("Remove fault");
  await user.until("/v1/drill", ({ fault }) => fault === "no-fault");

  await user.sees(
    /^[1-9][\d.]+ req\/s$/,
    user.page.locator("figcaption", { hasText: "Requests" }).first(),
  );
  await user.sees(
    /^[1-9][\d.,]* MB$/,
    user.page.locator("figcaption", { hasText: "Memory" }),
  );
  assert.equal(await user.page.getByRole("figure").count(), 9);
  await user.sees(
    "Healthy",
    user.page.getByRole("listitem").filter({ hasText: "Database" }),
  );
  await user.audit();
  await user.press("Run a drill");
  await user.audit();
};

exports.tour = async (user) => {
  await user.signIn();
  await user.link("Health").click();
  await user.press("Start the tour");
  await user.reach("You mitigate");
  // On a busy machine the cause can be CPU load. The tests of the drills check the diagnosis.
  await user.sees(/with high confidence/, user.page.locator(".steps"));
  await user.audit();
  await user.link("Open the report").click();
  await user.sees("A slow request");
  await user.page.reload();
  await user.press("Apply the mitigation");
  await user.confirm("Apply");
  await user.reach("Recovery is verified");
  await user.link("Health").click();
  await user.reach("Recovery is verified");
  await user.page
    .getByText("The latency is normal")
    .waitFor({ timeout: 180_000 });
  await user.until("/v1/incidents", ({ items }) =>
    items.some(({ status }) => status === "recovered"),
  );
  assert.deepEqual((await user.api("GET", "/v1/mitigations")).items, []);
  assert.equal((await user.api("GET", "/v1/drill")).fault, "no-fault");
};

exports.jobs = async (user) => {
  const enqueue = (kind, more) =>
    user.api("POST", "/v1/jobs", {
      kind,
      queue: "mail",
      args: { to: HOSTILE },
      ...more,
    });
  for (const kind of ["welcome", "receipt", "invoice"]) await enqueue(kind);
  for (const { id, attempt, lease } of (
    await user.api("POST", "/v1/queues/mail/claim", { worker: "test", max: 3 })
  ).jobs) {
    await user.api("POST", `/v1/jobs/${id}/fail`, {
      attempt,
      lease,
      reason: "permanent",
      message: HOSTILE,
    });
  }
  await enqueue("reminder", { delay_seconds: 3600 });
  await user.signIn();
  await user.link("Jobs").click();
  await user.press("Pause", user.row("mail"));
  await user.confirm("Pause");
  await user.sees("Paused");
  await user.until("/v1/switches", ({ items }) =>
    items.some(({ name, enabled }) => name === "queue.mail" && !enabled),
  );
  await user.audit();
  await user.press("Resume");
  await user.button("Pause").waitFor();

  await user.link("3").click();
  await user.sees(HOSTILE, user.row("welcome"));
  await user.audit();
  await user.link("welcome").click();
  await user.sees(JSON.stringify(HOSTILE), user.page.locator("pre"));
  await user.sees(HOSTILE, user.row("Permanent"));
  await user.audit();
  await user.press("Retry");
  await user.sees("Waiting");
  await user.open("jobs/dead?queue=mail");
  await user.page.getByLabel("Select this page").check();
  await user.press("Retry selected");
  await user.confirm("Retry 2 jobs");
  await user.sees("No dead letters");

  await user.link("All jobs").click();
  await user.button("Cancel", user.row("reminder")).focus();
  await enqueue("digest", { delay_seconds: 3600 });
  await user.row("digest").waitFor();
  await user.page.keyboard.press("Enter");
  await user.sees("“reminder” job", user.dialog);
  await user.confirm("Cancel job");
  await user.page.getByLabel("State").selectOption("cancelled");
  await user.row("welcome").waitFor({ state: "detached" });
  await user.sees("Cancelled", user.row("reminder"));

  await user.link("Schedules").click();
  await user.press("New schedule");
  const values = {
    Name: "yearly",
    "Cron expression": "@yearly",
    "Time zone": "Mars",
    Kind: "report",
    Queue: "mail",
    Arguments: "[1]",
  };
  for (const [label, value] of Object.entries(values))
    await user.dialog.getByLabel(label, { exact: true }).fill(value);
  await user.press("Create", user.dialog);
  await user.sees("IANA time zone", user.dialog);
  await user.audit();
  await user.dialog.getByLabel("Time zone").fill("Asia/Tokyo");
  await user.confirm("Create");
  await user.sees("Asia/Tokyo", user.row("yearly"));
  await user.audit();
  await user.press("Delete", user.row("yearly"));
  await user.confirm("Delete");
  await user.sees("No schedules");

  await enqueue("report", { queue: "reports" });
  const [{ id, attempt, lease }] = (
    await user.api("POST", "/v1/queues/reports/claim", { worker: "test" })
  ).jobs;
  await user.api("POST", `/v1/jobs/${id}/complete`, {
    attempt,
    lease,
    result: { pages: 3 },
  });
  await user.link("All jobs").click();
  const search = async (text) => {
    await user.page.getByLabel("Job id").fill(text);
    await user.page.keyboard.press("Enter");
  };
  for (const text of [id.slice(-8), ` ${id.toUpperCase()} `]) {
    await search(crypto.randomUUID());
    await user.sees("Nothing matches these filters");
    await search(text);
    await user.row("reports").waitFor();
    assert.equal(await user.page.locator("tbody tr").count(), 1);
  }
  await user.link("report").click();
  await user.sees('"pages": 3');

  for (const kind of ["fax", "telex", "telegram"])
    await enqueue(kind, { queue: "legacy" });
  for (const { id, attempt, lease } of (
    await user.api("POST", "/v1/queues/legacy/claim", {
      worker: "test",
      max: 3,
    })
  ).jobs) {
    await user.api("POST", `/v1/jobs/${id}/fail`, {
      attempt,
      lease,
      reason: "permanent",
    });
  }
  await user.open("overview");
  await user.sees(/background jobs? failed for good/);
  await user.open("jobs/dead?queue=legacy");
  await user.press("Discard", user.row("fax"));
  await user.confirm("Discard");
  await user.row("fax").waitFor({ state: "detached" });
  await user.page.getByLabel("Select this page").check();
  await user.press("Discard selected");
  await user.confirm("Discard 2 jobs");
  await user.sees("No dead letters");
  await user.open("jobs");

  await user.link("Sources and webhooks").click();
  await user.press("Pause", user.row("pager"));
  await user.confirm("Pause");
  await user.until("/v1/webhooks", ({ items }) => items[0].paused);
  await user.audit();

  // More than one page of blocked jobs, behind one that has its slot.
  const copy = { kind: "copy", queue: "erp", concurrency: { key: HOSTILE } };
  const first = await enqueue("first", { ...copy, kind: "first" });
  await user.api("POST", "/v1/jobs/bulk", { jobs: Array(30).fill(copy) });
  await user.api("PUT", "/v1/queues/labels/rate", {
    rate: { tokens: 10, period_seconds: 60 },
    burst: 5,
  });
  await user.api("PUT", "/v1/switches/queue.postcards", { enabled: false });
  await user.link("Queues").click();
  await user.sees("10 per minute", user.row("labels"));
  await user.press("Resume", user.row("postcards"));
  await user.row("postcards").waitFor({ state: "detached" });
  await user.link("30").waitFor();
  await user.audit();
  await user.link("30").click();
  await user.page.getByLabel("Select this page").check();
  await user.sees("25 selected");
  assert.equal(await user.button("Select all that match").count(), 0);
  await user.audit();
  await user.press("Next");
  await user.page.locator("tbody tr").nth(6).waitFor({ state: "detached" });
  assert.equal(await user.row("Blocked by").count(), 5);
  assert.equal(await user.link("first").count(), 0);
  await user.link("copy").first().click();
  await user.sees(`${HOSTILE}, 1 at a time`);
  await user.audit();
  await user.link(first.id.slice(-8)).click();
  await user.sees(first.id);

  // The key leads to its jobs, which can be cancelled without the others of their queue.
  const other = await enqueue("other", { kind: "other", queue: "erp" });
  await user.link(HOSTILE).click();
  await user.page.getByLabel("Select this page").check();
  await user.press("Select all that match");
  await user.audit();
  await user.press("Cancel selected");
  await user.confirm("Cancel 31 jobs");
  await user.until(
    "/v1/jobs?queue=erp&state=waiting",
    ({ items }) => items.length === 1 && items[0].id === other.id,
  );

  // A job shows the jobs that it runs after, and which of them has cancelled it.
  const after = [];
  for (let photo = 0; photo < 12; photo++)
    after.push((await enqueue("photo", { queue: "albums" })).id);
  const zip = await enqueue("zip", { queue: "albums", after });
  await user.open(`jobs/${zip.id}`);
  await user.sees("12 jobs:");
  await user.sees("and 2 more");
  await user.sees("Blocked since");
  await user.audit();
  await user.api("POST", `/v1/jobs/${after[0]}/cancel`, {});
  await user.sees(after[0], user.page.locator(".notice"));
};

exports.limits = async (user) => {
  await user.signIn();
  await user.link("Rate limits").click();
  await user.press("New limit for an application");
  await user.confirm("Save", {
    Name: "mails",
    Tokens: 1,
    "Period in seconds": 86400,
    Burst: 5,
  });
  await user.sees("Try out mails");
  await user.fill({ Requests: 7, "Cost per request": 1 });
  await user.press("Send");
  await user.page.locator("[role=meter][aria-valuenow='0']").waitFor();
  await user.sees("Retry after");
  // The first look at the bucket is one of the allowed checks.
  await user.row(/1 per day\D*5\s*6\s*2/).waitFor();
  await user.audit();

  await user.api("POST", "/v1/limits/check", {
    limit: "mails",
    key: HOSTILE,
    cost: 9,
    postpaid: true,
  });
  await user.fill({ "Bucket key": HOSTILE });
  await user.press("Look up");
  await user.sees("4 tokens");
  for (const [button, action, values, result] of [
    ["Refund", "Refund", { Tokens: 6 }, "2 of 5"],
    ["Override", "Save", { Burst: 50 }, "2 of 50"],
    ["Reset", "Reset", {}, "50 of 50"],
    ["Remove", "Remove", {}, "5 of 5"],
  ]) {
    if (button === "Remove") await user.audit();
    await user.press(button);
    await user.confirm(action, values);
    await user.sees(result);
  }

  await user.press("Edit", user.row("mails"));
  await user.fill({ Burst: 9 });
  await user.dialog.getByRole("checkbox", { name: "Keep the counts" }).check();
  await user.api("PUT", "/v1/limits/mails", {
    rate: { tokens: 2, period_seconds: 60 },
    burst: 7,
    initial: "full",
    fallback: "share",
    servers: 3,
  });
  await user.press("Save");
  await user.sees("2 per minute, burst 7");
  await user.audit();
  await user.confirm("Save");
  const { burst, initial, fallback, durable } = await user.api(
    "GET",
    "/v1/limits/mails",
  );
  assert.deepEqual([burst, initial, fallback], [9, "full", "deny"]);
  assert.equal(durable, true);
  await user.press("Delete", user.row("mails"));
  await user.confirm("Delete");
  await user.row("anonymous").waitFor();
  assert.equal(await user.row("mails").count(), 0);

  await user.press("New quota");
  await user.confirm("Save", {
    Name: "plan",
    Tokens: 5,
    "Time zone": "Asia/Tokyo",
  });
  await user.sees("5 each day (Asia/Tokyo)");
  await user.press("Edit", user.row("plan"));
  await user.audit();
  await user.confirm("Save", { "Tokens each day": 7, Plans: "pro = 9" });
  await user.sees("7 each day (Asia/Tokyo)");
  await user.fill({ "Bucket key": "ada" });
  await user.press("Look up");
  await user.sees("Resets in");
  const check = { limit: "plan", key: "bob", plan: "pro", cost: 8 };
  await user.api("POST", "/v1/limits/check", check);
  await user.api("POST", "/v1/limits/check", check);
  await user.sees("1 denial in all");
  await user.page.getByLabel("Usage of").selectOption("Yesterday");
  await user.sees("No tokens were used.");
  await user.page.getByLabel("Usage of").selectOption("Today");
  await user.sees("Tokens used");
  await user.fill({ "Bucket key": "bob" });
  await user.page.getByLabel("Plan", { exact: true }).selectOption("pro");
  await user.press("Look up");
  await user.sees("1 of 9");
  await user.audit();
  await user.press("Override");
  await user.confirm("Save", { "Tokens each day": 50 });
  await user.sees("42 of 50");
};

/** Returns OTLP of requests whose searches became slow 30 seconds ago. They continue into the future, so that the incident stays open. */
function slowSearches() {
  const now = Date.now();
  const attribute = (key, stringValue) => ({ key, value: { stringValue } });
  const spans = Array.from({ length: 1400 }, (_, index) => {
    const [start, isSearch] = [now + (index - 900) * 100, index % 3 === 0];
    const end = start + (isSearch && index >= 600 ? 400 : 2);
    const id = (prefix, digits) =>
      `${prefix}${index}`.padEnd(digits - 4, "a") +
      String(index).padStart(4, "0");
    const common = {
      traceId: id(1, 32),
      startTimeUnixNano: `${start}000000`,
      endTimeUnixNano: `${end}000000`,
    };
    const attributes = isSearch
      ? [attribute("feature_flag.key", "search")]
      : [];
    return [
      {
        ...common,
        spanId: id(2, 16),
        name: `GET /${HOSTILE}`,
        kind: 2,
        attributes,
      },
      {
        ...common,
        spanId: id(3, 16),
        parentSpanId: id(2, 16),
        name: HOSTILE,
        kind: 3,
        attributes: [attribute("db.system.name", "sqlite")],
      },
    ];
  });
  return {
    resourceSpans: [
      {
        resource: { attributes: [attribute("service.name", "stanchion")] },
        scopeSpans: [{ spans: spans.flat() }],
      },
    ],
  };
}

exports.incidents = async (user) => {
  await user.signIn();
  await user.link("Incidents").click();
  await user.sees("No incidents");
  await user.api("POST", `${process.env.OTLP}/v1/traces`, slowSearches());
  await user.sees("Slow statement", user.row(HOSTILE));
  await user.audit();
  await user.link("Overview").click();
  await user.link("Check its health").click();
  await user.sees("Onset of an incident");
  assert.equal(await user.button("Start the tour").count(), 0);
  await user.page.getByRole("link", { name: HOSTILE }).click();
  for (const part of [".summary", ".waterfall", ".runbook details[open] li"])
    await user.sees(HOSTILE, user.page.locator(part));
  const cache = user.page.locator("details", {
    has: user.page.getByText("Cache", { exact: true }),
  });
  assert.equal(await cache.getAttribute("open"), null);
  await cache.locator("summary").click();
  await user.audit();

  await user.press("Apply the mitigation");
  await user.sees("Dry run", user.dialog);
  assert.deepEqual((await user.api("GET", "/v1/mitigations")).items, []);
  await user.confirm("Apply");
  await user.until("/v1/switches", ({ items }) =>
    items.some(({ name, enabled }) => name === "search" && !enabled),
  );
  await user.sees("Mitigation started", user.page.getByLabel("Legend"));
  assert.equal(await cache.getAttribute("open"), "");
  await user.press("End");
  await user.confirm("End");
  assert.deepEqual((await user.api("GET", "/v1/mitigations")).items, []);
  const [download] = await Promise.all([
    user.page.waitForEvent("download"),
    user.press("Download report"),
  ]);
  assert.match(download.suggestedFilename(), /^incident-.*\.html$/);
};
