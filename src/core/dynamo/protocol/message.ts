/**
 * The messages between nodes. `src/core/README.md` lists them by topic; `host/wire/codec.ts` encodes them.
 *
 * Requests carry a request id, the digest of the sender's ring, and the time in which they must be answered;
 * replies repeat the id. There is only one message that writes: client writes, read repair, hints and transfers
 * all send `replica-put`, because merging is idempotent.
 */

import type { BucketEntry } from "../membership/buckets.ts";
import type { ClusterState } from "../membership/cluster-state.ts";
import type { Clock, Dot, DvvSet } from "../replica/dvvset.ts";
import type { Claim, Member } from "../membership/membership.ts";
import type { ClusterParameters } from "./config.ts";
import type { LoadEntry } from "../load/load.ts";
import type { Digest, Leaf } from "../repair/merkle-forest.ts";
import type {
  Actor,
  AskedDurability,
  Durability,
  Epoch,
  Key,
  Millis,
  NodeId,
  OperationId,
  Partition,
  RequestId,
  RingDigest,
} from "./identifiers.ts";
import type { StatisticsSnapshot } from "../statistics/statistics.ts";
import type { LogPosition, LoggedChange } from "../repair/write-log.ts";

/** Checks that the peer is alive. On a new link it is also the greeting that announces the sender's epoch. */
export interface Ping {
  readonly kind: "ping";
  readonly sequence: number;
  /** The sender's current epoch. The sender drops messages that are addressed to an earlier one. */
  readonly epoch: Epoch;
}
export interface Pong {
  readonly kind: "pong";
  readonly sequence: number;
  readonly epoch: Epoch;
}
/** Asks whether the receiver hears from `target`, which the sender does not. Detects link failures (SWIM: ping-req). */
export interface Probe {
  readonly kind: "probe";
  readonly sequence: number;
  readonly target: NodeId;
}
export interface ProbeReply {
  readonly kind: "probe-reply";
  readonly sequence: number;
  readonly target: NodeId;
  /** Whether the sender has heard from the target recently, or has no overdue ping to it. */
  readonly alive: boolean;
}

/** Opens a gossip round, which ends here if both have the same ring. `ring` is undefined if the sender has none. */
export interface GossipDigest {
  readonly kind: "gossip-digest";
  readonly ring: RingDigest | undefined;
}
/** The reply to a digest that differs: the versions of all entries in the sender's view. */
export interface GossipVersions {
  readonly kind: "gossip-versions";
  readonly members: readonly { readonly node: NodeId; readonly incarnation: number; readonly version: number }[];
  /** Digest of all claims; undefined from a node that has no view. */
  readonly claims: number | undefined;
  /** Digest of all bucket entries and the cluster's state; undefined from a node that has no view. */
  readonly buckets: number | undefined;
}
/** Announces a change of the sender's own entry. Sent to all linked members, so that none has to propagate it. */
export interface GossipEntry {
  readonly kind: "gossip-entry";
  readonly parameters: ClusterParameters;
  /** The sender's entry, and no other. */
  readonly members: readonly Member[];
  /** The versions in the sender's view. A receiver that lacks other parts of that view starts a round instead. */
  readonly known: Omit<GossipVersions, "kind">;
}
/** Gossips the load that members report. Not answered. */
export interface LoadNews {
  readonly kind: "load-news";
  /** Sorted by node. */
  readonly entries: readonly LoadEntry[];
}
/** The rest of a gossip round: the entries that are newer at the sender, and those that it wants in return. */
export interface GossipNews {
  readonly kind: "gossip-news";
  readonly parameters: ClusterParameters;
  readonly members: readonly Member[];
  readonly claims: readonly Claim[] | undefined;
  /** All entries, sorted by name; undefined if both nodes have the same. */
  readonly buckets: readonly BucketEntry[] | undefined;
  /** Sent together with the buckets, if the sender has any state. */
  readonly state?: ClusterState | undefined;
  readonly wanted: readonly NodeId[];
  readonly wantsClaims: boolean;
  readonly wantsBuckets: boolean;
}

/** Declares the sender a light client, which takes no gossip. Sent on a new link, and to any peer that gossips. */
export interface LightHello {
  readonly kind: "light-hello";
}
/** A light client asks whether the receiver's view differs. If so, a second request fetches the newer entries. */
export interface ViewRequest {
  readonly kind: "view-request";
  readonly request: RequestId;
  /** The digest of the sender's view; undefined if it has none. */
  readonly digest: RingDigest | undefined;
  /** The versions in the sender's view; undefined in the first request. */
  readonly known: Omit<GossipVersions, "kind"> | undefined;
}
export interface ViewReply {
  readonly kind: "view-reply";
  readonly request: RequestId;
  /** The digest of the sender's view; 0 if it has none. */
  readonly digest: RingDigest;
  /** "differs": repeat the request with versions. "busy": ask another member. "unknown": the sender has no view. */
  readonly outcome: "same" | "differs" | "news" | "busy" | "unknown";
  /** With the outcome "news": the entries that are newer at the sender. */
  readonly news: Pick<GossipNews, "parameters" | "members" | "claims" | "buckets" | "state"> | undefined;
}

