// The state of a listing lives in its URL, as in `?color=blue&color=red&price_max=19.50&sort=price&page=2`.
import type { SearchQuery } from "./catalog";
import { FACETS } from "./shop";

export const PAGE_SIZE = 24;
/** A search can skip at most 1,000 items. */
export const MAX_PAGE = Math.floor(1000 / PAGE_SIZE) + 1;
/** Each label is the key of a text in `messages`. */
export const SORTS = [
  { value: undefined, label: "recommended" },
  { value: "newest", label: "newest" },
  { value: "price", label: "lowestPrice" },
  { value: "-price", label: "highestPrice" },
] as const;

/** Each of these can be limited to a range, as in `?width_min=80&width_max=120`. Prices are in major units. */
const RANGES = ["price", ...FACETS];
export const BOUNDS = ["min", "max"] as const;
type Bound = (typeof BOUNDS)[number];

/** Accepts "19.50" and "19,50", but not "1,950", which could mean two things. So could the price "1.950", as Germans write it. */
export const numberPattern = (name: string) =>
  (name === "price" ? String.raw`(?!\d+\.\d{3}$)` : "-?") + String.raw`\d{1,9}(\.\d{1,6}|,\d{1,2})?`;

export type SearchParams = Record<string, string | string[] | undefined>;

export class Filters {
  private readonly params = new URLSearchParams();

  constructor(
    readonly path: string,
    searchParams: SearchParams,
  ) {
    for (const name of ["q", "sort", "page", "in_stock", "on_sale", ...FACETS]) {
      for (const value of [searchParams[name] ?? []].flat()) {
        if (value) this.params.append(name, value);
      }
    }
    for (const name of RANGES) {
      const pattern = new RegExp(`^${numberPattern(name)}$`);
      for (const bound of BOUNDS) {
        const value = searchParams[`${name}_${bound}`];
        if (typeof value === "string" && pattern.test(value)) this.params.set(`${name}_${bound}`, value.replace(",", "."));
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

  get isNarrowed() {
    return [...this.params.keys()].some((name) => name !== "sort" && name !== "page");
  }

  /** The facet values that the shopper has selected. */
  get selected() {
    return [...this.params].filter(([name]) => FACETS.includes(name));
  }

  /** The ends of ranges that the shopper has entered. */
  get limits() {
    return RANGES.flatMap((name) =>
      BOUNDS.flatMap((bound) => {
        const value = this.limit(name, bound);
        return value ? { name, bound, value } : [];
      }),
    );
  }

  limit(name: string, bound: Bound) {
    return this.params.get(`${name}_${bound}`) ?? undefined;
  }

  get text() {
    return this.params.get("q")?.trim().slice(0, 100) || undefined;
  }

  /** Takes the number of decimals in the shopper's currency, because the API expects prices in minor units. */
  toQuery(decimals: number): SearchQuery {
    const toMinor = (price?: string) => (price ? Math.round(Number(price) * 10 ** decimals) : undefined);
    const attributes = (bound: Bound) =>
      FACETS.filter((name) => this.limit(name, bound)).map((name) => `${name}:${this.limit(name, bound)}`);
    return {
      q: this.text,
      attribute: this.selected.map(([name, value]) => `${name}:${value}`),
      attribute_min: attributes("min"),
      attribute_max: attributes("max"),
      price_min: toMinor(this.limit("price", "min")),
      price_max: toMinor(this.limit("price", "max")),
      on_sale: this.params.has("on_sale") || undefined,
      in_stock: this.params.has("in_stock") || undefined,
      sort: SORTS.find(({ value }) => value === this.params.get("sort"))?.value,
      facet: FACETS,
      limit: PAGE_SIZE,
      offset: (this.page - 1) * PAGE_SIZE,
    };
  }

  /** Returns the parameters that stay when the shopper changes a range. It replaces the values selected in its facet. */
  besidesRange(name: string) {
    return [...this.params].filter(([other]) => !["page", name, `${name}_min`, `${name}_max`].includes(other));
  }

  /** Returns the URL with other values for one parameter. It leads to the first page, unless that parameter is `page`. */
  with(name: string, values: string[]) {
    const params = new URLSearchParams(this.params);
    params.delete("page");
    params.delete(name);
    // A facet's counts ignore its range, so selecting a value replaces the range.
    for (const bound of BOUNDS) params.delete(`${name}_${bound}`);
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
