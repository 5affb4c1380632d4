// Passes the prefix of a URL such as `/ch/fr/cart` on to `lib/edition.ts`. `next.config.ts` then serves it with the page for `/cart`.
import { type NextRequest, NextResponse } from "next/server";
import { PREFIX_HEADER, prefixOf } from "@/lib/prefix";

export const config = { matcher: "/((?!_next/|webhooks/).*)" };

export function proxy(request: NextRequest) {
  const headers = new Headers(request.headers);
  // Only the URL decides the prices, whatever headers a visitor sends.
  headers.delete(PREFIX_HEADER);
  const prefix = prefixOf(request.nextUrl.pathname);
  if (prefix) headers.set(PREFIX_HEADER, prefix);
  return NextResponse.next({ request: { headers } });
}
