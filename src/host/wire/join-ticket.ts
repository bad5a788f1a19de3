/**
 * The ticket that a node sends to a server right after its `join`. It shows that the connection is the node's own, so
 * that the node can replace an earlier connection immediately and nobody else can.
 *
 * The ticket travels as a signal from the node to itself. Older servers reject unknown fields and messages, but echo
 * such a signal to its sender and to nobody else.
 *
 * Limit: a ticket can be replayed by a server that received it, or by an eavesdropper on ws://. It gives them that
 * node's place in a room, but no link and no data.
 */

import { hkdf } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { toHex, utf8Encode } from "../../base/bytes.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientMessage } from "./signaling.ts";

export const TICKET_SESSION = "ticket";

/** Both fields are hexadecimal. */
export interface JoinTicket {
  /** For a member, the key whose hash is its id. Light clients and guests generate a key whenever they open. */
  readonly key: string;
  /** The result of {@link memberToken}. Empty for a guest. */
  readonly token: string;
}

/** Shows a server that has the secret that this node has it too. The token is valid for one node id only. */
export function memberToken(cluster: string, node: NodeId, secret: Uint8Array): string {
  return toHex(hkdf(sha256, secret, utf8Encode(cluster), utf8Encode(`tabring ticket 1 ${node}`), 16));
}

export function ticketMessage(cluster: string, node: NodeId, key: string, secret?: Uint8Array): ClientMessage {
  const token = secret === undefined ? "" : memberToken(cluster, node, secret);
  return { type: "signal", to: node, session: TICKET_SESSION, payload: `${key}.${token}` };
}

/** Returns undefined if the payload is malformed. */
export function parseTicket(payload: string): JoinTicket | undefined {
  const [, key, token = ""] = /^((?:[0-9a-f]{2}){16,128})\.([0-9a-f]{32})?$/.exec(payload) ?? [];
  return key === undefined ? undefined : { key, token };
}
