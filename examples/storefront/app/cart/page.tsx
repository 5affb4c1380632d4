import { getTranslations } from "next-intl/server";
import { ActionForm } from "@/components/action-form";
import { Link } from "@/components/link";
import { Photo } from "@/components/photo";
import { Money, Total } from "@/components/price";
import { MAX_QUANTITY, priceLines, readCart } from "@/lib/cart";
import { getCurrency } from "@/lib/catalog";
import { productPath } from "@/lib/shop";
import { checkOut, setQuantity } from "./actions";

export async function generateMetadata() {
  const t = await getTranslations("Cart");
  return { title: t("title") };
}

export default async function CartPage() {
  const t = await getTranslations("Cart");
  const currency = await getCurrency();
  const cart = await readCart();
  if (cart.lines.length === 0) {
    return (
      <div className="panel narrow">
        <h1>{t("empty")}</h1>
        <Link className="button" href="/search">
          {t("browse")}
        </Link>
      </div>
    );
  }
  const lines = await priceLines(cart.lines);
  return (
    <>
      <h1>{t("title")}</h1>
      <div className="cart">
        <ul>
          {lines.map(({ sku, quantity, name, amount, offer }) => (
            <li key={sku}>
              <Photo image={offer?.image} sizes="8rem" />
              <div>
                {offer ? (
                  <Link href={productPath(offer.product.slug, sku)}>{name}</Link>
                ) : (
                  <p className="error">{t("unavailable", { name })}</p>
                )}
                {/* During a checkout, the missing units are those that we hold for this shopper. */}
                {offer && !offer.can_order && !cart.openSession && <p className="error">{t("notEnough")}</p>}
                <ActionForm action={setQuantity} className="quantity">
                  <input type="hidden" name="sku" value={sku} />
                  <button name="quantity" value={quantity - 1} aria-label={t("oneLess", { name })}>
                    −
                  </button>
                  <output>{quantity}</output>
                  <button name="quantity" value={quantity + 1} aria-label={t("oneMore", { name })} disabled={quantity >= MAX_QUANTITY}>
                    +
                  </button>
                  <button name="quantity" value={0} aria-label={t("removeItem", { name })} className="link">
                    {t("remove")}
                  </button>
                </ActionForm>
              </div>
              {offer && <Money amount={amount} />}
            </li>
          ))}
        </ul>
        <ActionForm action={checkOut} className="panel">
          <Total lines={lines} currency={currency} />
          <p className="muted">{t("hold")}</p>
          <button className="button">{cart.openSession ? t("continue") : t("checkOut")}</button>
        </ActionForm>
      </div>
    </>
  );
}
