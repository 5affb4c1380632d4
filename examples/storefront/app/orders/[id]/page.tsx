// The page to which the shopper returns. It only shows the outcome, because webhooks confirm the order and refund it.
import { notFound, redirect } from "next/navigation";
import { useTranslations } from "next-intl";
import { getTranslations } from "next-intl/server";
import type { LineTotals, Reservation } from "stanchion-client";
import { Link } from "@/components/link";
import { Money, Receipt } from "@/components/price";
import { localPath } from "@/lib/edition";
import { getSession, refundedAmount } from "@/lib/payment-provider";
import { stanchion } from "@/lib/stanchion";
import { Refresh } from "./refresh";

export async function generateMetadata() {
  const t = await getTranslations("Order");
  return { title: t("title") };
}

export default async function OrderPage({ params }: PageProps<"/orders/[id]">) {
  const session = getSession((await params).id) ?? notFound();
  if (session.status === "open") redirect(await localPath(`/pay/${session.id}`));
  if (session.status === "expired") redirect(await localPath("/cart"));
  // Someone who has just paid must not be told to try again. If Stanchion is down, the page keeps asking.
  const order = await stanchion.getReservation(session.metadata.reservationId, { maxRetries: 0 }).catch(console.error);
  const status = session.status === "refunded" ? "refunded" : statusOf(order);
  const refunded = refundedAmount(session);
  const t = await getTranslations("Order");

  return (
    <div className="panel narrow">
      <h1 aria-live="polite">{t(`status.${status}`)}</h1>
      {status === "refunded" && <p>{t("unavailable")}</p>}
      {status === "confirming" && <Refresh />}
      <p className="muted">{t("number", { number: session.metadata.orderNumber })}</p>
      <Receipt
        lines={session.lines}
        currency={session.currency}
        note={(sku) => <Progress totals={order?.totals?.find((line) => line.sku === sku)} />}
      />
      {refunded > 0 && (
        <p className="row refunded">
          {t("refunded")} <Money amount={refunded} currency={session.currency} />
        </p>
      )}
      <Link className="button" href="/">
        {t("continue")}
      </Link>
    </div>
  );
}

/** The `state` alone is not enough: it is `released` even if only the rest of a shipped order was canceled. */
function statusOf(order: Reservation | void) {
  if (!order?.confirmed_at) return "confirming";
  const totals = order.totals ?? [];
  if (totals.every((line) => line.fulfilled === 0)) return order.state === "released" ? "canceled" : "confirmed";
  if (order.state === "confirmed") return "partlyShipped";
  return totals.every((line) => line.returned === line.fulfilled) ? "returned" : "shipped";
}

/** Shows what has become of a line's units, such as "2 shipped, 1 canceled". */
function Progress({ totals }: { totals?: LineTotals }) {
  const t = useTranslations("Order.units");
  if (!totals) return null;
  const steps = (["fulfilled", "canceled", "returned"] as const).filter((step) => totals[step] > 0);
  if (steps.length === 0) return null;
  return <small className="progress muted">{steps.map((step) => t(step, { count: totals[step] })).join(", ")}</small>;
}
