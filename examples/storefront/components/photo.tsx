import type { Image } from "stanchion-client";
import { mediaUrl } from "@/lib/stanchion";

interface Props {
  image?: Image;
  sizes: string;
  /** Leave it out if the text next to the photo already names the product. */
  alt?: string;
  loading?: "eager" | "lazy";
}

/** Stanchion has already rendered each image in several sizes, so `next/image` would only do that work again. */
export function Photo({ image, sizes, alt = "", loading = "lazy" }: Props) {
  if (!image?.url) return <div className="photo" />;
  const format = image.renditions.some((rendition) => rendition.format === "webp") ? "webp" : "jpeg";
  const renditions = image.renditions.filter((rendition) => rendition.format === format);
  const srcSet = renditions.map(({ url, width }) => `${mediaUrl(url)} ${width}w`).join(", ");
  return (
    <img
      className="photo"
      src={mediaUrl(image.url)}
      srcSet={srcSet}
      sizes={sizes}
      width={image.width}
      height={image.height}
      alt={alt}
      loading={loading}
    />
  );
}
