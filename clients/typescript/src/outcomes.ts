// Turns what a handler returns or throws into something that the server can store.

import { inspect, types } from "node:util";
import { encode } from "./transport.js";

const MAX_RESULT_BYTES = 65_536;
const MAX_MESSAGE_LENGTH = 2000;
/** An error and its causes share one message, so more of them would leave no room for their stacks. */
const MAX_ERRORS = 4;
/** A getter can produce an endless chain of causes. */
const MAX_DEPTH = 100;

export function clamp(value: number, max: number): number {
  return Math.min(Math.max(Math.ceil(value) || 0, 0), max);
}

/** The conversion replaces a character that was cut in half, which the server would reject. */
export function truncate(message: string): string {
  return Buffer.from(message.slice(0, MAX_MESSAGE_LENGTH)).toString();
}

/** Returns a copy of a handler's return value that can be stored, or throws. */
export function asResult(value: unknown): unknown {
  const json = encode(value) ?? "null";
  if (Buffer.byteLength(json) > MAX_RESULT_BYTES) throw new RangeError(`it has more than ${MAX_RESULT_BYTES} bytes`);
  return JSON.parse(json);
}

/**
 * Describes an error and its causes, each with an equal share of the message. It leaves out their other properties, where HTTP libraries
 * keep the request with its credentials.
 */
export function describe(error: unknown): string {
  const errors = [error];
  for (let cause = causeOf(error); cause && !errors.includes(cause) && errors.length < MAX_DEPTH; cause = causeOf(cause)) {
    errors.push(cause);
  }
  // The root cause says more than the wrappers above it.
  errors.splice(MAX_ERRORS - 1, errors.length - MAX_ERRORS);
  const share = Math.floor(MAX_MESSAGE_LENGTH / errors.length) - 1;
  const sections = errors.map((link, index) => {
    const title = (index > 0 ? "Caused by " : "") + (isError(link) ? String(link) : inspect(link, { depth: 0 }));
    const stack = isError(link) ? (link.stack?.match(/\n +at .*/g) ?? []).join("") : "";
    return (title.slice(0, Math.max(share / 2, share - stack.length)) + stack).slice(0, share);
  });
  return truncate(sections.join("\n"));
}

/** `instanceof` alone misses the errors of Node.js itself in a sandbox, such as Jest's. */
function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

function causeOf(error: unknown): unknown {
  return isError(error) ? (error.cause ?? (error as AggregateError).errors?.[0]) : undefined;
}
