import type { NextConfig } from "next";

export default {
  // Next.js remembers expired tags only in memory, so a cache on disk would bring old prices back after a restart.
  experimental: { isrFlushToDisk: false },
  // `proxy.ts` cannot do this itself: on 127.0.0.1, its rewrite would become a second request without the country.
  rewrites: async () => [
    { source: "/:country([a-z]{2})", destination: "/" },
    { source: "/:country([a-z]{2})/:path+", destination: "/:path+" },
  ],
} satisfies NextConfig;
