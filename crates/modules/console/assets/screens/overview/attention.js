// Products that need a reorder, or are sold out, running low or without an image.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { framed } from "../../lib/thumbnail.js";
import { badge, card, empty, linkButton, region } from "../../lib/ui.js";
import { catchingUp, daysLeftBadge } from "../reports/parts.js";

/** Number of products in each card. */
const SHOWN = 3;
/** A variant without a threshold is running low at this number of units. */
const FEW_UNITS = 3;

/** Names the variants that will run out first. @param {View} view */
export const reorderCard = (view) =>
  region(view, {
    load: (signal) =>
      api.get("/v1/reports/reorder", {
        query: { days: 30, limit: SHOWN },
        signal,
      }),
    render(report) {
      const { items, total } = report;
      const warning = catchingUp(report);
      if (total === 0)
        return card(
          { title: "Reorder" },
          warning || empty({ icon: "check", title: "Nothing to reorder" }),
        );
      const element = card(
        {
          title: `${plural(total, "variant")} to reorder`,
          subtitle:
            "At the recent rate of sales, the stock will not last for 30 days.",
          actions: linkButton("Reorder list", href(["reports", "reorder"])),
        },
        warning,
        h("ul", { class: "list" }, items.map(reorderItem)),
      );
      element.classList.add("attention", "today");
      return element;
    },
  });

/** @param {import("../reports/parts.js").Reorder} item */
function reorderItem(item) {
  const { sku, name, variant, quantity, unsellable } = item;
  return h(
    "li",
    {},
    label(
      href(["inventory", "stock", sku]),
      name,
      `Reorder ${number(quantity)} × ${variant || sku}`,
    ),
    unsellable > 0 && badge(`${number(unsellable)} not sellable`),
    daysLeftBadge(item),
  );
}

/** No card polls, because the lists read the whole inventory. @param {View} view */
export function productCards(view) {
  const cards = [
    can("stock:read") && [soldOutCard(view), lowCard(view)],
    can("catalog:write") && imageCard(view),
  ];
  return h("div", { class: "columns attention" }, cards);
}

/** Reads the variants for sale that have the fewest units. @param {string} state @param {AbortSignal} signal */
async function scarcest(state, signal) {
  const query = { state, status: "active", sort: "available", limit: SHOWN };
  return (await api.get("/v1/stock", { query, signal })).items;
}

/** @param {View} view */
function soldOutCard(view) {
  const content = region(view, {
    load: (signal) => scarcest("sold_out", signal),
    render: (items) => list(items.map(stockItem), "Nothing is sold out"),
  });
  const all = seeAll("Sold out", href(["inventory"], { state: "sold_out" }));
  return card({ title: "Sold out", actions: all }, content);
}

/** A new shop has no threshold, and so nothing is `low`. The card therefore also looks for the last units of variants that are in stock.
 * @param {View} view */
function lowCard(view) {
  const all = seeAll("Running low", href(["inventory"], { state: "low" }));
  /** @param {AbortSignal} signal */
  async function load(signal) {
    const low = await scarcest("low", signal);
    const inStock =
      low.length < SHOWN ? await scarcest("in_stock", signal) : [];
    const few = inStock.filter(
      ({ available, safety_stock, low_stock, track_stock, components }) =>
        (track_stock || components) &&
        low_stock === 0 &&
        available > 0 &&
        available - (safety_stock ?? 0) <= FEW_UNITS,
    );
    return { low, few };
  }
  const content = region(view, {
    load,
    render({ low, few }) {
      if (low.length === 0 && few.length > 0)
        all.href = href(["inventory"], {
          state: "in_stock",
          sort: "available",
        });
      const items = [...low, ...few].slice(0, SHOWN);
      // This card counts units. Plenty of them can still run out tomorrow, which the reorder list tells.
      return list(items.map(stockItem), "No variant is down to its last units");
    },
  });
  return card({ title: "Running low", actions: all }, content);
}

/** @param {Schemas["Stock"]} stock */
function stockItem({ sku, product, options, thumbnail_url, available }) {
  return h(
    "li",
    {},
    framed(thumbnail_url),
    label(
      href(["inventory", "stock", sku]),
      product?.name ?? sku,
      Object.values(options ?? {}).join(" / ") || sku,
    ),
    available > 0 && badge(`${number(available)} left`, "warn"),
  );
}

/** @param {View} view */
function imageCard(view) {
  const content = region(view, {
    load: (signal) =>
      api.get("/v1/search", {
        query: { status: "active", has_image: false, limit: SHOWN },
        signal,
      }),
    render: ({ items }) =>
      list(
        items.map(({ id, name, categories }) =>
          h(
            "li",
            {},
            framed(),
            label(href(["catalog", id]), name, categories[0] ?? ""),
          ),
        ),
        "Every product has an image",
      ),
  });
  const all = href(["catalog"], { status: "active", has_image: false });
  return card({ title: "No image", actions: seeAll("No image", all) }, content);
}

/** @param {string} title @param {string} url */
const seeAll = (title, url) =>
  h("a", { href: url, "aria-label": `See all: ${title}` }, "See all");

/** @param {string} url @param {string} name @param {string} detail */
const label = (url, name, detail) =>
  h(
    "div",
    { class: "grow" },
    h("a", { href: url, title: name }, name),
    h("small", { class: "muted" }, detail),
  );

/** @param {HTMLElement[]} items @param {string} allClear */
const list = (items, allClear) =>
  items.length > 0
    ? h("ul", { class: "list" }, items)
    : empty({ icon: "check", title: allClear });
