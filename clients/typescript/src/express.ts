import { createHash } from "node:crypto";
import type { Request, RequestHandler, Response } from "express";
import { LimitChecks, MAX_CONNECTIONS } from "./checks.js";
import type { Stanchion } from "./client.js";
import { isOutage, ProblemError } from "./errors.js";
import type { CheckInput, LimitDecision } from "./generated/schema.js";
import { Outage } from "./outage.js";
import { checkOptions } from "./transport.js";

export { clientAddress, type AddressOptions } from "./address.js";

/** The name of a limit, or that of a quota with the plan whose allowance applies. */
export type LimitChoice = string | { limit: string; plan?: string };

type Limits = LimitChoice | LimitChoice[];

/** Options of {@link rateLimit}. */
export interface RateLimitOptions {
  /** The limits on the server, or a function that chooses them. A request takes its tokens from all of them or from none. */
  limit: Limits | ((request: Request) => Limits | Promise<Limits>);
  /** Returns the bucket key, such as a customer's id or `clientAddress`. All requests without one share a bucket. */
  key: (request: Request) => string | undefined | Promise<string | undefined>;
  /** Returns the number of tokens that a request takes; default 1. */
  cost?: (request: Request) => number;
  /** Writes the response to a denied request, whose status and headers are already set. `denials` has the limits that denied it. */
  onDenied?: (request: Request, response: Response, denials: LimitDecision[]) => unknown;
  /** Whether requests pass while Stanchion is down. By default they get 503, and during a flood they always do. */
  failOpen?: boolean;
  /** Timeout for a check's turn, and then for its decision; default one second. */
  timeoutMs?: number;
  /** Maximum number of requests for one set of limits, each with up to 100 checks; default 100. */
  maxConnections?: number;
  /** Gets a warning for each check that fails; default `console`. */
  logger?: Pick<Console, "warn">;
}

/**
 * Creates an Express middleware that responds with 429 once a limit is exhausted, and adds the `RateLimit` headers to other responses.
 * A mistake, such as an unknown limit or an invalid API key, goes to your error handler even with `failOpen`.
 */
export function rateLimit(stanchion: Stanchion, options: RateLimitOptions): RequestHandler {
  checkOptions(options, ["limit", "key", "cost", "onDenied", "failOpen", "timeoutMs", "maxConnections", "logger"]);
  const { timeoutMs = 1000, maxConnections = MAX_CONNECTIONS, logger = console } = options;
  if (!(timeoutMs > 0)) throw new RangeError("timeoutMs must be more than 0");
  if (!Number.isInteger(maxConnections) || maxConnections < 1)
    throw new RangeError("maxConnections must be a whole number, and at least 1");
  const checks = new LimitChecks(stanchion, maxConnections);
  const warn = () => logger.warn("Stanchion is down, so requests pass without a limit until it is back");
  const outage = options.failOpen ? new Outage(stanchion, timeoutMs, warn) : undefined;

  const admitAfterFailure = async (error: unknown, limits: LimitChoice[], response: Response): Promise<boolean> => {
    if (error instanceof ProblemError && error.type === "cost-above-burst") {
      const { limit } = error.problem;
      const detail = `the request costs more than the limit ${limit} can ever allow`;
      return refuse(response, 422, "Unprocessable Content", { detail, "violated-policies": [limit] });
    }
    const message = `cannot check the limit ${limits.map(nameOf).join(", ")}: ${error}`;
    // Express would pass the `status` of our error on to the visitor.
    if (!isOutage(error)) throw new Error(message, { cause: error });
    logger.warn(message);
    return (await outage?.explains(error)) || refuse(response.set("retry-after", "1"), 503, "Service Unavailable");
  };

  const admit = async (request: Request, response: Response): Promise<boolean> => {
    const limits = listOf(typeof options.limit === "function" ? await options.limit(request) : options.limit);
    if (limits.length === 0) return true;
    const check = checkOf(limits, bucketKey((await options.key(request)) ?? ""), options.cost?.(request) ?? 1);
    if (outage?.isOngoing) return true;
    let checked;
    try {
      checked = await checks.check(check, timeoutMs);
    } catch (error) {
      return admitAfterFailure(error, limits, response);
    }
    outage?.end();
    const { decision, headers } = checked;
    for (const [name, value] of Object.entries(headers)) response.append(name, value);
    if (decision.allowed) return true;
    const denials = ("decisions" in decision ? decision.decisions : [decision]).filter((one) => one.retry_after_seconds > 0);
    if (options.onDenied) await options.onDenied(request, response.status(429), denials);
    else refuse(response, 429, "Too Many Requests", { "violated-policies": denials.map((denial) => denial.limit) });
    return false;
  };

  return (request, response, next) => {
    admit(request, response).then(
      (isAdmitted) => isAdmitted && next(),
      // Without an error, `next` would admit the request.
      (error) => next(error || new Error("cannot check the limit")),
    );
  };
}

function listOf(limits: Limits): LimitChoice[] {
  const list = Array.isArray(limits) ? limits : [limits];
  if (!list.every((choice) => typeof nameOf(choice) === "string"))
    throw new TypeError(`the option "limit" must give a name, { limit, plan } or an array of these, but it gave ${JSON.stringify(limits)}`);
  return list;
}

function nameOf(choice: LimitChoice): string {
  return typeof choice === "string" ? choice : choice?.limit;
}

function checkOf(limits: LimitChoice[], key: string, tokens: number): CheckInput {
  // A visitor may control the cost, and the server would reject a larger number as a mistake.
  const cost = tokens > Number.MAX_SAFE_INTEGER ? Number.MAX_SAFE_INTEGER : tokens;
  const checks = limits.map((choice) => (typeof choice === "string" ? { limit: choice, key, cost } : { key, cost, ...choice }));
  return checks.length === 1 ? checks[0]! : { checks };
}

/** Hashes a key that the server would reject, because a visitor may control it. */
function bucketKey(key: string): string {
  if (typeof key !== "string")
    throw new TypeError(`the option "key" must return a string or undefined, but it returned the type ${typeof key}`);
  const isValid = key !== "" && Buffer.byteLength(key) <= 256 && !/[\0\p{Surrogate}]/u.test(key);
  return isValid ? key : createHash("sha256").update(key).digest("hex");
}

function refuse(response: Response, status: number, title: string, fields: object = {}): false {
  response.status(status).type("application/problem+json");
  response.json({ type: "about:blank", title, status, ...fields });
  return false;
}