/** Why a record is sent. It does not change how the record is merged; the trace and the statistics use it. */
export type PutPurpose = "write" | "repair" | "hint" | "transfer";

/** Why a replica merges a record. A "copy" may be of a partition that the node does not hold. */
export type MergePurpose = PutPurpose | "copy";

/** Asks the receiver to merge this record into its own, and to reply when the result is durable. */
export interface ReplicaPut {
  readonly kind: "replica-put";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly ttlMs: Millis;
  readonly purpose: PutPurpose;
  readonly key: Key;
  readonly set: DvvSet;
  /** Set if the receiver is to keep the record as a hint for this node. */
  readonly hintFor: NodeId | undefined;
  /** The minimum durability for a client's write. Other records are stored strictly, as senders may drop theirs. */
  readonly durability: AskedDurability;
}
/**
 * Sent before a large hint. It counts as the hint's `replica-put` if the receiver has exactly this record already, and
 * is refused otherwise.
 */
export interface HintOffer {
  readonly kind: "hint-offer";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly ttlMs: Millis;
  readonly key: Key;
  readonly salt: string;
  /** The record's `contentHash`. */
  readonly hash: string;
}
/** Why a server cannot store a write. The order defines the wire encoding. */
export const NO_ROOM = ["disk-full", "data-limit"] as const;
export type NoRoom = (typeof NO_ROOM)[number];

export interface ReplicaPutReply {
  readonly kind: "replica-put-reply";
  readonly request: RequestId;
  readonly ring: RingDigest;
  /**
   * Sent only once the record is durable. "stored": merged. "early": merged, but the sender is not serving reads of the
   * key yet. "hinted": the sender is not a quorum member for the key, and keeps the record as hints for the owners.
   */
  readonly outcome: "stored" | "early" | "hinted" | "refused";
  /** The cause of a refusal, if it is a server's lack of room. */
  readonly noRoom?: NoRoom | undefined;
  /** True if, in its own ring, the sender owns the key and holds its partition. Only such replies count for pw. */
  readonly owner: boolean;
  /** How durably the record is stored. Meaningless if the outcome is "refused". */
  readonly durability: Durability;
  /** The key's quorum members, if the sender's ring differs from that of the request; otherwise empty. */
  readonly counted: readonly NodeId[];
}

export interface ReplicaGet {
  readonly kind: "replica-get";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly ttlMs: Millis;
  readonly key: Key;
  /** True if the coordinator treats the receiver as a quorum member. */
  readonly counts: boolean;
  /**
   * The digest of the coordinator's record of the key, merged with its hints, if it has that in memory. If it is still
   * reading its copy or has none, this is `UNREAD_DIGEST`. A large record that differs is held back.
   */
  readonly has?: number | undefined;
}
export interface ReplicaGetReply {
  readonly kind: "replica-get-reply";
  readonly request: RequestId;
  readonly ring: RingDigest;
  /**
   * "failed": the disk read failed. "moved": the coordinator treats the sender as a quorum member, but the sender is
   * not serving reads of the key, or not yet. Neither means "missing". "same": found, with the digest that the
   * coordinator sent. "large": found, but held back until the coordinator asks again without a digest.
   */
  readonly outcome: "found" | "same" | "large" | "missing" | "failed" | "moved";
  /** As in {@link ReplicaPutReply}, for pr. The sender must also serve reads of the key already. */
  readonly owner: boolean;
  readonly set: DvvSet | undefined;
  /** As in `replica-put-reply`. */
  readonly counted: readonly NodeId[];
  /** As in {@link RequestReport}. */
  readonly ages?: readonly WriteAge[] | undefined;
}

/** A node that does not own the key forwards a client's request to one that does. */
export interface CoordinateGet {
  readonly kind: "coordinate-get";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly ttlMs: Millis;
  readonly key: Key;
  readonly r: number | undefined;
  /** How many nodes have forwarded it: 0 from a light client, 1 from the client's own node; see `forwarding.ts`. */
  readonly hops: number;
  readonly pr?: number | undefined;
}
export interface CoordinatePut {
  readonly kind: "coordinate-put";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly ttlMs: Millis;
  readonly key: Key;
  readonly write: ClientWrite;
  readonly hops: number;
}
export interface CoordinateReply {
  readonly kind: "coordinate-reply";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly result: ClientResult;
}

