import type { Metadata } from "next";
import { permanentRedirect } from "next/navigation";
import { getTranslations } from "next-intl/server";
import { Breadcrumbs } from "@/components/breadcrumbs";
import { Link } from "@/components/link";
import { Listing } from "@/components/listing";
import { alternates } from "@/lib/alternates";
import { getCategory, getMenu } from "@/lib/catalog";
import { localPath } from "@/lib/edition";
import { Filters } from "@/lib/filters";
import { categoryPath } from "@/lib/shop";

type Props = PageProps<"/categories/[slug]">;

export async function generateMetadata({ params, searchParams }: Props): Promise<Metadata> {
  const category = await getCategory((await params).slug);
  const filters = new Filters(categoryPath(category.slug), await searchParams);
  return {
    title: category.seo_title ?? category.name,
    description: category.seo_description ?? category.description,
    alternates: await alternates(filters.url),
  };
}

export default async function CategoryPage({ params, searchParams }: Props) {
  // Next.js decodes the parameters for `generateMetadata`, but not for the page.
  const slug = decodeURIComponent((await params).slug);
  const category = await getCategory(slug);
  const filters = new Filters(categoryPath(category.slug), await searchParams);
  if (category.slug !== slug) permanentRedirect(await localPath(filters.url));
  const children = await getMenu(category.key);
  const t = await getTranslations("Listing");
  return (
    <>
      <Breadcrumbs categories={[...category.ancestors, category]} />
      <h1>{category.name}</h1>
      {category.description && <p className="muted">{category.description}</p>}
      <nav className="chips" aria-label={t("subcategories")}>
        {children.map((child) => (
          <Link key={child.key} href={categoryPath(child.slug)}>
            {child.name}
          </Link>
        ))}
      </nav>
      <Listing filters={filters} category={category.key} />
    </>
  );
}
