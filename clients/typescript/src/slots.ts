import { NetworkError } from "./errors.js";
import { MAX_TIMER_MS } from "./transport.js";

/** Bounds concurrent requests. `fetch` opens a connection for each, so a stalled server could use up the file descriptors. */
export class Slots {
  #free: number;
  /** Starts each waiting request, oldest first. */
  readonly #waiting = new Set<() => void>();

  constructor(size: number) {
    this.#free = size;
  }

  /** Runs `send` once a slot is free, or throws a `NetworkError` after waiting for `timeoutMs`. */
  async run<T>(timeoutMs: number, send: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await this.#wait(timeoutMs);
    try {
      return await send();
    } finally {
      const [next] = this.#waiting;
      if (next) next();
      else this.#free += 1;
    }
  }

  #wait(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const start = () => {
        this.#waiting.delete(start);
        clearTimeout(timer);
        resolve();
      };
      const giveUp = () => {
        this.#waiting.delete(start);
        reject(new NetworkError('all connections are busy; see the option "maxConnections"'));
      };
      const timer = setTimeout(giveUp, Math.min(timeoutMs, MAX_TIMER_MS));
      this.#waiting.add(start);
    });
  }
}
