import type { Metadata } from "next";
import { permanentRedirect } from "next/navigation";
import { addToCart } from "@/app/cart/actions";
import { ActionForm } from "@/components/action-form";
import { Breadcrumbs } from "@/components/breadcrumbs";
import { JsonLd } from "@/components/json-ld";
import { Photo } from "@/components/photo";
import { Price } from "@/components/price";
import { Shelf } from "@/components/product-grid";
import { alternates } from "@/lib/alternates";
import { getDisplayLocale, getProduct, getRelated, getRestockDate } from "@/lib/catalog";
import { localPath } from "@/lib/edition";
import { type Labels, nameLabel, valueLabel } from "@/lib/labels";
import { productPath, TIME_ZONE } from "@/lib/shop";
import { mediaUrl } from "@/lib/stanchion";
import { structuredData } from "./structured-data";
import { imagesOf, OptionPicker, selectVariant } from "./variants";

type Props = PageProps<"/products/[slug]">;

const AVAILABILITY = { in_stock: "In stock", low: "Only a few left", backorder: "On backorder", sold_out: "Sold out" };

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
  const details = Object.entries({ ...product.attributes, ...variant.attributes, SKU: variant.sku });
  // The product can be sold without recommendations or a restock date.
  const related = await getRelated(product.id).catch(console.error);
  const restockDate = variant.availability === "backorder" && (await getRestockDate(variant.sku).catch(console.error));
  const dates = new Intl.DateTimeFormat(await getDisplayLocale(), { dateStyle: "long", timeZone: TIME_ZONE });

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
            {AVAILABILITY[variant.availability]}
            {restockDate ? `, expected on ${dates.format(restockDate)}` : null}
          </p>
          <ActionForm action={addToCart} key={variant.sku}>
            <input type="hidden" name="sku" value={variant.sku} />
            <button className="button" disabled={variant.availability === "sold_out"}>
              Add to cart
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
                <dd>{describe(product.labels, name, value)}</dd>
              </div>
            ))}
          </dl>
        </div>
      </div>
      <Shelf title="You might also like" items={related?.items ?? []} />
    </>
  );
}

function describe(labels: Labels, name: string, attribute: unknown) {
  if (typeof attribute === "boolean") return attribute ? "yes" : "no";
  return [attribute]
    .flat()
    .map((value) => valueLabel(labels, name, String(value)))
    .join(", ");
}
