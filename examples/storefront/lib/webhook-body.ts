const MAX_BYTES = 64 * 1024;

/** Anyone can call a webhook, and Next.js does not limit its body. An oversized one is read as empty, which fails the verification. */
export async function readWebhookBody(request: Request) {
  const length = Number(request.headers.get("content-length") ?? Infinity);
  return length <= MAX_BYTES ? request.text() : "";
}
