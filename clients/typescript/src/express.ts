import { createHash } from "node:crypto";
import type { Request, RequestHandler, Response } from "express";
import type { Stanchion } from "./client.js";
import { isOutage, ProblemError, QuotaExceededError } from "./errors.js";
import { Slots } from "./slots.js";
import { checkOptions, checkResponse, headersOf } from "./transport.js";

export { clientAddress, type AddressOptions } from "./address.js";

/** A request does not fail open if this many checks of its bucket key were already waiting. */
const MAX_WAITING = 10;

/** Options of {@link rateLimit}. */
export interface RateLimitOptions {
  /** Name of the limit on the server. */
  limit: string;
  /** Returns the bucket key, such as a customer's id or `clientAddress`. All requests without one share a bucket. */
  key: (request: Request) => string | undefined | Promise<string | undefined>;
  /** Returns the number of tokens that a request takes; default 1. */
  cost?: (request: Request) => number;
  /** Whether requests pass while Stanchion is unavailable. By default they get 503, and during a flood they always do. */
  failOpen?: boolean;
  /** Timeout for a free connection, and then for the check, which is not retried; default one second. */
  timeoutMs?: number;
  /** Maximum number of checks that are sent at once; default 100. */
  maxConnections?: number;
  /** Gets a warning for each check that fails; default `console`. */
  logger?: Pick<Console, "warn">;
}

/**
 * Creates an Express middleware that responds with 429 once a limit is exhausted, and adds the `RateLimit` headers to other responses.
 * A mistake, such as an unknown limit or an invalid API key, goes to your error handler even with `failOpen`.
 */
export function rateLimit(stanchion: Stanchion, options: RateLimitOptions): RequestHandler {
  checkOptions(options, ["limit", "key", "cost", "failOpen", "timeoutMs", "maxConnections", "logger"]);
  const { limit, timeoutMs = 1000, maxConnections = 100, logger = console } = options;
  if (!Number.isInteger(maxConnections) || maxConnections < 1)
    throw new RangeError("maxConnections must be a whole number, and at least 1");
  const slots = new Slots(maxConnections);
  /** Number of unfinished checks for each bucket key. */
  const waiting = new Map<string, number>();
  let decisions = 0;
  const admit = async (request: Request, response: Response): Promise<boolean> => {
    const check = { limit, key: bucketKey((await options.key(request)) ?? ""), cost: options.cost?.(request) ?? 1 };
    const [ahead, decisionsBefore] = [waiting.get(check.key) ?? 0, decisions];
    waiting.set(check.key, ahead + 1);
    try {
      const decision = await slots.run(timeoutMs, () => stanchion.checkLimits(check, { enforce: "true", maxRetries: 0, timeoutMs }));
      checkResponse(typeof decision?.allowed === "boolean");
      copyHeaders(headersOf(decision), response);
      decisions += 1;
      return true;
    } catch (error) {
      if (error instanceof QuotaExceededError && error.limits.includes(limit)) {
        decisions += 1;
        copyHeaders(error.headers, response);
        return refuse(response, 429, "Too Many Requests");
      }
      // Express would pass the `status` of our error on to the visitor.
      if (!isOutage(error)) throw new Error(`cannot check the limit ${limit}: ${error}`, { cause: error });
      logger.warn(`cannot check the limit ${limit}: ${error}`);
      // A flood makes checks fail too, because Stanchion sheds them or they time out in this process. It must not turn the limit off.
      const isShed = error instanceof ProblemError && (error.status === 429 || error.type === "overloaded");
      const isFlood = isShed || decisions > decisionsBefore || ahead >= MAX_WAITING;
      return (options.failOpen && !isFlood) || refuse(response.set("retry-after", "1"), 503, "Service Unavailable");
    } finally {
      const left = waiting.get(check.key)! - 1;
      if (left > 0) waiting.set(check.key, left);
      else waiting.delete(check.key);
    }
  };
  return (request, response, next) => {
    admit(request, response).then(
      (isAdmitted) => isAdmitted && next(),
      // Without an error, `next` would admit the request.
      (error) => next(error || new Error(`cannot check the limit ${limit}`)),
    );
  };
}

/** Hashes a key that the server would reject, because a visitor may control it. */
function bucketKey(key: string): string {
  if (typeof key !== "string")
    throw new TypeError(`the option "key" must return a string or undefined, but it returned the type ${typeof key}`);
  const isValid = key !== "" && Buffer.byteLength(key) <= 256 && !/[\0\p{Surrogate}]/u.test(key);
  return isValid ? key : createHash("sha256").update(key).digest("hex");
}

function copyHeaders(headers: Headers, response: Response): void {
  for (const name of ["ratelimit", "ratelimit-policy", "retry-after"]) {
    const value = headers.get(name);
    if (value) response.append(name, value);
  }
}

function refuse(response: Response, status: number, title: string): false {
  response.status(status).type("application/problem+json").json({ type: "about:blank", title, status });
  return false;
}
