// Takes one measurement on a new queue, and prints jobs per second, or milliseconds for `latency`.
//
//   node jobs.cjs stanchion|bullmq|graphile-worker URL enqueue|work|latency [--concurrency 1] [--seconds 1] [--bytes 16]
//
// Stanchion needs an API key with the scopes jobs:enqueue and jobs:work in $STANCHION_KEY. graphile-worker supports only `enqueue`.

const { randomBytes } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const { parseArgs } = require("node:util");

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    concurrency: { type: "string", default: "1" },
    seconds: { type: "string", default: "1" },
    bytes: { type: "string", default: "16" },
  },
});
const [systemName, url, actionName] = positionals;
const concurrency = Number(values.concurrency);
const seconds = Number(values.seconds);
const bytes = Number(values.bytes);

const KIND = "nothing";
const QUEUE = `lab-${randomBytes(6).toString("hex")}`;
/** Random, so that no store can compress it. */
const TEXT = randomBytes(bytes).toString("base64").slice(0, bytes);
/** Node.js optimizes a function only after thousands of calls. */
const WARM_UP_SECONDS = 2 * seconds;
/** Bounds the time that it takes to fill the queue. */
const MAX_JOBS = Math.ceil(seconds * Math.min(15_000, 30e6 / bytes));
const WARM_UP_JOBS = Math.ceil(MAX_JOBS / 3);
/** Keeps a bulk request below the server's limits. */
const BULK_JOBS = Math.min(1000, Math.ceil(500_000 / bytes));
/** Time in which a worker reports its job and begins to wait for the next. */
const IDLE_MS = 25;

let number = 0;
const nextArguments = () => ({ number: number++, text: TEXT });

// `work` starts a worker and returns a function that stops it, which resolves to the time of the last acknowledged completion.
const SYSTEMS = {
  async stanchion() {
    const { Stanchion } = require("stanchion-client");
    const { Worker } = require("stanchion-client/worker");
    const stanchion = new Stanchion(url, { apiKey: process.env.STANCHION_KEY });
    const job = () => ({ kind: KIND, queue: QUEUE, args: nextArguments() });
    return {
      enqueue: () => stanchion.enqueueJob(job()),
      async enqueueMany(length) {
        const { results } = await stanchion.enqueueJobs({ jobs: Array.from({ length }, job) });
        const rejected = results.find((result) => "problem" in result);
        if (rejected) throw new Error(`cannot fill the queue: ${JSON.stringify(rejected.problem)}`);
      },
      work(handler) {
        const worker = new Worker(stanchion, { queue: QUEUE, handlers: { [KIND]: handler }, concurrency });
        const running = worker.run({ handleSignals: false });
        return async () => {
          worker.stop();
          await running;
          return performance.now();
        };
      },
    };
  },

  async bullmq() {
    const { Queue, Worker } = require("bullmq");
    const { hostname, port } = new URL(url);
    const connection = { host: hostname, port: Number(port) };
    const queue = new Queue(QUEUE, { connection });
    return {
      enqueue: () => queue.add(KIND, nextArguments()),
      enqueueMany: (length) => queue.addBulk(Array.from({ length }, () => ({ name: KIND, data: nextArguments() }))),
      work(handler) {
        const worker = new Worker(QUEUE, handler, { connection, concurrency });
        let acknowledged;
        worker.on("completed", () => (acknowledged = performance.now()));
        return async () => {
          await worker.close();
          return acknowledged;
        };
      },
    };
  },

  async "graphile-worker"() {
    const { makeWorkerUtils } = require("graphile-worker");
    const utils = await makeWorkerUtils({ connectionString: url });
    await utils.migrate();
    return { enqueue: () => utils.addJob(KIND, nextArguments()) };
  },
};

const ACTIONS = {
  async enqueue(system) {
    await enqueueFor(system, WARM_UP_SECONDS);
    return enqueueFor(system, seconds);
  },

  async work(system) {
    // With these extra jobs, no claim finds the queue empty and waits while its worker stops.
    const spare = 4 * concurrency;
    await fill(system, WARM_UP_JOBS + spare);
    const warmUp = await drain(system, WARM_UP_JOBS, WARM_UP_SECONDS);
    // A warm worker is faster.
    const jobs = Math.min(MAX_JOBS, Math.ceil(1.5 * warmUp.rate * seconds));
    await fill(system, jobs - (WARM_UP_JOBS - warmUp.completed));
    return (await drain(system, jobs, seconds)).rate;
  },

  async latency(system) {
    let onStart;
    system.work(async () => onStart(performance.now()));
    const sampleFor = async (duration) => {
      const samples = [];
      for (const end = performance.now() + duration * 1000; performance.now() < end; await sleep(IDLE_MS)) {
        const starting = new Promise((resolve) => (onStart = resolve));
        const began = performance.now();
        await system.enqueue();
        samples.push((await starting) - began);
      }
      return samples.sort((a, b) => a - b);
    };
    await sampleFor(WARM_UP_SECONDS);
    const samples = await sampleFor(seconds);
    return samples[Math.floor(samples.length / 2)];
  },
};

/** Returns the enqueues per second of `concurrency` callers. */
async function enqueueFor(system, duration) {
  // The first call connects.
  await system.enqueue();
  const began = performance.now();
  let enqueued = 0;
  const call = async () => {
    for (; performance.now() < began + duration * 1000; enqueued++) await system.enqueue();
  };
  await Promise.all(Array.from({ length: concurrency }, call));
  return (enqueued * 1000) / (performance.now() - began);
}

async function fill(system, jobs) {
  for (let left = jobs; left > 0; left -= BULK_JOBS) await system.enqueueMany(Math.min(left, BULK_JOBS));
}

/** Runs a worker until it has started `jobs` jobs or `duration` seconds have passed. The clock starts with the first job. */
async function drain(system, jobs, duration) {
  let completed = 0;
  let began;
  let stop;
  await new Promise((resolve) => {
    stop = system.work(async () => {
      const now = performance.now();
      began ??= now;
      if (++completed >= jobs || now >= began + duration * 1000) resolve();
    });
  });
  const acknowledged = await stop();
  return { completed, rate: (completed * 1000) / (acknowledged - began) };
}

async function main() {
  // Workers and BullMQ's queue wait forever for a server that is down.
  setTimeout(
    () => {
      throw new Error(`the measurement does not end; check the server at ${url}`);
    },
    60_000 * Math.max(1, seconds),
  );
  const result = await ACTIONS[actionName](await SYSTEMS[systemName]());
  process.stdout.write(`${result.toFixed(2)}\n`, () => process.exit(0));
}

main();
