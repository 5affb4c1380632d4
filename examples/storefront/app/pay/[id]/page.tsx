// The simulated provider's payment page. A real provider hosts this page for you.
import { refresh } from "next/cache";
import { notFound, redirect } from "next/navigation";
import { ActionForm } from "@/components/action-form";
import { Receipt } from "@/components/price";
import { localPath } from "@/lib/edition";
import { closeSession, getSession } from "@/lib/payment-provider";

export const metadata = { title: "Payment" };

export default async function PaymentPage({ params }: PageProps<"/pay/[id]">) {
  const { id } = await params;
  const session = getSession(id) ?? notFound();
  if (session.status !== "open") redirect(await localPath(`/orders/${id}`));

  async function close(_previous: unknown, form: FormData) {
    "use server";
    await closeSession(id, form.has("cancel") ? "expired" : "paid");
    refresh();
    return redirect(await localPath(`/orders/${id}`));
  }

  return (
    <ActionForm action={close} className="panel narrow">
      <h1>Payment</h1>
      <p className="muted">This payment is simulated. You need no card, and nothing is charged.</p>
      <Receipt lines={session.lines} currency={session.currency} />
      <button className="button">Pay now</button>
      <button className="link" name="cancel" value="true">
        Cancel payment
      </button>
    </ActionForm>
  );
}
