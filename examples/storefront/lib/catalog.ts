// Reads the catalog through the cache of Next.js. `app/webhooks/stanchion` expires the tags.
import { notFound } from "next/navigation";
import { cache } from "react";
import { ProblemError, type RequestOptions } from "stanchion-client";
import { stanchion } from "./stanchion";

export const tags = {
  all: "catalog",
  lists: "lists",
  // A tag can have 256 characters.
  product: (slug: string) => `product:${encodeURIComponent(slug)}`.slice(0, 256),
};

export function cached(tag: string): RequestOptions {
  return {
    // The lifetime is only a safety net for a change that no webhook reports.
    fetchOptions: { next: { tags: [tags.all, tag], revalidate: 600 } },
    // An event can arrive before Stanchion's own cache and index have the change. Without this, we could cache the old data again.
    headers: { "cache-control": "no-cache" },
  };
}

function showNotFound(error: unknown): never {
  // These requests come from the URL of a page, so an invalid one means that there is no such page.
  if (error instanceof ProblemError && [400, 404].includes(error.status)) notFound();
  throw error;
}

export const getShop = cache(() => stanchion.getShop(cached(tags.lists)));
export const getProduct = cache((slug: string) => stanchion.getProduct(slug, cached(tags.product(slug))).catch(showNotFound));
export const getCategories = cache(async () => (await stanchion.listCategories(cached(tags.lists))).items);

/** Unlike the route for one category, a search also returns its ancestors. */
export const getCategory = cache(async (slug: string) => (await search({ category: [slug], limit: 1 })).category ?? notFound());

/** Returns the top level of the menu, or the entries below a category. */
export async function getMenu(parent: string | null = null) {
  const categories = await getCategories();
  return categories.filter((category) => category.in_menu && category.parent === parent).sort((a, b) => a.position - b.position);
}

export type SearchQuery = NonNullable<Parameters<typeof stanchion.searchProducts>[0]>;

/** Searches for a text are not cached. They rarely repeat, and Stanchion counts those that find nothing. */
export function search(query: SearchQuery) {
  return stanchion.searchProducts(query.q ? query : { ...query, ...cached(tags.lists) }).catch(showNotFound);
}
