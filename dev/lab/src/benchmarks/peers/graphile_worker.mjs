// Runs jobs without work on graphile-worker, and prints the number of jobs per second.
//
// Arguments: URL of the database, seconds, number of waiting jobs, number of jobs in an insert.
import { Logger, makeWorkerUtils, run } from "graphile-worker";

const [connectionString, ...numbers] = process.argv.slice(2);
const [seconds, waiting, bulk] = numbers.map(Number);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const logger = new Logger(() => (level, message) => {
  if (level === "error") console.error(message);
});

const utils = await makeWorkerUtils({ connectionString, logger });
await utils.migrate();
let inserted = 0;
let completed = 0;
const insert = async () => {
  const jobs = Array.from({ length: bulk }, (_, n) => ({ identifier: "nothing", payload: { n: inserted + n } }));
  await utils.addJobs(jobs);
  inserted += bulk;
};
while (inserted < waiting) await insert();

await run({
  // The settings of the chapter on performance in its documentation.
  preset: {
    worker: {
      connectionString,
      concurrentJobs: 24,
      maxPoolSize: 25,
      localQueue: { size: 500 },
      completeJobBatchDelay: 0,
      failJobBatchDelay: 0,
    },
  },
  logger,
  taskList: {
    nothing: () => {
      completed += 1;
    },
  },
});
const produce = async () => {
  for (;;) {
    if (inserted - waiting + bulk <= completed) await insert();
    else await sleep(1);
  }
};
produce().catch((error) => {
  console.error(error);
  process.exit(1);
});
await sleep(1000);
const [before, began] = [completed, performance.now()];
await sleep(seconds * 1000);
console.log((completed - before) / ((performance.now() - began) / 1000));
process.exit(0);
