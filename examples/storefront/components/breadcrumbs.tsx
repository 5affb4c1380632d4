import { getTranslations } from "next-intl/server";
import type { CategoryLink } from "stanchion-client";
import { localPath } from "@/lib/edition";
import { categoryPath } from "@/lib/shop";
import { shopUrl } from "@/lib/stanchion";
import { JsonLd } from "./json-ld";
import { Link } from "./link";

export async function Breadcrumbs({ categories }: { categories: CategoryLink[] }) {
  const t = await getTranslations("Layout");
  const links = [{ name: t("home"), path: "/" }, ...categories.map(({ name, slug }) => ({ name, path: categoryPath(slug) }))];
  const itemListElement = await Promise.all(
    links.map(async ({ name, path }, index) => ({ "@type": "ListItem", position: index + 1, name, item: shopUrl(await localPath(path)) })),
  );
  return (
    <nav className="breadcrumbs" aria-label={t("breadcrumbs")}>
      {links.map(({ name, path }) => (
        <Link key={path} href={path}>
          {name}
        </Link>
      ))}
      <JsonLd data={{ "@type": "BreadcrumbList", itemListElement }} />
    </nav>
  );
}
