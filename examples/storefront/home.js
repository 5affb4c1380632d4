// Home page. It shows one category in the order that the merchant has chosen with its `featured` list.
import { search } from "./api.js";
import { HOME } from "./config.js";
import { card, categoryLink, h } from "./elements.js";

export async function home() {
  const { category, items, facets } = await search(new URLSearchParams({ category: HOME, limit: 12, facet: "category" }));
  // A facet ignores its own filter, so it lists the categories of the whole shop.
  const menu = facets[0].values.filter((value) => value.in_menu).slice(0, 12).map(categoryLink);
  return h("section", {},
    h("nav", { class: "menu", "aria-label": "Categories" }, h("a", { href: "?sort=newest" }, "All products"), menu),
    h("h1", {}, category.name),
    category.description && h("p", {}, category.description),
    h("ul", { class: "grid" }, items.map(card)));
}
