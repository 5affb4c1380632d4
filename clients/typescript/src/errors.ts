import type { FieldProblem, Job, Problem, Reservation } from "./generated/schema.js";

/** Base class of all errors of a request. */
export class StanchionError extends Error {
  override name = "StanchionError";
}

/** A request got no usable response and changed nothing: it was a read, or it never reached the server. */
export class NetworkError extends StanchionError {
  override name = "NetworkError";
}

/** A write may or may not have been applied. `cause` is the last failure. */
export class UnknownOutcomeError extends StanchionError {
  override name = "UnknownOutcomeError";

  constructor(
    route: string,
    cause: Error,
    /** If this is set, repeat the call with it to learn the outcome. Otherwise, read the resource. */
    readonly idempotencyKey?: string,
  ) {
    super(`${route} may or may not have been applied: ${cause.message}`, { cause });
  }
}

/** A job has not ended in the time that you waited for it. It goes on. */
export class JobPendingError extends StanchionError {
  override name = "JobPendingError";

  constructor(
    /** Its latest state. */
    readonly job: Job,
  ) {
    super(`the job ${job.id} is still ${job.state}`);
  }
}

/** An error response. */
export class ProblemError extends StanchionError {
  override name = "ProblemError";
  /** HTTP status code. */
  readonly status: number;
  /** Name of the problem, such as `sku-taken`. It is `unknown` if the response is no problem document, such as a proxy's error page. */
  readonly type: string;
  /** Id under which the server has logged the request. */
  readonly requestId: string | undefined;
  /** Seconds for which the server has asked you to wait. */
  readonly retryAfter: number | undefined;

  constructor(
    /** The problem document, with all its fields. */
    readonly problem: Problem & Record<string, unknown>,
    readonly headers: Headers = new Headers(),
  ) {
    const fields = problem.errors?.map(({ pointer, message }) => `${pointer} ${message}`).join("; ");
    super([`${problem.status} ${problem.title}`, problem.detail, fields].filter(Boolean).join(": "));
    this.status = problem.status;
    this.type = typeOf(problem);
    this.requestId = problem.instance ?? undefined;
    const wait = headers.get("retry-after") ?? "";
    const seconds = /^\d+$/.test(wait) ? Number(wait) : (Date.parse(wait) - Date.now()) / 1000;
    this.retryAfter = Number.isNaN(seconds) ? undefined : Math.max(0, seconds);
  }
}

/** A line that cannot be reserved, confirmed or shipped. */
export interface ShortLine {
  sku: string;
  requested: number;
  available: number;
  reason: "insufficient_stock" | "not_for_sale" | "unknown_sku";
  /** For a bundle, the SKU that is short. */
  component?: string;
}

/** 409: the units cannot be reserved, confirmed or shipped, and nothing was changed. */
export class InsufficientStockError extends ProblemError {
  override name = "InsufficientStockError";
  /** Every line that cannot be served. */
  readonly lines = this.problem.lines as ShortLine[];
}

/** 409: the state of the reservation does not allow the call, for example because it was released. */
export class ReservationSettledError extends ProblemError {
  override name = "ReservationSettledError";
  readonly reservation = this.problem.reservation as Reservation;
}

/** 412: the resource has changed since you read it, and your change was not applied. */
export class PreconditionFailedError extends ProblemError {
  override name = "PreconditionFailedError";
  /** The current state, if the resource is a reservation. */
  readonly reservation = this.problem.reservation as Reservation | undefined;
}

/** 422: the body has invalid fields. */
export class ValidationError extends ProblemError {
  override name = "ValidationError";
  readonly errors: FieldProblem[] = this.problem.errors ?? [];
}

/** 429: a rate limit has denied the request. */
export class QuotaExceededError extends ProblemError {
  override name = "QuotaExceededError";
  /** Names of the limits that denied it. */
  readonly limits = (this.problem["violated-policies"] ?? []) as string[];
}

/** 401: the API key is missing or invalid. */
export class UnauthenticatedError extends ProblemError {
  override name = "UnauthenticatedError";
}

/** 403: the API key lacks a scope or a queue. */
export class ForbiddenError extends ProblemError {
  override name = "ForbiddenError";
}

/** 404: the resource does not exist, or the API key may not see it. */
export class NotFoundError extends ProblemError {
  override name = "NotFoundError";
}

/** 409: the job no longer belongs to this worker. */
export class LeaseLostError extends ProblemError {
  override name = "LeaseLostError";
}

const CLASSES = new Map<string, typeof ProblemError>([
  ["forbidden", ForbiddenError],
  ["insufficient-stock", InsufficientStockError],
  ["lease-lost", LeaseLostError],
  ["not-found", NotFoundError],
  ["precondition-failed", PreconditionFailedError],
  ["quota-exceeded", QuotaExceededError],
  ["reservation-settled", ReservationSettledError],
  ["unauthenticated", UnauthenticatedError],
  ["validation", ValidationError],
]);

function typeOf(problem: Problem): string {
  return /\/problems\/([\w-]+)$/.exec(problem.type)?.[1] ?? "unknown";
}

/** Creates the error of the most specific class. */
export function problemError(problem: Problem, headers?: Headers): ProblemError {
  return new (CLASSES.get(typeOf(problem)) ?? ProblemError)({ ...problem }, headers);
}

/** Returns whether the same request can succeed a little later. */
export function isTemporary(error: unknown): boolean {
  if (error instanceof ProblemError) {
    return [408, 429, 502, 503, 504].includes(error.status) || ["idempotency-in-progress", "stock-contended"].includes(error.type);
  }
  return error instanceof NetworkError;
}

/** Returns whether a failure is that of the server or the network, and not a mistake in the request. */
export function isOutage(error: unknown): boolean {
  return error instanceof UnknownOutcomeError || isTemporary(error) || (error instanceof ProblemError && error.status >= 500);
}
