// The catalog: search and filters at `#/catalog`, as a table with `?view=table`, a product at `#/catalog/ID`, its editor at `#/catalog/ID/edit` and `#/catalog/new`.
import { api, caller, can, hasStatus } from "../lib/api.js";
import { fill, h } from "../lib/dom.js";
import { money, plural } from "../lib/format.js";
import { hasInput, select } from "../lib/forms.js";
import { downloaded, href } from "../lib/router.js";
import { loadShop } from "../lib/shop.js";
import {
  badge,
  button,
  empty,
  linkButton,
  notice,
  page,
  paged,
  tabs,
} from "../lib/ui.js";
import { exportCatalog } from "./catalog/export.js";
import { filterPanel } from "./catalog/filters.js";
import { layoutSwitch, nothingFound, searchBox } from "./catalog/frame.js";
import { thumbnail } from "../lib/thumbnail.js";
import { importDialog } from "./catalog/import.js";
import { availabilityBadge, price, productPage } from "./catalog/product.js";

const PAGE_SIZE = 24;
const STATUSES = { "": "Active", draft: "Drafts", archived: "Archived" };
const SORTS = {
  "": "Best match",
  newest: "Newest",
  popular: "Popular",
  name: "Sort by name",
  price: "Lowest price",
  "-price": "Highest price",
};

/** @param {View} view */
export async function render(view) {
  const [id, action] = view.path;
  if (!id) return browse(view);
  if (id !== "new" && action !== "edit") return productPage(view, id);
  if (can("catalog:write")) {
    const { editor } = await downloaded(import("./catalog/editor.js"));
    return editor(view, id === "new" ? undefined : id);
  }
  return page(
    { title: "Catalog" },
    empty({
      icon: "key",
      title:
        "To edit products, you need an API key with the scope catalog:write",
    }),
  );
}

/** @param {View} view */
async function browse(view) {
  const isTable = view.query.get("view") === "table" && can("catalog:write");
  const layout = isTable
    ? (await downloaded(import("./catalog/table.js"))).tableView
    : gridView;
  const { subtitle, content } = await layout(view);
  const statuses = tabs(
    Object.entries(STATUSES).map(([status, label]) => [
      label,
      href(["catalog"], { view: isTable ? "table" : null, status }),
      status === (view.query.get("status") ?? ""),
    ]),
  );
  // An import can create categories, so the whole view is loaded again, unless that would lose input.
  const onImported = () => view.signal.aborted || hasInput() || view.reload();
  const actions = can("catalog:write") && [
    button("Export", exportCatalog, { icon: "download" }),
    button("Import", () => importDialog(onImported), { icon: "upload" }),
    linkButton("New product", href(["catalog", "new"]), {
      kind: "primary",
      icon: "plus",
    }),
  ];
  return page(
    { title: "Catalog", subtitle, actions },
    !caller &&
      notice(
        "info",
        "This is the public catalog. To manage it, sign in with a key from ",
        h("code", {}, "stanchion key create"),
      ),
    can("catalog:write") && statuses,
    content,
  );
}

/** @param {View} view */
async function gridView(view) {
  // The search needs no database, so the catalog stays usable in an outage, without its categories and its price filter.
  const [{ items: categories }] = await Promise.all([
    api
      .get("/v1/categories", { signal: view.signal })
      .catch(() => ({ items: [] })),
    loadShop(view.signal).catch(() => {}),
  ]);
  const labels = new Map(categories.map(({ name, label }) => [name, label]));
  const summary = h("span", { "aria-live": "polite" }, "\u00a0");

  /** @param {Query} changes */
  function filter(changes) {
    view.setQuery(changes);
    results.restart();
  }
  const panel = filterPanel(view, categories, filter);
  const results = paged(view, {
    remember: true,
    load: (cursor, signal) => find(view.query, cursor, signal),
    render(found) {
      const search = "facets" in found ? found : undefined;
      panel.update(search);
      fill(
        summary,
        search
          ? plural(search.total, "product")
          : "Variants are listed separately",
      );
      if (found.items.length === 0) return nothingFound(view);
      const tiles = found.items.map((item) => tile(item, labels));
      return [
        search && corrections(search),
        h("div", { class: "products" }, tiles),
      ];
    },
  });

  const sort = select("sort", SORTS, view.query.get("sort"), {
    "aria-label": "Sort by",
  });
  sort.onchange = () => filter({ sort: sort.value });
  const toggle = button(
    "Filters",
    () => (toggle.ariaExpanded = String(panel.classList.toggle("open"))),
    { icon: "settings" },
  );
  toggle.classList.add("phone-only");

  const search = searchBox(view, (q) => filter({ q }));
  const content = [
    h("div", { class: "row" }, search, toggle, sort, layoutSwitch(view)),
    h("div", { class: "browse" }, panel, results),
  ];
  return { subtitle: summary, content };
}

/** Loads a page from the search index. Drafts and archived products are only in the plain list, which also replaces a disabled index.
 * @param {URLSearchParams} filters @param {string | undefined} cursor @param {AbortSignal} signal */
function find(filters, cursor, signal) {
  const pick = (/** @type {string[]} */ ...names) =>
    Object.fromEntries(names.map((name) => [name, filters.getAll(name)]));
  const query = {
    ...pick("q", "category", "attribute", "sort"),
    limit: PAGE_SIZE,
    cursor,
  };
  const list = () =>
    api.get("/v1/products", {
      query: { ...query, status: filters.get("status") ?? "active" },
      signal,
    });
  if (filters.has("status")) return list();
  const facet = [
    ...new Set([
      "category",
      "*",
      ...filters.getAll("attribute").map((pair) => pair.split(":")[0]),
    ]),
  ];
  const search = {
    ...query,
    ...pick("price_min", "price_max", "in_stock"),
    facet,
  };
  return api
    .get("/v1/search", { query: search, signal })
    .catch((error) => (hasStatus(error, 501) ? list() : Promise.reject(error)));
}

/** Says how the results differ from what was typed. @param {Schemas["SearchPage"]} search */
function corrections({ corrected_words, dropped_words }) {
  const notes = [
    ...corrected_words.map(
      ({ from, to }) => `Searched for “${to}” instead of “${from}”.`,
    ),
    ...dropped_words.map((word) => `No result contains “${word}”.`),
  ];
  return notes.length > 0 && h("p", { class: "muted" }, notes.join(" "));
}

/** @param {Schemas["SearchItem"] | Schemas["Product"]} item @param {Map<string, string>} categoryLabels */
function tile(item, categoryLabels) {
  const isGroup = "price_range" in item;
  const varies = isGroup && item.price_range.min < item.price_range.max;
  const labels = [
    item.price.compare_at && badge("Sale", "info"),
    isGroup &&
      item.availability !== "in_stock" &&
      availabilityBadge(item.availability),
  ];
  return h(
    "a",
    { class: "product", href: href(["catalog", item.id]) },
    thumbnail(isGroup ? item.image : item.images[0], 400),
    h("div", { class: "row labels" }, labels),
    h("strong", {}, item.name),
    h(
      "small",
      { class: "muted truncate" },
      isGroup ? (categoryLabels.get(item.category) ?? item.category) : item.sku,
    ),
    varies
      ? h(
          "span",
          { class: "price" },
          `From ${money(item.price_range.min_decimal, item.price_range.currency)}`,
        )
      : price(item),
  );
}
