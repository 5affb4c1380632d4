import type { NextConfig } from "next";
import createNextIntlPlugin from "next-intl/plugin";
import { PREFIXES } from "./lib/prefix";

const config: NextConfig = {
  // Next.js remembers expired tags only in memory, so a cache on disk would bring old prices back after a restart.
  experimental: { isrFlushToDisk: false },
  // Search engines read `hreflang` and canonical links only in the head, so metadata must not be streamed into the body.
  htmlLimitedBots: /.*/,
  // `proxy.ts` cannot do this itself: on 127.0.0.1, its rewrite would become a second request without the prefix.
  rewrites: async () =>
    PREFIXES.flatMap((pattern) => [
      { source: `/(${pattern})`, destination: "/" },
      { source: `/(${pattern})/:path+`, destination: "/:path+" },
    ]),
};

export default createNextIntlPlugin()(config);
