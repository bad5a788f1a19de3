/**
 * The outputs of Dynamo's mechanisms. The host performs effects in order, and answers each storage effect with one
 * event that carries the effect's ticket.
 */

import type { SavedFence } from "../horizon/saved-fence.ts";
import type { KeyRange } from "../ring/key-range.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { DynamoAnswer } from "./answer.ts";
import type { Actor, Epoch, Millis, NodeId, Partition, RequestId, Ticket } from "./identifiers.ts";
import type { View } from "../membership/membership.ts";
import type { Digest, Leaf } from "../repair/merkle-forest.ts";
import type { Message } from "./message.ts";
import type { Note } from "./note.ts";
import type { LogPosition } from "../repair/write-log.ts";

/** A message's priority. A client waits for foreground messages. Repairs, hints and transfers may be delayed. */
export type Lane = "foreground" | "background";

/** A record as it is stored on the disk. */
export interface StoredRecord {
  readonly set: DvvSet;
  /** The actor of this node's last dot in the record, and the period of unbroken memory it belongs to (`mint.ts`). */
  readonly minted: { readonly actor: Actor; readonly start: string } | undefined;
  /**
   * In a cluster that forgets: for each sibling, when it arrived at this node (`extensions/forgetting/arrivals.ts`).
   */
  readonly arrivals?: readonly number[];
}

/**
 * The result of a disk read. "failed": the read did not succeed, but the record may be intact. "damaged": the record is
 * corrupt (its checksum is wrong), so this copy is lost, though other nodes have theirs. Neither means that the record
 * does not exist.
 */
export type ReadRecord = StoredRecord | "failed" | "damaged";

/** A record that a scan has found. */
export interface ScannedRecord {
  readonly address: string;
  readonly record: ReadRecord;
}

/** "history": replaced records, for buckets that keep them; see `history-ledger.ts`. */
export type RecordStore = "records" | "hints" | "history";

export interface RecordRead {
  readonly store: RecordStore;
  /** Sorted by ring position, so that a partition is one range; see `address.ts`. */
  readonly address: string;
}

export type Write =
  /** null removes the record. */
  | { readonly store: RecordStore; readonly address: string; readonly record: StoredRecord | null }
  /** Replaces the metadata that the node needs at its next start. */
  | { readonly store: "meta"; readonly meta: NodeMeta }
  /** A table row, whose key begins with "table/"; null removes it. The host reads all table rows at startup. */
  | { readonly store: "table"; readonly key: string; readonly text: string | null }
  /** Replaces the access list, as JSON. The host reads it at startup. */
  | { readonly store: "access"; readonly text: string }
  /** Replaces the guests' usage in one partition; see `usage-ledger.ts`. The host reads it with the access list. */
  | { readonly store: "usage"; readonly partition: Partition; readonly text: string }
  /** Adds to the sum of a Merkle leaf, modulo 2^52, or sets it; see `merkle-forest.ts`. A leaf without a sum is 0. */
  | { readonly store: "leaves"; readonly leaf: Leaf; readonly change: "add" | "set"; readonly digest: Digest };

/** The metadata that a node needs after a restart. The host reads it before it creates the node. */
export interface NodeMeta {
  readonly incarnation: number;
  /** Undefined until the node has joined or created a cluster. */
  readonly view: View | undefined;
  /** Partitions that this node holds but is not serving reads for yet, ascending; see `read-activation.ts`. */
  readonly unopened: readonly Partition[];
  /** True while acknowledged writes may exist only in memory. If set at startup, some writes may have been lost. */
  readonly buffering?: boolean | undefined;
  /** How far this node has read its peers' write logs; see `recent-writes.ts`. Sorted by peer, never empty. */
  readonly caughtUp?: readonly CaughtUp[] | undefined;
  /** A keeper's generations that have not reached the floor; see `generations.ts`. Oldest first, never empty. */
  readonly ages?: readonly GenerationAge[] | undefined;
  /** In a cluster that forgets: how far this node has synchronized; see `extensions/forgetting/fence.ts`. */
  readonly fence?: SavedFence | undefined;
  /** Absent until the node has measured its records; see `extensions/copies/copy-budget.ts`. */
  readonly copies?: SavedCopies | undefined;
}

