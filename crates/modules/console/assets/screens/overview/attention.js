// Products that are sold out, running low or without an image, and background work that has failed.
import { api, can } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { number, plural } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { framed } from "../../lib/thumbnail.js";
import { badge, card, empty, notice, region } from "../../lib/ui.js";
import { firstSteps, isShopEmpty } from "./start.js";

/** Number of products in each card. */
const SHOWN = 3;

/**
 * Each part loads by itself, so that one failure does not hide the others. None polls, because the lists read the whole inventory.
 * @param {View} view
 */
export function attention(view) {
  return [
    (can("catalog:write") || can("stock:read")) &&
      region(view, {
        // If the result is unknown, each card reports its own failure.
        load: (signal) => isShopEmpty(signal).catch(() => false),
        render: (isEmpty) => (isEmpty ? firstSteps(view) : productCards(view)),
      }),
    region(view, { load: loadFailures, render: failures }),
  ];
}

/** @param {View} view */
function productCards(view) {
  const cards = [
    can("stock:read") &&
      stockCard(view, "sold_out", "Sold out", "Nothing is sold out"),
    can("stock:read") &&
      stockCard(view, "low", "Running low", "Nothing is running low"),
    can("catalog:write") && imageCard(view),
  ];
  return h("div", { class: "columns attention" }, cards);
}

/** @param {View} view @param {"sold_out" | "low"} state @param {string} title @param {string} allClear */
function stockCard(view, state, title, allClear) {
  const query = { state, status: "active", sort: "available" };
  const content = region(view, {
    load: (signal) =>
      api.get("/v1/stock", { query: { ...query, limit: SHOWN }, signal }),
    render: ({ items }) => list(items.map(stockItem), allClear),
  });
  return card(
    { title, actions: seeAll(title, href(["inventory"], { state })) },
    content,
  );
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

/** @param {AbortSignal} signal */
async function loadFailures(signal) {
  const [queues, webhooks] = await Promise.all([
    can("jobs:admin") ? api.get("/v1/queues", { signal }) : undefined,
    can("webhooks:admin") ? api.get("/v1/webhooks", { signal }) : undefined,
  ]);
  return {
    deadLetters: queues?.items.reduce((sum, { dead }) => sum + dead, 0) ?? 0,
    failing:
      webhooks?.items.filter(
        ({ gone, connection, failed_events }) =>
          gone || connection === "failing" || failed_events > 0,
      ).length ?? 0,
  };
}

/** @param {Awaited<ReturnType<typeof loadFailures>>} counts */
function failures({ deadLetters, failing }) {
  /** @param {string} text @param {string} action @param {string[]} path */
  const warning = (text, action, path) =>
    notice(
      "warn",
      h("p", {}, `${text} `, h("a", { href: href(path) }, action)),
    );
  const warnings = [
    failing > 0 &&
      warning(
        `Events cannot be delivered to ${plural(failing, "receiver")}.`,
        "Check the webhooks",
        ["webhooks"],
      ),
    deadLetters > 0 &&
      warning(
        `${plural(deadLetters, "background job")} failed for good.`,
        "Retry or discard",
        ["jobs", "dead"],
      ),
  ];
  return warnings.some(Boolean) && h("div", { class: "columns" }, warnings);
}
