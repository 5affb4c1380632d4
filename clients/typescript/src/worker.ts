// Runs the jobs of one queue.
//
// A job keeps its slot until its handler has ended and the server has its report. A claim is never aborted, because its response may
// already carry jobs, which would then count as crashed. Claims wait only briefly instead.
//
// A timeout or a shutdown can decide a job's outcome while its handler is still running. If the job has a concurrency key, the report would
// let another attempt start beside that handler, so it waits for the handler, and the heartbeats continue.

import { setMaxListeners } from "node:events";
import { hostname } from "node:os";
import { types } from "node:util";
import { Batcher } from "./batcher.js";
import type { Stanchion } from "./client.js";
import { isOutage, LeaseLostError, NotFoundError, ProblemError, problemError } from "./errors.js";
import type {
  ClaimedJob,
  ClaimInput,
  CompletedJob,
  Completion,
  CompletionResult,
  FailedJob,
  FailInput,
  ProgressInput,
} from "./generated/schema.js";
import type { Handler, RunningJob } from "./job.js";
import { asResult, clamp, describe, truncate } from "./outcomes.js";
import { backoffMs, checkOptions, checkResponse, encode, MAX_TIMER_MS, sleep } from "./transport.js";
import type { RequestOptions } from "./transport.js";

export type { Handler, RunningJob };

const CLAIM_WAIT_SECONDS = 2;
/** Longer than the server's default timeout for a request, because the jobs of an abandoned claim count as crashed. */
const CLAIM_TIMEOUT_MS = 20_000;
/** Maximum number of jobs in a claim. */
const MAX_BATCH = 100;
const MAX_DELAY_SECONDS = 30 * 24 * 3600;
/** The worker has its own rules for retries. */
const ONCE = { maxRetries: 0 };
/** A job that is reported within this time needs no heartbeat and no timer for its timeout. */
const SHORT_JOB_MS = 100;
/** Longest pause between heartbeats, whose responses carry cancellations. */
const HEARTBEAT_MS = 2000;
/** Pause before a heartbeat that has new progress. */
const PROGRESS_MS = 500;
const HEARTBEAT_TIMEOUT_MS = 10_000;
/** Time for which a report is repeated. */
const REPORT_MS = 300_000;
/** Time that handlers get to unwind after the grace period, and that their reports get after that. */
const UNWIND_MS = 2000;
/** A terminal sends Ctrl-C to all foreground processes, and `npm run` passes it on as well. Signals within this time count as one. */
const SIGNAL_ECHO_MS = 2000;
/** Time that the application gets to clean up after a {@link StuckError}. */
const EXIT_MS = 5000;

/** Throw this if a retry would fail too. The job becomes a dead letter. */
export class PermanentError extends Error {
  override name = "PermanentError";
}

/** Throw this to fail the attempt and choose the delay of the next one. */
export class RetryError extends Error {
  override name = "RetryError";

  constructor(
    message: string,
    readonly seconds: number,
  ) {
    super(message);
  }
}

/** Throw this to run the job again later, without counting a failure. */
export class Snooze extends Error {
  override name = "Snooze";

  constructor(readonly seconds: number) {
    super(`snoozed for ${seconds} seconds`);
  }
}

/** The worker has shut down, because too many handlers hang. Only a new process gets their slots back. */
export class StuckError extends Error {
  override name = "StuckError";
}

/** State of a worker. */
export interface Health {
  /** `degraded` if a handler is stuck, and `disconnected` unless the latest claim or heartbeat has reached the server. */
  status: "ok" | "degraded" | "disconnected" | "stopping" | "stopped";
  /** Number of slots in use, including the stuck ones. */
  running: number;
  /** Number of handlers that are still running long after their timeout. */
  stuck: number;
}