export interface SavedCopies {
  /** The approximate size of this node's records. */
  readonly bytes: number;
  /** Whether the cluster's data is taken to fit the budget for copies. */
  readonly fits: boolean;
}

export interface GenerationAge {
  readonly generation: number;
  /** How long the server has been running since the generation was closed. */
  readonly ageMs: Millis;
}

/** Progress in one peer's log: for each partition, this node has all that was durable there up to the position. */
export interface CaughtUp {
  readonly peer: NodeId;
  readonly log: string;
  /** Ascending positions without repetition, each with its partitions, ascending. No partition occurs twice. */
  readonly since: readonly { readonly position: LogPosition; readonly partitions: readonly Partition[] }[];
}

export type DynamoEffect =
  | {
      readonly kind: "send";
      readonly to: NodeId;
      readonly epoch: Epoch;
      readonly lane: Lane;
      readonly message: Message;
    }
  /**
   * Requests a link to this member. The host answers with `peer-connected`, or not at all. Idempotent. With `ifPresent`
   * the link is only wanted now: the host need not search for the peer, or dial it when it appears later.
   */
  | { readonly kind: "connect"; readonly peer: NodeId; readonly ifPresent?: true }
  /** Closes the link to this peer, which is dead or no longer wanted. */
  | { readonly kind: "disconnect"; readonly peer: NodeId }
  | { readonly kind: "load"; readonly ticket: Ticket; readonly reads: readonly RecordRead[] }
  /** One transaction. Transactions are applied in the order of the effects. */
  | {
      readonly kind: "store";
      readonly ticket: Ticket;
      readonly writes: readonly Write[];
      /** "strict" flushes this transaction and all earlier ones to the disk. */
      readonly durability: "relaxed" | "strict";
      /** The answer also waits until no replaced value is left in the disk's files; see `Storage.wipe`. */
      readonly wipes?: true;
    }
  /**
   * Reads the entries between `after` and `before` (both exclusive) in order, until a limit is reached. Returns at
   * least one entry if any exists. Sees every store that was emitted earlier.
   */
  | {
      readonly kind: "scan";
      readonly ticket: Ticket;
      readonly store: RecordStore;
      readonly after: string;
      readonly before: string;
      readonly countMax: number;
      readonly bytesMax: number;
    }
  /**
   * Lists record keys in key order. May include keys whose record was removed. Sees every store that was emitted
   * earlier. Answered by `keys-listed` or `storage-failed`.
   */
  | {
      readonly kind: "list-keys";
      readonly ticket: Ticket;
      readonly range: KeyRange;
      /** For each partition, whether the disk may leave out the keys whose records have only tombstones. */
      readonly omitsDeletedIn?: readonly boolean[];
    }
  /** Reads values that were written to the store "table". Answered by `table-loaded` or `storage-failed`. */
  | { readonly kind: "load-table"; readonly ticket: Ticket; readonly keys: readonly string[] }
  /** Reads all durable, non-zero sums of Merkle leaves. Answered by `leaves-loaded` or `storage-failed`. */
  | { readonly kind: "load-leaves"; readonly ticket: Ticket }
  /**
   * Answers the caller's request with this id. Emitted exactly once, unless the caller abandons the request or the node
   * stops first. Each page of `client-gather` has its own answer.
   */
  | { readonly kind: "answer"; readonly request: RequestId; readonly what: DynamoAnswer }
  /** This node has left the cluster, and other members have all its data. The host may delete the node's disk. */
  | { readonly kind: "departed"; readonly standing: "left" | "removed"; readonly by: NodeId }
  /** A channel message has arrived for this node. */
  | { readonly kind: "channel-heard"; readonly channel: string; readonly author: NodeId; readonly text: string }
  /** A trace event. It does not affect behaviour. */
  | { readonly kind: "note"; readonly note: Note };
