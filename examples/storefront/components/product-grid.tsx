import { useTranslations } from "next-intl";
import type { SearchItem } from "stanchion-client";
import { productPath } from "@/lib/shop";
import { Link } from "./link";
import { Photo } from "./photo";
import { Money, Price, reducedFrom } from "./price";

export function ProductGrid({ items }: { items: SearchItem[] }) {
  return (
    <ul className="grid">
      {items.map((item) => (
        <li key={item.id}>
          <Card item={item} />
        </li>
      ))}
    </ul>
  );
}

/** A grid with a heading, or nothing if there are no items. */
export function Shelf({ title, items, href }: { title: string; items: SearchItem[]; href?: string }) {
  const t = useTranslations("Shelf");
  if (items.length === 0) return null;
  return (
    <section className="shelf">
      <div className="row">
        <h2>{title}</h2>
        {href && (
          <Link className="link" href={href} aria-label={t("viewAllOf", { title })}>
            {t("viewAll")}
          </Link>
        )}
      </div>
      <ProductGrid items={items} />
    </section>
  );
}

export function Suggestions({ items }: { items: SearchItem[] }) {
  const t = useTranslations("Shelf");
  return <Shelf title={t("related")} items={items} />;
}

function Card({ item }: { item: SearchItem }) {
  const t = useTranslations();
  const { variant, price_range: range } = item;
  const isSoldOut = item.availability === "sold_out";
  return (
    <Link className="card" href={productPath(item.slug, item.variant_count > 1 ? variant.sku : undefined)} prefetch={false}>
      <Photo image={item.images[0]} sizes="(max-width: 50rem) 50vw, 19rem" />
      <p className="name">{item.name}</p>
      {range.min === range.max ? (
        <Price variant={variant} />
      ) : (
        <p className="price">{t.rich("Price.from", { price: () => <Money amount={range.min} /> })}</p>
      )}
      {isSoldOut && <span className="badge">{t("Product.availability.sold_out")}</span>}
      {!isSoldOut && reducedFrom(variant) && <span className="badge sale">{t("Price.sale")}</span>}
    </Link>
  );
}
