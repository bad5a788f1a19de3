/** The trace events of a node, and the terms that they use. All features share this one vocabulary. */

import type { ClusterState } from "../membership/cluster-state.ts";
import type { Leaf } from "../repair/merkle-forest.ts";
import type { Clock } from "../replica/dvvset.ts";
import type { Actor, Key, Millis, NodeId } from "./identifiers.ts";
import type { Message, MergePurpose } from "./message.ts";
import type { GuestRefusal } from "./person.ts";

/** A trace event. The lab renders these, transcripts print them, and the simulator's `sometimes` checks count them. */
export type Note =
  | { readonly what: "phase"; readonly phase: NodePhase }
  | { readonly what: "view"; readonly members: number }
  /** An operator has changed the membership at this node. */
  | { readonly what: "membership-changed"; readonly change: "leave" | "remove"; readonly node: NodeId }
  /** This node removes a member that it has not reached for this long. */
  | { readonly what: "grace-over"; readonly node: NodeId; readonly silentMs: Millis }
  /** This node declares a member dormant that it has not reached for this long. */
  | { readonly what: "dormant"; readonly node: NodeId; readonly silentMs: Millis }
  /** This node has learned that it was declared dormant, or that the cluster may have forgotten it. */
  | { readonly what: "returned" }
  /** The cluster has forgotten deletes that this node may have missed, so it serves nothing until it has checked. */
  | { readonly what: "fenced" }
  /** The check has dropped this many versions as deleted, and set aside this many that it could not judge. */
  | { readonly what: "unfenced"; readonly deleted: number; readonly setAside: number }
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
      readonly purpose: MergePurpose;
      readonly siblings: number;
      readonly changed: boolean;
    }
  | { readonly what: "read-repair"; readonly key: Key; readonly to: NodeId }
  | { readonly what: "hint-kept"; readonly key: Key; readonly target: NodeId }
  | { readonly what: "hint-delivered"; readonly key: Key; readonly target: NodeId }
  | { readonly what: "hint-refused"; readonly key: Key; readonly target: NodeId }
  | { readonly what: "forwarded"; readonly key: Key; readonly to: NodeId }
  /** The write is coordinated by the node that was first to answer the preceding read (paper, section 5). */
  | { readonly what: "coordinator-preferred"; readonly key: Key; readonly node: NodeId }
  /** A peer sent a request for a key that this node does not own, or no longer owns. It is forwarded to an owner. */
  | { readonly what: "handed-on"; readonly key: Key; readonly from: NodeId }
  /** A hedged request is sent to `to`, because another node is slower than usual. */
  | { readonly what: "hedged"; readonly key: Key; readonly to: NodeId }
  /** Too few owners that hold the partition can be reached for pr or pw. */
  | { readonly what: "owners-unreachable"; readonly key: Key }
  /** This node has learned of a new version of a bucket's properties. */
  | { readonly what: "bucket"; readonly bucket: string; readonly version: number; readonly setBy: NodeId }
  /** This node has set a part of the cluster's state, or has learned of a newer one. */
  | { readonly what: "cluster-state"; readonly part: keyof ClusterState }
  | { readonly what: "stand-in"; readonly key: Key }
  /** The buffer is full, so a write waits for the disk. */
  | { readonly what: "buffer-full"; readonly key: Key }
  /** Writes acknowledged from memory may be lost: this node crashed (`key` is undefined), or storing `key` failed. */
  | { readonly what: "buffer-lost"; readonly key: Key | undefined }
  | { readonly what: "many-siblings"; readonly key: Key; readonly siblings: number }
  | { readonly what: "long-clock"; readonly key: Key; readonly entries: number }
  /** A write replaced a version whose timestamp is `byMs` later, so one of the two writers has a wrong clock. */
  | { readonly what: "clocks-differ"; readonly key: Key; readonly byMs: Millis }
  /** The fraction (0 to 1) of full speed that background work gets while clients are served, and why it changed. */
  | { readonly what: "admission"; readonly share: number; readonly why: AdmissionReason }
  | { readonly what: "peer-up"; readonly peer: NodeId }
  /**
   * The ring has become too large for links between all members, or small enough again; see
   * `extensions/overlay/overlay.ts`.
   */
  | { readonly what: "routing"; readonly isOn: boolean }
  /** Only while routing: gossip reports a member as running or absent. A direct link to it may indicate otherwise. */
  | { readonly what: "member-live"; readonly peer: NodeId }
  | { readonly what: "member-absent"; readonly peer: NodeId }
  | { readonly what: "no-route"; readonly to: NodeId; readonly message: Message["kind"] }
  | { readonly what: "unlinked"; readonly peer: NodeId; readonly why: "idle" | "full" }
  /** This node cannot keep links to all members that share its partitions. Emitted at most once per start. */
  | { readonly what: "too-many-neighbours"; readonly count: number }
  | { readonly what: "peer-suspect"; readonly peer: NodeId }
  /** This node gossips its load level and the peers that reply late; see `load.ts`. */
  | { readonly what: "load"; readonly level: number; readonly slow: readonly NodeId[] }
  /** An operator's load-balancing plan has moved this many tokens to other owners. */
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
  /** The peer has identified itself as a light client. */
  | { readonly what: "light-client"; readonly peer: NodeId }
  /** A member's decision about a guest. Both emit it, each with the other as `peer`. */
  | { readonly what: "guest"; readonly peer: NodeId; readonly verdict: "admitted" | GuestRefusal }
  /** A guest sent a message that its role does not allow. */
  | { readonly what: "guest-denied"; readonly peer: NodeId; readonly message: Message["kind"] }
  /** Only at a light client: a member's reply shows that the client's view is stale. */
  | { readonly what: "view-stale"; readonly peer: NodeId }
  /** Only at a light client: a member has confirmed or updated the client's view. */
  | { readonly what: "view-refreshed"; readonly peer: NodeId; readonly news: boolean }
  /** A peer belongs to a cluster with different parameters. Its gossip was ignored. */
  | { readonly what: "parameters-differ"; readonly peer: NodeId; readonly difference: string }
  | { readonly what: "partition-held"; readonly partition: number }
  | { readonly what: "partition-opened"; readonly partition: number }
  | { readonly what: "partition-dropped"; readonly partition: number }
  /** This member has begun or ceased to keep copies of all records. */
  | { readonly what: "copies"; readonly isWhole: boolean }
  /** This member, or else the ring, now has what the peer had when their link came up. */
  | { readonly what: "in-step"; readonly peer: NodeId }
  /** The peer has gone, and the members that are present have all of its writes. */
  | { readonly what: "heard"; readonly peer: NodeId }
  /** This node renews its epochs on all links. Each old epoch ends when the peer uses the new one. */
  | { readonly what: "epochs-renewed" }
  /** A record that consisted only of tombstones was dropped, because no older version of the key exists anywhere. */
  | { readonly what: "tombstone-reaped"; readonly key: Key; readonly clock: Clock }
  /** These entries were removed from a clock, because no version that they cover exists anywhere. */
  | { readonly what: "clock-shortened"; readonly key: Key; readonly spare: Clock }
  /** This server has advanced the horizon; see `horizon/horizon.ts`. */
  | { readonly what: "horizon"; readonly begun: number; readonly generation: number; readonly floor: number }
  /** This server's sweep has met expired values and records of uploads, which its store reviews. */
  | { readonly what: "leftovers"; readonly keys: readonly Key[] }
  /** This server's store is to review a person's records; see `extensions/access/quota-reviews.ts`. */
  | { readonly what: "quota-reached"; readonly person: string }
  /** A reaping round failed because of this member. */
  | { readonly what: "reap-blocked"; readonly by: NodeId; readonly why: ReapObstacle }
  /** `group` is that of a partition, and is absent for the group that all other tables share. */
  | {
      readonly what: "table";
      readonly change: GroupChange;
      readonly era: string;
      readonly term: number;
      readonly group?: number;
    }
  | { readonly what: "storage-failed"; readonly reason: string }
  | { readonly what: "damaged"; readonly key: Key }
  /** An attempt to read a whole partition from the cluster begins. */
  | { readonly what: "gather-began"; readonly partition: number; readonly attempt: number }
  /** Merkle trees differed in this many records. */
  | { readonly what: "exchanged"; readonly peer: NodeId; readonly records: number }
  /** The peer's log listed `keys` changed keys, and `records` records were fetched. No trees were compared. */
  | { readonly what: "caught-up"; readonly peer: NodeId; readonly keys: number; readonly records: number }
  /** The peer's log does not reach back far enough for this many partitions, so their trees are compared. */
  | { readonly what: "log-gap"; readonly peer: NodeId; readonly partitions: number }
  /** The sum of a leaf did not match its records on the disk, and was corrected. */
  | { readonly what: "leaf-corrected"; readonly leaf: Leaf };

