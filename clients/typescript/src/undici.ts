// Sends requests in Node.js. `fetch` is built on the same library, but its streams and objects cost several times as much as the request.

import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { getGlobalDispatcher, type Dispatcher } from "undici";
import type { PlainRequest, Reply } from "./transport.js";

const decompress = promisify(gunzip);

/** Uses the connections of `fetch`, so a proxy or certificates that are set with `setGlobalDispatcher` apply to both. */
export function sendWithUndici(request: PlainRequest, signal: AbortSignal): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const { origin, pathname, search } = new URL(request.url);
    let cancel: ((reason: Error) => void) | undefined;
    let reply: BufferedReply;
    signal.addEventListener("abort", () => {
      cancel?.(signal.reason);
      reject(signal.reason);
    });
    const options = {
      origin,
      path: pathname + search,
      method: request.method as Dispatcher.HttpMethod,
      // Some firewalls refuse a request without a user agent.
      headers: { "accept-encoding": "gzip", "user-agent": "stanchion-client", ...request.headers },
      body: request.body,
      // The signal is the timeout.
      headersTimeout: 0,
      bodyTimeout: 0,
    };
    getGlobalDispatcher().dispatch(options, {
      onConnect(abort) {
        cancel = abort;
        if (signal.aborted) abort(signal.reason);
      },
      onHeaders(status, headers, _resume, statusText) {
        reply = new BufferedReply(status, statusText, headers);
        return true;
      },
      onData: (chunk) => reply.chunks.push(chunk) > 0,
      onComplete: () => resolve(reply),
      onError: reject,
    });
  });
}

class BufferedReply implements Reply {
  readonly chunks: Buffer[] = [];
  /** Names and values in turn. */
  readonly #fields: string[];
  #headers: Headers | undefined;

  constructor(
    readonly status: number,
    readonly statusText: string,
    fields: Buffer[],
  ) {
    this.#fields = fields.map((field) => field.toString("latin1"));
  }

  /** Few callers look at the headers, so they are parsed on first use. */
  get headers(): Headers {
    if (!this.#headers) {
      this.#headers = new Headers();
      for (let index = 0; index < this.#fields.length; index += 2) this.#headers.append(this.#fields[index]!, this.#fields[index + 1]!);
    }
    return this.#headers;
  }

  async text(): Promise<string> {
    const body = Buffer.concat(this.chunks.splice(0));
    const isCompressed = this.#fields.includes("gzip") && this.headers.get("content-encoding") === "gzip";
    return (isCompressed ? await decompress(body) : body).toString();
  }
}
