import { Batcher } from "./batcher.js";
import { problemError, UnknownOutcomeError } from "./errors.js";
import type { Operations } from "./generated/operations.js";
import type { BulkCheckResult, CheckInput, CheckResponse } from "./generated/schema.js";
import { checkResponse, encode, headersOf, mayHaveApplied } from "./transport.js";

/** The default bound on the requests for one set of limits. */
export const MAX_CONNECTIONS = 100;

/** The decision of one check. */
export interface Checked {
  decision: CheckResponse;
  /** The `RateLimit` and `Retry-After` headers for the visitor. */
  headers: Record<string, string>;
  /** The whole bulk response, for {@link headersOf}. */
  response: object;
}

/** Sends concurrent limit checks in bulk. Each set of limits has its own requests, so a slow limit delays only its own checks. */
export class LimitChecks {
  readonly #batcher: Batcher<CheckInput, { result: BulkCheckResult; response: object }>;

  constructor(stanchion: Operations, maxConnections: number) {
    const send = async (items: CheckInput[], timeoutMs: number, signal?: AbortSignal) => {
      const response = await stanchion.checkLimitsInBulk({ items }, { timeoutMs, signal });
      checkResponse(Array.isArray(response?.results) && response.results.length === items.length);
      return response.results.map((result) => ({ result, response }));
    };
    this.#batcher = new Batcher(send, { maxRequests: maxConnections, maxCharacters: 16_000, charactersOf: (item) => encode(item).length });
  }

  /** Returns the decision, or throws the error that the check would have got on its own. */
  async check(check: CheckInput, timeoutMs: number, signal?: AbortSignal): Promise<Checked> {
    const limits = check.checks?.map(({ limit }) => limit).join(" ") ?? `${check.limit}`;
    const { result, response } = await this.#batcher.call(limits, check, timeoutMs, signal);
    const { decision, problem, headers } = result;
    if (problem) {
      const error = problemError({ ...problem, instance: headersOf(response).get("x-request-id") }, new Headers(headers));
      throw mayHaveApplied(error) ? new UnknownOutcomeError("the limit check", error) : error;
    }
    checkResponse(typeof decision?.allowed === "boolean");
    return { decision: decision!, headers, response };
  }
}
