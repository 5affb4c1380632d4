import type { Metadata } from "next";
import { permanentRedirect } from "next/navigation";
import { useTranslations } from "next-intl";
import { getTranslations } from "next-intl/server";
import { addToCart } from "@/app/cart/actions";
import { ActionForm } from "@/components/action-form";
import { Breadcrumbs } from "@/components/breadcrumbs";
import { JsonLd } from "@/components/json-ld";
import { Photo } from "@/components/photo";
import { Price } from "@/components/price";
import { Suggestions } from "@/components/product-grid";
import { alternates } from "@/lib/alternates";
import { getProduct, getRelated, getRestockDate } from "@/lib/catalog";
import { localPath } from "@/lib/edition";
import { type Labels, nameLabel, valueLabel } from "@/lib/labels";
import { productPath } from "@/lib/shop";
import { mediaUrl } from "@/lib/stanchion";
import { structuredData } from "./structured-data";
import { imagesOf, OptionPicker, selectVariant } from "./variants";

type Props = PageProps<"/products/[slug]">;

export async function generateMetadata({ params }: Props): Promise<Metadata> {
  const product = await getProduct((await params).slug);
  return {
    title: product.seo_title ?? product.name,
    description: product.seo_description ?? product.description,
    alternates: await alternates(productPath(product.slug)),
    openGraph: { images: product.images.flatMap(({ url }) => (url ? mediaUrl(url) : [])) },
  };
}

export default async function ProductPage({ params, searchParams }: Props) {
  // Next.js decodes the parameters for `generateMetadata`, but not for the page.
  const slug = decodeURIComponent((await params).slug);
  const sku = (await searchParams).sku?.toString();
  const product = await getProduct(slug);
  if (product.slug !== slug) permanentRedirect(await localPath(productPath(product.slug, sku)));
  const variant = selectVariant(product, sku);
  const [cover, ...images] = imagesOf(product, variant);
  const t = await getTranslations("Product");
  const details = Object.entries({ ...product.attributes, ...variant.attributes, [t("sku")]: variant.sku });
  // The product can be sold without recommendations or a restock date.
  const related = await getRelated(product.id).catch(console.error);
  const restockDate = variant.availability === "backorder" && (await getRestockDate(variant.sku).catch(console.error));

  return (
    <>
      <JsonLd data={await structuredData(product)} />
      <Breadcrumbs categories={product.breadcrumbs} />
      <div className="product">
        <div className="gallery">
          <Photo image={cover} alt={cover?.alt ?? product.name} sizes="(max-width: 50rem) 100vw, 44rem" loading="eager" />
          {images.map((image) => (
            <Photo key={image.id} image={image} alt={image.alt ?? ""} sizes="22rem" />
          ))}
        </div>
        <div className="offer">
          <h1>{product.name}</h1>
          <Price variant={variant} />
          {product.options.map((option) => (
            <OptionPicker key={option.name} product={product} option={option} current={variant} />
          ))}
          <p role="status" className={`availability ${variant.availability}`}>
            {restockDate ? t("backorderUntil", { date: restockDate }) : t(`availability.${variant.availability}`)}
          </p>
          <ActionForm action={addToCart} key={variant.sku}>
            <input type="hidden" name="sku" value={variant.sku} />
            <button className="button" disabled={variant.availability === "sold_out"}>
              {t("addToCart")}
            </button>
          </ActionForm>
          {/* Stanchion sanitizes this HTML whenever it is written. */}
          {product.description_html ? (
            <div className="prose" dangerouslySetInnerHTML={{ __html: product.description_html }} />
          ) : (
            <p>{product.description}</p>
          )}
          {variant.description && <p>{variant.description}</p>}
          <dl>
            {details.map(([name, value]) => (
              <div key={name} className="row">
                <dt>{nameLabel(product.labels, name).replaceAll("_", " ")}</dt>
                <dd>
                  <AttributeValue labels={product.labels} name={name} attribute={value} />
                </dd>
              </div>
            ))}
          </dl>
        </div>
      </div>
      <Suggestions items={related?.items ?? []} />
    </>
  );
}

function AttributeValue({ labels, name, attribute }: { labels: Labels; name: string; attribute: unknown }) {
  const t = useTranslations("Product");
  if (typeof attribute === "boolean") return attribute ? t("yes") : t("no");
  return [attribute]
    .flat()
    .map((value) => valueLabel(labels, name, String(value)))
    .join(", ");
}
