import { Webhook } from "standardwebhooks";
import type { WebhookEvent } from "./generated/schema.js";

export type { WebhookEvent };

/** The request is not from Stanchion, or it is more than five minutes old. Respond with 401. */
export class WebhookError extends Error {
  override name = "WebhookError";
}

/**
 * Verifies the signature and the age of a webhook request, and returns its event.
 *
 * @param secret The `whsec_…` secret of the webhook.
 * @param body The body exactly as it was received. Parsed JSON cannot be verified.
 */
export function verifyWebhook(
  secret: string,
  body: string | Uint8Array | undefined,
  headers: Headers | Record<string, string | string[] | undefined>,
): WebhookEvent {
  // Mistakes in the receiver must not look like forged requests.
  if (!secret || secret === "whsec_") throw new TypeError("the webhook secret is empty");
  // Anyone can send a request without a body or a content type, for which Express 5 has `undefined` and Express 4 has `{}`.
  if (!body || (!ArrayBuffer.isView(body) && typeof body === "object" && Object.keys(body).length === 0)) {
    throw new WebhookError("cannot verify the webhook: the request has no body, or no middleware has read it");
  }
  if (typeof body !== "string" && !ArrayBuffer.isView(body)) throw new TypeError("pass the raw body, and not parsed JSON");
  const webhook = new Webhook(secret);
  const text = typeof body === "string" ? body : new TextDecoder().decode(body);
  const fields = typeof headers.get === "function" ? Object.fromEntries(headers as Headers) : headers;
  try {
    return webhook.verify(text, fields as Record<string, string>) as WebhookEvent;
  } catch (error) {
    throw new WebhookError(`cannot verify the webhook: ${(error as Error).message}`, { cause: error });
  }
}
