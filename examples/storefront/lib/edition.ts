import { headers } from "next/headers";
import { parsePrefix, PREFIX_HEADER, withPrefix } from "./prefix";

/** Returns the country and language in the request's URL, whether or not the shop offers them. */
export const getEdition = async () => parsePrefix((await headers()).get(PREFIX_HEADER) ?? "");

/** Returns the key of the request's market, or nothing for the shop's own prices. */
export const getMarket = async () => (await getEdition()).market;

/** Adds the shopper's country and language to a path. */
export const localPath = async (path: string) => withPrefix(await getEdition(), path);
