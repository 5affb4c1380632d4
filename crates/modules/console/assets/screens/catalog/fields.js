// The names and values of changed fields in a merchant's words, for an import's preview and for the history.
import { dateTime, inWords, money, words } from "../../lib/format.js";
import { languageName } from "../../lib/languages.js";

/** The fields whose names a merchant would not know. @type {Record<string, string>} */
const LABELS = {
  description_html: "Formatted description",
  "sale/price": "Sale price",
  "sale/starts_at": "Sale start",
  "sale/ends_at": "Sale end",
  enabled: "For sale",
  image_ids: "Images",
  in_menu: "Show in the menu",
  parent: "Inside",
  seo_title: "Page title",
  seo_description: "Meta description",
  sku: "SKU",
  slug: "URL handle",
  track_stock: "Track quantity",
  weight_grams: "Weight in grams",
};

/** Separates the market from a field such as `markets.us.sale` or `markets/us/sale/price`.
 * @param {string} path @returns {{ field: string, market?: string }} */
export function splitMarket(path) {
  const [, market, field = path] =
    /^markets[./]([^./]+)[./](.*)/.exec(path) ?? [];
  return { field, market };
}

/** @param {string} path @returns {string} */
export function labelOf(path) {
  const { field, market } = splitMarket(path);
  if (market) return `${labelOf(field)} (${market})`;
  const [, tag, text] = /^translations[./]([^./]+)[./](.*)/.exec(path) ?? [];
  if (tag) return `${labelOf(text)} in ${languageName(tag)}`;
  if (field.startsWith("variant/"))
    return `${labelOf(field.slice("variant/".length))} (variant)`;
  const [name, part] = field.split(/\/(.*)/);
  if (!part || name === "sale") return LABELS[field] ?? words(name);
  if (name === "quantity") return `Quantity at ${part}`;
  return name === "private_attributes"
    ? `${words(part)} (private)`
    : words(part);
}

/** @param {any} value @param {string} field @returns {string} */
export function textOf(value, field) {
  if (Array.isArray(value))
    return value.map((item) => textOf(item, field)).join(", ") || "none";
  if (value === null || value === "") return "none";
  if (["sale/starts_at", "sale/ends_at"].includes(splitMarket(field).field))
    return dateTime(value);
  if (field === "status") return words(value);
  if (typeof value !== "object") return inWords(value);
  if ("values" in value) return `${value.name} (${value.values.join(", ")})`;
  return "currency" in value
    ? money(value.decimal, value.currency)
    : `${value.quantity} × ${value.sku}`;
}
