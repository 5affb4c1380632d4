const { once } = require("node:events");
const { etagOf, Stanchion } = require("stanchion-client");
const { Worker } = require("stanchion-client/worker");
const { Webhook } = require("standardwebhooks");
const app = require("./express-shop");

let server;
const post = (path, request) => fetch(`http://127.0.0.1:${server.address().port}${path}`, { method: "POST", ...request });

beforeAll(async () => {
  server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
});
afterAll(() => server.close().closeAllConnections());

test("the shop recognizes the client's errors", async () => {
  expect(await (await post("/buy/unknown")).json()).toMatchObject([{ reason: "unknown_sku" }]);
});

test("the shop accepts an event type of a newer server", async () => {
  process.env.WEBHOOK_SECRET = "whsec_c2VjcmV0";
  const now = new Date();
  const body = JSON.stringify({ type: "voucher.redeemed", data: {} });
  const signature = new Webhook(process.env.WEBHOOK_SECRET).sign("1", now, body);
  const headers = { "webhook-id": "1", "webhook-timestamp": Math.floor(now / 1000), "webhook-signature": signature };
  expect(await (await post("/hook", { body, headers })).text()).toBe(body);
});

test("results and network errors keep their details in the sandbox", async () => {
  const stanchion = new Stanchion(process.env.BASE, { apiKey: process.env.KEY });
  expect(etagOf(await stanchion.createProduct({ sku: "JEST-1", name: "Lamp", regular_price: 100, currency: "EUR" }))).toMatch(/^"/);
  await expect(new Stanchion("http://127.0.0.1:2", { maxRetries: 0 }).getHealth()).rejects.toThrow("ECONNREFUSED");
});

test("the worker can be loaded", () => expect(Worker).toBeInstanceOf(Function));
