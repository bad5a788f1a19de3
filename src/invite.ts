/**
 * Invite links: how others come in. Everything stands behind the "#" of the address, which browsers send to no server:
 * `#cluster=<id>&secret=<base64url>`, and `&seeds=<address>` for each server that is not the page's own, or
 * `&same-browser`. Other fields and a path before them, as in `#/shop?cluster=…`, belong to the page.
 */

import type { Invite } from "./api.ts";
import { SAME_BROWSER } from "./browser/same-browser-room.ts";
import { InvalidArgumentError, wordsFor } from "./driver/arguments.ts";

const CLUSTER = /^[A-Za-z0-9_-]{1,64}$/;
const SECRET = /^[A-Za-z0-9_-]{43}$/;
const SEED = /^wss?:\/\/[^\s]+$/;

/**
 * The invite behind the "#" of an address; undefined if there is none. It reads what `inviteLink` makes and what the
 * server prints.
 *
 * ```ts
 * const store = await openStore(parseInvite(location.href) ?? { cluster: "my-app" });
 * ```
 */
export function parseInvite(link: string | URL): Invite | undefined {
  const text = String(link);
  const hash = text.indexOf("#");
  if (hash < 0) return undefined;
  const fields = new URLSearchParams(text.slice(text.indexOf("?", hash) + 1 || hash + 1));
  const cluster = fields.get("cluster") ?? "";
  const secret = fields.get("secret") ?? "";
  if (!CLUSTER.test(cluster) || !SECRET.test(secret)) return undefined;
  // All tabs of a browser have the same link, so each of them may found the cluster.
  if (fields.has(SAME_BROWSER)) return { cluster, secret, seeds: [SAME_BROWSER], found: true };
  const seeds = fields.getAll("seeds").filter((seed) => SEED.test(seed));
  const own = seeds.length > 0 ? undefined : serverOf(text);
  return { cluster, secret, seeds: own === undefined ? seeds : [own] };
}

/**
 * The address `page` with the invite behind its "#".
 *
 * ```ts
 * const link = inviteLink(store.invite, location.href);
 * ```
 */
export function inviteLink(invite: Invite, page: string | URL): URL {
  const { cluster, secret, seeds } = invite;
  if (!CLUSTER.test(cluster) || !SECRET.test(secret))
    throw new InvalidArgumentError(
      `This is no invite, but ${wordsFor(invite)} without a cluster and its secret. No link was made. Pass \`store.invite\`.`,
    );
  const url = new URL(page);
  const fields = new URLSearchParams({ cluster, secret });
  if (seeds.includes(SAME_BROWSER)) fields.set(SAME_BROWSER, "");
  else if (seeds.length !== 1 || seeds[0] !== serverOf(url.href))
    for (const seed of seeds) fields.append("seeds", seed);
  url.hash = fields.toString();
  return url;
}

/** The signaling address of the server that a page came from. */
function serverOf(page: string): string | undefined {
  const [, scheme, host] = /^(https?):\/\/([^/?#]+)/.exec(page) ?? [];
  return host === undefined ? undefined : `${scheme === "https" ? "wss" : "ws"}://${host}/signal`;
}
