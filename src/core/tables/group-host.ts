/** All that a group needs of its node. It is narrow, so that groups can be explored without the rest of a node. */

import type { Acquaintance } from "../membership/acquaintance.ts";
import type { Millis, NodeId, RequestId, Ticket } from "../protocol/identifiers.ts";
import type { GroupMessage } from "./group-message.ts";
import type { GroupChange, TableResult, TableVotes } from "./table-request.ts";

/** A member that has not departed, and whose build knows tables. */
export interface GroupMember {
  readonly node: NodeId;
  readonly zone: string;
  readonly isServer: boolean;
  /** A server that keeps the data of buckets. */
  readonly isKeeper: boolean;
  /** Its build reads protocol 3 at most. */
  readonly isOlder: boolean;
  /** Its part in founding the tables. */
  readonly acquaintance: Acquaintance;
  readonly isHidden: boolean;
  readonly isLeaving: boolean;
}

export interface GroupHost {
  readonly self: NodeId;
  /** Never goes back, but may stand still while the computer sleeps. */
  readonly now: Millis;
  /** Milliseconds since 1970. It may jump. */
  readonly wall: Millis;
  /** 0 if each strong read waits for a round. */
  readonly leaseMs: Millis;
  /** How many operations are recognized when they are repeated. */
  readonly operationsMax: number;
  /** The rule that this node's operator has chosen for the cluster, if any. */
  readonly tableVotes?: TableVotes | undefined;
  /** A light client only passes requests on. */
  readonly isLight: boolean;
  /** It votes like any seat, but wants to be given none. */
  readonly isSpare?: boolean;
  /** Of this start, by its own disk. */
  readonly incarnation: number;
  /** The latest that gossip knows of; 0 if none. */
  incarnationOf(node: NodeId): number;
  /** Sorted by node; empty until the node has met its cluster. */
  members(): readonly GroupMember[];
  /** It has left the cluster or was removed. */
  hasDeparted(node: NodeId): boolean;
  /** Always true for this node. */
  reachable(node: NodeId): boolean;
  /** The peer speaks protocol 3, and drops the fields and requests that protocol 4 has added. */
  isOlder(node: NodeId): boolean;
  /** A whole number below this one. */
  random(below: number): number;
  nextRequest(): RequestId;
  send(to: NodeId, message: GroupMessage): void;
  /** One transaction; null removes a key. `Group.onStored` gets the outcome. */
  store(writes: readonly (readonly [key: string, text: string | null])[], isStrict: boolean): Ticket;
  answer(request: RequestId, result: TableResult): void;
  note(change: GroupChange, era: string, term: number): void;
}
