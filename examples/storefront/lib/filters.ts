// The state of a listing lives in its URL, as in `?color=blue&color=red&sort=price&page=2`.
import type { SearchQuery } from "./catalog";
import { FACETS } from "./shop";

export const PAGE_SIZE = 24;
/** A search can skip at most 1,000 items. */
export const MAX_PAGE = Math.floor(1000 / PAGE_SIZE) + 1;
export const SORTS = [
  { value: undefined, label: "Recommended" },
  { value: "newest", label: "Newest" },
  { value: "price", label: "Lowest price" },
  { value: "-price", label: "Highest price" },
] as const;

export type SearchParams = Record<string, string | string[] | undefined>;

export class Filters {
  private readonly params = new URLSearchParams();

  constructor(
    private readonly path: string,
    searchParams: SearchParams,
  ) {
    for (const name of ["q", "sort", "page", "in_stock", ...FACETS]) {
      for (const value of [searchParams[name] ?? []].flat()) {
        if (value) this.params.append(name, value);
      }
    }
  }

  get url() {
    return this.params.size > 0 ? `${this.path}?${this.params}` : this.path;
  }

  get page() {
    const page = Math.trunc(Number(this.params.get("page"))) || 1;
    return Math.min(Math.max(page, 1), MAX_PAGE);
  }

  /** The facet values that the shopper has selected. */
  get selected() {
    return [...this.params].filter(([name]) => FACETS.includes(name));
  }

  get query(): SearchQuery {
    return {
      q: this.params.get("q")?.trim().slice(0, 100) || undefined,
      attribute: this.selected.map(([name, value]) => `${name}:${value}`),
      in_stock: this.params.has("in_stock") || undefined,
      sort: SORTS.find(({ value }) => value === this.params.get("sort"))?.value,
      facet: FACETS,
      limit: PAGE_SIZE,
      offset: (this.page - 1) * PAGE_SIZE,
    };
  }

  /** Returns the URL with other values for one parameter. It leads to the first page, unless that parameter is `page`. */
  with(name: string, values: string[]) {
    const params = new URLSearchParams(this.params);
    params.delete("page");
    params.delete(name);
    for (const value of values) params.append(name, value);
    return `${this.path}?${params}`;
  }

  /** Returns the URL that selects a value, or deselects it. Like the search, it ignores case. */
  toggle(name: string, value: string) {
    const values = this.params.getAll(name);
    const others = values.filter((other) => other.toLowerCase() !== value.toLowerCase());
    return this.with(name, others.length < values.length ? others : [...values, value]);
  }
}
