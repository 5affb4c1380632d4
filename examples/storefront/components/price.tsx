import { useTranslations } from "next-intl";
import type { ReactNode } from "react";
import type { Variant } from "stanchion-client";
import { type Currency, getCurrency, getDisplayLocale } from "@/lib/catalog";
import type { Session } from "@/lib/payment-provider";

/** Shows an amount in minor units. The number of decimals comes from Stanchion, because `Intl` assumes another for some currencies. */
export async function Money({ amount, currency }: { amount: number; currency?: Currency }) {
  const { code, decimals } = currency ?? (await getCurrency());
  if (!code) return null;
  const format = new Intl.NumberFormat(await getDisplayLocale(), { style: "currency", currency: code, minimumFractionDigits: decimals });
  return <span className="money">{format.format(amount / 10 ** decimals)}</span>;
}

/**
 * Returns the price to cross out, if there is one. In the EU, that is the lowest price of the 30 days before the sale. `price.compare_at`
 * would be wrong, because the regular price may have been raised just before.
 */
export function reducedFrom({ price, lowest_prior_price: prior }: Variant) {
  return prior && prior.amount > price.amount ? prior : undefined;
}

export function Price({ variant }: { variant: Variant }) {
  const t = useTranslations("Price");
  const prior = reducedFrom(variant);
  return (
    <p className="price">
      <Money amount={variant.price.amount} />
      {prior && (
        <s>
          <span className="visually-hidden">, {t("was")} </span>
          <Money amount={prior.amount} />
        </s>
      )}
    </p>
  );
}

export function Total({ lines, currency }: Pick<Session, "lines" | "currency">) {
  const t = useTranslations("Price");
  return (
    <p className="row total">
      {t("total")} <Money amount={lines.reduce((sum, line) => sum + line.amount, 0)} currency={currency} />
    </p>
  );
}

/** A payment keeps its own currency, even if its page is opened in another country. */
export function Receipt({ lines, currency, note }: Pick<Session, "lines" | "currency"> & { note?: (sku: string) => ReactNode }) {
  return (
    <>
      <ul>
        {lines.map((line) => (
          <li key={line.sku} className="row">
            <span>
              {line.quantity} × {line.name} {note?.(line.sku)}
            </span>
            <Money amount={line.amount} currency={currency} />
          </li>
        ))}
      </ul>
      <Total lines={lines} currency={currency} />
    </>
  );
}
