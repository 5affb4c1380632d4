// Converts images that the browser can display but the server does not accept, such as AVIF.
import { Problem } from "../../../lib/api.js";

/** The start of a JPEG, PNG, GIF or WebP file. Its name proves nothing, because CDNs serve AVIF as `photo.jpg`. */
const ACCEPTED = /^(\xff\xd8\xff|\x89PNG|GIF8|RIFF.{4}WEBP)/s;
/** Even as a PNG of noise, this many pixels stay below the default limit of 25 MB. */
const MAX_PIXELS = 6_000_000;
const JPEG_QUALITY = 0.95;

/** Returns the file itself if the server accepts its format. Otherwise it becomes a JPEG, or a PNG if it has transparent pixels.
 * @param {File} file @returns {Promise<Blob>} */
export async function toAcceptedFormat(file) {
  const url = URL.createObjectURL(file);
  try {
    const start = new Uint8Array(await file.slice(0, 12).arrayBuffer());
    return ACCEPTED.test(String.fromCharCode(...start))
      ? file
      : await convert(url);
  } catch {
    throw new Problem(415, {
      detail: `This browser cannot read ${file.name}. Save it as a JPEG, PNG, WebP or GIF image.`,
    });
  } finally {
    URL.revokeObjectURL(url);
  }
}

/** @param {string} url */
async function convert(url) {
  const image = new Image();
  image.src = url;
  await image.decode();
  const scale = Math.min(
    1,
    Math.sqrt(MAX_PIXELS / (image.width * image.height)),
  );
  const width = Math.ceil(image.width * scale);
  const height = Math.ceil(image.height * scale);
  const canvas = new OffscreenCanvas(width, height);
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (
    canvas.getContext("2d")
  );
  context.imageSmoothingQuality = "high";
  context.drawImage(image, 0, 0, width, height);
  const { data } = context.getImageData(0, 0, width, height);
  for (let alpha = 3; alpha < data.length; alpha += 4)
    if (data[alpha] < 255) return canvas.convertToBlob({ type: "image/png" });
  return canvas.convertToBlob({ type: "image/jpeg", quality: JPEG_QUALITY });
}