/** "Send me the next page of this partition, after this cursor." */
export interface TransferRequest {
  readonly kind: "transfer-request";
  readonly request: RequestId;
  readonly partition: Partition;
  /** The storage address after which to continue; empty at the start. */
  readonly after: string;
  readonly bytesMax: number;
}
export interface TransferPage {
  readonly kind: "transfer-page";
  readonly request: RequestId;
  readonly partition: Partition;
  /** "refused": the sender does not hold the partition, or could not read it. */
  readonly outcome: "page" | "refused";
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /** The cursor of the next page; undefined after the last one. */
  readonly next: string | undefined;
}

/**
 * A former owner asks whether the receiver owns and holds these partitions, so that it may drop its copies. Valid only
 * if both nodes see the same tokens. Otherwise two former owners with different views could each drop their copy,
 * relying on the other.
 */
export interface ReleaseRequest {
  readonly kind: "release-request";
  readonly request: RequestId;
  /** `placementDigest` of the sender's view. */
  readonly claims: number;
  /** Ascending. */
  readonly partitions: readonly Partition[];
}
export interface ReleaseReply {
  readonly kind: "release-reply";
  readonly request: RequestId;
  /** The partitions that the sender owns and holds, if it sees the same tokens; ascending. */
  readonly partitions: readonly Partition[];
}

/** Asks whether the receiver has durably stored the sender's own entry, at this version or a later one. */
export interface KnownRequest {
  readonly kind: "known-request";
  readonly request: RequestId;
  /** The incarnation and version of the sender's own entry. */
  readonly incarnation: number;
  readonly version: number;
}
export interface KnownReply {
  readonly kind: "known-reply";
  readonly request: RequestId;
  readonly known: boolean;
  /** Partitions that the sender holds but is not serving reads for yet; ascending. */
  readonly unopened: readonly Partition[];
}

/** Sends Merkle tree digests, all of one level. The receiver replies with the children of the nodes that differ. */
export interface TreeRequest {
  readonly kind: "tree-request";
  readonly request: RequestId;
  /** 0 to DEPTH - 1. */
  readonly level: number;
  /** Ascending by index. */
  readonly nodes: readonly { readonly index: number; readonly digest: Digest }[];
}
export interface TreeReply {
  readonly kind: "tree-reply";
  readonly request: RequestId;
  readonly level: number;
  /** The partitions of the requested tree nodes that the sender does not hold; ascending. */
  readonly refused: readonly Partition[];
  /**
   * The tree nodes whose digest differs at the sender, each with the digests of its children in order. A child is
   * undefined if a write below it is not durable yet. Nodes in neither array are equal and durable.
   */
  readonly differing: readonly { readonly index: number; readonly children: readonly (Digest | undefined)[] }[];
}

/** Requests the keys and digests of the records in a Merkle leaf. */
export interface LeafRequest {
  readonly kind: "leaf-request";
  readonly request: RequestId;
  readonly leaf: Leaf;
  /** The storage address after which to continue; empty at the start. */
  readonly after: string;
}
export interface LeafReply {
  readonly kind: "leaf-reply";
  readonly request: RequestId;
  /** "refused": the sender does not hold the partition, or could not read all of it. */
  readonly outcome: "listed" | "refused";
  /** The digest is 0 if the sender's record is corrupt. */
  readonly records: readonly { readonly key: Key; readonly digest: Digest }[];
  readonly next: string | undefined;
}

/** Requests the receiver's records of these keys. */
export interface FetchRequest {
  readonly kind: "fetch-request";
  readonly request: RequestId;
  readonly keys: readonly Key[];
  /** The `contentHash` of the requester's record of each key. The reply omits equal records. */
  readonly known?: { readonly salt: string; readonly hashes: readonly string[] } | undefined;
}
export interface FetchReply {
  readonly kind: "fetch-reply";
  readonly request: RequestId;
  /** In request order. Omits records that are missing, cannot be read now, or do not fit in the page. */
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /** How many of the requested keys, from the first, this reply covers. The rest must be requested again. */
  readonly answered: number;
}

/** Requests the sizes of partitions, to preview a membership change. Correctness does not depend on the reply. */
export interface SizesRequest {
  readonly kind: "sizes-request";
  readonly request: RequestId;
  /** Ascending. */
  readonly partitions: readonly Partition[];
}
export interface SizesReply {
  readonly kind: "sizes-reply";
  readonly request: RequestId;
  /** Ascending. Partitions that could not be read are left out. */
  readonly sizes: readonly PartitionSize[];
}
export interface PartitionSize {
  readonly partition: Partition;
  /** The number of records, including tombstones. */
  readonly keys: number;
  /** The total size of keys and values, without record overhead. */
  readonly bytes: number;
  /** Requests for the partition that the sender has served in about a minute. */
  readonly servedPerMinute: number;
}

