/**
 * The messages between nodes. `src/core/README.md` lists them by topic; `wire/codec.ts` encodes them.
 *
 * Requests carry a request id, the digest of the sender's ring, and the time in which they must be answered;
 * replies repeat the id. There is only one message that writes: client writes, read repair, hints and transfers
 * all send `replica-put`, because merging is idempotent.
 */

import type { BucketEntry } from "../membership/buckets.ts";
import type { Clock, DvvSet } from "../replica/dvvset.ts";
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

/** "Are you there?" Also greets on a new link: "from now on, address this epoch of mine." */
export interface Ping {
  readonly kind: "ping";
  readonly sequence: number;
  /** The sender drops messages to an earlier epoch of its own. */
  readonly epoch: Epoch;
}
export interface Pong {
  readonly kind: "pong";
  readonly sequence: number;
  readonly epoch: Epoch;
}
/** "I hear nothing of `target`; do you?" Detects one-sided failures (SWIM: ping-req). */
export interface Probe {
  readonly kind: "probe";
  readonly sequence: number;
  readonly target: NodeId;
}
export interface ProbeReply {
  readonly kind: "probe-reply";
  readonly sequence: number;
  readonly target: NodeId;
  /** Whether the asked node heard from the target lately, or has no ping to it overdue. */
  readonly alive: boolean;
}

/** Opens a gossip round, which ends here if both see the same ring. `ring` is undefined from a node without one. */
export interface GossipDigest {
  readonly kind: "gossip-digest";
  readonly ring: RingDigest | undefined;
}
/** First message of a gossip exchange: the versions that the sender has. */
export interface GossipVersions {
  readonly kind: "gossip-versions";
  readonly members: readonly { readonly node: NodeId; readonly incarnation: number; readonly version: number }[];
  /** Digest of all claims; undefined from a node that has no view. */
  readonly claims: number | undefined;
  /** Digest of all bucket entries; undefined from a node that has no view. */
  readonly buckets: number | undefined;
}
/** "My own entry has changed." Sent to all linked members, so that none of them has to pass it on. */
export interface GossipEntry {
  readonly kind: "gossip-entry";
  readonly parameters: ClusterParameters;
  /** The sender's entry, and no other. */
  readonly members: readonly Member[];
  /** The sender's view. A receiver that lacks other parts of it starts a round instead. */
  readonly known: Omit<GossipVersions, "kind">;
}
/** How busy members say they are. A rumour; nobody answers it. */
export interface LoadNews {
  readonly kind: "load-news";
  /** By node, ascending. */
  readonly entries: readonly LoadEntry[];
}
/** Second and third message: what is newer at the sender, and what it wants in return. */
export interface GossipNews {
  readonly kind: "gossip-news";
  readonly parameters: ClusterParameters;
  readonly members: readonly Member[];
  readonly claims: readonly Claim[] | undefined;
  /** All entries, sorted by name; undefined if both nodes have the same. */
  readonly buckets: readonly BucketEntry[] | undefined;
  readonly wanted: readonly NodeId[];
  readonly wantsClaims: boolean;
  readonly wantsBuckets: boolean;
}

/** "I am a light client and no member, so do not gossip with me." Sent on a new link, and to any peer that gossips. */
export interface LightHello {
  readonly kind: "light-hello";
}
/** A light client asks: "Is your view different from mine?" If it is, it asks again: "What do I lack?" */
export interface ViewRequest {
  readonly kind: "view-request";
  readonly request: RequestId;
  /** Of the asker's view; undefined if it has none. */
  readonly digest: RingDigest | undefined;
  /** The versions that the asker has; undefined in the first question. */
  readonly known: Omit<GossipVersions, "kind"> | undefined;
}
export interface ViewReply {
  readonly kind: "view-reply";
  readonly request: RequestId;
  /** Of the sender's view; 0 when it has none. */
  readonly digest: RingDigest;
  /**
   * "differs": ask again, with versions. "busy": ask another member. "unknown": the sender has met none itself.
   */
  readonly outcome: "same" | "differs" | "news" | "busy" | "unknown";
  /** With "news": what is newer at the sender. */
  readonly news: Pick<GossipNews, "parameters" | "members" | "claims" | "buckets"> | undefined;
}

