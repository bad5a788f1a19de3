/** What the server's own node, the seed, and its cluster's room know of each other. */

import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { VisitNews } from "../../src/host/wire/visit-log.ts";

export interface SeedListeners {
  /** The node has just been told that it is in this server's room. */
  readonly joined?: (node: NodeId) => void;
  readonly absent: (node: NodeId) => void;
  readonly relay: (from: NodeId, payload: Uint8Array) => void;
  readonly drained: (node: NodeId) => void;
  /** A node in another server's room is waiting to be dialled. */
  readonly dial?: (node: NodeId) => void;
  /** Whether a guest that was reported as proved is still linked and admitted. */
  readonly isAdmitted?: (guest: NodeId) => boolean;
}

/** The interface through which the server's own node uses its cluster's room. */
export interface SeedRoom {
  /** At most one listener of each kind. */
  listen(listeners: SeedListeners): void;
  /** Whether this node is currently a visitor in the room of the server whose node is `seed`. */
  isVisited?(seed: NodeId): boolean;
  readonly otherServers?: "none" | "connecting" | "connected";
  /** When the cluster's members were in this server's room. */
  visits?(): VisitNews | undefined;
  /** Returns false if the target node is not in the room. */
  send(to: NodeId, payload: Uint8Array): boolean;
  bufferedBytes(to: NodeId): number;
  /** Reserves the place of a node that has completed the members' handshake, or that the gate has admitted. */
  proved?(node: NodeId): void;
  /** Called when the link to this node has ended because the node did not answer. */
  onSilent?(node: NodeId): void;
  /** A link to this node, which may be a server, was refused because it speaks another protocol. */
  onOtherProtocol?(node: NodeId): void;
  detach(): void;
}
