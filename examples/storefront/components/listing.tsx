import { redirect } from "next/navigation";
import type { ComponentProps } from "react";
import type { Facet } from "stanchion-client";
import { getCurrency, getDisplayLocale, search } from "@/lib/catalog";
import { localPath } from "@/lib/edition";
import { type Filters, MAX_PAGE, PAGE_SIZE, SORTS } from "@/lib/filters";
import { Link } from "./link";
import { ProductGrid, Shelf } from "./product-grid";
import { RangeFilter } from "./range-filter";

/** The products of a category or a search. One request returns them with their total and their facets. */
export async function Listing({ filters, category }: { filters: Filters; category?: string }) {
  const { page } = filters;
  const currency = await getCurrency();
  const query = filters.toQuery(currency.decimals);
  const results = await search({ ...query, category: category ? [category] : [] });
  const pages = Math.min(Math.ceil(results.total / PAGE_SIZE), MAX_PAGE);
  // The list may have shrunk since the link was made.
  if (pages > 0 && page > pages) redirect(await localPath(filters.with("page", [`${pages}`])));
  return (
    <div className="listing">
      <nav className="filters" aria-label="Filters">
        <Choice href={filters.toggle("in_stock", "true")} aria-current={query.in_stock}>
          In stock only
        </Choice>
        <Choice href={filters.toggle("on_sale", "true")} aria-current={query.on_sale}>
          On sale only
        </Choice>
        {results.price_range && (
          <details open>
            <summary>Price ({currency.code})</summary>
            <RangeFilter name="price" filters={filters} min={results.price_range.min_decimal} max={results.price_range.max_decimal} />
          </details>
        )}
        {results.facets.map((facet, index) => (
          <FacetChoices key={facet.name} facet={facet} filters={filters} open={index === 0} />
        ))}
      </nav>
      <div>
        <div className="row toolbar">
          <p role="status">
            {results.total.toLocaleString(await getDisplayLocale())} {results.total === 1 ? "product" : "products"}
            {results.corrected_words.map(({ from, to }) => `, with “${to}” instead of “${from}”`)}
            {results.dropped_words.map((word) => `, without “${word}”`)}
          </p>
          <nav aria-label="Sort by">
            {SORTS.map(({ value, label }) => (
              <Choice key={label} href={filters.with("sort", value ? [value] : [])} aria-current={value === query.sort}>
                {label}
              </Choice>
            ))}
          </nav>
        </div>
        <ActiveFilters filters={filters} facets={results.facets} />
        {results.total === 0 && (
          <p className="panel">
            {filters.isNarrowed ? "Nothing matches. Try other words or fewer filters." : "There is nothing here right now."}
          </p>
        )}
        <ProductGrid items={results.items} />
        {pages > 1 && (
          <nav className="chips pages" aria-label="Pages">
            {page > 1 && <Link href={filters.with("page", [`${page - 1}`])}>Previous</Link>}
            <span>
              Page {page} of {pages}
            </span>
            {page < pages && <Link href={filters.with("page", [`${page + 1}`])}>Next</Link>}
          </nav>
        )}
        <Shelf title="You might also like" items={results.similar} />
      </div>
    </div>
  );
}

/** The URL has the original names and values, so their labels come from the facets. */
function ActiveFilters({ filters, facets }: { filters: Filters; facets: Facet[] }) {
  const facetOf = (name: string) => facets.find((facet) => facet.name.toLowerCase() === name);
  const values = filters.selected.map(([name, value]) => ({
    href: filters.toggle(name, value),
    text: facetOf(name)?.values.find((other) => other.value.toLowerCase() === value.toLowerCase())?.label ?? value,
  }));
  const limits = filters.limits.map(({ name, parameter, text }) => ({
    href: filters.with(parameter, []),
    text: `${facetOf(name)?.label ?? name} ${text}`,
  }));
  return (
    <div className="chips">
      {[...values, ...limits].map(({ href, text }) => (
        <Choice key={href} href={href} aria-label={`Remove the filter ${text}`}>
          {text} ×
        </Choice>
      ))}
    </div>
  );
}

function FacetChoices({ facet, filters, open }: { facet: Facet; filters: Filters; open: boolean }) {
  if (facet.values.length === 0) return null;
  const title = facet.label ?? facet.name;
  return (
    <details open={open}>
      <summary>{title}</summary>
      {facet.min != null && <RangeFilter name={facet.name.toLowerCase()} title={title} filters={filters} min={facet.min} max={facet.max} />}
      <div>
        {facet.values.map(({ value, label, count, selected }) => (
          <Choice key={value} href={filters.toggle(facet.name.toLowerCase(), value)} aria-current={selected}>
            {label ?? value} <small>{count}</small>
          </Choice>
        ))}
      </div>
    </details>
  );
}

/** Filters have countless combinations, so neither the browser nor a crawler should fetch them in advance. */
function Choice(props: ComponentProps<typeof Link>) {
  return <Link {...props} rel="nofollow" prefetch={false} scroll={false} />;
}
