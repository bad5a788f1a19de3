/**
 * The ticket in a node's `join`. It shows that the connection is the node's own, so that the node can replace an
 * earlier connection immediately and nobody else can.
 *
 * Limit: a ticket can be replayed by a server that received it, or by an eavesdropper on ws://. It gives them that
 * node's place in a room, but no link and no data.
 */

import { hkdf } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { toHex, utf8Encode } from "../../base/bytes.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type ClientMessage, SIGNALING_PROTOCOL } from "./signaling.ts";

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

export function joinMessage(cluster: string, node: NodeId, key: string, secret?: Uint8Array): ClientMessage {
  const token = secret === undefined ? "" : memberToken(cluster, node, secret);
  return { type: "join", protocol: SIGNALING_PROTOCOL, cluster, node, ticket: { key, token } };
}
