// The shopper's country is the start of the URL, as in `/ch/cart`, so a link shows the same prices to everyone.
import { headers } from "next/headers";
import { MARKET_HEADER } from "./shop";

/** Returns the key of the request's market, or nothing for the shop's own prices. */
export const getMarket = async () => (await headers()).get(MARKET_HEADER) ?? undefined;

/** Adds the shopper's country to a path. */
export async function localPath(path: string) {
  const market = await getMarket();
  if (!market) return path;
  return path === "/" ? `/${market}` : `/${market}${path}`;
}
