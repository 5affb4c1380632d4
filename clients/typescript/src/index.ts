// Everything that is reachable from here must also work in a browser.

export { Stanchion } from "./client.js";
export {
  ForbiddenError,
  InsufficientStockError,
  JobPendingError,
  LeaseLostError,
  NetworkError,
  NotFoundError,
  PreconditionFailedError,
  ProblemError,
  QuotaExceededError,
  ReservationSettledError,
  StanchionError,
  UnauthenticatedError,
  UnknownOutcomeError,
  ValidationError,
} from "./errors.js";
export type { ShortLine } from "./errors.js";
export type * from "./generated/schema.js";
export { JobKind } from "./job.js";
export { etagOf, headersOf } from "./transport.js";
export type { ClientOptions, Conditional, FileBody, Idempotent, RequestOptions } from "./transport.js";
