import NextLink from "next/link";
import type { ComponentProps } from "react";
import { localPath } from "@/lib/edition";

/** A link that stays in the shopper's country and language. */
export async function Link({ href, ...props }: ComponentProps<typeof NextLink> & { href: string }) {
  return <NextLink {...props} href={await localPath(href)} />;
}
