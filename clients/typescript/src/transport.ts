// Sends requests and retries them.
//
// The hard case is a write whose response is lost: the server may have applied it. Such a write is sent again only if the server
// recognizes the repetition. Until a response settles the matter, every failure is reported as an unknown outcome.

import { isTemporary, NetworkError, ProblemError, problemError, StanchionError, UnknownOutcomeError } from "./errors.js";
import type { Problem } from "./generated/schema.js";

const TIMEOUT_MS = 30_000;
const FILE_TIMEOUT_MS = 600_000;
/** About 25 days. `setTimeout` fires at once for a longer time. */
export const MAX_TIMER_MS = 2 ** 31 - 1;
const MAX_RETRIES = 3;
/** A longer `Retry-After` ends the call, because a retry before that time would be useless. */
const MAX_RETRY_AFTER_SECONDS = 30;
/** Problems with a 5xx status after which the request is known to have had no effect. */
const NOT_PROCESSED = ["overloaded", "storage-full", "switched-off"];
/** Codes of Node.js for a connection that was never established. Browsers do not reveal this. */
const NOT_CONNECTED = ["EAI_AGAIN", "ECONNREFUSED", "ENOTFOUND", "UND_ERR_CONNECT_TIMEOUT"];
/** Fields of a reservation's lines that only the server sets. */
const HELD_FIELDS = ["allocations", "backordered", "components", "counted", "fulfilled", "returned"];
const SHARED_OPTIONS = ["headers", "maxRetries", "timeoutMs"];
/** Options of `fetch` on which retries and timeouts depend, so only the client sets them. */
const OWN_FETCH_OPTIONS = ["body", "headers", "method", "redirect", "signal"] as const;

/** Options of every call. */
export interface RequestOptions {
  /** Timeout for each attempt. The default is 30 seconds, or 10 minutes for a call that sends a file. */
  timeoutMs?: number | undefined;
  /** Maximum number of retries after the first attempt; default 3. */
  maxRetries?: number | undefined;
  /** Further headers, such as `traceparent`. */
  headers?: Record<string, string> | undefined;
  /** Ends the call and its retries with the signal's reason. A write may still be applied. */
  signal?: AbortSignal | undefined;
  /** Further options for `fetch`, such as `cache`, or `next` in Next.js. */
  fetchOptions?: Omit<RequestInit, (typeof OWN_FETCH_OPTIONS)[number]> | undefined;
}

/** Options of a client, with the defaults for its calls. */
export interface ClientOptions extends Omit<RequestOptions, "signal" | "fetchOptions"> {
  /** API key or JWT. Public routes need none, and code that runs in a shopper's browser must not have one. */
  apiKey?: string | undefined;
  /** Sends all requests, for example through a proxy. */
  fetch?: typeof fetch | undefined;
}

/** Option of a write that the server applies only once. */
export interface Idempotent {
  /**
   * The default is a random key for this call, except in a limit check. Pass your own, such as an order number, if your application may
   * repeat the call.
   */
  idempotencyKey?: string | undefined;
}

/** Option of a write that must not overwrite another change. */
export interface Conditional {
  /** The `ETag` that you have read (see {@link etagOf}), or `*` for any version. */
  ifMatch: string;
}

/** Content of an image, a CSV file or NDJSON. */
export type FileBody = string | Blob | ArrayBuffer | Uint8Array;

export interface Route {
  method: string;
  path: string;
  retry: "safe" | "keyed" | "opt-in" | "never";
  returns: "json" | "exact" | "lines" | "text" | "stream";
  body?: unknown;
  file?: FileBody;
  /** Names of the query parameters, and `ifMatch` if the route takes it. */
  options?: string[];
}

/** A request that needs none of the features of `fetch`. */
export interface PlainRequest {
  url: string;
  method: string;
  headers: Record<string, string>;
  body: string | undefined;
}

