// The simulated provider's payment page. A real provider hosts this page for you.
import { refresh } from "next/cache";
import { notFound, redirect } from "next/navigation";
import { getTranslations } from "next-intl/server";
import { ActionForm } from "@/components/action-form";
import { Receipt } from "@/components/price";
import { localPath } from "@/lib/edition";
import { closeSession, getSession } from "@/lib/payment-provider";

export async function generateMetadata() {
  const t = await getTranslations("Payment");
  return { title: t("title") };
}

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

  const t = await getTranslations("Payment");
  return (
    <ActionForm action={close} className="panel narrow">
      <h1>{t("title")}</h1>
      <p className="muted">{t("simulated")}</p>
      <Receipt lines={session.lines} currency={session.currency} />
      <button className="button">{t("pay")}</button>
      <button className="link" name="cancel" value="true">
        {t("cancel")}
      </button>
    </ActionForm>
  );
}
