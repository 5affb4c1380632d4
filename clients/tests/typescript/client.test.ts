// The scenarios of the TypeScript package. ../python/test_client.py has the same ones.

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { open } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { test, type TestContext } from "node:test";
import express from "express";
import { chromium } from "playwright-core";
import * as api from "stanchion-client";
import { etagOf, headersOf, Stanchion } from "stanchion-client";
import { clientAddress, rateLimit, type LimitChoice } from "stanchion-client/express";
import { verifyWebhook, WebhookError, type WebhookEvent } from "stanchion-client/webhooks";
import { Worker } from "stanchion-client/worker";

const { BASE = "", KEY: apiKey, PROXY } = process.env;
const PNG = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==", "base64");
const direct = new Stanchion(BASE, { apiKey });
const unreachable = new Stanchion("http://127.0.0.1:2", { apiKey, maxRetries: 0 });
const unique = () => `n${randomUUID().replaceAll("-", "")}`;

/** Creates a client whose requests get these faults; see ../proxy.mjs. */
async function faulty(match: string, ...faults: unknown[]) {
  const { url } = await (await fetch(`${PROXY}/plans`, { method: "POST", body: JSON.stringify({ match, faults }) })).json();
  const seen = async (): Promise<{ key?: string; ms: number; body: string }[]> => (await fetch(url)).json();
  return { client: new Stanchion(url, { apiKey }), seen, url: url as string };
}

async function stocked(fields: Partial<api.ProductInput> = {}) {
  const product = await direct.createProduct({
    sku: `${unique()}/ü#?`,
    name: "Lamp",
    categories: ["Lamps"],
    regular_price: 100,
    currency: "EUR",
    status: "active",
    ...fields,
  });
  const [{ id: variantId, sku }] = product.variants;
  await direct.adjustStock(sku, { delta: 5 });
  return { id: product.id, variantId, sku, lines: [{ sku, quantity: 2 }] };
}

