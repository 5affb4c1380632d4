import type { MetadataRoute } from "next";
import { connection } from "next/server";
import { getCountries } from "@/lib/catalog";
import { shopUrl } from "@/lib/stanchion";

const HIDDEN = ["/cart", "/orders/", "/pay/", "/search"];

export default async function robots(): Promise<MetadataRoute.Robots> {
  await connection();
  const abroad = (await getCountries()).flatMap(({ key }) => HIDDEN.map((path) => `/${key}${path}`));
  return { rules: { userAgent: "*", disallow: [...HIDDEN, ...abroad] }, sitemap: shopUrl("/sitemap.xml") };
}