/**
 * The reason for the last change in the rate of background work.
 *
 *   requests  the 99th percentile of request latency exceeded the target
 *   disk      the 99th percentile of disk read latency exceeded the target
 *   queue     timers fired later than the target allows, so all work at this node is delayed
 *   failures  disk operations failed
 *   steady    none of the above
 *   idle      no client is being served
 */
export type AdmissionReason = "requests" | "disk" | "queue" | "failures" | "steady" | "idle";

/**
 * The lifecycle phase of a node.
 *
 *   starting  reads its list of hints
 *   waiting   has not contacted a member yet
 *   joining   is a member, but does not serve all its partitions yet
 *   member    serves all its partitions
 *   leaving   hands its data to other nodes
 *   gone      has left the cluster
 *   light     is a light client that knows the members
 */
export type NodePhase = "starting" | "waiting" | "joining" | "member" | "leaving" | "gone" | "light";

/**
 * Why a member blocks a reaping round (`extensions/tombstones/reaping.ts`).
 *
 *   unreachable  the member cannot be reached
 *   dormant      the member is dormant, and its disk may still have the deleted value. The id of 32 zeros represents
 *                all dormant members that were forgotten
 *   silent       the member does not reply
 *   not-quiet    the member has a different record of a key, or work in flight for that key
 *   not-reaping  the member was started without `reapAfterMs`
 *   too-large    the member routes messages, so the proof cannot rule out a message in flight (`overlay.ts`)
 *   unknown      the node wrote a deleted value, but is not a known member
 */
export type ReapObstacle = "unreachable" | "dormant" | "silent" | "not-quiet" | "not-reaping" | "too-large" | "unknown";

/**
 * Why a member keeps a cluster from forgetting (`extensions/forgetting/generations.ts`).
 *
 *   unreachable  the member is a keeping server, and cannot be reached
 *   not-quiet    the member has not finished comparing its records with the servers
 */
export type ForgettingObstacle = "unreachable" | "not-quiet";

/**
 * What the note "table" reports. "elected" precedes "leading", which begins once the old lease has expired. "founded"
 * is the bootstrap, "seats" a configuration change, and "doubtful" the discovery of an untrusted disk.
 */
export type GroupChange =
  | "founded"
  | "elected"
  | "leading"
  | "stepped-down"
  | "seats"
  | "left-behind"
  | "doubtful"
  | "diverged"
  | "copies-differ"
  | "disk-repaired"
  | "recovered";
