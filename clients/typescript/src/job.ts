// A job as its producer and its handler see it.

import type { ClaimedJob, JobInput } from "./generated/schema.js";

/** A job that this worker is running. */
export interface RunningJob<Args = any> extends Omit<ClaimedJob, "args"> {
  /** Arguments of the job, which are not validated. A number that JavaScript would round arrives as a string. */
  args: Args;
  /** Aborts when the job is cancelled, times out or loses its lease, or when the grace period of a shutdown ends. */
  signal: AbortSignal;
  /** Sets the progress, from 0 to 100. The latest value is sent within half a second. */
  progress(percent: number, message?: string): void;
}

/** Runs a job. Its return value, up to 64 KiB of JSON, becomes the job's result. If it throws, the job is retried with backoff. */
export type Handler = (job: RunningJob) => unknown;

/**
 * A kind of job with the type of its arguments, to share between producer and worker. Nothing is validated at run time.
 *
 * @example
 * const welcome = new JobKind<{ to: string }>("mail.welcome", { queue: "mail" });
 */
export class JobKind<Args> {
  readonly name: string;
  readonly queue: string;

  constructor(name: string, options: { queue: string }) {
    this.name = name;
    this.queue = options.queue;
  }

  /** Returns a job for `enqueueJob` or `enqueueJobs`. */
  job(args: Args): JobInput {
    return { kind: this.name, queue: this.queue, args };
  }

  /** Returns an entry for a worker's `handlers`. Combine several with the spread syntax. */
  handler(handler: (job: RunningJob<Args>) => unknown): Record<string, Handler> {
    return { [this.name]: handler };
  }
}
