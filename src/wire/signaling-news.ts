/**
 * What a server tells the nodes that are linked to it: the servers of the cluster, and the STUN and TURN servers to
 * use. It contains passwords, so it travels on the link, after the proof of the secret, and not in the room.
 *
 *     server news    2 | JSON        (`link-payload.ts` has the kinds 0 and 1)
 */

import { utf8Decode, utf8Encode } from "../base/bytes.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import { malformed } from "./primitives.ts";
import { fitting, list, node, object, or, type Shape, text, where } from "../core/protocol/shapes.ts";

/** Older builds close a link that carries news. */
export const NEWS_SINCE_PROTOCOL = 3;
/** The most servers that a node learns of. */
export const SERVERS_MAX = 8;
const SERVER_NEWS = 2;

const CHARACTERS_MAX = 2_048;
// Wider than `ice-list.ts` allows: older servers hand out such addresses, and their news must not end the link.
const iceUrl = text(1, CHARACTERS_MAX, /^(stun|turn)s?:[^\s/]+$/);
const iceUrls = where(list(16, iceUrl), ({ length }) => length > 0);
const oneOrMore: Shape<string | string[]> = (given, path) => (Array.isArray(given) ? iceUrls : iceUrl)(given, path);
const login = or(undefined, text(0, CHARACTERS_MAX));
const iceServer = where(
  object({ urls: oneOrMore, username: login, credential: login }),
  // Browsers make no connection at all if a TURN server lacks these.
  ({ urls, username = "", credential = "" }) =>
    (username !== "" && credential !== "") || [urls].flat().every((url) => url.startsWith("stun")),
);
const iceServers = list(16, iceServer);
const address = where(text(1, CHARACTERS_MAX, /^wss?:\/\/[^\s#]+$/), isUrl);
const news = object({ iceServers, servers: list(SERVERS_MAX, object({ node, address })) });

/** Every host has it, and it only computes. */
declare const URL: new (text: string) => { readonly host: string };

/** Older browsers lack `URL.canParse`. */
function isUrl(given: string): boolean {
  try {
    return new URL(given).host !== "";
  } catch {
    return false;
  }
}

/** A STUN or TURN server, as `RTCPeerConnection` takes it. */
export interface IceServer {
  /** Such as `stun:example.org` or `turn:example.org:3478?transport=tcp`. */
  readonly urls: string | string[];
  /** Required for TURN. */
  readonly username?: string;
  /** Required for TURN. */
  readonly credential?: string;
}

export interface ServerNews {
  readonly iceServers: readonly IceServer[];
  /** The sender, and the servers to which it has a link. */
  readonly servers: readonly { readonly node: NodeId; readonly address: string }[];
}

export function isServerAddress(given: unknown): given is string {
  return fitting(address, given) !== undefined;
}

/** Whether an address leads every device to itself. */
export function isLoopback(url: string): boolean {
  return /^\w+:\/\/(([\w.-]+\.)?localhost|127(\.\d+){3}|\[::1\])([:/?#]|$)/.test(url);
}

export function encodeServerNews(told: ServerNews): Uint8Array {
  return utf8Encode(String.fromCharCode(SERVER_NEWS) + JSON.stringify(told));
}

/** Undefined for a link message of another kind. @throws MalformedMessageError */
export function decodeServerNews(message: Uint8Array): ServerNews | undefined {
  if (message[0] !== SERVER_NEWS) return undefined;
  try {
    return news(JSON.parse(utf8Decode(message.subarray(1)) ?? ""), []) as ServerNews;
  } catch {
    throw malformed("they are no news of a server");
  }
}
