"use client";

import { usePathname, useSearchParams } from "next/navigation";
import type { ComponentProps } from "react";
import { type Edition, withoutPrefix, withPrefix } from "@/lib/prefix";

/** Links to the current page and its filters. It runs in the browser, because the server does not render the layout for each click. */
export function LanguageLink({ edition, ...props }: ComponentProps<"a"> & { edition: Edition }) {
  const path = withPrefix(edition, withoutPrefix(usePathname()));
  const query = useSearchParams().toString();
  return <a {...props} href={query ? `${path}?${query}` : path} />;
}
