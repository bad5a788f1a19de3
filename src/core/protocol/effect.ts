/**
 * What leaves a node. The host performs effects in order, and answers each storage effect with one event that
 * carries its ticket.
 */

import type { KeyRange } from "../ring/key-range.ts";
import type { Clock, DvvSet } from "../replica/dvvset.ts";
import type { Answer } from "./answer.ts";
import type { Actor, Epoch, Key, Millis, NodeId, Partition, RequestId, Ticket } from "./identifiers.ts";
import type { View } from "../membership/membership.ts";
import type { Digest, Leaf } from "../repair/merkle-forest.ts";
import type { Message, PutPurpose } from "./message.ts";
import type { LogPosition } from "../repair/write-log.ts";
import type { GroupChange } from "../tables/table-request.ts";

/** Foreground: a client waits for it. Background: repair, hints and transfers, which may be delayed. */
export type Lane = "foreground" | "background";

/** A record as it is stored on the disk. */
export interface StoredRecord {
  readonly set: DvvSet;
  /** The actor of this node's last dot in the record, and the unbroken memory in which it was minted; see `mint.ts`. */
  readonly minted: { readonly actor: Actor; readonly start: string } | undefined;
}

/**
 * What a read of the disk found. "failed": the disk did not answer, and the record may be sound. "damaged": the
 * checksum is wrong, so this copy is lost, but other nodes have theirs. Neither means that there is no record.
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
  /** Replaces what the node must know when it starts again. */
  | { readonly store: "meta"; readonly meta: NodeMeta }
  /** A row of the tables, whose key begins with "table/"; null removes it. The host reads all of them at a start. */
  | { readonly store: "table"; readonly key: string; readonly text: string | null }
  /** Adds to the sum of a Merkle leaf, modulo 2^52, or sets it; see `merkle-forest.ts`. A leaf without a sum is 0. */
  | { readonly store: "leaves"; readonly leaf: Leaf; readonly change: "add" | "set"; readonly digest: Digest };

/** What a node must know when it starts again. The host reads it before it creates the node. */
export interface NodeMeta {
  readonly incarnation: number;
  /** Undefined until the node has met or founded a cluster. */
  readonly view: View | undefined;
  /** Partitions that this node holds but does not serve reads of yet; see `read-activation.ts`. Ascending. */
  readonly unopened: readonly Partition[];
  /** True while writes may exist in memory only. A node that starts from this may have lost some. */
  readonly buffering?: boolean | undefined;
  /** How far this node has followed the logs of its peers; see `recent-writes.ts`. Ascending by peer, never empty. */
  readonly caughtUp?: readonly CaughtUp[];
}

/** What this node has of a peer's log: for these partitions, all that was durable at the peer at this position. */
export interface CaughtUp {
  readonly peer: NodeId;
  readonly log: string;
  /** Ascending positions without repetition, each with its partitions, ascending. No partition occurs twice. */
  readonly since: readonly { readonly position: LogPosition; readonly partitions: readonly Partition[] }[];
}

export type Effect =
  | {
      readonly kind: "send";
      readonly to: NodeId;
      readonly epoch: Epoch;
      readonly lane: Lane;
      readonly message: Message;
      /** The newest protocol version that the peer reads, if older than this build's. */
      readonly protocol?: number;
    }
  /**
   * Asks for a link to this member. Answered by `peer-connected`, or not at all. Idempotent. With `ifPresent` the link
   * is wanted only now: the host need not search for the peer, or dial it when it appears.
   */
  | { readonly kind: "connect"; readonly peer: NodeId; readonly ifPresent?: true }
  /** Closes the link to this peer, which is dead or useless. */
  | { readonly kind: "disconnect"; readonly peer: NodeId }
  | { readonly kind: "load"; readonly ticket: Ticket; readonly reads: readonly RecordRead[] }
  /** One transaction. Transactions are applied in the order of the effects. */
  | {
      readonly kind: "store";
      readonly ticket: Ticket;
      readonly writes: readonly Write[];
      /** strict: flushed to the disk, with everything stored before. */
      readonly durability: "relaxed" | "strict";
    }
  /**
   * Reads the entries after `after` and before `before`, in order, until a limit is reached, but at least one
   * if there is any. Sees every store that was emitted earlier.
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
   * Lists the keys of records in the order of the keys, and perhaps some whose record was removed. Sees every store
   * that was emitted earlier. Answered by `keys-listed` or `storage-failed`.
   */
  | { readonly kind: "list-keys"; readonly ticket: Ticket; readonly range: KeyRange }
  /** Reads all durable sums of leaves that are not 0. Answered by `leaves-loaded` or `storage-failed`. */
  | { readonly kind: "load-leaves"; readonly ticket: Ticket }
  /**
   * Answers the caller's event with this number, exactly once, unless the caller has abandoned it or the node ends
   * before. Each page of `client-gather` has an answer of its own.
   */
  | { readonly kind: "answer"; readonly request: RequestId; readonly what: Answer }
  /** This node has left the cluster, and others have all its data: the host may delete its disk. */
  | { readonly kind: "departed"; readonly standing: "left" | "removed"; readonly by: NodeId }
  /** A message of a channel has arrived for this node. */
  | { readonly kind: "channel-heard"; readonly channel: string; readonly author: NodeId; readonly text: string }
  /** An entry of the trace. Changes nothing. */
  | { readonly kind: "note"; readonly note: Note };

