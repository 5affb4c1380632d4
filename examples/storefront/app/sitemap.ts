import type { MetadataRoute } from "next";
import { connection } from "next/server";
import { cached, getCategories, tags } from "@/lib/catalog";
import { categoryPath, productPath } from "@/lib/shop";
import { shopUrl, stanchion } from "@/lib/stanchion";

/** The limit for one sitemap. Split a larger catalog with `generateSitemaps`. */
const MAX_URLS = 50_000;

export default async function sitemap() {
  await connection();
  const paths = ["/", ...(await getCategories()).map((category) => categoryPath(category.slug))];
  const entries: MetadataRoute.Sitemap = paths.map((path) => ({ url: shopUrl(path) }));
  for await (const product of stanchion.iterateProducts({ limit: 200, ...cached(tags.lists) })) {
    if (entries.length >= MAX_URLS) break;
    entries.push({ url: shopUrl(productPath(product.slug)), lastModified: product.updated_at });
  }
  return entries;
}