/** Requests the changes since a log position or, without `log`, the end of the log. See `recent-writes.ts`. */
export interface RecentRequest {
  readonly kind: "recent-request";
  readonly request: RequestId;
  readonly log: string | undefined;
  /** As in `CaughtUp`. Empty without `log`. */
  readonly since: readonly { readonly position: LogPosition; readonly partitions: readonly Partition[] }[];
}
export interface RecentReply {
  readonly kind: "recent-reply";
  readonly request: RequestId;
  /** The name of the sender's log. */
  readonly log: string;
  /** Partitions that the sender does not hold, or for which its log does not reach back so far; ascending. */
  readonly uncovered: readonly Partition[];
  /** The changed keys of the remaining partitions, each with its digest at the time of the change. */
  readonly changes: readonly LoggedChange[];
  /** The changes are complete up to this position. If `more` is true, there are later changes. */
  readonly upTo: LogPosition;
  readonly more: boolean;
}

/** Identifies a record that is proposed for reaping. */
export interface ReapedRecord {
  readonly key: Key;
  /** The `recordDigest` of the record, which covers its dots, operations and clock. */
  readonly digest: Digest;
}
/**
 * Starts a watch on these keys. A key is quiet if the receiver has exactly this record or none, has no hints for the
 * key, and has no work in flight for it.
 */
export interface ReapWatchRequest {
  readonly kind: "reap-watch-request";
  readonly request: RequestId;
  /** The `membersDigest` of the sender's view. The sender asks all these members; the receiver must know no others. */
  readonly members: number;
  readonly records: readonly ReapedRecord[];
}
export interface ReapWatchReply {
  readonly kind: "reap-watch-reply";
  readonly request: RequestId;
  /** The name of this watch, 0 to 16 hexadecimal digits. Empty if the node watches nothing. */
  readonly watch: string;
  /** Set if the node watches nothing because it was started without `reapAfterMs`. */
  readonly isNotReaping?: true | undefined;
  /** The indices of the records that are quiet; ascending. */
  readonly quiet: readonly number[];
}
/**
 * Sent once all members are watching. The receiver fences off older messages, then reports which keys have not been
 * touched since its watch began.
 */
export interface ReapProofRequest {
  readonly kind: "reap-proof-request";
  readonly request: RequestId;
  readonly watch: string;
}
export interface ReapProofReply {
  readonly kind: "reap-proof-reply";
  readonly request: RequestId;
  readonly quiet: readonly number[];
}
/** Sent once the proof is complete. The receiver drops these records unless they have changed. Not answered. */
export interface ReapDrop {
  readonly kind: "reap-drop";
  readonly watch: string;
  readonly records: readonly ReapedRecord[];
}

/**
 * In a cluster that forgets, tells the receiver how far the sender has synchronized. The numbers are in the stamp
 * (`extensions/forgetting/stamp.ts`), and the reply has the receiver's.
 */
export interface SyncRequest {
  readonly kind: "sync-request";
  readonly request: RequestId;
  /** The newest generation that the sender has stored as begun. */
  readonly begun: number;
  /**
   * The receiver's positions between which it has confirmed versions of the sender
   * (`extensions/forgetting/arrivals.ts`).
   */
  readonly witnessed: { readonly from: number; readonly to: number } | undefined;
  /** From a fenced member: the keys whose versions it has to judge. */
  readonly keys: readonly Key[];
}
export interface SyncReply {
  readonly kind: "sync-reply";
  readonly request: RequestId;
  readonly begun: number;
  /** Whether the sender still has everything that it had at the witnessed positions. */
  readonly remembers: boolean;
  /** The sender's record of each key, with empty values. None if it does not hold or cannot read one of them. */
  readonly sets: readonly DvvSet[];
}

/**
 * What a node stores of a partition: hints for others, its records, and replaced records. "copies" are
 * its records too, but are served even if the node does not hold the partition, and so prove nothing about a quorum.
 */
export type ArchiveStore = "hints" | "records" | "history" | "copies";

/** Requests a page of a partition, for an archive or a point-in-time read; see `partition-reader.ts`. */
export interface ArchiveRequest {
  readonly kind: "archive-request";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly partition: Partition;
  readonly store: ArchiveStore;
  /** Only keys with this prefix. */
  readonly prefix: string;
  /** For the history: only records that may have been current at this wall-clock time. */
  readonly moment: Millis;
  /** The storage address after which to continue; empty at the start. */
  readonly after: string;
  /** The last address to send; undefined for the end of the partition. */
  readonly through: string | undefined;
  readonly bytesMax: number;
  /** Records that the requester already has. They are omitted from the reply if the digest matches. */
  readonly known: readonly { readonly key: Key; readonly digest: Digest }[];
}
export interface ArchivePage {
  readonly kind: "archive-page";
  readonly request: RequestId;
  readonly ring: RingDigest;
  /** "refused": the sender does not serve reads of the partition, or could not read it. */
  readonly outcome: "page" | "refused";
  /** The partition's quorum members, if the sender's ring differs from that of the request; otherwise empty. */
  readonly counted: readonly NodeId[];
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /** The number of corrupt records that the sender found in the range of this page. */
  readonly damaged: number;
  readonly next: string | undefined;
  /** For the history: the wall-clock time from which the sender's history is complete. */
  readonly coveredFrom: Millis;
}