/** Why a record is sent. It does not change how the record is merged; the trace and the statistics use it. */
export type PutPurpose = "write" | "repair" | "hint" | "transfer";

/** "Merge this record into yours, and answer when it is durable." */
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
  /** How durably a client's write must be stored at least. All other records are strict: senders may drop theirs. */
  readonly durability: AskedDurability;
}
export interface ReplicaPutReply {
  readonly kind: "replica-put-reply";
  readonly request: RequestId;
  readonly ring: RingDigest;
  /**
   * Sent only once the record is durable. "stored": merged. "early": merged, but the sender does not serve reads of
   * the key yet. "hinted": the sender does not count for the key, and keeps the record as hints for its owners.
   */
  readonly outcome: "stored" | "early" | "hinted" | "refused";
  /** True if the sender owns the key and holds its partition, by its own ring. Only such answers count for pw. */
  readonly owner: boolean;
  /** How durably the record is stored now, unless it was refused. */
  readonly durability: Durability;
  /** Whose replies count for the key, if the sender sees another ring than the request; otherwise empty. */
  readonly counted: readonly NodeId[];
}

export interface ReplicaGet {
  readonly kind: "replica-get";
  readonly request: RequestId;
  readonly ring: RingDigest;
  readonly ttlMs: Millis;
  readonly key: Key;
  /** The asker counts the receiver for its quorum. */
  readonly counts: boolean;
  /** The digest of what the asker has of the key, record and hints joined, if that is in its memory. */
  readonly has?: number | undefined;
}
export interface ReplicaGetReply {
  readonly kind: "replica-get-reply";
  readonly request: RequestId;
  readonly ring: RingDigest;
  /**
   * "failed": the disk did not answer. "moved": the asker counts the sender for its quorum, but it does not
   * serve reads of the key, or not yet. Neither means "missing". "same": found, with the digest that the asker has.
   */
  readonly outcome: "found" | "same" | "missing" | "failed" | "moved";
  /** As in {@link ReplicaPutReply}, for pr. The sender must also serve reads of the key already. */
  readonly owner: boolean;
  readonly set: DvvSet | undefined;
  /** As in `replica-put-reply`. */
  readonly counted: readonly NodeId[];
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
 * "I no longer own these partitions. Do you own and hold them? May I drop my copies?" Valid only if both see the same
 * tokens. Otherwise two former owners with different views could each drop its copy because of the other.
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

/** "Have you stored, durably, my own entry up to this version?" */
export interface KnownRequest {
  readonly kind: "known-request";
  readonly request: RequestId;
  /** Of the sender's own entry. */
  readonly incarnation: number;
  readonly version: number;
}
export interface KnownReply {
  readonly kind: "known-reply";
  readonly request: RequestId;
  readonly known: boolean;
  /** Partitions that the sender holds but does not serve reads of yet; ascending. */
  readonly unopened: readonly Partition[];
}

/** "My Merkle trees have these digests. Where do yours differ, and what is below?" All nodes are of one level. */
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
  /** Partitions of these nodes that the sender does not hold; ascending. */
  readonly refused: readonly Partition[];
  /**
   * Nodes whose digest differs at the sender, with its digests of their children, in order; undefined where
   * something below is not durable yet. Nodes in neither list are equal and durable.
   */
  readonly differing: readonly { readonly index: number; readonly children: readonly (Digest | undefined)[] }[];
}

/** "What do you have in this leaf?" */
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
  /** The digest is 0 if the record is damaged there. */
  readonly records: readonly { readonly key: Key; readonly digest: Digest }[];
  readonly next: string | undefined;
}

