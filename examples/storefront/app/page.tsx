import { connection } from "next/server";
import { getTranslations } from "next-intl/server";
import type { Category } from "stanchion-client";
import { Link } from "@/components/link";
import { Photo } from "@/components/photo";
import { Shelf } from "@/components/product-grid";
import { alternates } from "@/lib/alternates";
import { getMenu, search } from "@/lib/catalog";
import { categoryPath, FEATURED_CATEGORY, productPath } from "@/lib/shop";

export const generateMetadata = async () => ({ alternates: await alternates("/") });

export default async function HomePage() {
  // This keeps the build from calling Stanchion.
  await connection();
  const t = await getTranslations("Home");
  const [featured, newest, menu] = await Promise.all([
    search({ category: [FEATURED_CATEGORY], in_stock: true, limit: 7 }),
    search({ sort: "newest", limit: 8 }),
    getMenu(),
  ]);
  const highlights = (featured.total > 4 ? featured.items.slice(4) : newest.items).filter((item) => item.images.length > 0).slice(0, 3);
  return (
    <>
      <section className="hero">
        <div>
          <h1>{t("title")}</h1>
          <p>{t("intro")}</p>
          <Link className="button" href="/search">
            {t("allProducts")}
          </Link>
        </div>
        <div className="highlights">
          {highlights.map((item) => (
            <Link key={item.id} href={productPath(item.slug)} aria-label={item.name}>
              <Photo image={item.images[0]} sizes="30rem" loading="eager" />
            </Link>
          ))}
        </div>
      </section>
      {featured.category && (
        <Shelf title={featured.category.name} items={featured.items.slice(0, 4)} href={categoryPath(featured.category.slug)} />
      )}
      {menu.length > 0 && (
        <section className="shelf">
          <h2>{t("byCategory")}</h2>
          <div className="tiles">
            {menu.slice(0, 6).map((category) => (
              <CategoryTile key={category.key} category={category} />
            ))}
          </div>
        </section>
      )}
      <Shelf title={t("newArrivals")} items={newest.items} href="/search?sort=newest" />
    </>
  );
}

/** A category has no image, so it borrows that of its first product. */
async function CategoryTile({ category }: { category: Category }) {
  const { items } = await search({ category: [category.key], has_image: true, sort: "name", limit: 1 });
  return (
    <Link href={categoryPath(category.slug)}>
      <Photo image={items[0]?.images[0]} sizes="16rem" />
      {category.name}
    </Link>
  );
}
