/**
 * Validates a user-supplied list of STUN and TURN servers. A single bad entry makes `RTCPeerConnection` throw, so the
 * addresses must follow RFC 7064 and RFC 7065. Every valid list also fits into a `ServerNews` message.
 */

import { utf8Encode } from "../../base/bytes.ts";
import type { IceServer } from "./signaling-news.ts";

const ENTRIES_MAX = 16;
const CHARACTERS_MAX = 2_048;
/** RFC 8489, section 14.3. */
const USERNAME_BYTES_MAX = 508;
const ADDRESS =
  /^(stun|turn)s?:([\w-]+(?:\.[\w-]+)*\.?|\[[\da-fA-F.]*:[\da-fA-F.]*:[\da-fA-F:.]*\])(?::(\d+))?(\?.*)?$/;

export const ICE_SERVERS_WANTED =
  'a list of at most 16 servers such as { urls: "stun:example.org" }, with `username` and `credential` for TURN';

/** Returns a copy of a valid list, or a description of the first problem. It never contains a password. */
export function checkIceServers(given: unknown): IceServer[] | string {
  if (!Array.isArray(given)) return "it is not an array";
  if (given.length > ENTRIES_MAX) return `it has ${given.length} servers`;
  const list: IceServer[] = [];
  for (const each of given) {
    const server = checkServer(each);
    if (typeof server === "string") return `server ${list.length + 1} ${server}`;
    list.push(server);
  }
  return list;
}

function checkServer(given: unknown): IceServer | string {
  const { urls, username, credential } = Object(given) as Record<string, unknown>;
  const addresses: unknown[] = Array.isArray(urls) ? [...(urls as unknown[])] : [urls];
  if (urls === undefined) return "is not an object with `urls`";
  if (addresses.length === 0 || addresses.length > ENTRIES_MAX) return `has ${addresses.length} addresses`;
  for (const address of addresses) {
    const fault = validateAddress(address);
    if (fault !== undefined) return fault;
  }
  const isTurn = (addresses as string[]).some((address) => address.startsWith("turn"));
  const server: Record<string, unknown> = { urls: Array.isArray(urls) ? addresses : urls };
  for (const [name, value] of Object.entries({ username, credential })) {
    if (isTurn && (value ?? "") === "") return `is a TURN server without \`${name}\``;
    if (value === undefined || value === null) continue;
    if (typeof value !== "string") return `has a \`${name}\` that is not a string`;
    if (/\p{Cc}/u.test(value)) return `has a \`${name}\` with a line break or another control character`;
    if (utf8Encode(value).length > (name === "username" ? USERNAME_BYTES_MAX : CHARACTERS_MAX))
      return `has a \`${name}\` that is too long`;
    server[name] = value;
  }
  return server as unknown as IceServer;
}

function validateAddress(address: unknown): string | undefined {
  if (typeof address !== "string" || address.length > CHARACTERS_MAX)
    return "has an address that is not a short string";
  if (address.includes("@")) return "has a login in its address, which belongs in `username` and `credential`";
  const [, scheme, , port = "1", query] = ADDRESS.exec(address) ?? [];
  // Redact an unrecognized query, because it may contain a password.
  const has = `has the address ${JSON.stringify(address.replace(/\?(?!transport=\w*$).*/s, "?…"))}, but`;
  if (scheme === undefined)
    return `${has} the form is stun:HOST, stun:HOST:PORT, or the same with stuns, turn or turns`;
  if (Number(port) < 1 || Number(port) > 65_535) return `${has} ports go from 1 to 65535`;
  if (query === undefined) return undefined;
  if (scheme === "stun") return `${has} browsers refuse a STUN address with a query; remove the part from "?" on`;
  return /^\?transport=(udp|tcp)$/.test(query) ? undefined : `${has} the query must be transport=udp or transport=tcp`;
}
