// The shop's own record of what was paid and refunded. It is kept in memory, so move it into your database.
import { type LineTotals, NotFoundError } from "stanchion-client";
import { refundAmount, type Session } from "./payment-provider";
import { stanchion } from "./stanchion";

const MAX_ORDERS = 10_000;
const MAX_RETRY_DELAY_MS = 60_000;

interface Order {
  paymentId: string;
  lines: Session["lines"];
  refunds: { id: string; sku: string; quantity: number; amount: number; isSent: boolean }[];
}

// Next.js can load a module more than once. The key is the reservation's id.
const shared = globalThis as { orders?: Map<string, Order> };
const orders = (shared.orders ??= new Map<string, Order>());

export function recordPayment({ id, lines, metadata }: Session) {
  if (orders.has(metadata.reservationId)) return;
  if (orders.size >= MAX_ORDERS) orders.delete([...orders.keys()][0]);
  orders.set(metadata.reservationId, { paymentId: id, lines, refunds: [] });
}

/**
 * Refunds the units that were canceled or returned since the last call. It compares the order's totals with our own record, so an event
 * that comes twice or late finds nothing to do, and the next event makes up for a lost one.
 */
export async function syncOrder(id: string) {
  const order = orders.get(id);
  // Other sales channels have orders too.
  if (!order) return;
  try {
    const { confirmed_at, totals } = await stanchion.getReservation(id, { maxRetries: 0 });
    if (confirmed_at && !totals) throw new Error(`The order ${id} has no totals. They need Stanchion 0.4.`);
    if (totals) for (const line of order.lines) recordRefund(order, line, totals);
  } catch (error) {
    if (!(error instanceof NotFoundError)) throw error;
    console.error(`Stanchion no longer has the order ${id}. Check the payment ${order.paymentId}.`);
  }
  // A refund is recorded before it is sent. If the provider's response gets lost, the next call repeats it with the same idempotency key.
  for (const refund of order.refunds.filter(({ isSent }) => !isSent)) {
    await refundAmount(order.paymentId, refund.amount, refund.id);
    refund.isSent = true;
  }
}

/** This has no `await`, so two events cannot both find the same units unrefunded. In a database, lock the order's row instead. */
function recordRefund(order: Order, paid: Order["lines"][number], totals: LineTotals[]) {
  const { sku } = paid;
  const units = totals.find((line) => line.sku === sku);
  // Someone has removed or renamed the item before the confirmation, and we cannot tell which.
  if (!units) return console.error(`The payment ${order.paymentId} includes ${sku}, but its order does not. Check whether to refund it.`);
  // Counting what the shopper keeps also covers an order that support has confirmed with fewer units than were paid for.
  const kept = units.ordered - units.canceled - units.returned;
  const refunded = order.refunds.filter((refund) => refund.sku === sku).reduce((sum, refund) => sum + refund.quantity, 0);
  const quantity = paid.quantity - kept - refunded;
  // The price is the one that the shopper paid, whatever the item costs today.
  const amount = quantity * (paid.amount / paid.quantity);
  if (amount > 0) order.refunds.push({ id: crypto.randomUUID(), sku, quantity, amount, isSent: false });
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
