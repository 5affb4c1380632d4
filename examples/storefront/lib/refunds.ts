// The refund recipe of the handbook's guide "Take a payment". A test keeps the two identical.
import { etagOf, NotFoundError } from "stanchion-client";
import { stanchion } from "./stanchion";

/** Numbers of units by SKU. */
export type Units = Record<string, number>;

/** Your own record of a paid order. */
export interface PaidOrder {
  paid: Units;
  /** These numbers never go down. */
  refunded: Units;
  /** The reservation at the last call. */
  seen?: { incarnation: string; version: number; settledAt?: string | null };
  /** Why someone has to check the order. It gets no refunds until they clear this. */
  review?: string;
}

/** Returns the units to refund now, and updates `order`. Lock the order first, and store it together with the refund. */
export async function reconcile(id: string, order: PaidOrder): Promise<Units> {
  const hold = (reason: string): Units => {
    order.review ??= reason;
    return {};
  };
  let reservation;
  try {
    reservation = await stanchion.getReservation(id, { maxRetries: 0 });
  } catch (error) {
    if (error instanceof NotFoundError) return hold("Stanchion no longer has the order");
    throw error;
  }
  const { version, settled_at: settledAt, totals } = reservation;
  const { seen } = order;
  const [incarnation = ""] = etagOf(reservation).replace("W/", "").split(".");
  order.seen = { incarnation, version, settledAt };
  if (seen && version < seen.version) return hold("changes of the order were lost");
  // A restore or a failover can lose a change that we have refunded, and later changes can hide that.
  const isUnchanged = settledAt && settledAt === seen?.settledAt;
  if (seen && seen.incarnation !== incarnation && !isUnchanged && Object.keys(order.refunded).length > 0) {
    return hold("changes of the order may be lost");
  }
  // A cart has no totals. Its confirmation is still to come, or has failed.
  if (!totals || order.review) return {};

  const refund: Units = {};
  for (const [sku, paid] of Object.entries(order.paid)) {
    const refunded = order.refunded[sku] ?? 0;
    const line = totals.find((line) => line.sku === sku);
    if (!line && refunded < paid) return hold(`${sku} was paid for, but is not in the order`);
    const kept = line ? line.ordered - line.canceled - line.returned : 0;
    const due = Math.max(paid - kept, 0);
    if (due < refunded) return hold(`more units of ${sku} were refunded than are due`);
    if (due > refunded) refund[sku] = due - refunded;
  }
  for (const [sku, units] of Object.entries(refund)) order.refunded[sku] = (order.refunded[sku] ?? 0) + units;
  return refund;
}