/** A whole member begins a round; see `extensions/copies/copies.ts`. */
export interface CopyCompare {
  readonly kind: "copy-compare";
  readonly request: RequestId;
  /** The sum of the roots of the sender's Merkle trees. */
  readonly total: Digest;
  /** Whether the sender's records have changed since its last round, so that the receiver should run one too. */
  readonly isNews: boolean;
}
export interface CopyRoots {
  readonly kind: "copy-roots";
  readonly request: RequestId;
  /** The root of each partition. Undefined if their sum is that of the request. */
  readonly roots: readonly Digest[] | undefined;
  /** Whether the sender keeps copies. "exceeded" means that it does not, because there is too much data. */
  readonly budget: "whole" | "share" | "exceeded";
  /** The `membersDigest` of the sender's view. */
  readonly members: Digest;
}
/** A write, for a whole member that is not on the key's preference list. It is not acknowledged. */
export interface CopyNews {
  readonly kind: "copy-news";
  readonly key: Key;
  /** Undefined for a large record, which the receiver fetches. */
  readonly set: DvvSet | undefined;
}
/** The last message of a member that closes with an empty outbox; see `extensions/copies/witness.ts`. */
export interface Farewell {
  readonly kind: "farewell";
  /** The sum of the roots of the sender's Merkle trees. */
  readonly total: Digest;
  /** The time at the signaling server, if there is one. */
  readonly at: Millis | undefined;
}

/** Narrows a prefix; see `KeyWindow`. The follower chooses the `id`, which names its lease. */
export interface WindowBounds {
  readonly id: number;
  readonly after: Key | undefined;
  readonly reverse: boolean;
  readonly limit: number | undefined;
  readonly until: Key | undefined;
}
export interface FollowedWindow {
  readonly prefix: string;
  /** Only the key that equals the prefix is needed. */
  readonly isOneKey: boolean;
  readonly window: WindowBounds;
}
/**
 * Requests the receiver's records of these keys, and then each change for 30 seconds. With `since`, only the records
 * that changed after that position in the receiver's log are sent.
 */
export interface FollowRequest extends FollowedWindow {
  readonly kind: "follow-request";
  readonly request: RequestId;
  /** The `next` cursor of the previous page; empty at the start. */
  readonly after: string;
  readonly since: { readonly log: string; readonly position: LogPosition } | undefined;
  /** The records after `after` that the sender has. Ignored with `since`. */
  readonly known?: KnownRanges | undefined;
  /** See `WantedKeys.omitsDeleted`. Ignored with `since`. */
  readonly omitsDeleted?: boolean | undefined;
  /** From a member: only the records of these keys are wanted, and no lease; see `extensions/follow/omissions.ts`. */
  readonly keys?: readonly Key[] | undefined;
}
/** See `extensions/follow/known-ranges.ts`. */
export interface KnownRanges {
  /** Consecutive ranges in the window's order, each with its last key. */
  readonly ranges: readonly { readonly key: Key; readonly digest: number }[];
  /** If false, the sender has more records, so the page ends with the last range. */
  readonly isAll: boolean;
}
export interface FollowPage {
  readonly kind: "follow-page";
  readonly request: RequestId;
  /** "restart": the log does not reach back far enough, so request all records. "refused": retry later. */
  readonly outcome: "page" | "restart" | "refused";
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /** Where the next page begins; undefined after the last one. */
  readonly next: string | undefined;
  /** The partitions for which the sender serves reads; ascending. */
  readonly serves: readonly Partition[];
  readonly log: string;
  /** The log position that these pages reflect. Later changes are not included. */
  readonly upTo: LogPosition;
  /** From a relay: where its window ends, and the holders that it lacks for a complete answer. */
  readonly until: Key | undefined;
  readonly unreached: readonly NodeId[];
  /** The request was refused because the sender has reached its limit of leases. */
  readonly isFull: boolean;
  /** The indexes of the request's known ranges whose records are left out, because they match. */
  readonly same?: readonly number[] | undefined;
  /** To a member: the time of the latest tombstone that the page leaves out, if it does. */
  readonly omittedUntil?: Millis | undefined;
}
/**
 * Renews these leases and requests the changes after their log positions. The receiver sends values only for the
 * partitions in `values`.
 */