/** The parts of a `Response` that the client reads. */
export type Reply = Pick<Response, "status" | "statusText" | "headers" | "text">;
export type Sender = (request: PlainRequest, signal: AbortSignal, route?: Route) => Promise<Reply>;

let fastSender: Sender | undefined;
/** A mock that was installed before this module has another name. */
const originalFetch = globalThis.fetch?.name === "fetch" ? globalThis.fetch : undefined;

/** Sets a faster way than `fetch` to send plain requests. */
export function setFastSender(sender: Sender): void {
  fastSender = sender;
}

const replies = new WeakMap<object, Reply>();

/** Returns the response headers of an object that a call has returned. A copy of the object has none. */
export function headersOf(result: object): Headers {
  const reply = replies.get(result);
  if (!reply) throw new TypeError("this object has no headers; pass the result of a call, and not a copy or a part of it");
  return reply.headers;
}

/** Gives a part of a result the headers of the whole. */
export function withHeadersOf<Part extends object>(whole: object, part: Part): Part {
  replies.set(part, replies.get(whole)!);
  return part;
}

/** Returns the `ETag` of an object that a call has returned, for `ifMatch`. It throws if there is none. */
export function etagOf(result: object): string {
  const etag = headersOf(result).get("etag");
  if (!etag) throw new TypeError("the response has no ETag");
  return etag;
}

/** Throws for an unknown option, because a misspelled precondition or idempotency key must not be ignored. */
export function checkOptions(options: object, known: string[]): void {
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !known.includes(name)) throw new TypeError(`unknown option "${name}"; expected one of ${known.join(", ")}`);
  }
}

/** A proxy's maintenance page can have the status 200, and can even be JSON. */
export function checkResponse(isValid: boolean): void {
  if (!isValid) throw new NetworkError("the response lacks the expected fields, so it does not come from Stanchion");
}

export class Transport {
  readonly #url: string;
  readonly #options: ClientOptions;

