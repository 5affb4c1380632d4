import type { Price as PriceData } from "stanchion-client";
import { getShop } from "@/lib/catalog";
import type { Session } from "@/lib/payment-provider";
import { LOCALE } from "@/lib/shop";

/** Shows an amount in minor units. The number of decimals comes from Stanchion, because `Intl` assumes another for some currencies. */
export async function Money({ amount }: { amount: number }) {
  const { currency, decimals } = await getShop();
  if (!currency || decimals == null) return null;
  const format = new Intl.NumberFormat(LOCALE, { style: "currency", currency, minimumFractionDigits: decimals });
  return <span className="money">{format.format(amount / 10 ** decimals)}</span>;
}

export function Price({ price }: { price: PriceData }) {
  return (
    <p className="price">
      <Money amount={price.amount} />
      {price.compare_at && (
        <s>
          <span className="visually-hidden">, was </span>
          <Money amount={price.compare_at.amount} />
        </s>
      )}
    </p>
  );
}

export function Total({ lines }: Pick<Session, "lines">) {
  return (
    <p className="row total">
      Total <Money amount={lines.reduce((sum, line) => sum + line.amount, 0)} />
    </p>
  );
}

export function Receipt({ lines }: Pick<Session, "lines">) {
  return (
    <>
      <ul>
        {lines.map((line) => (
          <li key={line.sku} className="row">
            {line.quantity} × {line.name} <Money amount={line.amount} />
          </li>
        ))}
      </ul>
      <Total lines={lines} />
    </>
  );
}