export interface FollowRenew {
  readonly kind: "follow-renew";
  readonly request: RequestId;
  readonly leases: readonly (FollowedWindow & {
    readonly window: WindowBounds;
    readonly log: string;
    readonly position: LogPosition;
  })[];
  readonly values: readonly Partition[];
}
export interface FollowRenewed {
  readonly kind: "follow-renewed";
  /** 0 if a relay sends this message without a request. */
  readonly request: RequestId;
  /** If there are RENEWED_MAX, further ones may follow `upTo`, and the follower renews again. */
  readonly changes: readonly { readonly key: Key; readonly digest: number }[];
  /** The ids of the windows whose changes are not listed. The follower must request each of them again. */
  readonly stale: readonly number[];
  readonly serves: readonly Partition[];
  readonly upTo: LogPosition;
}
/** Ends the lease of this window. Sent only by guests and on their behalf. Not answered. */
export interface FollowEnd {
  readonly kind: "follow-end";
  readonly id: number;
}
/**
 * Announces a changed record whose value another holder sends. A light client also sends it to its
 * relay, with the dot of a value that it is writing. Not answered.
 */
export interface FollowVersion {
  readonly kind: "follow-version";
  readonly key: Key;
  readonly clock: Clock;
}
/** Sends a changed record to a follower. Not answered. */
export interface FollowNews {
  readonly kind: "follow-news";
  readonly key: Key;
  readonly set: DvvSet;
  /** The sibling at this index is sent as a tombstone, because the follower has its value. */
  readonly omitted?: { readonly at: number; readonly checksum: number } | undefined;
}

/** What a caller sends on a channel. */
export interface ChannelPost {
  readonly channel: string;
  readonly text: string;
  /** The recipients; undefined for all nodes. */
  readonly to: readonly NodeId[] | undefined;
}
/** A message that the receiver delivers to its listeners and relays to its peers. Neither answered nor stored. */
export interface ChannelMessage extends ChannelPost {
  readonly kind: "channel-message";
  readonly author: NodeId;
  /** Identifies one run of the author. `sequence` increases within that run. */
  readonly stream: number;
  readonly sequence: number;
  /** Nodes, other than the author, to which the message need not be relayed. */
  readonly covered: readonly NodeId[];
}

/** Requests the receiver's statistics since it started. Correctness does not depend on the reply. */
export interface StatisticsRequest {
  readonly kind: "statistics-request";
  readonly request: RequestId;
}
export interface StatisticsReply {
  readonly kind: "statistics-reply";
  readonly request: RequestId;
  readonly statistics: StatisticsSnapshot;
}

export type Message =
  | Ping
  | Pong
  | Probe
  | ProbeReply
  | GossipDigest
  | GossipVersions
  | GossipNews
  | GossipEntry
  | LoadNews
  | LightHello
  | ViewRequest
  | ViewReply
  | ReplicaPut
  | ReplicaPutReply
  | HintOffer
  | ReplicaGet
  | ReplicaGetReply
  | CoordinateGet
  | CoordinatePut
  | CoordinateReply
  | StillWorking
  | Purge
  | TransferRequest
  | TransferPage
  | ReleaseRequest
  | ReleaseReply
  | KnownRequest
  | KnownReply
  | TreeRequest
  | TreeReply
  | LeafRequest
  | LeafReply
  | FetchRequest
  | FetchReply
  | SizesRequest
  | SizesReply
  | RecentRequest
  | RecentReply
  | ReapWatchRequest
  | ReapWatchReply
  | ReapProofRequest
  | ReapProofReply
  | ReapDrop
  | SyncRequest
  | SyncReply
  | ArchiveRequest
  | ArchivePage
  | CopyCompare
  | CopyRoots
  | CopyNews
  | Farewell
  | FollowRequest
  | FollowPage
  | FollowNews
  | FollowRenew
  | FollowRenewed
  | FollowVersion
  | FollowEnd
  | AccessMessage
  | ChannelMessage
  | TableMessage
  | StatisticsRequest
  | StatisticsReply
  | LivenessNews
  | Routed
  | Unlink;

export type RoutableMessage = Exclude<Message, Ping | Pong | LightHello | LivenessNews | Routed | Unlink>;

/** Whether a member is running; see `extensions/overlay/liveness.ts`. */
export interface LivenessEntry {
  readonly node: NodeId;
  /** The member increments the version to refute a report of its absence. */
  readonly version: number;
  /** Identifies the member's current run; 0 if the member is reported as absent. */
  readonly epoch: Epoch;
}

/** Between members: changed entries, or all of them. To a light client: the members that the sender does not reach. */
export interface LivenessNews {
  readonly kind: "liveness";
  readonly entries: readonly LivenessEntry[];
  /** The digest of all the sender's entries. A receiver with a different digest replies with all its entries. */
  readonly digest: number | undefined;
}

