// Concurrent enqueues and waits. ../python/test_enqueues.py has the same scenarios.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import * as api from "stanchion-client";
import { headersOf, Stanchion } from "stanchion-client";

const { BASE = "", KEY: apiKey, PROXY } = process.env;
const direct = new Stanchion(BASE, { apiKey });
const trace = (number: number) => `00-${(number + 1).toString(16).padStart(32, "0")}-00f067aa0ba902b7-01`;

/** Creates a client whose requests get these faults; see ../proxy.mjs. */
async function faulty(match: string, ...faults: unknown[]) {
  const { url } = await (await fetch(`${PROXY}/plans`, { method: "POST", body: JSON.stringify({ match, faults }) })).json();
  const seen = async (): Promise<{ path: string; body: string }[]> => (await fetch(url)).json();
  return { client: new Stanchion(url, { apiKey }), seen };
}

function newJobs(count = 24): api.JobInput[] {
  const queue = `q${randomUUID()}`;
  return Array.from({ length: count }, (_, args) => ({ queue, kind: "greet", args }));
}

async function assertEnqueuedOnce(jobs: api.JobInput[], results: api.Enqueued[]) {
  for (const [index, { id }] of results.entries()) assert.equal((await direct.getJob(id)).args, jobs[index].args);
  assert.equal((await direct.listJobs({ queue: jobs[0].queue, limit: 100 })).items.length, jobs.length);
}

test("each call of a batch keeps its result, error and trace", async (context) => {
  const active = new AsyncLocalStorage<string>();
  const registry = Symbol.for("opentelemetry.js.api.1");
  const inject = (parent: string, carrier: object, setter: typeof Reflect) => setter.set(carrier, "traceparent", parent);
  Reflect.set(globalThis, registry, { context: { active: () => active.getStore() }, propagation: { inject } });
  context.after(() => Reflect.deleteProperty(globalThis, registry));
  const { client, seen } = await faulty("/v1/jobs");
  const jobs = newJobs();
  jobs[0].unique = jobs[1].unique = { key: "a" };
  jobs[1].kind = "other";
  const enqueue = (job: api.JobInput, n: number) =>
    n % 2 ? active.run(trace(n), () => client.enqueueJob(job)) : client.enqueueJob(job, { headers: { traceparent: trace(n) } });
  const invalid = client.enqueueJob({ ...jobs[2], priority: 99 }).catch((error) => error);
  const results = await Promise.all(jobs.map(enqueue));
  const error = await invalid;
  assert.ok(error instanceof api.ValidationError && error.errors[0].pointer === "/priority" && error.requestId);
  assert.deepEqual((await seen()).map(({ body }) => JSON.parse(body).items.length).sort(), [2, 23]);
  await assertEnqueuedOnce(jobs, results);
  for (const [number, result] of results.entries()) {
    assert.equal(headersOf(result).get("location"), `/v1/jobs/${result.id}`);
    assert.equal((await direct.getJob(result.id)).traceparent, trace(number));
  }
});

for (const fault of ["lose", "gateway", [413, {}, ""], [200, {}, "{}"]]) {
  test(`a batch that fails with ${JSON.stringify(fault)} enqueues each job once`, async () => {
    const { client } = await faulty("/batch$", fault);
    const jobs = newJobs();
    await assertEnqueuedOnce(jobs, await Promise.all(jobs.map((job) => client.enqueueJob(job))));
  });
}

test("each call of a batch has its own timeout, and a request without a response holds up no later call", async () => {
  const { client, seen } = await faulty("/v1/jobs", "hang");
  const jobs = newJobs(4);
  const controller = new AbortController();
  const patient = client.enqueueJob(jobs[0], { signal: controller.signal }).catch(() => "aborted");
  const abandoned = client.enqueueJob(jobs[3], { signal: AbortSignal.abort() }).catch(() => "never sent");
  const error = await client.enqueueJob(jobs[1], { timeoutMs: 200, maxRetries: 0 }).catch((error) => error);
  assert.ok(error instanceof api.UnknownOutcomeError);
  await client.enqueueJob(jobs[2], { timeoutMs: 20_000, maxRetries: 0 });
  controller.abort();
  assert.deepEqual(await Promise.all([patient, abandoned]), ["aborted", "never sent"]);
  assert.equal((await seen()).length, 2);
  await direct.enqueueJob(jobs[1], { idempotencyKey: error.idempotencyKey });
  assert.equal((await direct.listJobs({ queue: jobs[0].queue })).items.filter((job) => job.args === 1).length, 1);
});

test("a wait outlasts failures and has a deadline", async () => {
  const jobs = newJobs(2);
  const first = await direct.enqueueJob(jobs[0]);
  const second = await direct.enqueueJob({ ...jobs[1], after: [first.id] });
  const watched = await faulty("wait_seconds");
  const pending = await watched.client.waitForJob(second.id, { seconds: 0.2 }).catch((error) => error);
  for (const { path } of await watched.seen()) assert.match(path, /wait_seconds=0$/);
  assert.ok(pending instanceof api.JobPendingError);
  assert.deepEqual(pending.job.waiting_for, [first.id]);
  await assert.rejects(direct.waitForJob(randomUUID(), { seconds: 600 }), api.NotFoundError);
  const { client, seen } = await faulty("wait_seconds", "503");
  const ended = client.waitForJob(second.id, { seconds: 120 });
  while ((await seen()).length < 2);
  await direct.cancelJob(first.id);
  assert.equal((await ended).state, "cancelled");
});
