// The shop's own record of what was paid and refunded. It is kept in memory, so move it into your database.
import { refundAmount, type Session } from "./payment-provider";
import { type PaidOrder, reconcile } from "./refunds";

const MAX_ORDERS = 10_000;
const MAX_RETRY_DELAY_MS = 60_000;

interface Order extends PaidOrder {
  paymentId: string;
  lines: Session["lines"];
  refunds: { id: string; amount: number; isSent: boolean }[];
  /** Settles when the last queued `syncOrder` has ended. In a database, lock the order's row instead. */
  lock: Promise<void>;
}

// Next.js can load a module more than once. The key is the reservation's id.
const shared = globalThis as { orders?: Map<string, Order> };
const orders = (shared.orders ??= new Map<string, Order>());

export function recordPayment({ id, lines, metadata }: Session) {
  if (orders.has(metadata.reservationId)) return;
  if (orders.size >= MAX_ORDERS) orders.delete([...orders.keys()][0]);
  const paid = Object.fromEntries(lines.map((line) => [line.sku, line.quantity]));
  orders.set(metadata.reservationId, { paymentId: id, lines, paid, refunded: {}, refunds: [], lock: Promise.resolve() });
}

/**
 * Refunds the units that were canceled or returned since the last call. It compares the order's totals with our own record, so an event
 * that comes twice or late finds nothing to do, and the next event makes up for a lost one.
 */
export async function syncOrder(id: string) {
  const order = orders.get(id);
  // Other sales channels have orders too.
  if (!order) return;
  const recorded = order.lock.then(() => recordRefunds(id, order));
  order.lock = recorded.catch(() => {});
  await recorded;
  // A refund is recorded before it is sent. If the provider's response gets lost, the next call repeats it with the same idempotency key.
  for (const refund of order.refunds.filter(({ isSent }) => !isSent)) {
    await refundAmount(order.paymentId, refund.amount, refund.id);
    refund.isSent = true;
  }
}

async function recordRefunds(id: string, order: Order) {
  const units = await reconcile(id, order);
  if (order.review) console.error(`Review the order ${id} with the payment ${order.paymentId}: ${order.review}.`);
  for (const line of order.lines) {
    // The price is the one that the shopper paid, whatever the item costs today.
    const amount = (units[line.sku] ?? 0) * (line.amount / line.quantity);
    if (amount > 0) order.refunds.push({ id: crypto.randomUUID(), amount, isSent: false });
  }
}

/** Catches up after events were lost. An order that fails does not hold up the others, and is tried again later. */
export async function syncOrders(ids = [...orders.keys()], retries = 0) {
  const failed: string[] = [];
  for (const id of ids) {
    try {
      await syncOrder(id);
    } catch (error) {
      console.error(error);
      failed.push(id);
    }
  }
  const delay = Math.min(1000 * 2 ** retries, MAX_RETRY_DELAY_MS);
  if (failed.length > 0) setTimeout(() => syncOrders(failed, retries + 1), delay).unref();
}
