import { money } from "./money.js";

export const AVAILABILITY = { in_stock: "In stock", low: "Only a few left", backorder: "Ships later", sold_out: "Sold out" };

// Creates an element. Strings among the children become text nodes and are never parsed, so product data cannot inject a script.
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (isSet(value)) element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity).filter(isSet));
  return element;
}

const isSet = (value) => value !== undefined && value !== null && value !== false;

// Turns the name of an attribute into a heading.
export const heading = (name) => name.charAt(0).toUpperCase() + name.slice(1).replaceAll("_", " ");

// Shows an image with all its widths, so that the browser picks one for `sizes`. Without renditions, it shows a placeholder.
export function photo(image, name, sizes) {
  const all = image?.renditions ?? [];
  if (all.length === 0) return h("div", { class: "photo missing", "aria-hidden": "true" }, [...name][0]);
  const format = all.some((it) => it.format === "webp") ? "webp" : all[0].format;
  const renditions = all.filter((it) => it.format === format);
  const srcset = renditions.map((it) => `${it.url} ${it.width}w`).join(", ");
  return h("img", { class: "photo", sizes, srcset, src: renditions[0].url, alt: image.alt ?? name });
}

// Shows the price of a variant, or the lowest price of a `range` whose variants have different prices.
export function price({ price: { decimal, currency, compare_at: before } }, range) {
  if (range && range.min < range.max) return h("p", { class: "price" }, `From ${money(range.min_decimal, range.currency)}`);
  const now = h("span", { class: before && "reduced" }, money(decimal, currency));
  return h("p", { class: "price" }, now, before && h("s", {}, money(before.decimal, currency)));
}

export const categoryLink = ({ name, slug }) => h("a", { href: `?${new URLSearchParams({ category: slug })}` }, name);

export const breadcrumbs = (categories) => h("nav", { class: "breadcrumbs", "aria-label": "Breadcrumbs" }, categories.map(categoryLink));

export const productLink = ({ slug }, { sku }) => `?${new URLSearchParams({ product: slug, sku })}`;

// Shows an item of a search.
export function card(item) {
  return h("li", {}, h("a", { class: "card", href: productLink(item, item.variant) },
    photo(item.images[0], item.name, "(max-width: 760px) 45vw, 240px"),
    item.availability !== "in_stock" && h("span", { class: `badge ${item.availability}` }, AVAILABILITY[item.availability]),
    h("h2", {}, item.name),
    price(item.variant, item.price_range)));
}
