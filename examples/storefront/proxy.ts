// Passes the country in a URL such as `/ch/cart` on to `lib/market.ts`. `next.config.ts` then serves it with the page for `/cart`.
import { type NextRequest, NextResponse } from "next/server";
import { isCountry, MARKET_HEADER } from "@/lib/shop";

export const config = { matcher: "/((?!_next/|webhooks/).*)" };

export function proxy(request: NextRequest) {
  const [, first] = request.nextUrl.pathname.toLowerCase().split("/");
  const headers = new Headers(request.headers);
  // Only the URL decides the prices, whatever headers a visitor sends.
  headers.delete(MARKET_HEADER);
  if (isCountry(first)) headers.set(MARKET_HEADER, first);
  return NextResponse.next({ request: { headers } });
}
