"use server";

// Each action returns a message for the shopper if it fails.
import { redirect } from "next/navigation";
import { getTranslations } from "next-intl/server";
import { etagOf, InsufficientStockError, type Line } from "stanchion-client";
import { fitsInCookie, isValidLine, MAX_QUANTITY, orderNumberOf, priceLines, readCart, saveCart } from "@/lib/cart";
import { getCurrency } from "@/lib/catalog";
import { getMarket, localPath } from "@/lib/edition";
import { closeSession, createSession } from "@/lib/payment-provider";
import { stanchion } from "@/lib/stanchion";

const HOLD_SECONDS = 40 * 60;
/** The hold outlives the payment session by this much, because the webhook for a last-second payment takes a while to arrive. */
const WEBHOOK_MARGIN_MS = 10 * 60 * 1000;

async function replaceLines(lines: Line[]) {
  const t = await getTranslations("Cart.errors");
  if (!lines.every(isValidLine)) return t("tooMany", { max: MAX_QUANTITY });
  if (!fitsInCookie(lines)) return t("full");
  // The old cart must no longer be payable. The provider's webhook then expires its reservation.
  const { openSession } = await readCart();
  if (openSession) await closeSession(openSession.id, "expired");
  await saveCart(lines);
}

export async function addToCart(_previous: unknown, form: FormData) {
  const sku = String(form.get("sku"));
  const { lines } = await readCart();
  const line = lines.find((line) => line.sku === sku);
  if (line) line.quantity += 1;
  else lines.push({ sku, quantity: 1 });
  return (await replaceLines(lines)) ?? redirect(await localPath("/cart"));
}

export async function setQuantity(_previous: unknown, form: FormData) {
  const quantity = Number(form.get("quantity"));
  const { lines } = await readCart();
  const changed = lines.map((line) => (line.sku === form.get("sku") ? { ...line, quantity } : line));
  return replaceLines(changed.filter((line) => line.quantity !== 0));
}

export async function checkOut() {
  const t = await getTranslations("Cart.errors");
  const cart = await readCart();
  const market = await getMarket();
  const currency = await getCurrency();
  if (cart.openSession) {
    if (cart.openSession.metadata.market === market) redirect(await localPath(`/pay/${cart.openSession.id}`));
    // The shopper has switched countries, so that session has the wrong prices.
    await closeSession(cart.openSession.id, "expired");
  }
  if (cart.lines.length === 0) redirect(await localPath("/cart"));
  const lines = await priceLines(cart.lines);
  if (lines.some((line) => !line.offer)) return refuse(cart.lines, t("unavailable"));

  const orderNumber = orderNumberOf(cart.id);
  let reservation;
  try {
    // A form that is submitted twice has the same cart id both times, so it gets one reservation and one payment session.
    reservation = await stanchion.createReservation(
      { lines: cart.lines, ttl_seconds: HOLD_SECONDS, reference: orderNumber },
      { idempotencyKey: `cart-${cart.id}` },
    );
  } catch (error) {
    if (!(error instanceof InsufficientStockError)) throw error;
    const short = lines.filter((line) => error.lines.some(({ sku }) => sku === line.sku));
    return refuse(cart.lines, t("notEnough", { names: short.map((line) => line.name).join("; ") }));
  }
  // A repeated request returns the reservation as it is now, which may be paid for, expired or refunded.
  if (reservation.state !== "held") return refuse(cart.lines, t("ended"));

  const session = createSession({
    idempotencyKey: reservation.id,
    expiresAt: Date.parse(reservation.expires_at) - WEBHOOK_MARGIN_MS,
    currency,
    lines: lines.map(({ sku, quantity, name, amount }) => ({ sku, quantity, name, amount })),
    metadata: { reservationId: reservation.id, etag: etagOf(reservation), orderNumber, market },
  });
  await saveCart(cart.lines, session.id);
  redirect(await localPath(`/pay/${session.id}`));
}

/** Stanchion repeats a refusal for the same idempotency key, even after a delivery. Saving the cart gives the next attempt a new one. */
async function refuse(lines: Line[], message: string) {
  await saveCart(lines);
  return message;
}
