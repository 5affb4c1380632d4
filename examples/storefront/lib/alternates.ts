import type { Metadata } from "next";
import { getLocales, getView } from "./catalog";
import { withPrefix } from "./prefix";
import { LANGUAGE } from "./shop";

/** Returns a page's canonical URL and its `hreflang` links. They stay in the country, because others may not sell the product. */
export async function alternates(path: string): Promise<Metadata["alternates"]> {
  const view = await getView();
  const canonical = withPrefix(view, path);
  const locales = await getLocales();
  if (locales.length === 0) return { canonical };
  const original = withPrefix({ market: view.market }, path);
  const translated = Object.fromEntries(locales.map((locale) => [locale, withPrefix({ ...view, locale }, path)]));
  return { canonical, languages: { "x-default": original, [LANGUAGE]: original, ...translated } };
}
