/** The address that the mailbox's limits count a client under. */

import type { IncomingMessage } from "node:http";
import { BlockList, isIP, isIPv6 } from "node:net";

const PRIVATE = new BlockList();
for (const range of ["127.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "::1/128", "fc00::/7"]) {
  const [network, prefix] = range.split("/") as [string, string];
  PRIVATE.addSubnet(network, Number(prefix), isIPv6(network) ? "ipv6" : "ipv4");
}

const isPrivate = (address: string): boolean => PRIVATE.check(address, isIPv6(address) ? "ipv6" : "ipv4");

/**
 * A proxy appends its client to X-Forwarded-For, and anybody can write the entries before that. So the client is the
 * last address that is not private. One customer has a whole IPv6 network, so only its first 64 bits count.
 */
export function clientAddressOf({ headers, socket }: Pick<IncomingMessage, "headers" | "socket">): string {
  const forwarded = String(headers["x-forwarded-for"] ?? "").split(",");
  const hops = [...forwarded, socket.remoteAddress ?? ""]
    .map((hop) => hop.trim().replace(/^::ffff:(?=\d+\.)|%.*$/gi, ""))
    .filter((hop) => isIP(hop) > 0);
  const address = hops.findLast((hop) => !isPrivate(hop)) ?? hops.at(-2) ?? hops[0] ?? "";
  if (!isIPv6(address)) return address;
  const [start = [], end = []] = new URL(`http://[${address}]`).hostname
    .slice(1, -1)
    .split("::")
    .map((half) => half.split(":").filter(Boolean));
  return [...start, ...Array<string>(8 - start.length - end.length).fill("0"), ...end].slice(0, 4).join(":");
}
