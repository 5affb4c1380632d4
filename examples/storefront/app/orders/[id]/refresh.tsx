"use client";

import { useRouter } from "next/navigation";
import { useEffect } from "react";

/** Reloads the page's data for as long as it is rendered. */
export function Refresh() {
  const router = useRouter();
  useEffect(() => {
    const timer = setInterval(() => router.refresh(), 3000);
    return () => clearInterval(timer);
  }, [router]);
  return null;
}
