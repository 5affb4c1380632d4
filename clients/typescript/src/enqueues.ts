// Lets concurrent enqueues share a request.
//
// This happens below the retries: each attempt of a call gets the response that it would have got on its own. So its timeout, its errors
// and its idempotency key work as for any other call.

import { Batcher } from "./batcher.js";
import type { EnqueueBatchResults, ItemResponse, JobInput } from "./generated/schema.js";
import { checkResponse } from "./transport.js";
import type { PlainRequest, Reply, Sender } from "./transport.js";

interface Enqueue {
  request: PlainRequest;
  /** The headers of its batch. */
  shared: Record<string, string>;
  /** Its item in a batch, as JSON. */
  item: string;
  /** Whether it keeps its trace in a request of its own. */
  mayGoAlone: boolean;
}

/** The part of OpenTelemetry's global registry that yields the active trace. */
interface OpenTelemetry {
  context?: { active(): unknown };
  propagation?: { inject(context: unknown, carrier: object, setter: { set: typeof Reflect.set }): void };
}

/** Returns a sender that batches enqueues, and passes all other requests on. */
export function withBatchedEnqueues(send: Sender): Sender {
  const bounds = { maxRequests: 100, maxCharacters: 256_000, charactersOf: ({ item }: Enqueue) => item.length, slowMs: 250 };
  const batcher = new Batcher<Enqueue, Reply | undefined>((enqueues, _timeoutMs, signal) => sendTogether(send, enqueues, signal!), bounds);
  const sendInBatch = async (group: string, enqueue: Enqueue, signal: AbortSignal) =>
    // The signal has the timeout.
    (await batcher.call(group, enqueue, Infinity, signal)) ?? send(enqueue.request, signal);
  return (request, signal, route) => {
    if (route?.method !== "POST" || route.path !== "/v1/jobs" || !route.body) return send(request, signal);
    const { "idempotency-key": key, traceparent, ...shared } = request.headers;
    const ambientTrace = traceparent ? undefined : activeTraceparent();
    const fields = JSON.stringify({ idempotency_key: key, traceparent: traceparent ?? ambientTrace });
    const item = `{"job":${request.body},${fields.slice(1)}`;
    // A unique job can wait for an application's transaction, which must not delay the others.
    const group = JSON.stringify([request.url, shared, Boolean((route.body as JobInput).unique)]);
    return sendInBatch(group, { request, shared, item, mayGoAlone: !ambientTrace }, signal);
  };
}

/** Instrumentation would give a request the trace of whichever call happens to send it. */
function activeTraceparent(): string | undefined {
  const api: OpenTelemetry | undefined = Reflect.get(globalThis, Symbol.for("opentelemetry.js.api.1"));
  const carrier: { traceparent?: string } = {};
  if (api?.context) api.propagation?.inject(api.context.active(), carrier, Reflect);
  return carrier.traceparent;
}

/** Returns a reply for each call, or none if each must send its own request. */
async function sendTogether(send: Sender, enqueues: Enqueue[], signal: AbortSignal): Promise<Reply[]> {
  const { request, shared, mayGoAlone } = enqueues[0]!;
  if (enqueues.length === 1 && mayGoAlone) return [await send(request, signal)];
  const body = `{"items":[${enqueues.map(({ item }) => item).join(",")}]}`;
  const reply = await send({ url: `${request.url}/batch`, method: "POST", headers: shared, body }, signal);
  // A proxy may allow only smaller bodies, or only the routes that it knows.
  if ([400, 403, 404, 405, 413].includes(reply.status)) return [];
  const text = await reply.text();
  if (reply.status !== 200) {
    const { status, statusText, headers } = reply;
    return enqueues.map(() => ({ status, statusText, headers, text: async () => text }));
  }
  const { results }: EnqueueBatchResults = JSON.parse(text);
  checkResponse(Array.isArray(results) && results.length === enqueues.length);
  return results.map((result) => new ItemReply(reply, result));
}

class ItemReply implements Reply {
  readonly status: number;
  readonly statusText = "";
  readonly #batch: Reply;
  readonly #item: ItemResponse;

  constructor(batch: Reply, item: ItemResponse) {
    this.status = item.status;
    this.#batch = batch;
    this.#item = item;
  }

  get headers(): Headers {
    return new Headers({ ...Object.fromEntries(this.#batch.headers), ...this.#item.headers });
  }

  async text(): Promise<string> {
    const body = this.#item.body as object;
    return JSON.stringify(this.status < 400 ? body : { ...body, instance: this.#batch.headers.get("x-request-id") });
  }
}
