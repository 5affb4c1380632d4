// Only for tsc, which must find each of these mistakes.

import { JobKind } from "stanchion-client";
import type { RunningJob, WorkerOptions } from "stanchion-client/worker";

const welcome = new JobKind<{ to: string }>("mail.welcome", { queue: "mail" });

welcome.job({ to: "ann@example.com" });
// @ts-expect-error: a missing argument
welcome.job({});
// @ts-expect-error: the wrong type
welcome.job({ to: 7 });
// @ts-expect-error: an unknown argument
welcome.job({ to: "ann@example.com", cc: "bob@example.com" });

const handlers = welcome.handler((job) => job.args.to.toLowerCase());
// @ts-expect-error: an unknown argument
welcome.handler((job) => job.args.email);
// @ts-expect-error: a handler that needs more than the producer sends
welcome.handler((job: RunningJob<{ to: string; order: number }>) => job.args.order);

// @ts-expect-error: a hook that does not wait for the handler
const options: WorkerOptions = { queue: "mail", handlers, around: async (_job, run) => void run() };
