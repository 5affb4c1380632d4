// Listing, category page and search. All of them are one `GET /v1/search`, and use its parameters in their own URL.
import { search } from "./api.js";
import { FACETS } from "./config.js";
import { breadcrumbs, card, h, heading } from "./elements.js";
import { amountPattern, decimalPlaces, toDecimal, toMinor } from "./money.js";

const PAGE_SIZE = 24;
// Largest `offset` of the API. To go further, follow `next_cursor`.
const MAX_OFFSET = 1000;
// Number of values of a facet that are visible at first.
const SHOWN_VALUES = 6;
const FILTERS = ["category", "attribute", "price_min", "price_max", "in_stock"];
export const LISTING_PARAMETERS = ["q", "sort", "offset", ...FILTERS];
const SORTS = {
  featured: "Featured",
  relevance: "Best match",
  newest: "Newest",
  popular: "Most popular",
  price: "Price, low to high",
  "-price": "Price, high to low",
  name: "Name",
};

export async function listing(parameters) {
  // The API rejects unknown parameters, such as those that advertisements add to a link.
  const state = new URLSearchParams([...parameters].filter(([name, value]) => LISTING_PARAMETERS.includes(name) && value));
  const sorts = Object.keys(SORTS).filter((it) => (it !== "relevance" || state.has("q")) && (it !== "featured" || state.has("category")));
  const sort = sorts.find((it) => it === state.get("sort")) ?? (state.has("q") ? "relevance" : sorts[0]);
  const query = new URLSearchParams(state);
  query.set("sort", sort);
  query.set("limit", PAGE_SIZE);
  for (const facet of ["category", ...FACETS]) query.append("facet", facet);
  const result = await search(query);
  const category = state.has("q") ? undefined : result.category;
  if (category) {
    // The API also accepts a category's old slugs. The address bar and the links on this page get the present one.
    state.set("category", category.slug);
    history.replaceState(null, "", `?${state}`);
    document.querySelector("meta[name=description]").content = category.seo_description ?? category.description.slice(0, 160);
  }

  const total = h("p", { class: "total" }, `${result.total.toLocaleString("en")} ${result.total === 1 ? "product" : "products"}`);
  const results = h("section", {},
    result.category && breadcrumbs(result.category.ancestors),
    h("div", { class: "toolbar" }, h("h1", {}, title(state, result)), total, sorter(state, sorts, sort)),
    corrections(state, result),
    result.total === 0 && h("p", { class: "notice" }, "Nothing matches. Try other words or fewer filters."),
    h("ul", { class: "grid" }, result.items.map(card)),
    result.similar.length > 0 && [h("h2", {}, "Similar products"), h("ul", { class: "grid similar" }, result.similar.map(card))],
    pagination(state, result.total));
  return h("div", { class: "listing", "data-title": category?.seo_title }, filters(state, result), results);
}

// Returns the URL of this listing with other parameters. Each change leads to the first page, unless it sets `offset`.
function link(state, changes) {
  const next = new URLSearchParams(state);
  for (const [name, values] of Object.entries({ offset: null, ...changes })) {
    next.delete(name);
    for (const value of [values ?? []].flat()) next.append(name, value);
  }
  // A URL without parameters is the home page.
  return `?${String(next) || "sort=newest"}`;
}

function title(state, { category }) {
  return state.has("q") ? `Results for “${state.get("q")}”` : (category?.name ?? "All products");
}

function sorter(state, sorts, sort) {
  const onchange = (event) => location.assign(link(state, { sort: event.target.value }));
  const options = sorts.map((value) => h("option", { value, selected: value === sort }, SORTS[value]));
  return h("select", { "aria-label": "Sort by", onchange }, options);
}

// The server has already searched for the corrected words, so this only tells the shopper.
function corrections(state, { corrected_words: corrected, dropped_words: dropped, total }) {
  if (total === 0 || corrected.length + dropped.length === 0) return null;
  const words = state.get("q").toLowerCase().split(/\s+/);
  const q = words.map((word) => corrected.find((it) => it.from === word)?.to ?? word).join(" ");
  return h("p", { class: "corrections" },
    corrected.length > 0 && ["Did you mean ", h("a", { href: link(state, { q }) }, q), "? These are its results. "],
    dropped.length > 0 && `No product has all words. Missing: ${dropped.join(", ")}.`);
}

