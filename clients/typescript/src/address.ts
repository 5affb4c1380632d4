import type { IncomingMessage } from "node:http";
import { isIPv4, isIPv6 } from "node:net";
import { checkOptions } from "./transport.js";

/** Options of {@link clientAddress}. */
export interface AddressOptions {
  /** Number of your proxies that append to `X-Forwarded-For`, or 0 if visitors connect directly. Nobody must be able to bypass them. */
  proxies: number;
  /** Length of the IPv6 network that counts as one visitor, from 1 to 64; default 64. */
  ipv6Prefix?: number;
}

/**
 * Returns a bucket key that a visitor cannot choose: their IPv4 address or IPv6 network, or `undefined` if it is unknown. It does not
 * depend on the `trust proxy` setting of Express.
 */
export function clientAddress(request: IncomingMessage, options: AddressOptions): string | undefined {
  checkOptions(options, ["proxies", "ipv6Prefix"]);
  const { proxies, ipv6Prefix = 64 } = options;
  if (!Number.isInteger(proxies) || proxies < 0) throw new RangeError("proxies must be a whole number, and at least 0");
  if (!Number.isInteger(ipv6Prefix) || ipv6Prefix < 1 || ipv6Prefix > 64) throw new RangeError("ipv6Prefix must be from 1 to 64");
  // Each proxy appends the address that it sees. Whatever comes before these entries is from the visitor.
  const forwarded = String(request.headers["x-forwarded-for"] ?? "").split(",");
  const entry = (proxies === 0 ? request.socket.remoteAddress : forwarded.at(-proxies)) ?? "";
  // Some proxies add the port, which changes with each connection.
  const address = entry.trim().replace(/^\[(.*)](?::\d+)?$|^([\d.]+):\d+$/, "$1$2");
  if (isIPv4(address)) return address;
  return isIPv6(address) ? networkOf(groupsOf(address), ipv6Prefix) : undefined;
}

function networkOf(groups: string[], prefix: number): string {
  const hex = groups.map((group) => group.padStart(4, "0")).join("");
  // A mapped address, or that of a visitor behind NAT64.
  const endsWithIPv4 = /^(0{20}ffff|0064ff9b0{16})/.test(hex);
  if (endsWithIPv4) return Buffer.from(hex.slice(24), "hex").join(".");
  // With 6to4, each IPv4 address owns a /48.
  const length = hex.startsWith("2002") ? Math.min(prefix, 48) : prefix;
  const hostBits = BigInt(128 - length);
  const network = ((BigInt(`0x${hex}`) >> hostBits) << hostBits).toString(16).padStart(32, "0");
  return `${canonical(network.match(/.{4}/g)!.join(":"))}/${length}`;
}

/** Returns all eight groups of an IPv6 address. */
function groupsOf(address: string): string[] {
  const halves = canonical(address).split("::");
  const [head = [], tail = []] = halves.map((half) => half.split(":"));
  return [...head, ...Array(8 - head.length - tail.length).fill("0"), ...tail];
}

/** Returns the shortest hexadecimal form of an IPv6 address, without its zone. */
function canonical(address: string): string {
  return new URL(`http://[${address.replace(/%.*/, "")}]`).hostname.slice(1, -1);
}