/** Options of a {@link Worker}. */
export interface WorkerOptions {
  queue: string;
  /** A function for each kind of job. Jobs of other kinds are parked until a worker knows them. */
  handlers: Record<string, Handler>;
  /** Encloses each handler. It must call `run` and return its result. If either of them throws, the attempt fails. */
  around?: <Result>(job: RunningJob, run: () => Promise<Result>) => Promise<Result>;
  /** Maximum number of jobs that run at once; default 4. */
  concurrency?: number;
  /** Time after which the jobs of a dead worker run again; default 30. No handler may block the event loop for more than half of it. */
  leaseSeconds?: number;
  /** Time that running jobs get to finish in a shutdown; default 20. */
  graceSeconds?: number;
  /**
   * Time after a job's timeout at which a handler that is still running counts as stuck; default 30. It is also the longest time for which
   * such a handler keeps its concurrency key, after a timeout or in a shutdown.
   */
  stuckSeconds?: number;
  /** Number of stuck handlers at which the worker shuts down; by default half of `concurrency`. `Infinity` means never. */
  maxStuck?: number;
  /**
   * Timeout for each attempt to report an outcome; default ten seconds. One that also claims the next jobs gets at least 20. A shutdown can
   * exceed its grace period by this much.
   */
  reportTimeoutMs?: number;
  /** Name of this process, which no other process may share; by default the host name and the process id. */
  name?: string;
  /** Gets failed jobs, stuck handlers and failed requests; default `console`. */
  logger?: Pick<Console, "warn">;
}

type Failure = Omit<FailInput, "attempt" | "lease">;
type Outcome = { result: unknown; result_dropped?: string } | Failure;

/** An event that happens once. It creates its signal on first use, because aborting one costs as much as a short job. */
class Latch {
  isSet = false;
  #controller: AbortController | undefined;

  get signal(): AbortSignal {
    return this.isSet ? AbortSignal.abort() : (this.#controller ??= new AbortController()).signal;
  }

  set(): void {
    this.isSet = true;
    this.#controller?.abort();
  }
}

/** The worker's record of a job that occupies a slot. */
class Attempt {
  /** Controls the handler's signal. */
  readonly controller = new AbortController();
  /** The timeout no longer applies, because the handler has ended or a shutdown has given up on it. */
  readonly released = new Latch();
  /** The handler has returned or thrown. */
  readonly ended = new Latch();
  readonly reported = new Latch();
  readonly began = performance.now();
  readonly deadline: number;
  /** Comes from the handler, a timeout, a lost lease or a shutdown, whichever calls `settle` first. */
  readonly outcome: Promise<Outcome>;
  settle: (outcome: Outcome) => void = () => {};
  progress: ProgressInput | null = null;
  isLost = false;
  /** Whether the job has a concurrency key, and the server lets its heartbeats keep it beyond the timeout. */
  readonly keepsKey: boolean;

  constructor(readonly claimed: ClaimedJob) {
    this.keepsKey = claimed.can_keep_key ?? false;
    this.deadline = this.began + claimed.timeout_seconds * 1000;
    this.outcome = new Promise((resolve) => (this.settle = resolve));
  }