function filters(state, result) {
  const inStock = state.has("in_stock");
  const clear = link(state, Object.fromEntries(FILTERS.map((name) => [name, null])));
  return h("details", { class: "filters", open: matchMedia("(min-width: 761px)").matches },
    h("summary", {}, "Filters"),
    FILTERS.some((name) => state.has(name)) && h("a", { class: "clear", href: clear }, "Clear filters"),
    result.facets.filter((it) => it.values.length > 0).map((it) => facet(state, it)),
    result.price_range && priceFilter(state, result.price_range),
    h("fieldset", {}, h("legend", {}, "Availability"), choice("In stock only", inStock, link(state, { in_stock: inStock ? null : true }))));
}

// A shopper selects one category, but any number of values of an attribute.
function facet(state, { name, values }) {
  const isCategory = name === "category";
  const parameter = isCategory ? "category" : "attribute";
  // The server ignores the case of values, so it says which ones are selected.
  const ofOtherFacets = isCategory ? [] : state.getAll(parameter).filter((it) => !it.startsWith(`${name}:`));
  const filterOf = ({ value, slug }) => slug ?? `${name}:${value}`;
  const selected = values.filter((it) => it.selected && !isCategory).map(filterOf);
  const [shown, more] = [[], []];
  for (const { value, name: categoryName, slug, count, selected: isSelected = false } of values) {
    const filter = filterOf({ value, slug });
    const others = [...ofOtherFacets, ...selected.filter((it) => it !== filter)];
    const href = link(state, { [parameter]: isSelected ? others : [...others, filter] });
    (isSelected || shown.length < SHOWN_VALUES ? shown : more).push(choice(categoryName ?? value, isSelected, href, count));
  }
  const rest = more.length > 0 && h("details", {}, h("summary", {}, `${more.length} more`), more);
  return h("fieldset", { name }, h("legend", {}, heading(name)), shown, rest);
}

function choice(label, isSelected, href, count) {
  const attributes = { class: "choice", href, rel: "nofollow", "aria-current": isSelected };
  return h("a", attributes, h("span", {}, label), count !== undefined && h("small", {}, count));
}

function priceFilter(state, { min_decimal: min, max_decimal: max, currency }) {
  const places = decimalPlaces(min);
  const field = (name, label, bound) => h("input", {
    name, inputmode: "decimal", pattern: amountPattern(places), title: "A price without thousands separators",
    "aria-label": label, placeholder: bound,
    value: state.has(name) && toDecimal(state.get(name), places),
  });
  const fields = [field("price_min", "Lowest price", min), field("price_max", "Highest price", max)];
  const onsubmit = (event) => {
    event.preventDefault();
    const bounds = fields.map(({ name, value }) => [name, value ? toMinor(value, places) : null]);
    location.assign(link(state, Object.fromEntries(bounds)));
  };
  return h("fieldset", {}, h("legend", {}, `Price in ${currency}`), h("form", { onsubmit }, fields, h("button", {}, "Go")));
}

function pagination(state, total) {
  const last = Math.ceil(Math.min(total, MAX_OFFSET + 1) / PAGE_SIZE);
  if (last < 2) return null;
  const current = Math.floor(state.get("offset") / PAGE_SIZE) + 1;
  const page = (number, label = number) =>
    h("a", { href: link(state, { offset: (number - 1) * PAGE_SIZE || null }), "aria-current": number === current && "page" }, label);
  const near = [-2, -1, 0, 1, 2].map((step) => current + step).filter((number) => number >= 1 && number <= last);
  return h("nav", { class: "pages", "aria-label": "Pages" },
    current > 1 && page(current - 1, "Previous"), near.map((number) => page(number)), current < last && page(current + 1, "Next"));
}
