// The page to which the shopper returns. It only shows the outcome, because the payment's webhook confirms the order.
import { notFound, redirect } from "next/navigation";
import { Link } from "@/components/link";
import { Receipt } from "@/components/price";
import { localPath } from "@/lib/edition";
import { getSession } from "@/lib/payment-provider";
import { stanchion } from "@/lib/stanchion";
import { Refresh } from "./refresh";

export const metadata = { title: "Your order" };

export default async function OrderPage({ params }: PageProps<"/orders/[id]">) {
  const session = getSession((await params).id) ?? notFound();
  if (session.status === "open") redirect(await localPath(`/pay/${session.id}`));
  if (session.status === "expired") redirect(await localPath("/cart"));
  // Someone who has just paid must not be told to try again. If Stanchion is down, the page keeps asking.
  const order = await stanchion.getReservation(session.metadata.reservationId, { maxRetries: 0 }).catch(console.error);

  let heading = "Thank you for your order";
  if (session.status === "refunded") heading = "Your payment has been refunded";
  else if (!order?.confirmed_at) heading = "We’re confirming your order";
  else if (order.state === "released") heading = "Your order was canceled";

  return (
    <div className="panel narrow">
      <h1 aria-live="polite">{heading}</h1>
      {session.status === "refunded" && <p>Sorry, an item became unavailable while you were paying.</p>}
      {session.status === "paid" && !order?.confirmed_at && <Refresh />}
      <p className="muted">Order #{session.metadata.orderNumber}</p>
      <Receipt lines={session.lines} currency={session.currency} />
      <Link className="button" href="/">
        Continue shopping
      </Link>
    </div>
  );
}