  /** Decides the attempt's outcome without waiting for its handler. */
  abandon(failure: Failure, reason?: unknown): void {
    this.settle(failure);
    this.controller.abort(reason);
  }
}

/** Claims jobs, runs their handlers, renews their leases and reports their outcomes. */
export class Worker {
  readonly #stanchion: Stanchion;
  readonly #options: Required<Omit<WorkerOptions, "reportTimeoutMs">>;
  readonly #reportOptions: RequestOptions & { timeoutMs: number };
  /** The slots in use. Each promise resolves when a shutdown no longer needs to wait for that job. */
  readonly #running = new Map<Attempt, Promise<unknown>>();
  readonly #stuck = new Set<Attempt>();
  readonly #claim: ClaimInput;
  readonly #completions = new Batcher((batch: Completion[]) => this.#sendCompletions(batch), {
    maxRequests: 2,
    maxCharacters: 256_000,
    charactersOf: (completion) => encode(completion).length,
  });
  readonly #stopping = new AbortController();
  /** Announces a free slot or the shutdown. */
  #wakeup = new Latch();
  /** Time at which a stopping worker no longer repeats reports, except for those that had to wait for their handler. */
  #deadline = Infinity;
  #isWorking = false;
  #isConnected = false;
  #stuckError: StuckError | undefined;

  constructor(stanchion: Stanchion, options: WorkerOptions) {
    checkOptions(options, [
      "queue",
      "handlers",
      "around",
      "concurrency",
      "leaseSeconds",
      "graceSeconds",
      "stuckSeconds",
      "maxStuck",
      "reportTimeoutMs",
      "name",
      "logger",
    ]);
    const { concurrency = 4, leaseSeconds = 30, graceSeconds = 20, name = `${hostname()}-${process.pid}`, logger = console } = options;
    const { around = (_job, run) => run(), stuckSeconds = 30, maxStuck = Math.ceil(concurrency / 2) } = options;
    if (!Number.isInteger(concurrency) || concurrency < 1) throw new RangeError("concurrency must be an integer of at least 1");
    if (!((options.reportTimeoutMs ?? 1) > 0)) throw new RangeError("reportTimeoutMs must be more than 0");
    if (!(stuckSeconds > 0)) throw new RangeError("stuckSeconds must be more than 0");
    if (!(maxStuck >= 1)) throw new RangeError("maxStuck must be at least 1");
    this.#reportOptions = { ...ONCE, timeoutMs: options.reportTimeoutMs ?? 10_000 };
    setMaxListeners(0, this.#stopping.signal);
    this.#stanchion = stanchion;
    this.#options = { ...options, around, concurrency, leaseSeconds, graceSeconds, stuckSeconds, maxStuck, name, logger };
    this.#claim = { worker: name, kinds: Object.keys(options.handlers), lease_seconds: leaseSeconds };
  }

  /**
   * Works until SIGINT, SIGTERM or {@link stop}, and then shuts down. Another signal, at least two seconds later, ends the process.
   *
   * It outlasts outages of the server, but throws if the server rejects its claims, for example because the API key is invalid. If too
   * many handlers hang, it throws a {@link StuckError}, and ends the process five seconds later if they keep it alive.
   *
   * @param options.handleSignals Pass `false` if your application handles signals itself and calls {@link stop}. It is then also up to
   * you to end the process after a {@link StuckError}.
   */
  async run(options: { handleSignals?: boolean } = {}): Promise<void> {
    checkOptions(options, ["handleSignals"]);
    const { handleSignals = true } = options;
    const stopped = new Promise((resolve) => this.#stopping.signal.addEventListener("abort", resolve));
    if (this.#stopping.signal.aborted) return;
    const releaseSignals = handleSignals ? stopOnSignal(() => this.stop()) : () => {};
    this.#isWorking = true;
    const claiming = this.#claimJobs().finally(() => this.stop());
    const ended = claiming.catch(() => {}).then(() => this.#allEnded());
    await stopped;
    const graceMs = Math.min(this.#options.graceSeconds * 1000, MAX_TIMER_MS - UNWIND_MS);
    this.#deadline = performance.now() + graceMs + 2 * UNWIND_MS;
    const interrupt = () => this.#running.forEach((_, attempt) => attempt.controller.abort(new Error("the worker is stopping")));
    const giveBack = () => {
      for (const attempt of this.#running.keys()) {
        attempt.abandon({ reason: "given_back" });
        attempt.released.set();
      }
    };
    const timers = [setTimeout(interrupt, graceMs), setTimeout(giveBack, graceMs + UNWIND_MS)];
    await ended;
    timers.forEach(clearTimeout);
    releaseSignals();
    this.#isWorking = false;
    if (this.#stuckError) {
      if (handleSignals) {
        process.exitCode = 1;
        setTimeout(() => process.exit(1), EXIT_MS).unref();
      }
      throw this.#stuckError;
    }
    await claiming;
  }

  /** Begins the shutdown: running jobs get the grace period to finish, and the others return to the queue without a failure. */
  stop(): void {
    this.#stopping.abort();
    this.#wakeup.set();
  }

  /** Returns the worker's state, for a health check or a metric. It sends no request. */
  health(): Health {
    return { status: this.#status(), running: this.#running.size, stuck: this.#stuck.size };
  }

  #status(): Health["status"] {
    if (!this.#isWorking) return "stopped";
    if (this.#stopping.signal.aborted) return "stopping";
    if (this.#stuck.size > 0) return "degraded";
    return this.#isConnected ? "ok" : "disconnected";
  }

  /** A report that was sent before the shutdown can still bring further jobs. */
  async #allEnded(): Promise<void> {
    await Promise.all(this.#running.values());
    await Promise.all(this.#running.values());
  }

  async #claimJobs(): Promise<void> {
    const { queue, concurrency, logger } = this.#options;
    const { signal } = this.#stopping;
    const claim = { ...this.#claim, wait_seconds: CLAIM_WAIT_SECONDS };
    for (let failures = 0; !signal.aborted;) {
      const max = Math.min(concurrency - this.#running.size, MAX_BATCH);
      if (max <= 0) {
        // Unlike a bare promise, the timer keeps the process alive while all slots are stuck.
        this.#wakeup = new Latch();
        await sleep(MAX_TIMER_MS, this.#wakeup.signal);
        continue;
      }
      try {
        const began = performance.now();
        const response = await this.#stanchion.claimJobs(queue, { ...claim, max }, { ...ONCE, timeoutMs: CLAIM_TIMEOUT_MS });
        checkResponse(Array.isArray(response?.jobs) && response.jobs.every((job) => job?.lease));
        const { jobs } = response;
        this.#isConnected = true;
        jobs.forEach((job) => this.#start(job));
        failures = 0;
        // A server that is shutting down does not wait.
        if (jobs.length === 0) await sleep(Math.max(0, began + 100 - performance.now()), signal);
      } catch (error) {
        this.#isConnected = false;
        if (isRefusal(error)) throw error;
        logger.warn(`cannot claim jobs from ${queue}: ${error}`);
        await sleep(pauseMs(failures++, error), signal);
      }
    }
  }

  #start(claimed: ClaimedJob): void {
    const attempt = new Attempt(claimed);
    const progress = (percent: number, message = "") => {
      attempt.progress = { percent: clamp(Math.round(percent), 100), message: truncate(message) };
    };
    const reported = this.#finish(attempt);
    let watched: Promise<void> | undefined;
    const supervise = () => {
      watched = this.#watch(attempt);
      void this.#renew(attempt);
    };
    const timer = setTimeout(supervise, Math.min(SHORT_JOB_MS, claimed.timeout_seconds * 1000));
    this.#running.set(
      attempt,
      reported.then(() => watched ?? clearTimeout(timer)),
    );
    void this.#handle({ ...claimed, signal: attempt.controller.signal, progress }).then(async (outcome) => {
      attempt.settle(outcome);
      attempt.ended.set();
      attempt.released.set();
      this.#stuck.delete(attempt);
      await reported;
      this.#running.delete(attempt);
      if (this.#running.size < this.#options.concurrency) this.#wakeup.set();
    });
  }

  async #finish(attempt: Attempt): Promise<void> {
    const { claimed } = attempt;
    const outcome = await attempt.outcome;
    if (attempt.keepsKey && !attempt.isLost && !attempt.ended.isSet)
      await sleep(Math.min(this.#options.stuckSeconds * 1000, MAX_TIMER_MS), attempt.ended.signal);
    if (attempt.isLost) {
      this.#options.logger.warn(`${claimed.kind} ${claimed.id}: lease lost`);
    } else {
      await this.#report(claimed, outcome);
    }
    attempt.reported.set();
  }

  /** Enforces the timeout. It returns when the handler has ended or is stuck. */
  async #watch(attempt: Attempt): Promise<void> {
    const { concurrency, stuckSeconds, maxStuck, logger } = this.#options;
    const { id, kind, timeout_seconds } = attempt.claimed;
    const { signal } = attempt.released;
    await sleep(Math.min(attempt.deadline - performance.now(), MAX_TIMER_MS), signal);
    if (signal.aborted) return;
    const message = `timed out after ${timeout_seconds} s`;
    attempt.abandon({ reason: "timeout" }, new Error(`the job ${message}`));
    logger.warn(`${kind} ${id} ${message}`);
    await sleep(Math.min(stuckSeconds * 1000, MAX_TIMER_MS), signal);
    if (signal.aborted) return;
    logger.warn(`${kind} ${id} is stuck: its handler ignores the timeout and keeps its slot`);
    this.#stuck.add(attempt);
    if (this.#stuck.size >= maxStuck && !this.#stuckError) {
      this.#stuckError = new StuckError(`${this.#stuck.size} of ${concurrency} slots are stuck, so this process must be restarted`);
      logger.warn(`shutting down: ${this.#stuckError.message}`);
      this.stop();
    }
  }

  async #handle(job: RunningJob): Promise<Outcome> {
    const { handlers, logger } = this.#options;
    if (this.#stopping.signal.aborted) return { reason: "given_back" };
    if (!Object.hasOwn(handlers, job.kind)) return { reason: "unknown_kind" };
    try {
      const value = await this.#callInsideHook(job);
      if (types.isGeneratorObject(value)) throw new PermanentError("the handler returned a generator, whose code has not run");
      return this.#completion(job, value);
    } catch (error) {
      if (job.signal.aborted) return { reason: "given_back" };
      if (error instanceof Snooze) return { reason: "snoozed", retry_after_seconds: clamp(error.seconds, MAX_DELAY_SECONDS) };
      let message = "an error that cannot be printed";
      try {
        message = describe(error);
        logger.warn(`${job.kind} ${job.id} failed:`, error);
      } catch {
        // An unhandled rejection would end the process with all its jobs.
      }
      if (error instanceof RetryError) return { message, retry_after_seconds: clamp(error.seconds, MAX_DELAY_SECONDS) };
      return { message, reason: error instanceof PermanentError ? "permanent" : "error" };
    }
  }

  /** Only the handler can complete a job, even if the hook swallows its error or does not wait for it. */
  async #callInsideHook(job: RunningJob): Promise<unknown> {
    const { handlers, around } = this.#options;
    const call = async () => {
      // The hook may have waited, for example for a connection, while the job timed out.
      job.signal.throwIfAborted();
      return handlers[job.kind]!(job);
    };
    let work: Promise<unknown> | undefined;
    await around(job, () => {
      work = call();
      // An unhandled rejection would end the process before the hook returns.
      work.catch(() => {});
      return work;
    });
    if (!work) throw new Error("the hook `around` has returned without calling `run`");
    return work;
  }

  /** The handler has done its work, so a result that cannot be stored must not fail the job. */
  #completion(job: RunningJob, value: unknown): Outcome {
    try {
      return { result: asResult(value) };
    } catch (error) {
      return this.#withoutResult(job, error);
    }
  }

  #withoutResult({ kind, id }: Pick<ClaimedJob, "kind" | "id">, error: unknown): Outcome {
    this.#options.logger.warn(`${kind} ${id} is completed without its result: ${error}`);
    return { result: null, result_dropped: truncate(`the result cannot be stored: ${error}`) };
  }

  /**
   * Sends at least three heartbeats in each lease period. A pause starts before its request, so that a slow one does not delay the next.
   * They end just before the timeout. A later one would fail the attempt, even if it has finished and only waits for its report.
   * Those that keep a concurrency key go on until the handler counts as stuck.
   */
  async #renew(attempt: Attempt): Promise<void> {
    const { signal } = attempt.reported;
    const longestPause = (attempt.claimed.lease_seconds * 1000) / 3;
    const pause = Math.min(longestPause, HEARTBEAT_MS);
    let began = attempt.began;
    let progress: ProgressInput | null = null;
    let hasFailed = false;
    for (let longestSleep = PROGRESS_MS - SHORT_JOB_MS; !attempt.isLost; longestSleep = PROGRESS_MS) {
      // A server that is in trouble gets only the heartbeats that the lease needs.
      const due = began + (hasFailed ? longestPause : pause);
      await sleep(clamp(due - performance.now(), longestSleep), signal);
      const now = performance.now();
      const end = attempt.deadline + (attempt.keepsKey ? this.#options.stuckSeconds * 1000 : 0);
      if (signal.aborted || now >= end - Math.min(pause, PROGRESS_MS)) return;
      if (now >= due || (attempt.progress !== progress && !hasFailed)) {
        began = now;
        progress = attempt.progress;
        hasFailed = !(await this.#sendHeartbeat(attempt, Math.min(longestPause, HEARTBEAT_TIMEOUT_MS)));
        if (!signal.aborted) this.#isConnected = !hasFailed;
      }
    }
  }

  /** Returns whether the server has responded. */
  async #sendHeartbeat(attempt: Attempt, timeoutMs: number): Promise<boolean> {
    const { claimed, progress, keepsKey } = attempt;
    const { signal } = attempt.reported;
    try {
      const heartbeat = { attempt: claimed.attempt, lease: claimed.lease, progress, ...(keepsKey && { keep_key: true }) };
      const response = await this.#stanchion.extendJobLease(claimed.id, heartbeat, { ...ONCE, timeoutMs, signal });
      checkResponse(typeof response?.cancel_requested === "boolean");
      if (response.cancel_requested) attempt.controller.abort(new Error("the job was cancelled"));
      return true;
    } catch (error) {
      attempt.isLost = isLost(error);
      if (attempt.isLost) attempt.abandon({ reason: "given_back" }, error);
      else if (!signal.aborted) this.#options.logger.warn(`cannot renew the lease of ${claimed.id}: ${error}`);
      return attempt.isLost;
    }
  }

  /** Repeats a report until the server has it. That is safe, because the lease lets the server apply it only once. */
  async #report({ id, kind, attempt, lease }: ClaimedJob, outcome: Outcome): Promise<void> {
    const began = performance.now();
    for (let failures = 0; ; failures += 1) {
      try {
        const report = { attempt, lease };
        let response: CompletedJob | FailedJob;
        if (!("result" in outcome)) response = await this.#stanchion.failJob(id, { ...report, ...outcome }, this.#reportOptions);
        // Only the first try shares a request, so that one bad result cannot fail the others again.
        else if (failures === 0) response = await this.#complete({ id, ...report, ...outcome });
        else response = await this.#stanchion.completeJob(id, { ...report, ...outcome }, this.#reportOptions);
        checkResponse(response?.id === id);
        return;
      } catch (error) {
        const isRejected = isRefusal(error) && [400, 413, 422].includes(error.status) && failures > 0;
        const shutdownEnds = Math.max(this.#deadline, began + UNWIND_MS);
        const left = Math.min(began + REPORT_MS, shutdownEnds) - performance.now();
        if (isRejected && "result" in outcome && outcome.result !== null) {
          outcome = this.#withoutResult({ kind, id }, error);
        } else if (isRejected || isLost(error) || left <= 0) {
          return this.#options.logger.warn(`cannot report on ${kind} ${id}: ${error}`);
        }
        // The beginning of a shutdown cuts a pause short, because it brings a nearer deadline.
        const { signal } = this.#stopping;
        await sleep(Math.max(0, Math.min(pauseMs(failures, error), left)), signal.aborted ? undefined : signal);
      }
    }
  }

  /** Completes a job together with the others that finish at about the same time. */
  async #complete(completion: Completion): Promise<CompletedJob> {
    const result = await this.#completions.call("", completion, this.#reportOptions.timeoutMs);
    if ("problem" in result) throw problemError(result.problem);
    return result;
  }

  /** Also claims a job for each slot that the request frees. They take over those slots before the loop of claims sees them. */
  async #sendCompletions(jobs: Completion[]): Promise<CompletionResult[]> {
    const next = this.#stopping.signal.aborted ? undefined : { queue: this.#options.queue, claim: { ...this.#claim, max: jobs.length } };
    const timeoutMs = Math.max(this.#reportOptions.timeoutMs, next ? CLAIM_TIMEOUT_MS : 0);
    const { results, claimed } = await this.#stanchion.completeJobs({ jobs, next }, { ...ONCE, timeoutMs });
    checkResponse(Array.isArray(results) && results.length === jobs.length && (claimed ?? []).every((job) => job?.lease));
    this.#isConnected ||= claimed !== undefined;
    claimed?.forEach((job) => this.#start(job));
    return results;
  }
}

/** Calls `stop` at the first signal, and lets a later one end the process. The returned function stops waiting for the first. */
function stopOnSignal(stop: () => void): () => void {
  let echo: NodeJS.Timeout | undefined;
  const stopListening = () => process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
  function onSignal() {
    echo ??= setTimeout(stopListening, SIGNAL_ECHO_MS).unref();
    stop();
  }
  process.on("SIGINT", onSignal).on("SIGTERM", onSignal);
  return () => {
    // After a quick shutdown, the echo would interrupt the application's own cleanup.
    if (!echo) stopListening();
  };
}

/** Returns whether the server itself has refused a request. A proxy can respond with any status while the server is replaced. */
function isRefusal(error: unknown): error is ProblemError {
  return error instanceof ProblemError && error.type !== "unknown" && !isOutage(error);
}

function isLost(error: unknown): boolean {
  return error instanceof LeaseLostError || error instanceof NotFoundError;
}

function pauseMs(failures: number, error: unknown): number {
  return backoffMs(failures) + 1000 * Math.min((error instanceof ProblemError && error.retryAfter) || 0, 30);
}
