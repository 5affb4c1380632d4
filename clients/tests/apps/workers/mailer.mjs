// The counterpart of mailer.py.

import { AsyncLocalStorage } from "node:async_hooks";
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Stanchion } from "stanchion-client";
import { Worker } from "stanchion-client/worker";

const { STANCHION_URL, STANCHION_KEY, QUEUE, CONCURRENCY = 4, MAX_STUCK } = process.env;
const currentJob = new AsyncLocalStorage();

const worker = new Worker(new Stanchion(STANCHION_URL, { apiKey: STANCHION_KEY }), {
  queue: QUEUE,
  concurrency: Number(CONCURRENCY),
  leaseSeconds: 600,
  graceSeconds: 600,
  stuckSeconds: 1,
  maxStuck: MAX_STUCK && Number(MAX_STUCK),
  around: (job, run) => currentJob.run(job.id, run),
  handlers: {
    send: () => "sent",
    context: () => currentJob.getStore(),
    bounce: () => Promise.reject(new Error("no such address")),
    async wait(job) {
      console.log(`begins ${job.id}`);
      while (!existsSync(job.args.file)) await sleep(50);
    },
    hang: () => sleep(3_600_000),
    "hang-idle": () => new Promise(() => {}),
  },
});

let printed;
setInterval(() => {
  const { status, running, stuck } = worker.health();
  const line = `health: ${status}, ${running} running, ${stuck} stuck`;
  if (line !== printed) console.log((printed = line));
}, 20).unref();

// Like many applications, this one only logs an error.
await worker.run().catch(console.error);
