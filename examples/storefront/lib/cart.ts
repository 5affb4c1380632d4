// The cart lives in a cookie. Shoppers can edit it, so it has no prices, and is validated whenever it is read.
import { createHash } from "node:crypto";
import { cookies } from "next/headers";
import type { Line } from "stanchion-client";
import { getView } from "./catalog";
import { variantName } from "./labels";
import { getSession } from "./payment-provider";
import { shopUrl, stanchion } from "./stanchion";

export const MAX_QUANTITY = 10;
/** Browsers drop a cookie that is larger than 4 KB. */
const MAX_BYTES = 3500;

interface Cart {
  /** The idempotency key of the next checkout. It changes whenever the cart is saved. */
  id: string;
  lines: Line[];
  /** The payment session of the last checkout. */
  sessionId?: string;
}

export function isValidLine({ sku, quantity }: Line) {
  const isSku = typeof sku === "string" && /^[^\0]{1,64}$/u.test(sku);
  return isSku && Number.isInteger(quantity) && quantity >= 1 && quantity <= MAX_QUANTITY;
}

export const fitsInCookie = (lines: Line[]) => encodeURIComponent(JSON.stringify(lines)).length <= MAX_BYTES;

function parse(cookie = ""): Cart | undefined {
  try {
    const cart: Cart = JSON.parse(cookie);
    const lines = cart.lines.map(({ sku, quantity }) => ({ sku, quantity }));
    const hasRepeats = new Set(lines.map((line) => line.sku)).size < lines.length;
    const isValid = /^[\da-f-]{36}$/.test(cart.id) && lines.every(isValidLine) && !hasRepeats && fitsInCookie(lines);
    return isValid ? { ...cart, lines } : undefined;
  } catch {
    return undefined;
  }
}

export async function readCart() {
  const empty: Cart = { id: crypto.randomUUID(), lines: [] };
  const cart = parse((await cookies()).get("cart")?.value) ?? empty;
  const session = cart.sessionId ? getSession(cart.sessionId) : undefined;
  // A payment empties the cart, even if the shopper never returns from the payment page. An unknown session may have been paid too.
  const isBought = cart.sessionId && (!session || session.status === "paid");
  return { ...(isBought ? empty : cart), openSession: session?.status === "open" ? session : undefined };
}

export async function saveCart(lines: Line[], sessionId?: string) {
  const cart: Cart = { id: crypto.randomUUID(), lines, sessionId };
  const secure = shopUrl("/").startsWith("https:");
  (await cookies()).set("cart", JSON.stringify(cart), { httpOnly: true, sameSite: "lax", secure, maxAge: 30 * 24 * 3600 });
}

/**
 * Returns the number by which the shopper and the warehouse know an order. A repeated checkout has to send the same one, so it is derived
 * from the cart. Two orders can get the same number by chance; a shop with a database would count up instead.
 */
export function orderNumberOf(cartId: string) {
  const hash = createHash("sha256").update(cartId).digest().readUIntBE(0, 6);
  return String(1_000_000_000 + (hash % 9_000_000_000));
}

/** Adds the current prices in the shopper's country, which never come from a cache. A line that is not for sale there has no `offer`. */
export async function priceLines(lines: Line[]) {
  const { items } = await stanchion.getAvailability({
    sku: lines.map((line) => line.sku),
    quantity: lines.map((line) => line.quantity),
    ...(await getView()),
    details: true,
  });
  return lines.map(({ sku, quantity }) => {
    const offer = items.find((item) => item.sku === sku);
    const name = offer ? variantName(offer.product.name, offer.options, offer.labels) : sku;
    return { sku, quantity, name, amount: (offer?.price.amount ?? 0) * quantity, offer };
  });
}
