/** The inputs of a node. The host delivers one event at a time, and `at` never decreases. */

import type { View } from "../dynamo/membership/membership.ts";
import type { ClusterState } from "../dynamo/membership/cluster-state.ts";
import type { AccessChange, GuestPass } from "../extensions/access/guest-protocol.ts";
import type { BucketProperties } from "../dynamo/membership/buckets.ts";
import type { ClusterParameters } from "../dynamo/protocol/config.ts";
import type { ReadRecord, ScannedRecord } from "../dynamo/protocol/effect.ts";
import type { Gathering } from "../extensions/backup/partition-read.ts";
import type { KeyedRecord, WantedKeys } from "../extensions/follow/followed.ts";
import type { Epoch, Key, Millis, NodeId, Partition, RequestId, Ticket } from "../dynamo/protocol/identifiers.ts";
import type { LinkProgress } from "../dynamo/protocol/link-progress.ts";
import type { MembershipChange } from "../dynamo/membership/membership-change.ts";
import type { Digest, Leaf } from "../dynamo/repair/merkle-forest.ts";
import type { ChannelPost, ClientWrite, Message, NoRoom } from "../dynamo/protocol/message.ts";
import type { DvvSet } from "../dynamo/replica/dvvset.ts";
import type { TableRequest } from "../tables/table-request.ts";

