import "server-only";
import { Stanchion } from "stanchion-client";

export function setting(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`${name} is not set. See README.md.`);
  return value;
}

// A shopper is waiting, so give up sooner than the client does by default.
export const stanchion = new Stanchion(setting("STANCHION_URL"), { apiKey: setting("SHOP_API_KEY"), timeoutMs: 10_000, maxRetries: 2 });

export const shopUrl = (path: string) => new URL(path, setting("SHOP_URL")).href;

/** Image URLs are relative unless Stanchion has a `media.public_url`. */
export const mediaUrl = (url: string) => new URL(url, setting("STANCHION_URL")).href;