/** "Send me your records of these keys." */
export interface FetchRequest {
  readonly kind: "fetch-request";
  readonly request: RequestId;
  readonly keys: readonly Key[];
}
export interface FetchReply {
  readonly kind: "fetch-reply";
  readonly request: RequestId;
  /** In the order asked. Records that are missing, cannot be read now, or no longer fit in the page are left out. */
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /** How many keys, from the first on, this answer covers. The others must be asked for again. */
  readonly answered: number;
}

/** "How much is in these partitions?" For the preview of a membership change; nothing depends on the answer. */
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
  /** Records, tombstones included. */
  readonly keys: number;
  /** Of keys and values, without the overhead of records. */
  readonly bytes: number;
  /** Requests for the partition that the sender has served in about a minute. */
  readonly servedPerMinute: number;
}

/** "What has changed on your disk since then?" Without `log`: where is its end? See `recent-writes.ts`. */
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
  /** Changed keys of the other partitions, with their digests at that time. */
  readonly changes: readonly LoggedChange[];
  /** The changes are complete up to here. With `more`, later ones follow. */
  readonly upTo: LogPosition;
  readonly more: boolean;
}

/** A key whose record was to be reaped when it was asked about. */
export interface ReapedRecord {
  readonly key: Key;
  /** The `recordDigest` of that record, over its dots, operations and clock. */
  readonly digest: Digest;
}
/** "Watch these keys. Do you have exactly this record of each, or none, no hints, and nothing under way?" */
export interface ReapWatchRequest {
  readonly kind: "reap-watch-request";
  readonly request: RequestId;
  /** The `membersDigest` of the sender's view: it asks all these members, and the receiver must know no others. */
  readonly members: number;
  readonly records: readonly ReapedRecord[];
}
export interface ReapWatchReply {
  readonly kind: "reap-watch-reply";
  readonly request: RequestId;
  /** The name of this watch, 0 to 16 hexadecimal digits. Empty if the node watches nothing. */
  readonly watch: string;
  /** The indices of the records to which the answer is yes; ascending. */
  readonly quiet: readonly number[];
}
/** "All members watch. Ignore what was sent before now, then say which keys nothing has touched since you began." */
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
/** "The proof is complete: drop these records, unless they have changed." Not answered. */
export interface ReapDrop {
  readonly kind: "reap-drop";
  readonly watch: string;
  readonly records: readonly ReapedRecord[];
}

/** What a node stores of a partition: hints for others, its records, and replaced records. */
export type ArchiveStore = "hints" | "records" | "history";

/** "What do you have of this partition?" For an archive or a point-in-time read; see `partition-reader.ts`. */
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
  /** Records whose digest the asker already has are not sent. */
  readonly known: readonly { readonly key: Key; readonly digest: Digest }[];
}
export interface ArchivePage {
  readonly kind: "archive-page";
  readonly request: RequestId;
  readonly ring: RingDigest;
  /** "refused": the sender does not serve reads of the partition, or could not read it. */
  readonly outcome: "page" | "refused";
  /** Whose replies count for the partition, if the sender sees another ring than the request; otherwise empty. */
  readonly counted: readonly NodeId[];
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /** How many records in the range of this page are damaged there. */
  readonly damaged: number;
  readonly next: string | undefined;
  /** For the history: the wall-clock time from which on it is complete. */
  readonly coveredFrom: Millis;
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
  /** Since protocol 4. */
  readonly window: WindowBounds | undefined;
}
/**
 * "Send me your records of these keys, and then each change, for half a minute." With `since`: only what has changed
 * after that position of your log.
 */
