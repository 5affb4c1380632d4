// Sends concurrent calls in one request.
//
// A request costs far more than an item in it. So only two requests of a group are on their way at a time, and the calls that arrive
// meanwhile leave together in the next one. No timer waits for company: if a request is free, it leaves as soon as the event loop has
// handled the input that has already arrived.

import { NetworkError } from "./errors.js";

/** With two, the server works on one request while we gather the next. */
const USUAL_REQUESTS = 2;
/** The most items that the bulk routes accept. */
const MAX_ITEMS = 100;

let gather = async (): Promise<unknown> => undefined;

/** Sets a way to wait for the end of the event loop's turn. Without one, only the code that is running can add further calls. */
export function setGathering(endOfTurn: () => Promise<unknown>): void {
  gather = endOfTurn;
}

interface Call<Item, Result> {
  item: Item;
  characters: number;
  /** The time after which the call no longer waits for its turn. */
  deadline: number;
  signal: AbortSignal | undefined;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

interface Group<Item, Result> {
  /** Oldest first. */
  waiting: Set<Call<Item, Result>>;
  requests: number;
  /** The number of items in the latest request. */
  lastSize: number;
}

/** Sends a request, and returns one result for each item. It must end within the timeout. */
type Send<Item, Result> = (items: Item[], timeoutMs: number, signal?: AbortSignal) => Promise<Result[]>;

interface Bounds<Item> {
  /** Bounds the requests of a group. It sends more than two only if they are full. */
  maxRequests: number;
  /** A larger item travels alone, so that it cannot make the request too large for the others. */
  maxCharacters: number;
  charactersOf(item: Item): number;
  /** A request that takes longer no longer counts, so that a dead connection does not hold up later calls. */
  slowMs?: number;
}

export class Batcher<Item, Result> {
  readonly #send: Send<Item, Result>;
  readonly #bounds: Bounds<Item>;
  readonly #groups = new Map<string, Group<Item, Result>>();

  constructor(send: Send<Item, Result>, bounds: Bounds<Item>) {
    this.#send = send;
    this.#bounds = bounds;
  }

  /** Sends an item with others of the same group and timeout. It is dropped if it has waited for `timeoutMs`, or the signal aborts. */
  call(groupName: string, item: Item, timeoutMs: number, signal?: AbortSignal): Promise<Result> {
    let abort: () => void;
    const result = new Promise<Result>((resolve, reject) => {
      signal?.throwIfAborted();
      const characters = this.#bounds.charactersOf(item);
      abort = () => reject(signal?.reason);
      signal?.addEventListener("abort", abort);
      const key = `${timeoutMs} ${groupName}`;
      const group = this.#groups.get(key) ?? { waiting: new Set(), requests: 0, lastSize: 0 };
      this.#groups.set(key, group);
      group.waiting.add({ item, characters, deadline: performance.now() + timeoutMs, signal, resolve, reject });
      const isNeeded = group.waiting.size % MAX_ITEMS === 0 || isWorthARequest(group, group.requests);
      if (isNeeded && group.requests < this.#bounds.maxRequests) void this.#drain(key, group, timeoutMs);
    });
    return signal ? result.finally(() => signal.removeEventListener("abort", abort)) : result;
  }

  async #drain(key: string, group: Group<Item, Result>, timeoutMs: number): Promise<void> {
    group.requests += 1;
    while (group.waiting.size > 0) {
      await gather();
      if (group.waiting.size < MAX_ITEMS && !isWorthARequest(group, group.requests - 1)) break;
      const calls = takeBatch(group.waiting, this.#bounds.maxCharacters);
      if (calls.length === 0) break;
      group.lastSize = calls.length;
      const sent = this.#sendBatch(calls, timeoutMs);
      await (this.#bounds.slowMs ? atMost(this.#bounds.slowMs, sent) : sent);
    }
    group.requests -= 1;
    if (group.requests === 0) this.#groups.delete(key);
  }

  async #sendBatch(calls: Call<Item, Result>[], timeoutMs: number): Promise<void> {
    const signals = calls.map((call) => call.signal);
    const abandonment = signals.length > 1 && signals.every(Boolean) ? whenAllAbort(signals as AbortSignal[]) : undefined;
    try {
      const items = calls.map((call) => call.item);
      const results = await this.#send(items, timeoutMs, signals.length === 1 ? signals[0] : abandonment?.signal);
      calls.forEach((call, index) => call.resolve(results[index]!));
    } catch (error) {
      for (const call of calls) call.reject(error);
    }
    abandonment?.stop();
  }
}

/** Waits for a promise that does not reject, but no longer than this. */
function atMost(ms: number, promise: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    void promise.then(() => resolve(clearTimeout(timer)));
  });
}

/** A second request must be as large as the one before. Otherwise the calls would break up into ever smaller requests. */
function isWorthARequest<Item, Result>(group: Group<Item, Result>, others: number): boolean {
  return others === 0 || (others < USUAL_REQUESTS && group.waiting.size >= group.lastSize);
}

/** Returns a signal that ends a request once nobody waits for it, and a function that removes its listeners. */
function whenAllAbort(signals: AbortSignal[]): { signal: AbortSignal; stop(): void } {
  const controller = new AbortController();
  const check = () => signals.every((signal) => signal.aborted) && controller.abort();
  for (const signal of signals) signal.addEventListener("abort", check);
  return { signal: controller.signal, stop: () => signals.forEach((signal) => signal.removeEventListener("abort", check)) };
}

/** Waiting calls need no timers, because each request ends within the timeout and then comes here. */
function takeBatch<Item, Result>(waiting: Set<Call<Item, Result>>, maxCharacters: number): Call<Item, Result>[] {
  const calls = [];
  const now = performance.now();
  let characters = 0;
  for (const call of waiting) {
    if (call.signal?.aborted || now > call.deadline) {
      call.reject(new NetworkError("earlier requests got no response in time, so this one was not sent"));
    } else {
      characters += call.characters;
      if (calls.length === MAX_ITEMS || (calls.length > 0 && characters > maxCharacters)) break;
      calls.push(call);
    }
    waiting.delete(call);
  }
  return calls;
}
