import NextLink from "next/link";
import type { ComponentProps } from "react";
import { localPath } from "@/lib/market";

/** A link that stays in the shopper's country. */
export async function Link({ href, ...props }: ComponentProps<typeof NextLink> & { href: string }) {
  return <NextLink {...props} href={await localPath(href)} />;
}
