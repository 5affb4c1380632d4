// The journey of an owner who finds out who created an API key.
const assert = require("node:assert/strict");
const { HOSTILE } = require("../user.cjs");

exports.auditLog = async (user) => {
  const { page } = user;
  const rows = page.locator("tbody tr");
  const { key } = await user.api("POST", "/v1/keys", {
    name: "deploy",
    scopes: ["ops"],
  });
  await user.api(
    "POST",
    "/v1/keys",
    { name: HOSTILE, scopes: ["ops"] },
    { authorization: `Bearer ${key}` },
  );
  await user.api("POST", "/v1/people", {
    name: "Ada",
    email: "ada@shop.example",
    role: "owner",
  });
  await user.api("PUT", "/v1/limits/mails", {
    rate: { tokens: 5, period_seconds: 60 },
    burst: 7,
  });
  await user.api("PUT", "/v1/switches/imports", { enabled: false });
  await fetch(new URL("/v1/keys", user.base));
  for (const action of ["request.refused", "switch.set"])
    await user.until(`/v1/audit-log?action=${action}`, ({ items }) => items[0]);

  await user.signIn();
  await user.link("Audit log").click();
  await user.sees("5 per minute", user.row("Created a rate limit"));
  await user.sees("GET /v1/keys (1)", user.row("Refused requests"));
  await user.audit();

  await page.getByLabel("Kind").selectOption("API keys");
  await user.row("Created a rate limit").waitFor({ state: "hidden" });
  await user.row(HOSTILE).getByRole("link", { name: "deploy" }).click();
  await user.button("By deploy").waitFor();
  await user.settle();
  assert.equal(await rows.count(), 1);
  await user.sees("127.0.0.1", rows);

  await page.getByLabel("Until").fill("2020-01-01");
  await user.sees("No entries match these filters");
  await page.getByLabel("Until").fill("");
  await user.press("By deploy");
  await user.row("Command line").waitFor();
  assert.equal(await page.getByLabel("Kind").inputValue(), "key.*");
};
