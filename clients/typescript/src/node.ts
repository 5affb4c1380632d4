// The entry point for Node.js. Bundlers get `index.ts`, so browsers and frameworks such as Next.js keep their `fetch`.

import { setImmediate } from "node:timers/promises";
import { setGathering } from "./batcher.js";
import { withBatchedEnqueues } from "./enqueues.js";
import { setFastSender } from "./transport.js";
import { sendWithUndici } from "./undici.js";

export * from "./index.js";

setFastSender(withBatchedEnqueues(sendWithUndici));
setGathering(setImmediate);