export type NodeEvent = {
  readonly at: Millis;
  /** The current wall-clock time. History and departures need it at startup; leases and grants at every step. */
  readonly wall?: Millis | undefined;
  /** By how much the true time may be later than `wall`, after a jump of the host's clock. Grants allow for it. */
  readonly doubtMs?: Millis | undefined;
} &
  /** The first event. The node reads its list of hints before it answers any request. */
  (
    | { readonly kind: "started" }
    /** Bootstraps a cluster with this node as its only member. Ignored if the node already has a view. */
    | { readonly kind: "found-cluster"; readonly parameters: ClusterParameters }
    /** Asks the keeping servers to raise the floor above `since` now. There is no answer: the view shows it. */
    | { readonly kind: "client-purge"; readonly since: number }
    | {
        readonly kind: "client-get";
        readonly request: RequestId;
        readonly key: Key;
        readonly r: number | undefined;
        readonly pr?: number | undefined;
        readonly timeoutMs: Millis | undefined;
        /** The total time to which a slow link's progress may extend `timeoutMs`. Default: `timeoutMs`, if given. */
        readonly limitMs?: Millis | undefined;
      }
    /** `prefer` is the node that answered the preceding read first. It coordinates if it can (paper, section 5). */
    | {
        readonly kind: "client-put";
        readonly request: RequestId;
        readonly key: Key;
        readonly write: ClientWrite;
        readonly prefer: NodeId | undefined;
        readonly timeoutMs: Millis | undefined;
        readonly limitMs?: Millis | undefined;
      }
    /** Requests the sizes of these partitions (ascending), to preview a membership change. */
    | {
        readonly kind: "client-sizes";
        readonly request: RequestId;
        readonly partitions: readonly Partition[];
        readonly timeoutMs: Millis;
      }
    /** A membership change by an operator. `wallMs` is in milliseconds since 1970. */
    | {
        readonly kind: "change-membership";
        readonly request: RequestId;
        readonly change: MembershipChange;
        readonly wallMs: Millis;
      }
    /** Reads everything that the cluster has of a partition, page by page; see `partition-reader.ts`. */
    | { readonly kind: "client-gather"; readonly request: RequestId; readonly wanted: Gathering }
    /** Requests the next page. */
    | { readonly kind: "client-gather-more"; readonly request: RequestId }
    /** Follows a window of keys; see `follower.ts`. */
    | ({
        readonly kind: "client-follow";
        readonly request: RequestId;
        /** Records that the caller has. Those that are still current are delivered without being downloaded. */
        readonly cached?: readonly KeyedRecord[] | undefined;
      } & WantedKeys)
    /** Waits for the next update. */
    | { readonly kind: "client-follow-more"; readonly request: RequestId }
    /** Answered by `table-result`. */
    | {
        readonly kind: "client-table";
        readonly request: RequestId;
        readonly ask: TableRequest;
        readonly timeoutMs: Millis | undefined;
        /** Progress on slow links extends `timeoutMs` up to this total. Without it, a given `timeoutMs` is final. */
        readonly limitMs?: Millis | undefined;
      }
    /** Sends a message on a channel; not answered. */
    | { readonly kind: "channel-post"; readonly post: ChannelPost }
    /** Sets the defaults for requests to a bucket; answered by `bucket-set`. */
    | {
        readonly kind: "set-bucket";
        readonly request: RequestId;
        readonly name: string;
        readonly properties: BucketProperties;
      }
    /** Changes a role or revokes access; answered by `access-changed`. */
    | { readonly kind: "change-access"; readonly request: RequestId; readonly change: AccessChange }
    /** Requests the statistics of all members; see `cluster-statistics.ts`. */
    | { readonly kind: "client-statistics"; readonly request: RequestId; readonly timeoutMs: Millis | undefined }
    /**
     * The host is about to stop this node, so buffered writes are sent to the disk now. With `farewell`, it has no
     * writes that the node lacks. `at` is the time at the signaling server, if there is one.
     */
    | { readonly kind: "closing"; readonly farewell?: { readonly at: Millis | undefined } | undefined }
    /** The caller has stopped waiting. A request that was already sent may still take effect. */
    | { readonly kind: "client-abandoned"; readonly request: RequestId }
    /** `epoch`: the epoch of this node that the sender addressed; 0 if it knew none. */
    | { readonly kind: "message-received"; readonly from: NodeId; readonly epoch: Epoch; readonly message: Message }
    | {
        readonly kind: "peer-connected";
        readonly peer: NodeId;
        /** Set if the peer presented a grant instead of proving that it knows the secret. */
        readonly guest?: GuestPass | undefined;
      }
    | { readonly kind: "peer-lost"; readonly peer: NodeId }
    /** The link to this peer has a backlog and is moving bytes. */
    | { readonly kind: "link-progress"; readonly peer: NodeId; readonly progress: LinkProgress }
    /** One entry for each read of the effect, in the same order; see `ReadRecord`. */
    | { readonly kind: "loaded"; readonly ticket: Ticket; readonly records: readonly (ReadRecord | undefined)[] }
    /** The transaction is durable. */
    | { readonly kind: "stored"; readonly ticket: Ticket }
    /** The operation failed. A failed transaction may still have reached the disk. */
    | { readonly kind: "storage-failed"; readonly ticket: Ticket; readonly reason: string; readonly noRoom?: NoRoom }
    | {
        readonly kind: "scanned";
        readonly ticket: Ticket;
        readonly entries: readonly ScannedRecord[];
        readonly done: boolean;
      }
    | {
        readonly kind: "keys-listed";
        readonly ticket: Ticket;
        readonly keys: readonly Key[];
        /** The records that the disk could give without a further read. */
        readonly sets?: ReadonlyMap<Key, DvvSet>;
        /** The time of the latest tombstone that was left out. */
        readonly omittedUntil?: Millis;
      }
    /** One text for each key of the effect; undefined if it is missing or corrupt. */
    | { readonly kind: "table-loaded"; readonly ticket: Ticket; readonly texts: readonly (string | undefined)[] }
    /** Omitted leaves have the sum 0. So do leaves whose sum is lost or corrupt, until the scrub corrects them. */
    | {
        readonly kind: "leaves-loaded";
        readonly ticket: Ticket;
        readonly leaves: readonly { readonly leaf: Leaf; readonly digest: Digest }[];
      }
    /** A deadline given by `wakeAt` has passed. Harmless at any other time. */
    | { readonly kind: "wake" }
    /**
     * The time at the signaling server, which dates what `extensions/copies/witness.ts` records. `heard` is
     * recorded too: the host knows from that server that these members have not been online in between.
     * `closed` replaces the list of members that have left that server, and says when they did. An estimate
     * comes from a host that is offline, and dates only verdicts of dormancy.
     */
    | {
        readonly kind: "signaling-time";
        readonly time: Millis;
        readonly heard?: ClusterState["heard"];
        readonly isEstimate?: true;
        readonly closed?: readonly { readonly node: NodeId; readonly at: Millis }[] | undefined;
      }
    /**
     * Records of a closed node on this device or from the mailbox, to be merged as copies, and the view that came with
     * them. A node without a view joins with it. Answered by "copied".
     */
    | {
        readonly kind: "client-copy";
        readonly request: RequestId;
        readonly records: readonly KeyedRecord[];
        readonly view?: View | undefined;
      }
    /** These members are closed tabs of this device, and this node has all their records, so it need not wait. */
    | { readonly kind: "peers-merged"; readonly peers: readonly NodeId[] }
    /** The peer is running behind a simulated partition, or is no longer known to be. */
    | { readonly kind: "peer-cut"; readonly peer: NodeId; readonly isCut: boolean }
    /**
     * A newer release runs in this cluster. Members that seem absent may only have been upgraded, so from now on the
     * node declares nobody dormant, removes nobody by itself, bootstraps nothing, and recovers no tables.
     */
    | { readonly kind: "outdated" }
    /** Links may have gone silent, so the quiet ones are pinged without waiting for a beat. */
    | { readonly kind: "check-links" }
    /** The page was hidden or shown. */
    | { readonly kind: "visibility"; readonly hidden: boolean }
  );

export type DistributedOmit<Union, Field extends PropertyKey> = Union extends unknown ? Omit<Union, Field> : never;
/** An event without its timestamp. The time is assigned when the node handles the event. */
export type Happening = DistributedOmit<NodeEvent, "at">;
