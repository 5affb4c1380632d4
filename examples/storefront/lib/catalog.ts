// Reads the catalog through the cache of Next.js. `app/webhooks/stanchion` expires the tags.
import { unstable_cache } from "next/cache";
import { notFound } from "next/navigation";
import { cache } from "react";
import { ProblemError, type RequestOptions } from "stanchion-client";
import { getEdition, getMarket } from "./edition";
import { isCountry } from "./prefix";
import { LOCALE } from "./shop";
import { stanchion } from "./stanchion";

export type Currency = { code: string; decimals: number };

export const tags = {
  all: "catalog",
  lists: "lists",
  stock: "stock",
  // A tag can have 256 characters.
  product: (slug: string) => `product:${encodeURIComponent(slug)}`.slice(0, 256),
};

/** The lifetime is only a safety net for a change that no webhook reports. */
export const cacheOptions = (names: string[]) => ({ tags: [tags.all, ...names], revalidate: 600 });

/** An event can arrive before Stanchion's own cache and index have the change. Without this, we could cache the old data again. */
export const LATEST = { "cache-control": "no-cache, stale-if-error=0" };

const getTagVersion = cache((tag: string) => unstable_cache(async () => crypto.randomUUID(), ["version", tag], { tags: [tag] })());

/**
 * Returns a text that changes whenever one of the tags expires. It belongs in the key of every cached response.
 *
 * Next.js expires only what it has already stored. Suppose that a response with the old price is still on its way when the webhook for the
 * new price arrives: Next.js would store it afterwards, and take it for fresh. With the version in the key, that response is stored under
 * the old version, which no later request asks for.
 */
export async function getCacheVersion(names: string[]) {
  const versions = await Promise.all([tags.all, ...names].map((tag) => getTagVersion(tag)));
  return versions.join();
}

async function cached<T>(names: string[], read: (options: RequestOptions) => Promise<T>) {
  // Stanchion ignores this header, but Next.js makes it part of the key.
  const headers = { ...LATEST, "x-cache-version": await getCacheVersion(names) };
  try {
    return await read({ headers, maxRetries: 0, fetchOptions: { next: cacheOptions(names) } });
  } catch (error) {
    if (isBadUrl(error)) throw error;
    // While its database is slow or down, Stanchion may still have an older copy. That is good enough to show, but not to keep.
    return read({ maxRetries: 1 });
  }
}

/** These requests come from the URL of a page, so an invalid one means that there is no such page. */
const isBadUrl = (error: unknown) => error instanceof ProblemError && [400, 404, 414, 431].includes(error.status);

function showNotFound(error: unknown): never {
  if (isBadUrl(error)) notFound();
  throw error;
}

/** The shop's API key lacks `markets:read`, so it gets only the public markets. */
export const getCountries = cache(async () => {
  const { items } = await cached([], (options) => stanchion.listMarkets(options));
  return items.filter((market) => isCountry(market.key));
});

/** Returns the tags of the public locales. */
export const getLocales = cache(async () => {
  const { items } = await cached([], (options) => stanchion.listLocales(options));
  return items.map(({ tag }) => tag);
});

/** Returns the tag of the URL's language, if the shop offers it. */
async function getLocale() {
  const { locale } = await getEdition();
  return locale && (await getLocales()).find((tag) => tag.toLowerCase() === locale);
}

/** Returns the tag for `<html lang>`, numbers and dates. Receipts and the error page need one even if Stanchion is down. */
export const getDisplayLocale = cache(async () => (await getLocale().catch(console.error)) ?? LOCALE);

/** Returns the parameters for the shopper's prices and texts. Stanchion accepts any language, but only ours should have pages. */
export async function getView() {
  const { market, locale } = await getEdition();
  return { market, locale: locale && ((await getLocale()) ?? notFound()) };
}

/** Returns the currency of the shopper's prices. */
export const getCurrency = cache(async (): Promise<Currency> => {
  const market = await getMarket();
  const { currency, decimals } = market
    ? ((await getCountries()).find(({ key }) => key === market) ?? notFound())
    : await cached([tags.lists], (options) => stanchion.getShop(options));
  // A shop has no currency until it has a product.
  return { code: currency ?? "", decimals: decimals ?? 0 };
});

export const getCategories = cache(async () => {
  const locale = await getLocale();
  // A category's rule can depend on the stock, and an empty category is hidden.
  const { items } = await cached([tags.lists, tags.stock], (options) => stanchion.listCategories({ ...options, locale }));
  return items;
});

export const getProduct = cache(async (slug: string) => {
  const view = await getView();
  return cached([tags.product(slug), tags.stock], (options) => stanchion.getProduct(slug, { ...options, ...view })).catch(showNotFound);
});

export async function getRelated(id: string) {
  const view = await getView();
  return cached([tags.lists, tags.stock], (options) => stanchion.listRelatedProducts(id, { ...options, ...view, limit: 4, maxRetries: 0 }));
}

/** The date is not cached, because no event reports that it has passed. */
export async function getRestockDate(sku: string) {
  const { items } = await stanchion.getAvailability({ sku: [sku], maxRetries: 0, timeoutMs: 1000 });
  const time = items[0]?.restock_expected_at;
  return time ? new Date(time) : undefined;
}

/** Unlike the route for one category, a search also returns its ancestors. */
export const getCategory = cache(async (slug: string) => (await search({ category: [slug], limit: 1 })).category ?? notFound());

/** Returns the top level of the menu, or the entries below a category. */
export async function getMenu(parent: string | null = null) {
  const categories = await getCategories();
  return categories.filter((category) => category.in_menu && category.parent === parent).sort((a, b) => a.position - b.position);
}

export type SearchQuery = NonNullable<Parameters<typeof stanchion.searchProducts>[0]>;

/** Texts, facet values and ranges are not cached. Visitors can invent any number, and Stanchion counts the texts that find nothing. */
export async function search(query: SearchQuery) {
  const view = await getView();
  const read = (options?: RequestOptions) => stanchion.searchProducts({ ...query, ...options, ...view });
  const inputs = [query.q, query.attribute, query.attribute_min, query.attribute_max, query.price_min, query.price_max].flat();
  const results = inputs.some((input) => input !== undefined) ? read() : cached([tags.lists, tags.stock], read);
  return results.catch(showNotFound);
}
