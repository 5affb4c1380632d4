// Product page. One response has all variants, so the picker needs no further request.
import { get } from "./api.js";
import { addToCart } from "./cart.js";
import { AVAILABILITY, breadcrumbs, card, h, heading, photo, price } from "./elements.js";

export async function product(parameters) {
  const group = await load(parameters);
  const page = h("article", { class: "product" });
  const show = (variant) => page.replaceChildren(gallery(group, variant.product), details(group, variant, select));
  const select = (variant, button) => {
    parameters.set("sku", variant.product.sku);
    history.replaceState(null, "", `?${parameters}`);
    show(variant);
    // The buttons have been replaced, and keyboard users must keep their place.
    document.getElementById(button).focus();
  };
  show(group.variants.find((it) => it.product.sku === parameters.get("sku")) ?? group.variants[0]);
  document.querySelector("meta[name=description]").content = group.seo_description ?? group.description.slice(0, 160);
  const related = group.related.length > 0 && [h("h2", {}, "You may also like"), h("ul", { class: "grid" }, group.related.map(card))];
  return h("div", { "data-title": group.seo_title }, page, related);
}

// A product without a slug belongs to no group. Its own JSON never contains stock, so its page shows no availability.
async function load(parameters) {
  if (parameters.has("product")) return get(`/v1/groups/${encodeURIComponent(parameters.get("product"))}?related=4`);
  const product = await get(`/v1/products/${encodeURIComponent(parameters.get("id"))}`);
  return { ...product, categories: [], options: [], images: [], related: [], variants: [{ product }] };
}

// Shows the images of the variant, or else those of the whole group.
function gallery(group, { images, name }) {
  const own = images.filter((image) => image.state === "ready");
  const [first, ...others] = own.length > 0 ? own : group.images;
  return h("div", { class: "gallery" }, [first, ...others].map((image) => photo(image, name, "(max-width: 760px) 90vw, 600px")));
}

function details(group, variant, select) {
  const { product, availability } = variant;
  const facts = Object.entries(product.attributes).filter(([name]) => !group.options.some((option) => option.name === name));
  const text = (value) => (typeof value === "boolean" ? (value ? "Yes" : "No") : [value].flat().join(", "));
  return h("div", {},
    breadcrumbs(group.categories),
    h("h1", {}, product.name),
    price(product),
    availability && h("p", { class: `availability ${availability}` }, AVAILABILITY[availability]),
    group.options.map((option) => picker(group, option, variant, select)),
    h("button", { class: "buy", disabled: availability === "sold_out", onclick: () => addToCart(product.sku) }, "Add to cart"),
    description("description" in product ? product : group),
    h("dl", {}, [...facts, ["SKU", product.sku]].map(([name, value]) => [h("dt", {}, heading(name)), h("dd", {}, text(value))])));
}

// Each value leads to the variant that keeps the other selected options. If that does not exist, it leads to any variant with the value.
function picker(group, { name, values }, current, select) {
  const valueOf = (variant, option) => String(variant.product.attributes[option]);
  const others = group.options.map((option) => option.name).filter((option) => option !== name);
  const buttons = values.map((value) => {
    const candidates = group.variants.filter((it) => valueOf(it, name) === value);
    const exact = candidates.find((it) => others.every((option) => valueOf(it, option) === valueOf(current, option)));
    const id = `option-${encodeURIComponent(`${name}:${value}`)}`;
    const isUnavailable = !exact || exact.availability === "sold_out";
    return h("button", {
      id, class: isUnavailable && "unavailable", title: isUnavailable && "Not available in this combination",
      "aria-pressed": String(valueOf(current, name) === value), onclick: () => select(exact ?? candidates[0], id),
    }, value);
  });
  return h("fieldset", { class: "options", name }, h("legend", {}, heading(name)), buttons);
}

// The server sanitizes `description_html`, so it is the only field that may be inserted as HTML. `description` is plain text.
function description({ description: text, description_html: html }) {
  const element = h("div", { class: html ? "description" : "description plain" }, text);
  if (html) element.innerHTML = html;
  return element;
}
