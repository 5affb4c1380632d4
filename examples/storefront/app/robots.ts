import type { MetadataRoute } from "next";
import { connection } from "next/server";
import { getCountries, getLocales } from "@/lib/catalog";
import { withPrefix } from "@/lib/prefix";
import { shopUrl } from "@/lib/stanchion";

const HIDDEN = ["/cart", "/orders/", "/pay/", "/search"];

export default async function robots(): Promise<MetadataRoute.Robots> {
  await connection();
  const markets = [undefined, ...(await getCountries()).map(({ key }) => key)];
  const locales = [undefined, ...(await getLocales())];
  const editions = markets.flatMap((market) => locales.map((locale) => ({ market, locale })));
  return {
    rules: { userAgent: "*", disallow: editions.flatMap((edition) => HIDDEN.map((path) => withPrefix(edition, path))) },
    sitemap: locales.map((locale) => shopUrl(withPrefix({ locale }, "/sitemap.xml"))),
  };
}