/** The trace. The lab draws it, transcripts print it, and the simulator counts its `sometimes` points in it. */
export type Note =
  | { readonly what: "phase"; readonly phase: NodePhase }
  | { readonly what: "view"; readonly members: number }
  /** An operator has changed the membership here. */
  | { readonly what: "membership-changed"; readonly change: "leave" | "remove"; readonly node: NodeId }
  /** This node removes a member that it has not reached for this long. */
  | { readonly what: "grace-over"; readonly node: NodeId; readonly silentMs: Millis }
  /** This node declares a member dormant that it has not reached for this long. */
  | { readonly what: "dormant"; readonly node: NodeId; readonly silentMs: Millis }
  /** This node has learned that it was dormant, or that it may have been forgotten. */
  | { readonly what: "returned" }
  | { readonly what: "hint-entrusted"; readonly key: Key; readonly target: NodeId; readonly to: NodeId }
  | {
      readonly what: "minted";
      readonly key: Key;
      readonly actor: Actor;
      readonly counter: number;
      readonly fresh: boolean;
    }
  | {
      readonly what: "merged";
      readonly key: Key;
      readonly purpose: PutPurpose;
      readonly siblings: number;
      readonly changed: boolean;
    }
  | { readonly what: "read-repair"; readonly key: Key; readonly to: NodeId }
  | { readonly what: "hint-kept"; readonly key: Key; readonly target: NodeId }
  | { readonly what: "hint-delivered"; readonly key: Key; readonly target: NodeId }
  | { readonly what: "hint-refused"; readonly key: Key; readonly target: NodeId }
  | { readonly what: "forwarded"; readonly key: Key; readonly to: NodeId }
  /** The node that answered the preceding read first coordinates the write (paper, section 5), not another one. */
  | { readonly what: "coordinator-preferred"; readonly key: Key; readonly node: NodeId }
  /** A peer asked this node for a key that it does not own, or no longer owns. The request goes on to an owner. */
  | { readonly what: "handed-on"; readonly key: Key; readonly from: NodeId }
  /** This node is asked as well, because another one is slower than usual. */
  | { readonly what: "hedged"; readonly key: Key; readonly to: NodeId }
  /** Too few owners that hold the partition can be reached for pr or pw. */
  | { readonly what: "owners-unreachable"; readonly key: Key }
  /** This node has learned of a new version of a bucket's properties. */
  | { readonly what: "bucket"; readonly bucket: string; readonly version: number; readonly setBy: NodeId }
  | { readonly what: "stand-in"; readonly key: Key }
  /** The buffer is full, so a write waits for the disk. */
  | { readonly what: "buffer-full"; readonly key: Key }
  /** Writes acknowledged from memory may be lost: this node crashed (no key), or its disk refused this key. */
  | { readonly what: "buffer-lost"; readonly key: Key | undefined }
  | { readonly what: "many-siblings"; readonly key: Key; readonly siblings: number }
  | { readonly what: "long-clock"; readonly key: Key; readonly entries: number }
  /** A write replaced a version that is dated this much later: the clock of one of the two writers is wrong. */
  | { readonly what: "clocks-differ"; readonly key: Key; readonly byMs: Millis }
  /** The share of its full speed that background work gets while clients are served, 0 to 1, and why it changed. */
  | { readonly what: "admission"; readonly share: number; readonly why: AdmissionReason }
  | { readonly what: "peer-up"; readonly peer: NodeId }
  /** The ring has become too large for links between all members, or small enough again; see `overlay/overlay.ts`. */
  | { readonly what: "routing"; readonly isOn: boolean }
  /** Only while routing: the gossip says that a member is running, or no longer. Its link may say otherwise. */
  | { readonly what: "member-live"; readonly peer: NodeId }
  | { readonly what: "member-absent"; readonly peer: NodeId }
  | { readonly what: "no-route"; readonly to: NodeId; readonly message: Message["kind"] }
  | { readonly what: "unlinked"; readonly peer: NodeId; readonly why: "idle" | "full" }
  /** This node cannot keep links to all members that share its partitions. Noted once after each start. */
  | { readonly what: "too-many-neighbours"; readonly count: number }
  | { readonly what: "peer-suspect"; readonly peer: NodeId }
  /** This node gossips how busy it is, and which peers answer late; see `load.ts`. */
  | { readonly what: "load"; readonly level: number; readonly slow: readonly NodeId[] }
  /** By an operator's plan, this many tokens have changed owners to balance the load. */
  | { readonly what: "tokens-swapped"; readonly tokens: number }
  | { readonly what: "peer-gray"; readonly peer: NodeId }
  | { readonly what: "peer-down"; readonly peer: NodeId }
  /** The peer answers pings but not requests ("peer-slow"), or answers requests again ("peer-prompt"). */
  | { readonly what: "peer-slow"; readonly peer: NodeId }
  | { readonly what: "peer-prompt"; readonly peer: NodeId }
  | { readonly what: "late-dropped"; readonly from: NodeId; readonly message: Message["kind"] }
  | { readonly what: "peer-limited"; readonly peer: NodeId; readonly message: Message["kind"] }
  | { readonly what: "clock-jump"; readonly gapMs: number }
  | { readonly what: "rings-differ"; readonly peer: NodeId }
  /** The peer has said that it is a light client. */
  | { readonly what: "light-client"; readonly peer: NodeId }
  /** Only at a light client: a member's answer shows that the view here is stale. */
  | { readonly what: "view-stale"; readonly peer: NodeId }
  /** Only at a light client: a member has confirmed or renewed its view. */
  | { readonly what: "view-refreshed"; readonly peer: NodeId; readonly news: boolean }
  /** The protocol version that all members read, and that this node may write, has changed. */
  | { readonly what: "protocol-shared"; readonly version: number }
  /** An older build: this node does without such messages, for example by comparing trees without the log. */
  | { readonly what: "older-peer"; readonly peer: NodeId; readonly message: Message["kind"] }
  /** The peer does not read such messages, so nothing was sent. The sender should have checked first. */
  | { readonly what: "not-read"; readonly by: NodeId; readonly message: Message["kind"] }
  /** A peer belongs to a cluster with other parameters. Its gossip was ignored. */
  | { readonly what: "parameters-differ"; readonly peer: NodeId; readonly difference: string }
  | { readonly what: "partition-held"; readonly partition: number }
  | { readonly what: "partition-opened"; readonly partition: number }
  | { readonly what: "partition-dropped"; readonly partition: number }
  /** This node renews its epochs on all links. The old ones end when the peers use the new ones. */
  | { readonly what: "epochs-renewed" }
  /** A record that consisted only of tombstones was dropped, because no older version of the key exists anywhere. */
  | { readonly what: "tombstone-reaped"; readonly key: Key; readonly clock: Clock }
  /** These entries were removed from a clock, because no version that they cover exists anywhere. */
  | { readonly what: "clock-shortened"; readonly key: Key; readonly spare: Clock }
  /** A round of reaping failed because of this member. */
  | { readonly what: "reap-blocked"; readonly by: NodeId; readonly why: ReapObstacle }
  | { readonly what: "table"; readonly change: GroupChange; readonly era: string; readonly term: number }
  | { readonly what: "storage-failed"; readonly reason: string }
  | { readonly what: "damaged"; readonly key: Key }
  /** An attempt to collect all that the cluster has of a partition begins. */
  | { readonly what: "gather-began"; readonly partition: number; readonly attempt: number }
  /** Merkle trees differed in this many records. */
  | { readonly what: "exchanged"; readonly peer: NodeId; readonly records: number }
  /** The peer's log named this many changed keys, and this many records were fetched. No trees were compared. */
  | { readonly what: "caught-up"; readonly peer: NodeId; readonly keys: number; readonly records: number }
  /** The peer's log does not reach back far enough for this many partitions, so their trees are compared. */
  | { readonly what: "log-gap"; readonly peer: NodeId; readonly partitions: number }
  /** The sum of a leaf did not match its records on the disk, and was corrected. */
  | { readonly what: "leaf-corrected"; readonly leaf: Leaf };

