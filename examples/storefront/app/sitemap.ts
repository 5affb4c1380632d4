// Each language has its own sitemap, such as `/intl/fr/sitemap.xml`. Slugs are not translated, so they share the cached entries.
import type { MetadataRoute } from "next";
import { unstable_cache } from "next/cache";
import { cacheOptions, getCacheVersion, getCategories, getView, LATEST, tags } from "@/lib/catalog";
import { withPrefix } from "@/lib/prefix";
import { categoryPath, productPath } from "@/lib/shop";
import { shopUrl, stanchion } from "@/lib/stanchion";

/** The limit for one sitemap. Split a larger catalog with `generateSitemaps`. */
const MAX_URLS = 50_000;

/** Caches only the entries, because the complete products of a large catalog would push everything else out of the cache. */
const getPage = unstable_cache(
  async (_cacheVersion: string, cursor?: string) => {
    const { items, next_cursor } = await stanchion.listProducts({ limit: 200, cursor, headers: LATEST });
    const entries = items.map((product) => ({ url: productPath(product.slug), lastModified: product.updated_at }));
    return { entries, next: next_cursor ?? undefined };
  },
  ["sitemap"],
  cacheOptions([tags.lists]),
);

export default async function sitemap() {
  const { locale } = await getView();
  const paths = ["/", ...(await getCategories()).map((category) => categoryPath(category.slug))];
  const entries: MetadataRoute.Sitemap = paths.map((path) => ({ url: path }));
  const cacheVersion = await getCacheVersion([tags.lists]);
  let cursor: string | undefined;
  do {
    const page = await getPage(cacheVersion, cursor);
    entries.push(...page.entries);
    cursor = page.next;
  } while (cursor && entries.length <= MAX_URLS);
  if (entries.length > MAX_URLS) console.warn(`The sitemap is incomplete, because the shop has more than ${MAX_URLS} pages.`);
  return entries.slice(0, MAX_URLS).map((entry) => ({ ...entry, url: shopUrl(withPrefix({ locale }, entry.url)) }));
}
