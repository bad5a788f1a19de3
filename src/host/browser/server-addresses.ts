/** Decides which of the addresses that a server announces a page may dial, besides those that it was given. */

import { type ServerNews, isLoopback } from "../wire/signaling-news.ts";

const PRIVATE_IPV4 = /^(0|10|169\.254|172\.(1[6-9]|2\d|3[01])|192\.168|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))(\.\d+)+$/;
/** Local IPv6 addresses, names without a domain, and the domains of local networks. */
const PRIVATE_NAME = /^\[(f[c-e]|::)|^[^.[]+$|\.(local|localdomain|internal|lan|home\.arpa|svc)$/;

export function isPrivate(address: string): boolean {
  const { hostname } = new URL(address);
  return isLoopback(address) || PRIVATE_IPV4.test(hostname) || PRIVATE_NAME.test(hostname);
}

const normalized = (address: string): string => address.replace(/\/\/(127\.0\.0\.1|\[::1\])(?=[:/])/, "//localhost");

/**
 * A private address means another machine on another network, or leads around a proxy. The page uses one only if it is
 * on the servers' own network, which it knows from having a private address that a server announces among its `own`.
 * An address that several servers announce is a load balancer's, and leads to none of them in particular.
 */
export function dialable({ servers }: ServerNews, own: readonly string[]): ServerNews["servers"] {
  const known = own.map(normalized);
  const distinct = servers.filter((one) => servers.every((other) => other === one || other.address !== one.address));
  const isInside = distinct.some(({ address }) => isPrivate(address) && known.includes(normalized(address)));
  return distinct.filter(
    ({ address }) => !isPrivate(address) || (isInside && (!isLoopback(address) || own.some(isLoopback))),
  );
}
