import { getTranslations } from "next-intl/server";
import { getMenu } from "@/lib/catalog";
import { categoryPath, MENU_SIZE } from "@/lib/shop";
import { Link } from "./link";

export async function Menu() {
  // The error page needs the header, so it must render even if Stanchion is down.
  const categories = (await getMenu().catch(console.error)) ?? [];
  if (categories.length === 0) return null;
  const t = await getTranslations("Layout");
  const links = categories.map((category) => (
    <Link key={category.key} href={categoryPath(category.slug)}>
      {category.name}
    </Link>
  ));
  return (
    <nav aria-label={t("categories")}>
      {links.slice(0, MENU_SIZE)}
      {links.length > MENU_SIZE && (
        <details>
          <summary>{t("more")}</summary>
          <div>{links.slice(MENU_SIZE)}</div>
        </details>
      )}
    </nav>
  );
}
