// The selected variant is part of the URL, so it can be shared and indexed, and choosing one needs no JavaScript.
import { notFound } from "next/navigation";
import { useTranslations } from "next-intl";
import type { PageVariant, ProductOption, ProductPage } from "stanchion-client";
import { Link } from "@/components/link";
import { nameLabel, valueLabel } from "@/lib/labels";
import { productPath } from "@/lib/shop";

const isAvailable = (variant: PageVariant) => variant.availability !== "sold_out";

export function selectVariant({ variants }: ProductPage, sku?: string) {
  return variants.find((variant) => variant.sku === sku) ?? variants.find(isAvailable) ?? variants[0] ?? notFound();
}

/** Returns a variant's own images, and then those that belong to no variant. If there are none, it returns all images. */
export function imagesOf(product: ProductPage, variant: PageVariant) {
  const ready = product.images.filter((image) => image.url);
  const own = ready.filter((image) => variant.image_ids.includes(image.id));
  const shared = ready.filter((image) => !product.variants.some((other) => other.image_ids.includes(image.id)));
  return own.length + shared.length > 0 ? [...own, ...shared] : ready;
}

export function OptionPicker({ product, option, current }: { product: ProductPage; option: ProductOption; current: PageVariant }) {
  const t = useTranslations("Product");
  const kept = (variant: PageVariant) => product.options.filter(({ name }) => variant.options[name] === current.options[name]).length;
  return (
    <fieldset>
      <legend>{nameLabel(product.labels, option.name)}</legend>
      <div className="chips">
        {option.values.map((value) => {
          // Not every combination exists, so go to the variant that keeps the most of the other choices.
          const [target] = product.variants.filter((variant) => variant.options[option.name] === value).sort((a, b) => kept(b) - kept(a));
          if (!target) return null;
          const label = valueLabel(product.labels, option.name, value);
          return (
            <Link key={value} href={productPath(product.slug, target.sku)} aria-current={target === current} replace scroll={false}>
              {isAvailable(target) ? (
                label
              ) : (
                <s>
                  {label}
                  <span className="visually-hidden"> ({t("availability.sold_out")})</span>
                </s>
              )}
            </Link>
          );
        })}
      </div>
    </fieldset>
  );
}
