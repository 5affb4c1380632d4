export const SHOP_NAME = "Corner Shop";
/** The language of the original texts, with the region whose formats go with them. */
export const LOCALE = "en-US";
export const LANGUAGE = new Intl.Locale(LOCALE).language;
/** The time zone in which dates are shown. */
export const TIME_ZONE = "UTC";
/** The category whose products open the home page. */
export const FEATURED_CATEGORY = "sale";
/** The number of categories that the header shows before "More". Choose them with their `position` and `in_menu`. */
export const MENU_SIZE = 12;
/** The options and attributes that are offered as filters. One that no product has is not shown, and a numeric one also gets a range. */
export const FACETS = ["color", "material", "size", "width", "lumens"];

export const categoryPath = (slug: string) => `/categories/${encodeURIComponent(slug)}`;

export function productPath(slug: string, sku?: string) {
  const path = `/products/${encodeURIComponent(slug)}`;
  return sku ? `${path}?${new URLSearchParams({ sku })}` : path;
}
