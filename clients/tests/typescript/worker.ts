// The worker for ../test_worker.py.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Stanchion } from "stanchion-client";
import { PermanentError, RetryError, type RunningJob, Snooze, Worker } from "stanchion-client/worker";

const [url = "", apiKey, queue = "", lease, grace, concurrency, stuck] = process.argv.slice(2);
const begin = (job: RunningJob) => console.log(`begins ${job.id}`);

async function slow(job: RunningJob<{ seconds: number }>) {
  begin(job);
  job.progress(50, "working");
  await sleep(job.attempt === 1 ? job.args.seconds * 1000 : 0, undefined, { signal: job.signal });
}

function connect(depth: number, padding: number) {
  if (depth === 0) throw new Error("no route");
  try {
    connect(depth - 1, padding);
  } catch (cause) {
    throw new Error("cannot send" + "!".repeat(padding), { cause });
  }
}

await new Worker(new Stanchion(url, { apiKey }), {
  queue,
  leaseSeconds: Number(lease),
  graceSeconds: Number(grace),
  stuckSeconds: Number(stuck),
  reportTimeoutMs: 100_000,
  concurrency: Number(concurrency),
  // The types forbid these mistakes, but JavaScript does not.
  async around({ args }, run): Promise<any> {
    if (args?.hook === "swallows") await run().catch(() => {});
    else if (args?.hook === "hurries") void run();
    else if (args?.hook !== "skips") await run();
  },
  handlers: {
    greet: (job) => ({ greeted: `${job.args.name}` }),
    bug() {
      throw new Error("a bug \ud800");
    },
    unprintable: () => Promise.reject(Object.assign(new Error(), { message: Object.create(null) })),
    signal: () => process.kill(process.pid, "SIGTERM"),
    flaky(job) {
      if (job.failures < 2) throw new RetryError("not yet", 0);
    },
    snooze(job) {
      if (job.attempt === 1) throw new Snooze(0);
    },
    broken: () => Promise.reject(new PermanentError("it can never succeed")),
    result(job: RunningJob<{ form: "date" | "fits" | "large" | "cyclic" | "surrogate" | "nan" }>) {
      const cyclic: unknown[] = [];
      cyclic.push(cyclic);
      const date = { sent: [new Date("2030-01-02T03:04:05Z")] };
      return { date, fits: "x".repeat(65_000), large: "x".repeat(66_000), cyclic, surrogate: "\ud800", nan: NaN }[job.args.form];
    },
    *generator() {},
    wrapped: (job) => connect(job.args.depth, job.args.padding),
    slow,
    blocking: slow,
    stuck: (job) => new Promise(() => begin(job)),
    async "until-file"(job) {
      begin(job);
      while (!existsSync(job.args.file)) await sleep(50);
      job.signal.throwIfAborted();
    },
    async "until-stopping"(job) {
      const stopping = once(process, "SIGTERM");
      begin(job);
      await stopping;
      await sleep(200, undefined, { signal: job.signal });
    },
    together() {},
  },
}).run();
