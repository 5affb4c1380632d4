"use client";

// These links depend on the current URL. They run in the browser, because the server does not render the layout for each click.
import { usePathname, useSearchParams } from "next/navigation";
import type { ComponentProps } from "react";
import { type Edition, withoutPrefix, withPrefix } from "@/lib/prefix";

type Props = ComponentProps<"a"> & { edition: Edition };

const IN_EVERY_COUNTRY = /^\/(search|categories|cart|orders)(\/|$)/;

const withQuery = (path: string, query: URLSearchParams) => (query.toString() ? `${path}?${query}` : path);

/** Stays on the page, because slugs and filters are the same in every language. */
export function LanguageLink({ edition, ...props }: Props) {
  const path = withoutPrefix(usePathname());
  const query = useSearchParams();
  return <a {...props} href={withQuery(withPrefix(edition, path), query)} />;
}

/** Stays on the page if every country has it. A product may not be for sale in the other country, so its page leads to the home page. */
export function CountryLink({ edition, ...props }: Props) {
  const path = withoutPrefix(usePathname());
  const query = new URLSearchParams(useSearchParams());
  // The other country has its own currency and its own number of results.
  for (const name of ["price_min", "price_max", "page"]) query.delete(name);
  const href = IN_EVERY_COUNTRY.test(path) ? withQuery(withPrefix(edition, path), query) : withPrefix(edition, "/");
  return <a {...props} href={href} />;
}
