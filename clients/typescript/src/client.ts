import { LimitChecks, MAX_CONNECTIONS } from "./checks.js";
import { isTemporary, JobPendingError, PreconditionFailedError } from "./errors.js";
import { Operations } from "./generated/operations.js";
import type {
  Check,
  Job,
  LimitDecision,
  Product,
  ProductPage,
  ProductPatch,
  Reservation,
  ReservationPatch,
  Variant,
  VariantItem,
  VariantPatch,
} from "./generated/schema.js";
import { backoffMs, checkResponse, etagOf, sleep, uncached, withHeadersOf } from "./transport.js";
import type { Idempotent, RequestOptions } from "./transport.js";

/** Maximum number of reads and writes of one `modify…` call. */
const MAX_ROUNDS = 8;
/** The options that a check can have and still share its request. */
const BULK_OPTIONS = ["maxRetries", "signal", "timeoutMs"];

/** The longest wait that the server accepts. */
const MAX_WAIT_SECONDS = 20;
/** Time for the response to a request that has waited. */
const RESPONSE_MS = 2000;
/** The server waits for whole seconds. A request may end this much after the deadline, and a remaining fraction is spent polling. */
const OVERRUN_MS = 50;

/** Computes a patch from the current state. It can run several times, so it should have no side effects. */
type Change<Resource, Patch> = (current: Resource) => Patch | Promise<Patch>;

/**
 * Client for a Stanchion server. Create one and share it.
 *
 * @example
 * const stanchion = new Stanchion("http://127.0.0.1:8080", { apiKey: process.env.STANCHION_KEY });
 * const page = await stanchion.searchProducts({ q: "tent" });
 */
export class Stanchion extends Operations {
  readonly #checks = new LimitChecks(this, MAX_CONNECTIONS);

  /**
   * Checks one rate limit. A denial is no error, so look at `allowed`. Concurrent checks of a limit share a request, unless they have
   * their own headers, idempotency key or `fetchOptions`.
   */
  async checkLimit(check: Check, options: RequestOptions & Idempotent = {}): Promise<LimitDecision> {
    const needsOwnRequest = Object.entries(options).some(([name, value]) => value !== undefined && !BULK_OPTIONS.includes(name));
    if (needsOwnRequest) return this.checkLimits(check, options) as Promise<LimitDecision>;
    const { decision, response } = await this.#checks.check({ ...check }, this.timeoutOf(options.timeoutMs), options.signal);
    return withHeadersOf(response, decision as LimitDecision);
  }

  /**
   * Waits until a job is completed, dead or cancelled, and returns it, so look at its `state`. If it has not ended after `seconds`, this
   * throws a {@link JobPendingError}, and the job goes on. It outlasts outages of the server within that time.
   */
  async waitForJob(id: string, options: { seconds: number } & Pick<RequestOptions, "headers" | "signal">): Promise<Job> {
    const { seconds, ...others } = options;
    if (!(seconds >= 0)) throw new RangeError("seconds must be at least 0");
    const deadline = performance.now() + seconds * 1000;
    for (let failures = 0; ;) {
      const began = performance.now();
      const wait_seconds = Math.min(Math.floor((Math.max(deadline - began, 0) + OVERRUN_MS) / 1000), MAX_WAIT_SECONDS);
      // A server that is shutting down does not wait.
      let pauseEnds = began + 100;
      try {
        const job = await this.getJob(id, { ...others, wait_seconds, maxRetries: 0, timeoutMs: wait_seconds * 1000 + RESPONSE_MS });
        checkResponse(typeof job?.state === "string");
        if (job.finished_at) return job;
        if (performance.now() >= deadline) throw new JobPendingError(job);
        failures = 0;
      } catch (error) {
        if (!isTemporary(error) || performance.now() >= deadline) throw error;
        pauseEnds = performance.now() + backoffMs(failures++);
      }
      await sleep(Math.min(pauseEnds, deadline) - performance.now(), options.signal);
    }
  }

  /**
   * Reads a product by its id or slug, and applies the patch that `change` returns. If the product's own fields or a variant that the
   * patch changes were edited in between, it starts again, up to eight times. After a lost response it throws an `UnknownOutcomeError`,
   * because starting again could apply the change twice. It reads with `details`, so `change` sees `translations` and `markets`.
   */
  modifyProduct(product: string, change: Change<ProductPage, ProductPatch>, options?: RequestOptions): Promise<Product> {
    const write = (current: ProductPage, patch: ProductPatch) =>
      this.updateProduct(current.id, patch, { ...options, ifMatch: etagOf(current) });
    return modify(() => this.getProduct(product, { ...fresh(options), details: true }), change, write, options?.signal);
  }

  /** Like {@link modifyProduct}, for one variant. Edits of the product or its other variants are no conflict. */
  modifyVariant(id: string, change: Change<VariantItem, VariantPatch>, options?: RequestOptions): Promise<Variant> {
    const write = (current: VariantItem, patch: VariantPatch) => this.updateVariant(id, patch, { ...options, ifMatch: etagOf(current) });
    return modify(() => this.getVariant(id, { ...fresh(options), details: true }), change, write, options?.signal);
  }

  /** Like {@link modifyProduct}, for a cart. A confirmation has no such helper, because the customer must accept a changed cart. */
  modifyReservation(id: string, change: Change<Reservation, ReservationPatch>, options?: RequestOptions): Promise<Reservation> {
    const write = (current: Reservation, patch: ReservationPatch) =>
      this.updateReservation(id, patch, { ...options, ifMatch: etagOf(current) });
    return modify(() => this.getReservation(id, fresh(options)), change, write, options?.signal);
  }
}

/** A cached copy could have an old version, with which every write fails. */
function fresh(options?: RequestOptions): RequestOptions {
  const headers = { ...options?.headers, "cache-control": "no-cache, stale-if-error=0" };
  return { ...options, headers, fetchOptions: options?.fetchOptions && uncached(options.fetchOptions) };
}

async function modify<Resource, Patch, Result>(
  read: () => Promise<Resource>,
  change: Change<Resource, Patch>,
  write: (current: Resource, patch: Patch) => Promise<Result>,
  signal?: AbortSignal,
): Promise<Result> {
  for (let round = 1; ; round += 1) {
    const current = await read();
    const patch = await change(current);
    if (!patch || typeof patch !== "object") throw new TypeError("the function must return a patch; changing its argument has no effect");
    try {
      return await write(current, patch);
    } catch (error) {
      if (!(error instanceof PreconditionFailedError) || round === MAX_ROUNDS) throw error;
    }
    // A conflict is over as soon as the other write has committed, so the pauses are shorter than those after a failure.
    await sleep(backoffMs(round - 1) / 10, signal);
  }
}