async function failure<E>(kind: new (...parts: never[]) => E, call: Promise<unknown>): Promise<E> {
  const error = await call.then(
    () => "no error",
    (error) => error,
  );
  assert.ok(error instanceof kind, `${error}`);
  return error;
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

async function eventually(holds: () => Promise<boolean>) {
  for (const deadline = Date.now() + 120_000; !(await holds()); await new Promise((resolve) => setTimeout(resolve, 50))) {
    assert.ok(Date.now() < deadline, `timeout: ${holds}`);
  }
}

async function serve(context: TestContext, app: express.Express): Promise<string> {
  const server = app.listen(0, "127.0.0.1");
  // After a stall, the end of an idle connection could coincide with the next request.
  server.keepAliveTimeout = 0;
  await once(server, "listening");
  context.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("problems become typed errors", async () => {
  const { sku } = await stocked();
  const lines = [
    { sku, quantity: 6 },
    { sku: "unknown", quantity: 1 },
  ];
  const short = await failure(api.InsufficientStockError, direct.createReservation({ lines }));
  assert.deepEqual(short.lines.map((line) => [line.available, line.reason]).sort(), [
    [0, "unknown_sku"],
    [5, "insufficient_stock"],
  ]);
  assert.deepEqual([short.status, short.type, short.requestId], [409, "insufficient-stock", short.headers.get("x-request-id")]);
  assert.equal((await failure(api.ValidationError, direct.createReservation({ lines: [] }))).errors[0].pointer, "/lines");
  assert.equal((await failure(api.ProblemError, stocked({ sku }))).type, "sku-taken");
  await failure(api.NotFoundError, direct.getProduct(randomUUID()));
  await failure(api.UnauthenticatedError, new Stanchion(BASE).getStock(sku));
  await failure(api.NetworkError, unreachable.createReservation({ lines }));
});

test("mistakes are rejected and not ignored", async () => {
  assert.throws(() => direct.deleteLimit(".."), TypeError);
  assert.throws(() => etagOf({}), TypeError);
  await failure(TypeError, direct.checkLimit({ limit: "api", key: "ann", cost: NaN }));
  assert.throws(
    () => new Stanchion(BASE, { apiKey: "secret\n" }),
    (error) => !`${error}`.includes("secret"),
  );
  // @ts-expect-error
  await failure(TypeError, direct.importCatalog("", { idempotencyKey: "import-1" }));
  // @ts-expect-error
  await failure(TypeError, direct.searchProducts({ inStock: true }));
  // @ts-expect-error
  assert.equal((await failure(api.ProblemError, direct.updateProduct((await stocked()).id, {}))).status, 428);
});

test("a local mistake names its option and sends nothing", async () => {
  const { client, seen } = await faulty("");
  const adjust = (options: object) => client.adjustStock("A", { delta: 1 }, options);
  const mistakes: [RegExp, () => unknown][] = [
    [/"api_key"/, () => new Stanchion(BASE, { api_key: "key" } as never)],
    [/"if_match"/, () => client.confirmReservation("id", {}, { if_match: "*" } as never)],
    [/"idempotency_key"/, () => adjust({ idempotency_key: "a" })],
    [/"ifMatch"/, () => client.modifyProduct("id", () => ({}), { ifMatch: "*" } as never)],
    [/"lease_seconds"/, () => new Worker(client, { queue: "q", handlers: {}, lease_seconds: 1 } as never)],
    [/"signals"/, () => new Worker(client, { queue: "q", handlers: {} }).run({ signals: false } as never)],
    [/"fail_open"/, () => rateLimit(client, { limit: "api", key: () => "", fail_open: true } as never)],
    [/idempotencyKey must/, () => adjust({ idempotencyKey: "a " })],
    [/idempotencyKey must/, () => adjust({ idempotencyKey: 7 })],
    [/header x-note must/, () => adjust({ headers: { "x-note": "\x01" } })],
    [/timeoutMs must/, () => adjust({ timeoutMs: NaN })],
    [/body must/, () => client.countStock(Readable.from(["{}"]) as never)],
    [/sku must/, () => client.getAvailability({ sku: new Map().keys() as never })],
  ];
  for (const [message, call] of mistakes) await assert.rejects(async () => call(), { name: /TypeError|RangeError/, message });
  assert.deepEqual(await seen(), []);
});

test("a very long timeout does not overflow", async (context) => {
  const timers = context.mock.method(globalThis, "setTimeout");
  for (const timeoutMs of [Infinity, 2 ** 31]) await direct.listLocations({ timeoutMs, maxRetries: 0 });
  assert.equal(Math.max(...timers.mock.calls.map((call) => call.arguments[1] ?? 0)), 2 ** 31 - 1);
});

test("results can be sent back", async () => {
  const [first, second] = [await stocked(), await stocked()];
  assert.equal((await direct.getAvailability({ sku: new Set([first.sku, second.sku]) as never })).items.length, 2);
  const { id } = await direct.createReservation({ lines: first.lines });
  const { lines } = await direct.modifyReservation(id, (cart) => ({ lines: [...cart.lines, { sku: second.sku, quantity: 1 }] }));
  assert.equal((await direct.createReservation({ lines })).lines.length, 2);
  await direct.putProduct(first.id, await direct.getProduct(first.id), { ifMatch: "*" });
  await direct.putVariant(first.variantId, await direct.getVariant(first.variantId), { ifMatch: "*" });
  assert.match((await failure(TypeError, direct.modifyProduct(first.id, (() => {}) as never))).message, /must return a patch/);
});

test("a sale happens once although its responses are lost", async () => {
  const { sku, lines } = await stocked();
  const { client, seen } = await faulty("POST", "lose", "cut", "gateway", "pass", "lose");
  const cart = await client.createReservation({ lines });
  assert.equal(headersOf(cart).get("idempotent-replayed"), "true");
  assert.equal((await client.confirmReservation(cart.id, {}, { ifMatch: etagOf(cart) })).state, "confirmed");
  const keys = (await seen()).map(({ key }) => key);
  assert.deepEqual(
    keys.map((key) => keys.indexOf(key)),
    [0, 0, 0, 0, 4, 4],
  );
  const { on_hand, confirmed } = await direct.getStock(sku);
  assert.deepEqual([on_hand, confirmed], [5, 2]);
});

test("a shipment, a cancellation and a return happen once although their responses are lost", async () => {
  const { sku } = await stocked();
  const { client, seen } = await faulty("POST", "lose", "pass", "lose", "pass", "lose");
  const { id } = await direct.createReservation({ lines: [{ sku, quantity: 3 }] });
  await direct.confirmReservation(id);
  const lines = [{ sku, quantity: 1 }];
  assert.equal((await client.fulfillReservation(id, { lines })).state, "confirmed");
  assert.equal((await client.releaseReservation(id)).state, "released");
  assert.equal((await direct.getStock(sku)).on_hand, 4);
  const [line] = (await client.returnReservation(id, { lines, location: "default" })).lines;
  assert.deepEqual([line.fulfilled, line.returned, (await seen()).length], [1, 1, 6]);
  assert.equal((await failure(api.ProblemError, client.returnReservation(id, { lines, location: "default" }))).type, "more-than-shipped");
  assert.equal((await direct.getStock(sku)).available, 5);
});

test("an order is corrected, and the rest of the stock is offered", async () => {
  const { sku, lines } = await stocked();
  const { client: lossy } = await faulty("POST", "lose", "pass", "lose");
  const cart = await direct.createReservation({ lines });
  assert.equal((await lossy.expireReservation(cart.id, { ifMatch: etagOf(cart) })).state, "expired");
  await direct.confirmReservation(cart.id, {}, { ifMatch: etagOf(cart) });
  assert.equal((await direct.expireReservation(cart.id)).state, "confirmed");
  await direct.fulfillReservation(cart.id);
  assert.equal((await lossy.unfulfillReservation(cart.id, { lines: [{ sku, quantity: 1 }] })).lines[0].fulfilled, 1);
  assert.equal((await failure(api.ProblemError, direct.unfulfillReservation(cart.id, { lines }))).type, "more-than-shipped");

  // The count has already seen the delivery that is reported after it.
  await direct.countStock(JSON.stringify({ sku, on_hand: 7 }));
  const yesterday = new Date(Date.now() - 86_400_000).toISOString();
  const future = "2099-03-01T00:00:00Z";
  assert.equal((await direct.adjustStock(sku, { delta: 3, occurred_at: yesterday })).on_hand, 7);
  const invalid = await failure(api.ValidationError, direct.adjustStock(sku, { delta: 3, occurred_at: future }));
  assert.equal(invalid.errors[0].pointer, "/occurred_at");

  await direct.putLocation("pickup", { name: "Pickup", priority: 1, public: true });
  await direct.transferStock(sku, { from: "default", to: "pickup", quantity: 1 });
  const canPickUp = async (units: number) =>
    (await direct.getAvailability({ sku: [sku], quantity: [units], location: "pickup" })).items[0].can_order;
  assert.deepEqual([await canPickUp(1), await canPickUp(2)], [true, false]);

  await direct.updateStock(sku, { safety_stock: 2 }, { ifMatch: "*" });
  assert.equal((await direct.getStock(sku)).offerable, 4);
  await failure(api.InsufficientStockError, direct.createReservation({ lines: [{ sku, quantity: 6 }] }));
  await direct.createReservation({ lines: [{ sku, quantity: 6 }], use_safety_stock: true });

  await direct.updateStock(sku, { safety_stock: null, backorder_limit: 3, preorder: true, restock_expected_at: future }, { ifMatch: "*" });
  assert.match((await direct.getAvailability({ sku: [sku] })).items[0].restock_expected_at ?? "", /^2099-03-01/);
  assert.equal((await direct.adjustStock(sku, { delta: 2, location: "default" })).backorder_limit, 1);
  assert.equal((await direct.getStock(sku)).offerable, 3);
});

test("a refusal after a lost response leaves the outcome unknown, and its key resolves it", async () => {
  for (const refusal of ["429", "401"]) {
    const { sku } = await stocked();
    const { client } = await faulty("POST", "lose", refusal);
    const { idempotencyKey } = await failure(api.UnknownOutcomeError, client.adjustStock(sku, { delta: 1 }, { maxRetries: 1 }));
    assert.equal((await direct.adjustStock(sku, { delta: 1 }, { idempotencyKey })).on_hand, 6);
  }
});

test("an import, an API key and a webhook are never sent twice", async () => {
  const { sku } = await stocked();
  const { client, seen } = await faulty("", "cut", "lose", "gateway", "503");
  await failure(api.UnknownOutcomeError, client.importCatalog(JSON.stringify({ sku, name: "Tent" })));
  await failure(api.UnknownOutcomeError, client.createKey({ name: unique(), scopes: ["stock:read"] }));
  await failure(api.UnknownOutcomeError, client.putWebhook(unique(), { url: "https://erp.example/", types: ["job.dead"] }));
  assert.equal((await failure(api.ProblemError, client.importCatalog(""))).type, "overloaded");
  assert.equal((await seen()).length, 4);
});

test("a limit check is retried only with the idempotency key of its caller", async () => {
  const check = { limit: unique(), key: "ann" };
  await direct.putLimit(check.limit, { rate: { tokens: 1, period_seconds: 3600 }, burst: 5 });
  const { client, seen } = await faulty("", "lose", "lose");
  await failure(api.UnknownOutcomeError, client.checkLimit(check));
  assert.equal((await client.checkLimit({ ...check, postpaid: true }, { idempotencyKey: "cost-1" })).remaining, 3);
  const keys = (await seen()).map(({ key }) => key);
  assert.deepEqual(keys, [undefined, "cost-1", "cost-1"]);
});

test("a receipt returns its tokens once although the request is retried", async () => {
  const check = { limit: unique(), key: "ann" };
  await direct.putLimit(check.limit, { rate: { tokens: 1, period_seconds: 3600 }, burst: 5, durable: true });
  await direct.checkLimit(check);
  const { receipt } = await direct.checkLimit({ ...check, receipt: true });
  const { client, seen } = await faulty("", "lose");
  await client.returnTokens(check.limit, { key: "ann", receipt: receipt! });
  assert.equal((await seen()).length, 2);
  assert.equal((await direct.checkLimit({ ...check, cost: 0 })).remaining, 4);
});

test("a count that ends early has an unknown outcome", async () => {
  // The response begins only after the first 256 KiB, by which the server recognizes a retry.
  const body = "nonsense\n".padEnd(300_000);
  const { cause, idempotencyKey } = await failure(api.UnknownOutcomeError, (await faulty("", "break")).client.countStock(body));
  assert.ok(idempotencyKey);
  assert.ok(cause instanceof api.ProblemError, `${cause}`);
  assert.deepEqual([cause.type, cause.problem.summary], ["bad-request", { updated: 0, unchanged: 0, superseded: 0, failed: 1 }]);
});

test("jobs with a concurrency key run one at a time", async () => {
  const queue = unique();
  const job = { queue, kind: "test", concurrency: { key: "order-7" } };
  const first = await direct.enqueueJob(job);
  const second = await direct.enqueueJob(job);
  const claim = async () => (await direct.claimJobs(queue, { worker: queue, max: 2, wait_seconds: 20, lease_seconds: 600 })).jobs;
  const [running, ...others] = await claim();
  assert.deepEqual([running.id, others], [first.id, []]);
  const [blocked] = await collect(direct.iterateJobs({ queue, blocked: true }));
  assert.deepEqual([blocked.id, blocked.blocked_by, blocked.concurrency], [second.id, first.id, { key: "order-7", max: 1 }]);
  await direct.completeJob(first.id, { attempt: running.attempt, lease: running.lease });
  assert.equal((await claim())[0].id, second.id);
});

test("a rate holds jobs back until it is deleted", async () => {
  const queue = unique();
  const rate = { rate: { tokens: 1, period_seconds: 3600 }, burst: 2 };
  assert.deepEqual(await direct.putQueueRate(queue, rate), rate);
  await direct.enqueueJobs({ jobs: Array(3).fill({ queue, kind: "test" }) });
  const claim = { worker: queue, max: 3, lease_seconds: 600 };
  assert.equal((await direct.claimJobs(queue, claim)).jobs.length, 2);
  await direct.deleteQueueRate(queue);
  assert.equal((await direct.claimJobs(queue, { ...claim, wait_seconds: 20 })).jobs.length, 1);
});

test("retries honor Retry-After and are bounded", async () => {
  const { client, seen } = await faulty("", "429:1", "pass", "503:3600", "lose", "lose", "lose", "lose");
  await client.listLocations();
  const [first, second] = await seen();
  assert.ok(second.ms - first.ms >= 1000);
  assert.equal((await failure(api.ProblemError, client.listLocations())).retryAfter, 3600);
  await failure(api.NetworkError, client.listLocations());
  assert.equal((await seen()).length, 7);
});

test("a plain request needs no fetch, and its response may be compressed", async () => {
  for (let count = 0; count < 5; count += 1) await stocked({ description: "A lamp. ".repeat(200) });
  const page = await direct.listVariants();
  assert.ok(page.items.length >= 5);
  assert.equal(headersOf(page).get("content-encoding"), "gzip");
  // The headers of `fetch` are immutable.
  headersOf(page).delete("content-encoding");
});

test("a timeout or a signal ends a call", async () => {
  const { sku } = await stocked();
  await failure(
    api.UnknownOutcomeError,
    (await faulty("", "hang")).client.adjustStock(sku, { delta: 1 }, { timeoutMs: 200, maxRetries: 0 }),
  );
  for (const fault of ["hang", "503:30"]) {
    const { client, seen } = await faulty("", fault);
    const controller = new AbortController();
    const call = failure(RangeError, client.listLocations({ signal: controller.signal }));
    await eventually(async () => (await seen()).length === 1);
    controller.abort(new RangeError());
    await call;
  }
});

test("iterators read all pages", async () => {
  const category = unique();
  const skus: string[] = [];
  for (let count = 0; count < 5; count += 1) skus.push((await stocked({ categories: [category] })).sku);
  const listed = await collect((await faulty("", "pass", "lose")).client.iterateProducts({ category: [category], limit: 2 }));
  assert.deepEqual(listed.map(({ variant }) => variant.sku).sort(), skus.sort());
  const variants = await collect(direct.iterateVariants({ sku: skus, limit: 2 }));
  assert.deepEqual(
    variants.map(({ sku }) => sku),
    skus,
  );
  await eventually(async () => (await direct.searchProducts({ category: [category], in_stock: true })).total === 5);
  assert.equal((await collect(direct.iterateSearch({ category: [category], limit: 2, offset: 1, facet: ["*", "category"] }))).length, 4);
});

test("a category finds its products by a rule", async () => {
  const category = unique();
  const tag = unique();
  const reduced = await stocked({ attributes: { tags: tag, width: 80.5 }, sale: { price: 50 } });
  await stocked({ attributes: { tags: tag, width: 90 } });
  const rule = { all: [`attribute=tags:${tag}`, "on_sale=true"] };
  assert.equal((await direct.searchProducts({ rule: JSON.stringify(rule) })).total, 1);
  assert.deepEqual((await direct.putCategory(category, { rule }, { details: true })).rule, rule);

  const page = await direct.searchProducts({ category: [category], attribute_min: ["width:80"], on_sale: true, facet: ["width"] });
  assert.deepEqual([page.items.map(({ variant }) => variant.sku), page.facets[0]?.max], [[reduced.sku], 80.5]);
  assert.equal((await direct.updateCategory(category, { rule: null }, { details: true })).rule, undefined);
});

test("an update starts again after a conflict, but not after a lost response", async () => {
  const slug = unique();
  const { id, variantId, lines } = await stocked({ slug });
  const raise = (variant: api.Variant) => ({ regular_price: variant.regular_price + 1 });
  const raiseFirst = (product: api.ProductPage) => raise(product.variants[0]);
  await Promise.all([direct.modifyProduct(id, raiseFirst), direct.modifyProduct(slug, raiseFirst), direct.modifyVariant(variantId, raise)]);
  await failure(api.UnknownOutcomeError, (await faulty("PATCH", "lose")).client.modifyProduct(id, raiseFirst));
  assert.equal((await direct.getVariant(variantId)).price.amount, 104);
  let rounds = 0;
  const interfere = async () => (await direct.updateProduct(id, { name: `Lamp ${++rounds}` }, { ifMatch: "*" }), { name: "Never" });
  await failure(api.PreconditionFailedError, direct.modifyProduct(id, interfere));
  assert.equal(rounds, 8);
  const { client } = await faulty("PATCH", "lose");
  const oneMore = (cart: api.Reservation) => ({ lines: cart.lines.map(({ sku, quantity }) => ({ sku, quantity: quantity + 1 })) });
  assert.equal((await client.modifyReservation((await direct.createReservation({ lines })).id, oneMore)).lines[0].quantity, 3);
});

test("the confirmation of a changed cart is not repeated", async () => {
  const { sku, lines } = await stocked();
  const cart = await direct.createReservation({ lines });
  await direct.updateReservation(cart.id, { lines: [{ sku, quantity: 4 }] });
  const { client, seen } = await faulty("", "cut");
  const changed = await failure(api.PreconditionFailedError, client.confirmReservation(cart.id, {}, { ifMatch: etagOf(cart) }));
  assert.equal(changed.reservation?.lines[0].quantity, 4);
  assert.equal((await seen()).length, 2);
  assert.equal((await direct.releaseReservation(cart.id)).state, "released");
  assert.equal((await failure(api.ReservationSettledError, direct.confirmReservation(cart.id))).reservation.state, "released");
});

test("files, streams, text and redirects work", async () => {
  const slug = unique();
  const { id, sku } = await stocked({ slug });
  const counts = await direct.countStock(new Blob([`${JSON.stringify({ sku, on_hand: 9 })}\n{"sku":"unknown","on_hand":1}\n`]));
  const summary = { updated: 1, unchanged: 0, superseded: 0, failed: 1 };
  assert.deepEqual(counts, { rejected: [{ line: 2, reason: "unknown_sku" }], summary });
  const negative = await direct.countStock(JSON.stringify({ sku, on_hand: -1 }));
  assert.deepEqual([negative.rejected, negative.warnings], [[], [{ line: 1, warning: "negative" }]]);
  const report = await direct.importCatalog(`${JSON.stringify({ sku, slug: `${slug}-new` })}\n{"sku":"odd","a\u2028b":1}`);
  assert.deepEqual([report.summary.updated, report.rejected.map(({ line }) => line)], [1, [2]]);
  await eventually(async () => (await direct.getProduct(slug)).slug === `${slug}-new`);
  assert.equal((await direct.modifyProduct(slug, () => ({ name: "Renamed" }))).name, "Renamed");
  const moved = await failure(api.ProblemError, (await faulty("", "moved")).client.adjustStock(sku, { delta: 1 }));
  assert.match(moved.message, /moved\.example/);
  assert.ok((await (await direct.exportCatalog()).text()).includes(sku));
  assert.equal((await direct.createImage(id, PNG)).image_ids.length, 1);
  assert.equal(typeof (await direct.getHealth()), "string");
  assert.equal(await direct.deleteProduct(id, { ifMatch: "*" }), undefined);
});

test("a webhook of the server is verified, and a forged one is not", async (context) => {
  const app = express();
  const received: express.Request[] = [];
  app.post("/", express.raw({ type: "*/*" }), (request, response) => (received.push(request), response.end()));
  const name = unique();
  const secret = (await direct.putWebhook(name, { url: await serve(context, app), types: ["product.created"] })).secret!;
  const { id } = await stocked();
  const isOurs = (request: express.Request) => request.body.includes(id);
  await eventually(async () => received.some(isOurs));
  const { body, headers } = received.find(isOurs)!;
  await direct.deleteWebhook(name);
  const event: WebhookEvent = verifyWebhook(secret, body, headers);
  assert.deepEqual([event.type, event.subject, event.data.version], ["product.created", id, 1]);
  assert.deepEqual(verifyWebhook(secret, body.toString(), new Headers(headers as Record<string, string>)), event);
  assert.throws(() => verifyWebhook(secret, `${body} `, headers), WebhookError);
  assert.throws(() => verifyWebhook(secret, body, {}), WebhookError);
  for (const empty of [undefined, {}, "", Buffer.of()]) assert.throws(() => verifyWebhook(secret, empty as never, headers), WebhookError);
  assert.throws(() => verifyWebhook(secret, JSON.parse(body), headers), TypeError);
  assert.throws(() => verifyWebhook("", body, headers), TypeError);
});

// Next.js declares its option in the same way.
declare global {
  interface RequestInit {
    next?: { tags?: string[] };
  }
}

test("a call passes options to a global fetch that a framework has replaced", async (context) => {
  const { id } = await stocked();
  const { mock } = context.mock.method(globalThis, "fetch");
  const options: api.RequestOptions = { fetchOptions: { cache: "force-cache", next: { tags: ["lamp"] } } };
  await direct.getProduct(id, options);
  await direct.getProduct(id, options);
  await direct.modifyProduct(id, () => ({ name: "Renamed" }), options);
  for (const wrong of [{ headers: {} }, { cache: "forever" }]) await failure(TypeError, direct.getHealth({ fetchOptions: wrong as never }));
  const sent = mock.calls.map((call) => call.arguments[1]!);
  const uncached = { cache: "no-store", next: undefined };
  assert.deepEqual(
    sent.map(({ cache, next }) => ({ cache, next })),
    [options.fetchOptions, options.fetchOptions, uncached, uncached],
  );
  // Headers are part of the cache key.
  assert.deepEqual([...new Headers(sent[0].headers)], [...new Headers(sent[1].headers)]);
  const dynamic = Object.assign(new Error("Dynamic server usage"), { digest: "DYNAMIC_SERVER_USAGE" });
  mock.mockImplementationOnce(() => Promise.reject(dynamic));
  assert.equal(await failure(Error, direct.getProduct(id)), dynamic);
});

test("the client address is the one that the first proxy has seen", () => {
  for (const { peer, forwarded, proxies, prefix, key } of JSON.parse(readFileSync("addresses.json", "utf8"))) {
    const request = { socket: { remoteAddress: peer }, headers: { "x-forwarded-for": forwarded.join(", ") || undefined } };
    assert.equal(clientAddress(request as never, { proxies, ipv6Prefix: prefix }), key);
  }
  assert.throws(() => clientAddress({} as never, { proxies: true as never }), RangeError);
});

test("the middleware limits an Express application", async (context) => {
  const limit = unique();
  await direct.putLimit(limit, { rate: { tokens: 1, period_seconds: 3600 }, burst: 1 });
  const options = { limit, key: (request: express.Request) => request.get("x-user"), timeoutMs: 60_000, logger: { warn() {} } };
  const app = express().set("env", "test");
  app.use("/limited", rateLimit(direct, { ...options, failOpen: true }));
  app.use("/closed", rateLimit(unreachable, options));
  app.use("/open", rateLimit(unreachable, { ...options, failOpen: true }));
  app.use("/throttled", rateLimit((await faulty("", "429")).client, { ...options, failOpen: true }));
  app.use("/shed", rateLimit((await faulty("", "503")).client, { ...options, failOpen: true }));
  app.use("/proxy", rateLimit((await faulty("", [200, {}, "{}"])).client, options));
  app.use("/expensive", rateLimit(direct, { ...options, cost: () => 1e30 }));
  app.use("/rejected", rateLimit(direct, { ...options, key: () => Promise.reject() }));
  app.use("/wrong", rateLimit(direct, { ...options, limit: "unknown", failOpen: true }));
  const url = await serve(
    context,
    app.use((_, response) => void response.end()),
  );
  for (const headers of [{ "x-user": "ann" }, { "x-user": "x".repeat(300) }, {}] as Record<string, string>[]) {
    const [first, second] = [await fetch(`${url}/limited`, { headers }), await fetch(`${url}/limited`, { headers })];
    assert.deepEqual([first.status, second.status], [200, 429]);
    assert.match(first.headers.get("ratelimit")!, /r=0/);
    assert.ok(Number(second.headers.get("retry-after")) > 3000);
  }
  const statuses = await Promise.all(
    ["closed", "open", "throttled", "shed", "proxy", "expensive", "rejected", "wrong"].map(
      async (path) => (await fetch(`${url}/${path}`)).status,
    ),
  );
  assert.deepEqual(statuses, [503, 200, 503, 503, 503, 422, 500, 500]);
  assert.deepEqual((await (await fetch(`${url}/expensive`)).json())["violated-policies"], [limit]);
  assert.equal((await direct.checkLimit({ limit, key: "ann" })).allowed, false);
});

test("the middleware takes the tokens of all limits or of none, and a hook writes the denial", async (context) => {
  const rate = unique();
  const quota = unique();
  await direct.putLimit(rate, { rate: { tokens: 1, period_seconds: 3600 }, burst: 1 });
  await direct.putLimit(quota, { burst: 2, plans: { pro: 3 }, quota: { period: "month", time_zone: "UTC" } });
  const plans: Record<string, LimitChoice[]> = {
    "/both": [rate, quota],
    "/quota": [quota],
    "/free": [],
    "/pro": [{ limit: quota, plan: "pro" }],
    "/gold": [{ limit: quota, plan: "gold" }],
  };
  const limited = rateLimit(direct, {
    limit: (request) => plans[request.path],
    key: () => "ann",
    timeoutMs: 60_000,
    onDenied: (_, response, denials) => response.send(denials.map((denial) => (denial.is_quota ? "upgrade" : "wait")).join()),
  });
  const app = express().set("env", "test").use(limited);
  const url = await serve(
    context,
    app.use((_, response) => void response.end("served")),
  );
  const results = [];
  for (const path of ["/both", "/both", "/both", "/quota", "/quota", "/both", "/free"]) {
    const response = await fetch(url + path);
    results.push(`${response.status} ${await response.text()}`);
  }
  assert.deepEqual(results, ["200 served", "429 wait", "429 wait", "200 served", "429 upgrade", "429 wait,upgrade", "200 served"]);
  const statuses = [];
  for (const path of ["/unknown", "/gold", "/pro", "/pro"]) statuses.push((await fetch(url + path)).status);
  assert.deepEqual(statuses, [500, 500, 200, 429]);
});

test("concurrent checks share a request, and each has its own result", async () => {
  const limit = unique();
  await direct.putLimit(limit, { rate: { tokens: 1, period_seconds: 3600 }, burst: 2 });
  const { client, seen } = await faulty("");
  const check = (key: string, cost = 1) => client.checkLimit({ limit, key, cost }).catch((error) => error.type ?? error.name);
  const odd = [check("ann", 3), check("\ud800"), check("ann", NaN), check("x".repeat(2_000_000))];
  const decisions = await Promise.all(Array.from({ length: 3 }, () => check("ann")));
  assert.deepEqual(decisions.map(({ allowed }) => allowed).sort(), [false, true, true]);
  assert.ok(headersOf(decisions[0]).has("x-request-id"));
  const [tooExpensive, invalid, mistake, tooLarge] = await Promise.all(odd);
  assert.deepEqual([tooExpensive, mistake], ["cost-above-burst", "TypeError"]);
  assert.deepEqual([typeof invalid, typeof tooLarge], ["string", "string"]);
  assert.equal((await seen()).length, 3);
  const many = await Promise.all(Array.from({ length: 250 }, (_, index) => check(`user-${index}`)));
  assert.ok(many.every(({ remaining }) => remaining === 1));
  assert.equal((await seen()).length, 6);
});

test("checks of one turn of the event loop share a request, and a smaller batch waits for it", async () => {
  const limit = unique();
  await direct.putLimit(limit, { rate: { tokens: 1, period_seconds: 3600 }, burst: 9 });
  const sizes: number[] = [];
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  const holding: typeof fetch = async (url, request) => {
    sizes.push(JSON.parse(`${request?.body}`).items.length);
    await released;
    return fetch(url, request);
  };
  const client = new Stanchion(BASE, { apiKey, fetch: holding });
  const checks: Promise<unknown>[] = [];
  const check = () => checks.push(client.checkLimit({ limit, key: "ann" }));
  for (let count = 0; count < 3; count += 1) setImmediate(check);
  await eventually(async () => sizes.length > 0);
  for (let count = 0; count < 4; count += 1) {
    check();
    await new Promise(setImmediate);
  }
  release();
  await Promise.all(checks);
  assert.deepEqual(sizes, [3, 3, 1]);
});

test("a stuck limit delays only its own checks, and a check that was given up is not sent", async () => {
  const slow = unique();
  const fast = unique();
  for (const limit of [slow, fast]) await direct.putLimit(limit, { rate: { tokens: 1, period_seconds: 3600 }, burst: 9 });
  const held: (() => void)[] = [];
  let isHolding = true;
  const holding: typeof fetch = async (url, request) => {
    if (isHolding && `${request?.body}`.includes(slow)) await new Promise<void>((resolve) => held.push(resolve));
    return fetch(url, request);
  };
  const client = new Stanchion(BASE, { apiKey, fetch: holding });
  const checks = [];
  for (const count of [1, 2]) {
    checks.push(client.checkLimit({ limit: slow, key: "ann" }));
    await eventually(async () => held.length === count);
  }
  const controller = new AbortController();
  const abandoned = failure(RangeError, client.checkLimit({ limit: slow, key: "ann" }, { signal: controller.signal }));
  checks.push(client.checkLimit({ limit: slow, key: "ann" }));
  assert.equal((await client.checkLimit({ limit: fast, key: "ann" })).allowed, true);
  controller.abort(new RangeError());
  await abandoned;
  assert.equal(held.length, 2);
  isHolding = false;
  for (const release of held) release();
  await Promise.all(checks);
  assert.equal((await direct.checkLimit({ limit: slow, key: "ann", cost: 0 })).remaining, 6);
});

test("a request ends when all its checks are canceled", async () => {
  const signals: AbortSignal[] = [];
  const client = new Stanchion(BASE, {
    fetch: (_, request) => (signals.push(request!.signal!), once(request!.signal!, "abort").then(() => Response.error())),
  });
  const controllers = [new AbortController(), new AbortController()];
  const checks = controllers.map(({ signal }) => failure(RangeError, client.checkLimit({ limit: "api", key: "ann" }, { signal })));
  await eventually(async () => signals.length === 1);
  for (const controller of controllers) {
    assert.equal(signals[0].aborted, false);
    controller.abort(new RangeError());
  }
  await Promise.all(checks);
  assert.equal(signals[0].aborted, true);
});

test("the middleware fails open only while its probe fails", async (context) => {
  const limit = unique();
  await direct.putLimit(limit, { rate: { tokens: 1, period_seconds: 3600 }, burst: 1 });
  let probe: typeof fetch = fetch;
  let areChecksLost = true;
  let checks = 0;
  const fail = (code: string) => () => Promise.reject(new TypeError("fetch failed", { cause: { code } }));
  const flaky: typeof fetch = (url, request) => {
    if (`${url}`.endsWith("/healthz")) return probe(url, request);
    checks += 1;
    return areChecksLost ? fail("ETIMEDOUT")() : fetch(url, request);
  };
  const client = new Stanchion(BASE, { apiKey, fetch: flaky });
  const options = { limit, key: () => "ann", failOpen: true, logger: { warn() {} } };
  const app = express();
  app.use("/patient", rateLimit(client, { ...options, timeoutMs: Infinity }));
  app.use("/hurried", rateLimit(client, options));
  const url = await serve(
    context,
    app.use((_, response) => void response.end()),
  );
  const visit = async (path = "/patient") => (await fetch(url + path)).status;
  const statuses = async () => new Set(await Promise.all(Array.from({ length: 25 }, () => visit())));

  // A flood makes checks fail, uses up the sockets, or stalls this process.
  assert.deepEqual(await statuses(), new Set([503]));
  probe = fail("EMFILE");
  assert.equal(await visit(), 503);
  probe = () => (Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600), fail("ETIMEDOUT")());
  assert.equal(await visit("/hurried"), 503);

  // Each of the four threads waits for a writer of the pipe.
  execSync("mkfifo busy");
  const readers = Array.from({ length: 4 }, () => open("busy"));
  probe = (_, request) => once(request!.signal!, "abort").then(fail("ETIMEDOUT"));
  const status = await visit("/hurried");
  const writer = openSync("busy", "r+");
  for (const reader of await Promise.all(readers)) await reader.close();
  closeSync(writer);
  assert.equal(status, 503);

  probe = fail("ECONNREFUSED");
  assert.deepEqual(await statuses(), new Set([200]));
  const checksBefore = checks;
  assert.deepEqual([await statuses(), checks], [new Set([200]), checksBefore]);
  probe = async () => new Response(null, { status: 429 });
  await eventually(async () => (await visit()) === 503);
  areChecksLost = false;
  assert.deepEqual([await visit(), await visit()], [200, 429]);
  const numbered = rateLimit(direct, { limit, key: () => 7 as never });
  assert.match(`${await new Promise((next) => numbered({} as never, {} as never, next))}`, /option "key"/);
});

test("a page on another origin and without TLS uses the package", async (context) => {
  const { id, sku, lines } = await stocked();
  const app = express().use(express.static("node_modules/stanchion-client/dist"));
  const origin = await serve(
    context,
    app.get("/", (_, response) => void response.send("<title>Shop</title>")),
  );
  const executablePath = execSync("command -v chromium", { encoding: "utf8" }).trim();
  const browser = await chromium.launch({
    executablePath,
    timeout: 180_000,
    args: ["--host-resolver-rules=MAP shop.test 127.0.0.1", "--no-proxy-server"],
  });
  context.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(origin.replace("127.0.0.1", "shop.test"), { timeout: 120_000 });
  const { url } = await faulty("GET /v1/availability", "gateway");
  const inPage = async ({ url, apiKey, id, lines }: { url: string; apiKey?: string; id: string; lines: api.Line[] }) => {
    const { Stanchion, etagOf }: typeof api = await import(`${location.origin}/index.js`);
    const shop = new Stanchion(url);
    await shop.countProductView(id);
    return {
      isSecureContext,
      offer: (await shop.getAvailability({ sku: [lines[0].sku] })).items[0].sku,
      found: typeof (await shop.searchProducts({ q: "lamp" })).total,
      etag: typeof etagOf(await shop.getProduct(id)),
      error: await shop.getProduct("unknown").catch((error) => error.name),
      cart: (await new Stanchion(url, { apiKey }).createReservation({ lines })).state,
    };
  };
  const expected = { isSecureContext: false, offer: sku, found: "number", etag: "string", error: "NotFoundError", cart: "held" };
  assert.deepEqual(await page.evaluate(inPage, { url, apiKey, id, lines }), expected);
});

test("a market's price is converted, modified and removed", async () => {
  const { id, variantId, sku } = await stocked();
  const market = unique().slice(0, 32);
  const price = async () => (await direct.getAvailability({ sku: [sku], market })).items[0].price.amount;
  const created = await direct.putMarket(market, { currency: "JPY", rate: "160", follows_sales: true });
  assert.equal(await price(), 160);
  assert.equal((await failure(api.ProblemError, new Stanchion(BASE).getProduct(id, { market }))).type, "unknown-market");
  await failure(api.ValidationError, direct.putProduct(id, await direct.getProduct(id, { market }), { ifMatch: "*" }));

  const raise = ({ markets }: api.Variant) => ({ markets: { [market]: { regular_price: (markets?.[market]?.regular_price ?? 200) + 1 } } });
  await direct.modifyVariant(variantId, raise);
  await direct.modifyVariant(variantId, raise);
  await direct.modifyProduct(id, ({ variants }) => ({ variants: [{ sku, ...raise(variants[0]) }] }));
  assert.equal(await price(), 203);
  await direct.modifyVariant(variantId, () => ({ markets: { [market]: null } }));
  await direct.putMarket(market, { ...created, rate: "170" }, { ifMatch: etagOf(created) });
  assert.equal(await price(), 170);
});

test("a product is translated by a patch, a row and a file", async () => {
  const { id } = await stocked();
  const locale = "fr";
  const created = await direct.putLocale(locale, {});
  const labels = { color: { label: "Couleur", values: { Red: "Rouge" } } };
  await direct.putLocale(locale, { ...created, labels }, { ifMatch: etagOf(created) });

  for await (const row of direct.iterateTranslations({ locale, state: ["missing"], type: ["product"] })) {
    if (row.id === id) await direct.saveTranslations({ items: [{ ...row, translation: "Lampe" }] });
  }
  await direct.modifyProduct(id, ({ translations }) => ({
    attributes: { color: "Red" },
    translations: { fr: { name: `${translations?.fr.name} rouge` } },
  }));
  const view = await direct.getProduct(id, { locale });
  assert.deepEqual([view.name, view.labels], ["Lampe rouge", labels]);
  await failure(api.ValidationError, direct.putProduct(id, view, { ifMatch: "*" }));

  await direct.modifyProduct(id, () => ({ name: "Big lamp" }));
  const file = await (await direct.exportTranslations({ locale, state: ["outdated"], format: "csv" })).text();
  assert.equal((await direct.importTranslations(file.replace("Lampe rouge,,", "Lampe rouge,Grande lampe,"))).saved, 1);
  assert.equal((await direct.getProduct(id, { locale })).name, "Grande lampe");
});
