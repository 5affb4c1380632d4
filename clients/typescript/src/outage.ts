// Tells an outage of Stanchion from a flood of requests.
//
// Both make checks time out, but a flood must not turn the limit off. So a failed check only starts a probe, which waits behind no other
// request. Stanchion is down if that fails too, although this process had the time, the threads and the sockets to send it.

import { randomBytes } from "node:crypto";
import type { Stanchion } from "./client.js";
import { ProblemError, UnknownOutcomeError } from "./errors.js";
import { codeOf } from "./transport.js";

const MIN_TIMEOUT_MS = 1000;
const MAX_TIMEOUT_MS = 30_000;
/** The pause between two probes during an outage. */
const PAUSE_MS = 100;
/** A timer ticks this often within a probe's timeout. The event loop is responsive if it has run half of the ticks. */
const TICKS = 20;
/** Errors of this machine, which a flood can cause. */
const OUT_OF_RESOURCES = ["EADDRNOTAVAIL", "EBUSY", "EMFILE", "ENFILE", "ENOBUFS", "ENOMEM"];

/** Whether an error is a response of Stanchion, or a proxy's refusal that says nothing about an outage. */
function isAnswer(error: unknown): boolean {
  const cause = error instanceof UnknownOutcomeError ? error.cause : error;
  return cause instanceof ProblemError && (cause.type !== "unknown" || cause.status < 500);
}

export class Outage {
  /** Whether Stanchion is known to be down. Probes go on until it is back. */
  isOngoing = false;
  readonly #stanchion: Stanchion;
  readonly #timeoutMs: number;
  readonly #onStart: () => void;
  #answers = 0;
  #probing: Promise<void> | undefined;
  #nextProbe: NodeJS.Timeout | undefined;

  constructor(stanchion: Stanchion, timeoutMs: number, onStart: () => void) {
    this.#stanchion = stanchion;
    this.#timeoutMs = Math.min(Math.max(timeoutMs, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS);
    this.#onStart = onStart;
  }

  /** Notes an answer from Stanchion. */
  end(): void {
    this.#answers += 1;
    this.isOngoing = false;
    clearTimeout(this.#nextProbe);
  }

  /** Returns whether a check has failed because Stanchion is down. */
  async explains(error: unknown): Promise<boolean> {
    if (isAnswer(error)) this.end();
    else if (!this.isOngoing) await this.#update();
    return this.isOngoing;
  }

  #update(): Promise<void> {
    const answersBefore = this.#answers;
    return (this.#probing ??= this.#probe().then((state) => {
      this.#probing = undefined;
      if (state === "up") this.end();
      const hasStarted = state === "down" && !this.isOngoing && this.#answers === answersBefore;
      this.isOngoing ||= hasStarted;
      if (this.isOngoing) this.#nextProbe = setTimeout(() => void this.#update(), PAUSE_MS).unref();
      if (hasStarted) this.#onStart();
    }));
  }

  async #probe(): Promise<"up" | "down" | "unknown"> {
    const start = performance.now();
    let ticks = 0;
    const ticker = setInterval(() => (ticks += 1), this.#timeoutMs / TICKS);
    // The lookup of a host name waits for the same threads, behind work such as hashing passwords.
    let hadThread = false;
    randomBytes(1, () => (hadThread = performance.now() - start < this.#timeoutMs / 2));
    try {
      const health = await this.#stanchion.getHealth({ timeoutMs: this.#timeoutMs, maxRetries: 0 });
      // A proxy's maintenance page can have the status 200.
      return health.trim() === "ok" ? "up" : "down";
    } catch (error) {
      if (isAnswer(error)) return "up";
      const wasResponsive = performance.now() - start < this.#timeoutMs / 2 || (hadThread && ticks >= TICKS / 2);
      return wasResponsive && !OUT_OF_RESOURCES.includes(codeOf(error)) ? "down" : "unknown";
    } finally {
      clearInterval(ticker);
    }
  }
}
