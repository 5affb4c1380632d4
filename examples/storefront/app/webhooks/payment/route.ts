// Follows the handbook's guide "Take a payment". Each reservation has only one payment session, so a second event for it is a repeat.
import {
  etagOf,
  InsufficientStockError,
  type Line,
  NotFoundError,
  PreconditionFailedError,
  ReservationSettledError,
} from "stanchion-client";
import { recordPayment, syncOrder } from "@/lib/orders";
import { refund, type Session, verifyEvent } from "@/lib/payment-provider";
import { stanchion } from "@/lib/stanchion";
import { readWebhookBody } from "@/lib/webhook-body";

// A temporary error becomes a 500, so the provider sends the event again.
export async function POST(request: Request) {
  const session = verifyEvent(await readWebhookBody(request), request.headers);
  if (!session) return new Response("invalid signature", { status: 401 });
  if (session.status === "paid") await onPaid(session);
  if (session.status === "expired") await onExpired(session);
  return new Response(null, { status: 204 });
}

async function onPaid(session: Session) {
  // The record comes first, because the order's events can arrive before the response to the confirmation.
  recordPayment(session);
  await settle(session);
  // Someone may have confirmed and canceled the order before we heard of its payment, and we have ignored those events.
  await syncOrder(session.metadata.reservationId);
}

async function settle(session: Session) {
  try {
    await confirmOrRefund(session, session.metadata.etag);
  } catch (error) {
    if (!(error instanceof PreconditionFailedError)) throw error;
    // Someone has edited the reservation, or a database failover has changed all ETags.
    const current = await stanchion.getReservation(session.metadata.reservationId);
    if (current.confirmed_at) return;
    if (areSameLines(current.lines, session.lines)) await confirmOrRefund(session, etagOf(current));
    else await releaseAndRefund(session, etagOf(current));
  }
}

async function confirmOrRefund(session: Session, ifMatch: string) {
  try {
    await stanchion.confirmReservation(session.metadata.reservationId, {}, { ifMatch });
  } catch (error) {
    if (error instanceof InsufficientStockError) return releaseAndRefund(session, ifMatch);
    if (!(error instanceof ReservationSettledError)) throw error;
    // An order that was confirmed and canceled later is refunded by `syncOrder`.
    if (!error.reservation.confirmed_at) refund(session.id);
  }
}

/** The release comes first, so that a repeat of the event cannot confirm an order that has been refunded. */
async function releaseAndRefund(session: Session, ifMatch: string) {
  await stanchion.releaseReservation(session.metadata.reservationId, { ifMatch });
  refund(session.id);
}

async function onExpired({ metadata }: Session) {
  try {
    // Unlike a release, this can never cancel an order. The ETag spares a hold that someone has extended since.
    await stanchion.expireReservation(metadata.reservationId, { ifMatch: metadata.etag });
  } catch (error) {
    if (!(error instanceof PreconditionFailedError || error instanceof NotFoundError)) throw error;
  }
}

function areSameLines(held: Line[], paid: Line[]) {
  const isPaid = ({ sku, quantity }: Line) => paid.some((line) => line.sku === sku && line.quantity === quantity);
  return held.length === paid.length && held.every(isPaid);
}