export interface FollowRequest extends FollowedWindow {
  readonly kind: "follow-request";
  readonly request: RequestId;
  /** The `next` of the page before; empty at the start. */
  readonly after: string;
  readonly since: { readonly log: string; readonly position: LogPosition } | undefined;
}
export interface FollowPage {
  readonly kind: "follow-page";
  readonly request: RequestId;
  /** "restart": the log does not reach back so far; ask for all records. "refused": ask again later. */
  readonly outcome: "page" | "restart" | "refused";
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /** Where the next page begins; undefined after the last one. */
  readonly next: string | undefined;
  /** The partitions whose reads the sender serves; ascending. Protocol 3 has them with the last page only. */
  readonly serves: readonly Partition[];
  readonly log: string;
  /** Later changes are not in these pages. */
  readonly upTo: LogPosition;
  /** From a relay, since protocol 4: where its window ends, and the holders that it lacks for a complete answer. */
  readonly until: Key | undefined;
  readonly unreached: readonly NodeId[];
  /** Since protocol 4: it is refused because the sender has as many leases as it can. */
  readonly isFull: boolean;
}
/** "Renew these leases, and name what has changed after their positions. Send me values of these partitions only." */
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
  /** 0 if a relay sends it unasked. */
  readonly request: RequestId;
  readonly changes: readonly { readonly key: Key; readonly digest: number }[];
  /** The ids of the windows whose changes are not named. The follower has to ask for each of them. */
  readonly stale: readonly number[];
  readonly serves: readonly Partition[];
  readonly upTo: LogPosition;
}
/** "This record has changed here, and another holder sends you its value." Not answered. */
export interface FollowVersion {
  readonly kind: "follow-version";
  readonly key: Key;
  readonly clock: Clock;
}
/** "This record has changed here." Not answered. */
export interface FollowNews {
  readonly kind: "follow-news";
  /** Followers of protocol 3 find their window by it. Later ones go by the key. */
  readonly prefix: string;
  readonly key: Key;
  readonly set: DvvSet;
}

/** What a caller sends on a channel. */
export interface ChannelPost {
  readonly channel: string;
  readonly text: string;
  /** Undefined: for all nodes. */
  readonly to: readonly NodeId[] | undefined;
}
/** "Tell your listeners, and pass it on." Neither answered nor stored. */
export interface ChannelMessage extends ChannelPost {
  readonly kind: "channel-message";
  readonly author: NodeId;
  /** Names one start of the author, within which `sequence` grows. */
  readonly stream: number;
  readonly sequence: number;
  /** Nodes to which it need not be passed on, beside the author. */
  readonly covered: readonly NodeId[];
}

/** "What have you counted since you started?" Nothing depends on the answer. */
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
  | ReplicaGet
  | ReplicaGetReply
  | CoordinateGet
  | CoordinatePut
  | CoordinateReply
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
  | ArchiveRequest
  | ArchivePage
  | FollowRequest
  | FollowPage
  | FollowNews
  | FollowRenew
  | FollowRenewed
  | FollowVersion
  | ChannelMessage
  | TableMessage
  | StatisticsRequest
  | StatisticsReply
  | LivenessNews
  | Routed
  | Unlink;

export type RoutableMessage = Exclude<Message, Ping | Pong | LightHello | LivenessNews | Routed | Unlink>;

/** Whether a member is running; see `overlay/liveness.ts`. */
export interface LivenessEntry {
  readonly node: NodeId;
  /** The member raises it to refute a report of its absence. */
  readonly version: number;
  /** Names the member's present start; 0 if it is reported as absent. */
  readonly epoch: Epoch;
}

/** Between members: changed entries, or all of them. To a light client: the members that the sender does not reach. */
export interface LivenessNews {
  readonly kind: "liveness";
  readonly entries: readonly LivenessEntry[];
  /** Of all the sender's entries. A receiver with another digest replies with all of its own. */
  readonly digest: number | undefined;
}

/** A message on its way between two members that have no link; see `overlay/router.ts`. */
export interface Routed {
  readonly kind: "routed";
  readonly to: NodeId;
  /** Of the receiver's start, as the sender knows it. */
  readonly epoch: Epoch;
  readonly sender: LivenessEntry;
  /** The members that have passed it on so far. */
  readonly relays: readonly NodeId[];
  readonly lane: "foreground" | "background";
  readonly message: RoutableMessage;
}

