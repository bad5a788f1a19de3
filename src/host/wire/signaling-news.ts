/**
 * The update that a server sends to the nodes linked to it: the cluster's servers, and the STUN and TURN servers to
 * use. It contains passwords, so it is sent over the authenticated link and not through the signaling room.
 *
 *     server news    2 | JSON        (`link-payload.ts` has the kinds 0 and 1)
 */

import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { malformed } from "./primitives.ts";
import { fitting, list, node, object, or, type Shape, text, where } from "../../core/dynamo/protocol/shapes.ts";

/** The maximum number of servers that a node learns about. */
export const SERVERS_MAX = 8;
const SERVER_NEWS = 2;

const CHARACTERS_MAX = 2_048;
// Only the form is checked, because one address that a browser rejects must not close the link.
const iceUrl = text(1, CHARACTERS_MAX, /^(stun|turn)s?:[^\s/]+$/);
const iceUrls = where(list(16, iceUrl), ({ length }) => length > 0);
const oneOrMore: Shape<string | string[]> = (given, path) => (Array.isArray(given) ? iceUrls : iceUrl)(given, path);
const login = or(undefined, text(0, CHARACTERS_MAX));
const iceServer = where(
  object({ urls: oneOrMore, username: login, credential: login }),
  // Browsers refuse to make any connection if a TURN server lacks credentials.
  ({ urls, username = "", credential = "" }) =>
    (username !== "" && credential !== "") || [urls].flat().every((url) => url.startsWith("stun")),
);
const iceServers = list(16, iceServer);
const address = where(text(1, CHARACTERS_MAX, /^wss?:\/\/[^\s#]+$/), isUrl);
const report = or(undefined, text(0, 65_536));
const balanced: Shape<boolean> = (given) => given === true;
const news = object({ iceServers, servers: list(SERVERS_MAX, object({ node, address })), balanced, report });

/** Declared here because every runtime has `URL`, and it has no side effects. */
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
  /** True if the sender's address may be that of a load balancer, so that dialling it again can find another server. */
  readonly balanced?: boolean | undefined;
  /** JSON for other servers and for the command line; see `src/server/node/server-report.ts`. Pages do not read it. */
  readonly report?: string | undefined;
}

export function isServerAddress(given: unknown): given is string {
  return fitting(address, given) !== undefined;
}

/** Whether the address is a loopback address, which refers to a different machine on every device. */
export function isLoopback(url: string): boolean {
  return /^\w+:\/\/(([\w.-]+\.)?localhost|127(\.\d+){3}|\[::1\])([:/?#]|$)/.test(url);
}

export function encodeServerNews(update: ServerNews): Uint8Array {
  return utf8Encode(String.fromCharCode(SERVER_NEWS) + JSON.stringify(update));
}

/** Undefined for a link message of another kind. @throws MalformedMessageError */
export function decodeServerNews(message: Uint8Array): ServerNews | undefined {
  if (message[0] !== SERVER_NEWS) return undefined;
  try {
    return news(JSON.parse(utf8Decode(message.subarray(1)) ?? ""), []) as ServerNews;
  } catch {
    throw malformed("it is not a valid server update");
  }
}