/** A message in transit between two members that have no direct link; see `extensions/overlay/router.ts`. */
export interface Routed {
  readonly kind: "routed";
  readonly to: NodeId;
  /** The epoch of the receiver's current run, as far as the sender knows. */
  readonly epoch: Epoch;
  readonly sender: LivenessEntry;
  /** The members that have relayed the message so far. */
  readonly relays: readonly NodeId[];
  readonly lane: "foreground" | "background";
  readonly message: RoutableMessage;
}

/** Asks the peer to close the link. The sender stays reachable through other members. */
export interface Unlink {
  readonly kind: "unlink";
}

/** The sender's answer is waiting for a slow link that is making progress, so the receiver should not time out. */
export interface StillWorking {
  readonly kind: "still-working";
}

/** A light client's `client-purge`, for a member to enter in the view (`horizon/settings.ts`). */
export interface Purge {
  readonly kind: "purge";
  readonly since: number;
}

/** A client's write. */
export interface ClientWrite {
  /** null deletes the key. */
  readonly value: Uint8Array | null;
  /** The clock of the read that this write follows; empty for a blind write. */
  readonly context: Clock;
  readonly operation: OperationId;
  /**
   * The actor of the new dot. The dot's counter is the next one after those that the context covers. If undefined, the
   * coordinator uses its own actor. Set whenever the put may reach several coordinators; see `operation-dots.ts`.
   */
  readonly actor?: Actor | undefined;
  /**
   * The actor is lent (`lent-actors.ts`), and the new dot follows this counter, whether or not the
   * context covers it.
   */
  readonly after?: number | undefined;
  /**
   * No other node has been sent this write, so it can still get another dot. The coordinator lends
   * one instead of adding an actor to a clock with at least this many spare entries. With 0, it always lends one.
   */
  readonly lendAbove?: number | undefined;
  /**
   * The coordinator rejects a new write that would leave more siblings than this. With 1, the write must replace all
   * versions that the coordinator has. With 0, the write must already be stored, and is only replicated again. Older
   * builds ignore this field.
   */
  readonly siblingsMax?: number | undefined;
  /**
   * With `siblingsMax` 1: versions with these operation ids may stay beside the new one. At most
   * SIBLINGS_DECODED_MAX ids.
   */
  readonly spared?: readonly OperationId[] | undefined;
  /**
   * Only the node that the client prefers is asked to coordinate the put, and its refusals go to the client. If it is
   * unreachable or silent, the put fails with "quorum". Has no effect without a preferred node, and is never sent.
   */
  readonly isPinned?: boolean | undefined;
  /** With `siblingsMax` 1: a node outside the writer's zone must check the put; see `update-route.ts`. */
  readonly needsOtherDevice?: true | undefined;
  /** How many nodes have checked this update. Set once it is on its way to its orderer. */
  readonly checks?: number | undefined;
  /** How many races for the key the writer has lost in a row, if any; see `update-queue.ts`. */
  readonly losses?: number | undefined;
  /**
   * The coordinator does not answer with the acknowledgements of one browser's tabs while a node elsewhere may still
   * reply.
   */
  readonly spansDevices?: true | undefined;
  /**
   * With `siblingsMax` 0: the value has been sent before and is left empty. This is its CRC-32, so
   * that another write with the same operation id is not taken for this one.
   */
  readonly omittedChecksum?: number | undefined;
  /**
   * The generation that the writer knew no later than its first attempt; see
   * `horizon/old-writes.ts`.
   */
  readonly since?: number | undefined;
  /** Wall-clock time at the client's node. */
  readonly at: Millis;
  /** How many durable acknowledgements to wait for; undefined for the default of the bucket or the cluster. */
  readonly w: number | undefined;
  /** How many acknowledgements must come from owners that hold the partition; undefined for the default. */
  readonly pw?: number | undefined;
  /** How many acknowledgements must be strict, i.e. survive a power failure; undefined for the default. */
  readonly dw?: number | undefined;
  /**
   * "last-write-wins": replaces all versions that the coordinator knows, unless one is newer by the wall clock (paper,
   * section 6: session data). Undefined: the bucket's policy in the coordinator's view.
   */
  readonly policy?: "siblings" | "last-write-wins" | undefined;
}

