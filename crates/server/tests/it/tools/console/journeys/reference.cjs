// The API reference at `/docs`.
const assert = require("node:assert/strict");

exports.apiReference = async ({ base, page }) => {
  await page.goto(`${base}/docs`);
  const routes = page.locator(".opblock-summary-path");
  assert.equal(await routes.first().getAttribute("data-path"), "/v1/products");
};
