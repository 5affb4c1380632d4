import { ActionForm } from "@/components/action-form";
import { Link } from "@/components/link";
import { Photo } from "@/components/photo";
import { Money, Total } from "@/components/price";
import { MAX_QUANTITY, priceLines, readCart } from "@/lib/cart";
import { getCurrency } from "@/lib/catalog";
import { productPath } from "@/lib/shop";
import { checkOut, setQuantity } from "./actions";

export const metadata = { title: "Your cart" };

export default async function CartPage() {
  const currency = await getCurrency();
  const cart = await readCart();
  if (cart.lines.length === 0) {
    return (
      <div className="panel narrow">
        <h1>Your cart is empty</h1>
        <Link className="button" href="/search">
          Browse all products
        </Link>
      </div>
    );
  }
  const lines = await priceLines(cart.lines);
  return (
    <>
      <h1>Your cart</h1>
      <div className="cart">
        <ul>
          {lines.map(({ sku, quantity, name, amount, offer }) => (
            <li key={sku}>
              <Photo image={offer?.image} sizes="8rem" />
              <div>
                {offer ? (
                  <Link href={productPath(offer.product.slug, sku)}>{name}</Link>
                ) : (
                  <p className="error">{name} is not available.</p>
                )}
                {/* During a checkout, the missing units are those that we hold for this shopper. */}
                {offer && !offer.can_order && !cart.openSession && <p className="error">Not enough in stock</p>}
                <ActionForm action={setQuantity} className="quantity">
                  <input type="hidden" name="sku" value={sku} />
                  <button name="quantity" value={quantity - 1} aria-label={`One less of ${name}`}>
                    −
                  </button>
                  <output>{quantity}</output>
                  <button name="quantity" value={quantity + 1} aria-label={`One more of ${name}`} disabled={quantity >= MAX_QUANTITY}>
                    +
                  </button>
                  <button name="quantity" value={0} aria-label={`Remove ${name}`} className="link">
                    Remove
                  </button>
                </ActionForm>
              </div>
              {offer && <Money amount={amount} />}
            </li>
          ))}
        </ul>
        <ActionForm action={checkOut} className="panel">
          <Total lines={lines} currency={currency} />
          <p className="muted">We hold your items while you pay.</p>
          <button className="button">{cart.openSession ? "Continue to payment" : "Check out"}</button>
        </ActionForm>
      </div>
    </>
  );
}
