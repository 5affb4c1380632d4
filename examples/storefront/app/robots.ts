import type { MetadataRoute } from "next";
import { shopUrl } from "@/lib/stanchion";

export default function robots(): MetadataRoute.Robots {
  return { rules: { userAgent: "*", disallow: ["/cart", "/orders/", "/pay/", "/search"] }, sitemap: shopUrl("/sitemap.xml") };
}