/** How a request was served, for status lines, lessons and error messages. Arrays are in preference list order. */
export interface RequestReport {
  readonly coordinator: NodeId;
  /** How many replies were needed, capped by the number of quorum members. */
  readonly needed: number;
  /** The number of quorum members for this key; 0 if it is unknown because no coordinator replied. */
  readonly counted: number;
  /** How many replies had to come from owners that hold the partition (pr or pw); 0 if not requested. */
  readonly ownersNeeded: number;
  /** How many replies did come from such owners. */
  readonly ownersAnswered: number;
  /** How many acknowledgements of a put had to be strict (dw). */
  readonly strictNeeded: number;
  /**
   * How many acknowledgements were strict when the client was answered. `inMemory` counts those that were in memory
   * only, which are lost if the acknowledging tab crashes.
   */
  readonly strictAnswered: number;
  readonly inMemory: number;
  /** The nodes that had replied when the client was answered, including the coordinator. */
  readonly answered: readonly NodeId[];
  /** The quorum members that had not replied or, if no coordinator replied, the nodes asked to coordinate. */
  readonly silent: readonly NodeId[];
  /** The nodes in `silent` that did reply, but with a disk failure. */
  readonly refused: readonly NodeId[];
  /** The servers in `refused` that lack room. Absent if there are none. */
  readonly noRoom?: readonly { readonly node: NodeId; readonly why: NoRoom }[] | undefined;
  /** Owners for which another node keeps a hint. */
  readonly hintedFor: readonly NodeId[];
  /** From the start of coordination to the answer. */
  readonly elapsedMs: Millis;
  /** The ages of a get's versions. Absent if there are none. */
  readonly ages?: readonly WriteAge[] | undefined;
}

/** For how long a replica has held a version at the least, by its monotonic clock (`replica/write-ages.ts`). */
export interface WriteAge {
  readonly operation: OperationId;
  readonly ageMs: Millis;
}

export type ClientResult =
  | { readonly outcome: "got"; readonly set: DvvSet; readonly first: NodeId; readonly report: RequestReport }
  /** `clock` covers what the client may now overwrite: its own write if that has no siblings, else what it had read. */
  | { readonly outcome: "put"; readonly clock: Clock; readonly siblings: number; readonly report: RequestReport }
  | { readonly outcome: "failed"; readonly failure: RequestFailure; readonly report: RequestReport | undefined };

export type RequestFailure =
  | { readonly code: "quorum" }
  | {
      readonly code: "too-many-siblings";
      readonly siblings: number;
      /** The put had `lendAbove`, so no node has stored it, and its dot is unused. */
      readonly isFinal?: true | undefined;
      /** A node that was asked earlier has not answered, and may have stored the put. */
      readonly isInDoubt?: true | undefined;
    }
  /** Answers a put with `lendAbove`. Nothing was written, and the writer sends the put again with this dot. */
  | { readonly code: "lent"; readonly dot: Dot }
  /** `isFinal`, here and for "storage": the put had `lendAbove` and was not minted, so it can still get another dot. */
  | { readonly code: "not-ready"; readonly isFinal?: true | undefined }
  | { readonly code: "overloaded" }
  | { readonly code: "storage"; readonly isFinal?: true | undefined }
  | { readonly code: "operation-reused" }
  /** `generation` is the stamp for a new write. It is absent if another coordinator may have stored this request. */
  | { readonly code: "too-old"; readonly generation: number | undefined }
  /**
   * "clock-entries" may come with a lent dot, under which the guest can send the write again, and
   * "invalid" comes with the text of `extensions/access/check-issues.ts`.
   */
  | {
      readonly code: "denied";
      readonly why: Denial;
      readonly dot?: Dot | undefined;
      readonly issues?: string | undefined;
    };

export const ISSUES_BYTES_MAX = 4_096;

/** Why a member refuses a guest's request (`extensions/access/claims.ts`). The order defines the wire encoding. */
export const DENIALS = [
  "rights",
  "value-bytes",
  "clock-entries",
  "claim",
  "stored-bytes",
  "invalid",
  "unchecked",
] as const;
export type Denial = (typeof DENIALS)[number];

/** Carries an access list or a guest's standing. The body is JSON, so its parser is loaded only when one arrives. */
export interface AccessMessage {
  readonly kind: "access-message";
  readonly text: string;
}

/** The order defines the wire encoding. `tables/group-message.ts` explains each topic. */
export const TABLE_TOPICS = [
  "vote",
  "vote-reply",
  "append",
  "copy",
  "append-reply",
  "stand",
  "dismiss",
  "news",
  "request",
  "reply",
  "found",
  "found-reply",
  "survey",
  "survey-reply",
] as const;
export type TableTopic = (typeof TABLE_TOPICS)[number];

/** A message of the tables' Raft group. The body is JSON, so a page loads the code for tables only when one arrives. */
export interface TableMessage {
  readonly kind: "table-message";
  readonly topic: TableTopic;
  readonly text: string;
}

/** These messages apply to a single link, so they are never routed. */
const LINK_KINDS: readonly Message["kind"][] = ["ping", "pong", "light-hello", "liveness", "unlink", "routed"];

export function isRoutable(message: Pick<Message, "kind">): message is RoutableMessage {
  return !LINK_KINDS.includes(message.kind);
}
