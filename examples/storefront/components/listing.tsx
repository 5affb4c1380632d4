import { redirect } from "next/navigation";
import { useTranslations } from "next-intl";
import { getTranslations } from "next-intl/server";
import type { ComponentProps } from "react";
import type { Facet } from "stanchion-client";
import { getCurrency, search } from "@/lib/catalog";
import { localPath } from "@/lib/edition";
import { type Filters, MAX_PAGE, PAGE_SIZE, SORTS } from "@/lib/filters";
import { Link } from "./link";
import { ProductGrid, Suggestions } from "./product-grid";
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
  const t = await getTranslations();
  return (
    <div className="listing">
      <nav className="filters" aria-label={t("Filters.title")}>
        <Choice href={filters.toggle("in_stock", "true")} aria-current={query.in_stock}>
          {t("Filters.inStock")}
        </Choice>
        <Choice href={filters.toggle("on_sale", "true")} aria-current={query.on_sale}>
          {t("Filters.onSale")}
        </Choice>
        {results.price_range && (
          <details open>
            <summary>{t("Filters.priceIn", { currency: currency.code })}</summary>
            <RangeFilter
              name="price"
              title={t("Filters.price")}
              filters={filters}
              min={results.price_range.min_decimal}
              max={results.price_range.max_decimal}
            />
          </details>
        )}
        {results.facets.map((facet, index) => (
          <FacetChoices key={facet.name} facet={facet} filters={filters} open={index === 0} />
        ))}
      </nav>
      <div>
        <div className="row toolbar">
          <p role="status">
            {t("Listing.total", { count: results.total })}
            {results.corrected_words.map(({ from, to }) => t("Listing.corrected", { from, to }))}
            {results.dropped_words.map((word) => t("Listing.dropped", { word }))}
          </p>
          <nav aria-label={t("Listing.sortBy")}>
            {SORTS.map(({ value, label }) => (
              <Choice key={label} href={filters.with("sort", value ? [value] : [])} aria-current={value === query.sort}>
                {t(`Listing.sorts.${label}`)}
              </Choice>
            ))}
          </nav>
        </div>
        <ActiveFilters filters={filters} facets={results.facets} />
        {results.total === 0 && <p className="panel">{filters.isNarrowed ? t("Listing.noMatch") : t("Listing.empty")}</p>}
        <ProductGrid items={results.items} />
        {pages > 1 && (
          <nav className="chips pages" aria-label={t("Listing.pages")}>
            {page > 1 && <Link href={filters.with("page", [`${page - 1}`])}>{t("Listing.previous")}</Link>}
            <span>{t("Listing.page", { page, pages })}</span>
            {page < pages && <Link href={filters.with("page", [`${page + 1}`])}>{t("Listing.next")}</Link>}
          </nav>
        )}
        <Suggestions items={results.similar} />
      </div>
    </div>
  );
}

/** The URL has the original names and values, so their labels come from the facets. */
function ActiveFilters({ filters, facets }: { filters: Filters; facets: Facet[] }) {
  const t = useTranslations("Filters");
  const facetOf = (name: string) => facets.find((facet) => facet.name.toLowerCase() === name);
  const values = filters.selected.map(([name, value]) => ({
    href: filters.toggle(name, value),
    text: facetOf(name)?.values.find((other) => other.value.toLowerCase() === value.toLowerCase())?.label ?? value,
  }));
  const titleOf = (name: string) => (name === "price" ? t("price") : (facetOf(name)?.label ?? name));
  const limits = filters.limits.map(({ name, bound, value }) => ({
    href: filters.with(`${name}_${bound}`, []),
    text: `${titleOf(name)} ${t(bound)} ${value}`,
  }));
  return (
    <div className="chips">
      {[...values, ...limits].map(({ href, text }) => (
        <Choice key={href} href={href} aria-label={t("remove", { filter: text })}>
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
