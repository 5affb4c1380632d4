import type { NextConfig } from "next";

export default {
  // Next.js remembers expired tags only in memory, so a cache on disk would bring old prices back after a restart.
  experimental: { isrFlushToDisk: false },
} satisfies NextConfig;
