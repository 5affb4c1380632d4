import type { PageVariant, ProductPage } from "stanchion-client";
import { localPath } from "@/lib/edition";
import { variantName } from "@/lib/labels";
import { productPath } from "@/lib/shop";
import { mediaUrl, shopUrl } from "@/lib/stanchion";
import { imagesOf } from "./variants";

const AVAILABILITY = { in_stock: "InStock", low: "LimitedAvailability", backorder: "BackOrder", sold_out: "OutOfStock" };

/** Describes a product in the terms of schema.org, where a variant is a `Product`, and several of them form a `ProductGroup`. */
export async function structuredData(product: ProductPage) {
  const { id, slug, name, description } = product;
  const variants = await Promise.all(product.variants.map((variant) => describeVariant(product, variant)));
  if (variants.length === 1) return { ...variants[0], description };
  const url = shopUrl(await localPath(productPath(slug)));
  return { "@type": "ProductGroup", productGroupID: id, name, description, url, hasVariant: variants };
}

async function describeVariant(product: ProductPage, variant: PageVariant) {
  const image = imagesOf(product, variant)[0]?.url;
  return {
    "@type": "Product",
    sku: variant.sku,
    name: variantName(product.name, variant.options, product.labels),
    image: image && mediaUrl(image),
    offers: {
      "@type": "Offer",
      url: shopUrl(await localPath(productPath(product.slug, variant.sku))),
      price: variant.price.decimal,
      priceCurrency: variant.price.currency,
      availability: `https://schema.org/${AVAILABILITY[variant.availability]}`,
    },
  };
}
