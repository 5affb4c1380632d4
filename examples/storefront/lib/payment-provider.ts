// A stand-in for a provider such as Stripe, Adyen or Mollie. It moves no money, and keeps its sessions in memory.
// Replace this file with your provider's SDK, and delete `app/pay`.
import { Webhook } from "standardwebhooks";
import type { Currency } from "./catalog";
import { setting, shopUrl } from "./stanchion";

const MAX_SESSIONS = 10_000;
const MAX_RETRY_DELAY_MS = 60_000;

export interface Session {
  id: string;
  status: "open" | "paid" | "expired" | "refunded";
  idempotencyKey: string;
  expiresAt: number;
  currency: Currency;
  lines: { sku: string; quantity: number; name: string; amount: number }[];
  /** The amounts of partial refunds, by their idempotency key. */
  refunds: Record<string, number>;
  metadata: { reservationId: string; etag: string; orderNumber: string; market?: string };
}

// Next.js loads a module once for pages and once for route handlers, and both need the same sessions.
const shared = globalThis as { paymentSessions?: Map<string, Session> };
const sessions = (shared.paymentSessions ??= new Map<string, Session>());
const webhook = new Webhook(setting("PAYMENT_WEBHOOK_SECRET"));

export const getSession = (id: string) => sessions.get(id);

export function createSession(input: Omit<Session, "id" | "status" | "refunds">): Session {
  const all = [...sessions.values()];
  const existing = all.find((session) => session.idempotencyKey === input.idempotencyKey);
  if (existing) return existing;
  if (all.length >= MAX_SESSIONS) sessions.delete(all[0].id);

  const id = crypto.randomUUID();
  const session: Session = { ...input, id, status: "open", refunds: {} };
  sessions.set(id, session);
  setTimeout(() => closeSession(id, "expired"), input.expiresAt - Date.now()).unref();
  return session;
}

/** A session closes only once, so it cannot be paid twice or after it has expired. */
export async function closeSession(id: string, status: "paid" | "expired") {
  const session = sessions.get(id);
  if (session?.status !== "open") return;
  session.status = status;
  await deliver(id, JSON.stringify(session));
}

/** Refunds the whole payment. Repeating this changes nothing. A real provider needs an idempotency key for that. */
export function refund(id: string) {
  const session = sessions.get(id);
  if (session?.status === "paid") session.status = "refunded";
}

/** Refunds a part of the payment, once for each idempotency key. */
export async function refundAmount(id: string, amount: number, idempotencyKey: string) {
  const session = sessions.get(id);
  if (!session || idempotencyKey in session.refunds) return;
  if (refundedAmount(session) + amount > paidAmount(session)) throw new Error(`The refunds would exceed the payment ${id}.`);
  session.refunds[idempotencyKey] = amount;
}

const paidAmount = (session: Session) => session.lines.reduce((sum, line) => sum + line.amount, 0);

export function refundedAmount(session: Session) {
  if (session.status === "refunded") return paidAmount(session);
  return Object.values(session.refunds).reduce((sum, amount) => sum + amount, 0);
}

/** Returns the session that a webhook reports, or nothing if the request is forged or more than five minutes old. */
export function verifyEvent(body: string, headers: Headers): Session | undefined {
  try {
    return webhook.verify(body, Object.fromEntries(headers)) as Session;
  } catch {
    return undefined;
  }
}

async function deliver(id: string, body: string, retries = 0) {
  const now = new Date();
  const headers = {
    "webhook-id": id,
    "webhook-timestamp": String(Math.floor(now.getTime() / 1000)),
    "webhook-signature": webhook.sign(id, now, body),
  };
  const request = { method: "POST", headers, body, signal: AbortSignal.timeout(15_000) };
  const response = await fetch(shopUrl("/webhooks/payment"), request).catch(() => undefined);
  if (response?.ok) return;
  console.error(`Attempt ${retries + 1} to report the payment session ${id} failed.`);
  // Giving up would leave a payment without an order or a refund. Real providers keep trying for days.
  const delay = Math.min(1000 * 2 ** retries, MAX_RETRY_DELAY_MS);
  if (sessions.has(id)) setTimeout(() => deliver(id, body, retries + 1), delay).unref();
}
