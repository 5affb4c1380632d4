// A URL starts with the shopper's country and language, so a link shows the same prices and texts to everyone:
//
//   /cart            the shop's own prices and texts
//   /ch/cart         Swiss prices
//   /ch/fr/cart      Swiss prices, in French
//   /intl/fr/cart    the shop's own prices, in French. `/fr/cart` would be France.

export type Edition = { market?: string; locale?: string };

const NO_COUNTRY = "intl";
/** The shop offers the markets whose key is a country code, such as `ch`. Other keys could collide with a path such as `/cart`. */
const COUNTRY = "[a-z]{2}";
/** `/pay` is the only page whose name looks like a language tag. */
const LANGUAGE = "(?!pay)[a-z]{2,3}(?:-[a-z0-9]{2,8})*";
/** The patterns of a prefix, with the longer one first. */
export const PREFIXES = [`(?:${COUNTRY}|${NO_COUNTRY})/${LANGUAGE}`, COUNTRY];
const PREFIX = new RegExp(`^/(?:${PREFIXES.join("|")})(?=/|$)`, "i");

export const PREFIX_HEADER = "x-prefix";

export const isCountry = (key: string) => new RegExp(`^${COUNTRY}$`).test(key);

export const prefixOf = (path: string) => path.match(PREFIX)?.[0] ?? "";

export const withoutPrefix = (path: string) => path.replace(PREFIX, "") || "/";

export function withPrefix({ market, locale }: Edition, path: string) {
  const prefix = locale ? `${market ?? NO_COUNTRY}/${locale.toLowerCase()}` : market;
  if (!prefix) return path;
  return path === "/" ? `/${prefix}` : `/${prefix}${path}`;
}

export function parsePrefix(prefix: string): Edition {
  const [, country, locale] = prefix.toLowerCase().split("/");
  return { market: country === NO_COUNTRY ? undefined : country, locale };
}