  /** @param url Address of the server, such as `http://127.0.0.1:8080`. It can end with a path prefix. */
  constructor(url: string, options: ClientOptions = {}) {
    if (!/^https?:\/\/[^\s@?#]+$/.test(url)) throw new TypeError("the URL must look like http://127.0.0.1:8080");
    checkOptions(options, [...SHARED_OPTIONS, "apiKey", "fetch"]);
    // The error of `Headers` would contain the key.
    if (!/^[!-~]+$/.test(options.apiKey ?? "none")) throw new TypeError("the API key is empty or has a space or a line break");
    this.#url = new URL(url).href.replace(/\/+$/, "");
    this.#options = options;
  }

  protected async send<T>(route: Route, options: RequestOptions & Idempotent & Partial<Conditional> = {}): Promise<T> {
    const takesKey = route.retry === "keyed" || route.retry === "opt-in";
    // `fetch` reports a mistake like a network error, so it must be found before.
    checkOptions(options, [...SHARED_OPTIONS, "signal", "fetchOptions", ...(takesKey ? ["idempotencyKey"] : []), ...(route.options ?? [])]);
    if ("file" in route && !isFileBody(route.file)) throw new TypeError("the body must be a string, a Blob or bytes; read a stream first");
    const { timeoutMs, maxRetries, headers: _, signal, fetchOptions, idempotencyKey, ifMatch, ...query } = options;
    const headers = this.#headers(route, options);
    const url = this.#url + route.path + queryString(query);
    const isRead = route.method === "GET";
    const request = { url, method: route.method, headers, body: encode(route.body) };
    const checkedOptions = fetchOptions && checkedFetchOptions(url, fetchOptions, isRead);
    const timeout = this.timeoutOf(timeoutMs, route.file === undefined ? TIMEOUT_MS : FILE_TIMEOUT_MS);
    const mayRetry = route.retry === "opt-in" ? "idempotency-key" in headers : route.retry !== "never";
    const retries = mayRetry ? (maxRetries ?? this.#options.maxRetries ?? MAX_RETRIES) : 0;
    let isUnknown = false;
    for (let attempt = 0; ; attempt += 1) {
      signal?.throwIfAborted();
      try {
        return (await this.#attempt(route, request, checkedOptions, Math.min(timeout, MAX_TIMER_MS), signal)) as T;
      } catch (error) {
        signal?.throwIfAborted();
        if (!(error instanceof NetworkError || error instanceof ProblemError)) throw error;
        const { status = 0, type = "", retryAfter = 0 } = error instanceof ProblemError ? error : {};
        // These refusals come before the server looks at the idempotency key, so they say nothing about an earlier attempt.
        const isUndecided = isTemporary(error) || status >= 500 || ["unauthenticated", "forbidden", "unknown"].includes(type);
        isUnknown = !isRead && (mayHaveApplied(error) || (isUnknown && isUndecided));
        // With `enforce`, 429 is the result of a limit check.
        const isDenial = status === 429 && "enforce" in query;
        if (attempt < retries && isTemporary(error) && !isDenial && retryAfter <= MAX_RETRY_AFTER_SECONDS) {
          await sleep(retryAfter * 1000 + backoffMs(attempt), signal);
        } else {
          throw isUnknown ? new UnknownOutcomeError(`${route.method} ${route.path}`, error, headers["idempotency-key"]) : error;
        }
      }
    }
  }

  /** Returns the timeout of a call, given its own option. */
  protected timeoutOf(timeoutMs: number | undefined, fallback = TIMEOUT_MS): number {
    const timeout = timeoutMs ?? this.#options.timeoutMs ?? fallback;
    if (!(timeout > 0)) throw new RangeError("timeoutMs must be more than 0");
    return timeout;
  }

  #headers(route: Route, options: RequestOptions & Idempotent & Partial<Conditional>): Record<string, string> {
    const headers = checkedHeaders(this.#options.headers);
    if (this.#options.apiKey) headers.authorization = `Bearer ${this.#options.apiKey}`;
    if (route.file !== undefined) headers["content-type"] = "application/octet-stream";
    if (route.body !== undefined) headers["content-type"] = "application/json";
    Object.assign(headers, checkedHeaders(options.headers));
    if (options.ifMatch !== undefined) headers["if-match"] = headerValue("ifMatch", options.ifMatch);
    const key = options.idempotencyKey ?? headers["idempotency-key"] ?? (route.retry === "keyed" ? randomKey() : undefined);
    if (key !== undefined) headers["idempotency-key"] = headerValue("idempotencyKey", key);
    return headers;
  }

  async #exchange(route: Route, request: PlainRequest, fetchOptions: RequestInit | undefined, signal: AbortSignal): Promise<Reply> {
    const isRead = route.method === "GET";
    // Whoever replaces the global `fetch`, such as a framework or a mock, wants to see the requests.
    const needsFetch = this.#options.fetch || fetch !== originalFetch || fetchOptions || "file" in route || route.returns === "stream";
    if (fastSender && !needsFetch) {
      const reply = await fastSender(request, signal, route);
      const isRedirected = isRead && reply.status >= 300 && reply.status < 400;
      if (!isRedirected) return reply;
    }
    return (this.#options.fetch ?? fetch)(request.url, {
      ...fetchOptions,
      method: request.method,
      headers: new Headers(request.headers),
      body: (route.file as BodyInit | undefined) ?? request.body,
      // A redirect would turn a POST into a GET, whose success means nothing.
      redirect: isRead ? "follow" : "manual",
      signal,
    });
  }

  async #attempt(
    route: Route,
    request: PlainRequest,
    fetchOptions: RequestInit | undefined,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const controller = new AbortController();
    const abort = () => controller.abort(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    const timer = setTimeout(() => controller.abort(new Error(`no response within ${timeoutMs} ms`)), timeoutMs);
    try {
      const response = await this.#exchange(route, request, fetchOptions, controller.signal);
      if (response.status < 200 || response.status >= 300) throw await errorOf(response);
      if (route.returns === "stream") return response;
      const key = request.headers["idempotency-key"];
      const result = response.status === 204 ? undefined : parse(route, await response.text(), key);
      if (result instanceof Object) replies.set(result, response);
      return result;
    } catch (error) {
      if (error instanceof StanchionError) throw error;
      // With such an error, the `fetch` of Next.js ends the prerendering of a dynamic page. It must arrive unchanged.
      if (typeof (error as { digest?: unknown } | undefined)?.digest === "string") throw error;
      // Under Jest, the errors of `fetch` are not instances of the global `Error`.
      const cause = (error as { cause?: Error } | undefined)?.cause;
      const reason = cause?.message ? cause : error;
      throw new NetworkError(`no valid response from ${this.#url}: ${reason}`, { cause: error });
    } finally {
      clearTimeout(timer);
      // The signal must still be able to end a download.
      if (route.returns !== "stream") signal?.removeEventListener("abort", abort);
    }
  }
}

function checkedFetchOptions(url: string, options: RequestInit, isRead: boolean): RequestInit {
  const own = OWN_FETCH_OPTIONS.find((name) => options[name] !== undefined);
  if (own) throw new TypeError(`fetchOptions cannot set "${own}", because the client sets it`);
  // This throws for an invalid value.
  new Request(url, options);
  // Next.js can also cache a POST, which would then succeed without reaching the server.
  return isRead ? options : uncached(options);
}

/** Replaces the options that select a cache, including those of Next.js. */
export function uncached(options: RequestInit): RequestInit {
  const { next: _, ...others } = options as RequestInit & { next?: unknown };
  return { ...others, cache: "no-store" };
}

function isFileBody(body: unknown): boolean {
  return typeof body === "string" || ArrayBuffer.isView(body) || /^\[object (ArrayBuffer|Blob|File)]$/.test({}.toString.call(body));
}

function checkedHeaders(given: Record<string, string> | undefined): Record<string, string> {
  const headers: Record<string, string> = {};
  if (given) new Headers(given).forEach((value, name) => (headers[name] = value && headerValue(`the header ${name}`, value)));
  return headers;
}

function headerValue(name: string, value: unknown): string {
  if (typeof value === "string" && /^[!-~]([ -~]*[!-~])?$/.test(value)) return value;
  throw new TypeError(`${name} must be a string of printable ASCII characters, without a space at either end`);
}

export function mayHaveApplied(error: NetworkError | ProblemError): boolean {
  if (error instanceof ProblemError) {
    return error.type === "idempotency-in-progress" || (error.status >= 500 && !NOT_PROCESSED.includes(error.type));
  }
  return !NOT_CONNECTED.includes(codeOf(error));
}

/** Returns the code of Node.js for the cause of a network error, such as `ECONNREFUSED`. `fetch` wraps it once more. */
export function codeOf(error: unknown): string {
  const { cause } = error as { cause?: { code?: string; cause?: { code?: string } } };
  return cause?.cause?.code ?? cause?.code ?? "";
}

async function errorOf(response: Reply): Promise<ProblemError> {
  const text = await response.text();
  const isProblem = response.headers.get("content-type")?.startsWith("application/problem+json");
  const problem: Partial<Problem> = isProblem ? JSON.parse(text) : {};
  const location = response.headers.get("location");
  if (location) problem.detail ??= `redirected to ${location}, but only a read follows redirects`;
  return problemError({ type: "about:blank", title: response.statusText, ...problem, status: response.status }, response.headers);
}

/** `JSON.stringify` alone would turn `NaN` into `null`, which clears a field or selects its default. */
export function encode(value: unknown): string {
  const json = JSON.stringify(value);
  // A replacer is several times slower.
  if (!json?.includes("null")) return json;
  return JSON.stringify(value, (name, field) => {
    if (typeof field === "number" && !Number.isFinite(field)) throw new TypeError(`"${name}" is ${field}, which JSON cannot represent`);
    return field;
  });
}

function parse(route: Route, text: string, idempotencyKey?: string): unknown {
  if (route.returns === "text") return text;
  if (route.returns === "exact") return parseExactly(text);
  if (route.returns !== "lines") return JSON.parse(text);
  const lines = text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  // The status is sent before the work is done, so only the last line tells whether all of the file was applied.
  const { error, ...report } = lines.pop();
  const { summary } = report;
  if (error) throw new UnknownOutcomeError(`${route.method} ${route.path}`, problemError({ ...error, summary }), idempotencyKey);
  if (!summary) throw new Error("the summary is missing");
  const warnings = lines.filter((line) => "warning" in line);
  return { ...report, rejected: lines.filter((line) => !("warning" in line)), ...(warnings.length > 0 && { warnings }) };
}

/** Parses JSON. A number that would lose digits becomes a string, for `BigInt` or a decimal library. */
function parseExactly(json: string): unknown {
  // Up to 15 digits always fit.
  if (!/[:,[]\s*-?(?:[\d.]{16}|[\d.]+e)/i.test(json)) return JSON.parse(json);
  const digits = (number: string) => number.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
  const isExact = (token: string) => token.startsWith('"') || digits(String(Number(token))) === digits(token);
  return JSON.parse(json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) => (isExact(token) ? token : `"${token}"`)));
}

function queryString(query: object): string {
  const parameters = new URLSearchParams();
  for (const [name, values] of Object.entries(query)) {
    for (const value of values instanceof Set ? values : [values ?? []].flat()) {
      // An iterator would be used up after the first page, and the text of another object matches nothing.
      if (typeof value === "object") throw new TypeError(`${name} must be a string, a number or a boolean, or an array or a set of them`);
      parameters.append(name, String(value));
    }
  }
  return parameters.toString().replace(/^./, "?$&");
}

/** Starts with the time, so that the database stores recent keys together. `randomUUID` is missing on pages without TLS. */
function randomKey(): string {
  return `${Date.now().toString(16)}-${crypto.randomUUID?.() ?? crypto.getRandomValues(new Uint32Array(4)).join("-")}`;
}

/** Encodes a path parameter. An empty or dotted one would select another route. */
export function segment(value: string): string {
  if (typeof value !== "string" || /^\.{0,2}$/.test(value)) throw new TypeError(`${JSON.stringify(value)} cannot be part of a path`);
  return encodeURIComponent(value);
}

/** Lets the lines of a reservation be sent back as they were read. Only the steps of an order take `ordered_as`. */
export function cart(body?: { lines?: object[] | null }, { isOrder = false }: { isOrder?: boolean } = {}): unknown {
  const readOnly = isOrder ? HELD_FIELDS : [...HELD_FIELDS, "ordered_as"];
  const writable = (line: object) => Object.fromEntries(Object.entries(line).filter(([name]) => !readOnly.includes(name)));
  return Array.isArray(body?.lines) ? { ...body, lines: body.lines.map(writable) } : body;
}

/** Returns a random pause. Its upper bound starts at half a second, and doubles with each attempt up to five seconds. */
export function backoffMs(attempt: number): number {
  return (Math.min(500 * 2 ** attempt, 5000) * (1 + Math.random())) / 2;
}

/** Waits for this time, or until the signal aborts. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, signal?.aborted ? 0 : Math.max(ms, 0));
    signal?.addEventListener("abort", end);
  });
}

/** Yields the items of all pages. An empty page is not the end, and a cursor replaces the `offset` of a search. */
export async function* paginate<T>(load: (next: object) => Promise<{ items: T[]; next_cursor?: string | null }>): AsyncGenerator<T, void> {
  for (let next = {}; ;) {
    const page = await load(next);
    yield* page.items;
    if (!page.next_cursor) return;
    next = { cursor: page.next_cursor, offset: undefined };
  }
}