/**
 * What last changed the share of background work.
 *
 *   requests  requests took longer than the target, at the 99th percentile
 *   disk      reads of the disk did
 *   queue     timers came late by more than that, so everything here waits
 *   failures  the disk failed
 *   steady    none of these
 *   idle      no client is served
 */
export type AdmissionReason = "requests" | "disk" | "queue" | "failures" | "steady" | "idle";

/**
 * What a node is doing.
 *
 *   starting  reads its list of hints
 *   waiting   has not met a member yet
 *   joining   is a member, and does not serve all its partitions yet
 *   member    serves all its partitions
 *   leaving   hands its data to other nodes
 *   gone      has left the cluster
 *   light     is a light client that knows the members
 */
export type NodePhase = "starting" | "waiting" | "joining" | "member" | "leaving" | "gone" | "light";

/**
 * Why a member blocks a round of reaping (`tombstones/reaping.ts`).
 *
 *   unreachable  it cannot be reached
 *   dormant      it is dormant, and its disk may have the deleted value. The id of 32 zeros stands for all dormant
 *                members that were forgotten
 *   silent       it does not answer
 *   not-quiet    it has another record of a key, or work under way
 *   not-reaping  it was started without `reapAfterMs`
 *   older        its build does not know reaping, or not all members may use that protocol version
 *                (`protocol-versions.ts`)
 *   too-large    it routes messages, and the proof cannot rule out that one is still on its way (`overlay.ts`)
 *   unknown      it wrote a deleted value, and is not a known member
 */
export type ReapObstacle =
  | "unreachable"
  | "dormant"
  | "silent"
  | "not-quiet"
  | "not-reaping"
  | "older"
  | "too-large"
  | "unknown";