/** Asks the peer to close the link. The sender stays reachable through other members. */
export interface Unlink {
  readonly kind: "unlink";
}

/** A client's write. */
export interface ClientWrite {
  /** null deletes the key. */
  readonly value: Uint8Array | null;
  /** The clock of the read that this write follows; empty for a blind write. */
  readonly context: Clock;
  readonly operation: OperationId;
  /**
   * The actor of the new dot, whose counter follows those that the context covers. Undefined: the coordinator
   * uses its own. Set whenever the put may reach several coordinators; see `operation-dots.ts`.
   */
  readonly actor?: Actor | undefined;
  /**
   * The coordinator refuses a new write that would leave more siblings. With 1 it must replace all that the
   * coordinator has. With 0 it must be there already, and is only replicated again. Older builds ignore it.
   */
  readonly siblingsMax?: number | undefined;
  /** Wall-clock time at the client's node. */
  readonly at: Millis;
  /** How many durable acknowledgements to wait for; undefined for the default of the bucket or the cluster. */
  readonly w: number | undefined;
  /** How many of them must come from owners that hold the partition; 0 for none, undefined for the default. */
  readonly pw?: number | undefined;
  /** How many of them must be strict, which survives a power failure; 0 for none, undefined for the default. */
  readonly dw?: number | undefined;
  /**
   * "last-write-wins": replaces all versions that the coordinator knows, unless one is newer by the wall clock
   * (paper, section 6: session data). Undefined: as the bucket says, as far as the coordinator knows.
   */
  readonly policy?: "siblings" | "last-write-wins" | undefined;
}

/** How a request went, for status lines, lessons and error texts. Lists are in the order of the preference list. */
export interface RequestReport {
  readonly coordinator: NodeId;
  /** How many replies were needed, capped by the nodes that count. */
  readonly needed: number;
  /** How many nodes count for this key; 0 if no coordinator has answered, so that it is unknown. */
  readonly counted: number;
  /** How many replies had to come from owners that hold the partition (pr or pw); 0 if not asked for. */
  readonly ownersNeeded: number;
  /** How many did come from them. */
  readonly ownersAnswered: number;
  /** How many acknowledgements of a put had to be strict (dw). */
  readonly strictNeeded: number;
  /** How many were strict when the client was answered. `inMemory`: in memory only, and lost if that tab crashes. */
  readonly strictAnswered: number;
  readonly inMemory: number;
  /** The nodes that had answered by then, including the coordinator. */
  readonly answered: readonly NodeId[];
  /** The nodes that count and had not answered; without a coordinator's answer, those that were to coordinate. */
  readonly silent: readonly NodeId[];
  /** The silent nodes that did answer, but whose disk refused. */
  readonly refused: readonly NodeId[];
  /** Owners for which another node keeps a hint. */
  readonly hintedFor: readonly NodeId[];
  /** From the start of coordination to the answer. */
  readonly elapsedMs: Millis;
}

export type ClientResult =
  | { readonly outcome: "got"; readonly set: DvvSet; readonly first: NodeId; readonly report: RequestReport }
  /** `clock`: what the client may now overwrite: its own write if it stands alone, or else only what it had read. */
  | { readonly outcome: "put"; readonly clock: Clock; readonly siblings: number; readonly report: RequestReport }
  | { readonly outcome: "failed"; readonly failure: RequestFailure; readonly report: RequestReport | undefined };

export type RequestFailure =
  | { readonly code: "quorum" }
  | { readonly code: "too-many-siblings"; readonly siblings: number }
  | { readonly code: "not-ready" }
  | { readonly code: "overloaded" }
  | { readonly code: "storage" }
  | { readonly code: "operation-reused" };

/** In the order of their bytes. `tables/group-message.ts` explains them. */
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

/** Its body is JSON, so that a page needs the code of tables only when one comes. */
export interface TableMessage {
  readonly kind: "table-message";
  readonly topic: TableTopic;
  readonly text: string;
}
