// Product page. One response has all variants, so the picker needs no further request.
import { get } from "./api.js";
import { addToCart } from "./cart.js";
import { AVAILABILITY, breadcrumbs, card, h, heading, photo, price, productLink } from "./elements.js";

export async function product(parameters) {
  const path = `/v1/products/${encodeURIComponent(parameters.get("product"))}`;
  // The page is useful without recommendations, so it neither waits for them nor fails with them.
  const related = h("section", { class: "related" });
  get(`${path}/related?limit=4`).then(({ items }) => {
    if (items.length > 0) related.append(h("h2", {}, "You may also like"), h("ul", { class: "grid" }, items.map(card)));
  }, () => {});

  const product = await get(path);
  const page = h("article", { class: "product" });
  const show = (variant) => page.replaceChildren(gallery(product, variant), details(product, variant, select));
  const select = (variant, button) => {
    history.replaceState(null, "", productLink(product, variant));
    show(variant);
    // The buttons have been replaced, and keyboard users must keep their place.
    document.getElementById(button).focus();
  };
  show(product.variants.find((it) => it.sku === parameters.get("sku")) ?? product.variants[0]);
  document.querySelector("meta[name=description]").content = product.seo_description ?? product.description.slice(0, 160);
  return h("div", { "data-title": product.seo_title }, page, related);
}

// Shows the images of the variant, or else all those of the product.
function gallery({ images, name }, variant) {
  const ready = images.filter((image) => image.state === "ready");
  const own = variant.image_ids.flatMap((id) => ready.filter((image) => image.id === id));
  const [first, ...others] = own.length > 0 ? own : ready;
  return h("div", { class: "gallery" }, [first, ...others].map((image) => photo(image, name, "(max-width: 760px) 90vw, 600px")));
}

function details(product, variant, select) {
  const { availability, sku } = variant;
  const facts = [...Object.entries(product.attributes), ...Object.entries(variant.attributes), ["SKU", sku]];
  const text = (value) => (typeof value === "boolean" ? (value ? "Yes" : "No") : [value].flat().join(", "));
  return h("div", {},
    breadcrumbs(product.breadcrumbs),
    h("h1", {}, product.name),
    price(variant),
    h("p", { class: `availability ${availability}` }, AVAILABILITY[availability]),
    product.options.map((option) => picker(product, option, variant, select)),
    h("button", { class: "buy", disabled: availability === "sold_out", onclick: () => addToCart(sku) }, "Add to cart"),
    description(product),
    variant.description && description(variant),
    h("dl", {}, facts.map(([name, value]) => [h("dt", {}, heading(name)), h("dd", {}, text(value))])));
}

// Each value leads to the variant that keeps the other selected options. If that does not exist, it leads to any variant with the value.
function picker(product, { name, values }, current, select) {
  const others = product.options.map((option) => option.name).filter((option) => option !== name);
  const buttons = values.map((value) => {
    const candidates = product.variants.filter((it) => it.options[name] === value);
    const exact = candidates.find((it) => others.every((option) => it.options[option] === current.options[option]));
    const id = `option-${encodeURIComponent(`${name}:${value}`)}`;
    const isUnavailable = !exact || exact.availability === "sold_out";
    return h("button", {
      id, class: isUnavailable && "unavailable", title: isUnavailable && "Not available in this combination",
      "aria-pressed": String(current.options[name] === value), onclick: () => select(exact ?? candidates[0], id),
    }, value);
  });
  return h("fieldset", { class: "options", name }, h("legend", {}, name), buttons);
}

// The server sanitizes `description_html`, so it is the only field that may be inserted as HTML. `description` is plain text.
function description({ description: text, description_html: html }) {
  const element = h("div", { class: html ? "description" : "description plain" }, text);
  if (html) element.innerHTML = html;
  return element;
}
