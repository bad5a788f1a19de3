/** Types for the status of a store. */

import type { LightState as LightStatus } from "../../core/node.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { AdmissionReason } from "../../core/dynamo/protocol/note.ts";
import type { BackgroundWork } from "../../core/dynamo/protocol/environment.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ForgettingObstacle, ReapObstacle } from "../../core/dynamo/protocol/note.ts";
import type { GuestStatus, Person } from "./access.ts";
import type { FaultName } from "./faults.ts";
import type { TablesStatus } from "./tables.ts";

export type { LightStatus };

/** Where the user's work is. See {@link Store.safety}. */
export interface Safety {
  /**
   * - "loading": the page has just opened, and does not know yet.
   * - "waiting": this device does not have the data, and nobody who has it is online.
   * - "saving": changes are on their way off this device. After five seconds without progress, it is "device-only".
   * - "device-only": losing this device would lose work. Its other tabs do not count as a second place.
   * - "safe": all work is also on another device, on a keeping server or in the server's mailbox.
   * - "deleted": a member has deleted the cluster from the mailbox. This device keeps what it has.
   * - "closed": the store is closed.
   */
  readonly state: "loading" | "waiting" | "saving" | "device-only" | "safe" | "deleted" | "closed";
  /** The state in English, for users. It also says if an absent device may have later changes. */
  readonly text: string;
}

/** The state of a node and its view of the cluster. See {@link Store.status}. */
export interface StoreStatus {
  /** "light" for a light client or guest, which is not a member, holds no replica, and is not listed in `nodes()`. */
  readonly role: "member" | "light";
  /** A guest's person: the value of `{self}` in its role, and the `author` of its writes. Absent for other stores. */
  readonly person?: Person;
  /** A guest's connection, waiting writes and grant, and whether members admit it. Absent for other stores. */
  readonly guest?: GuestStatus;
  /** How recent a light client's view of the members is. Undefined for a member. */
  readonly light: LightStatus | undefined;
  /**
   * The node's overall state. Dormant members are ignored when determining it.
   * - "starting": the node is opening its storage.
   * - "waiting": the node has not met a member of its cluster yet, or is a guest that members refuse.
   * - "joining": the node is a member, but is still copying partitions or comparing them with other replicas. For up
   *   to ten seconds, it can also be making its first link to another member that is running.
   * - "leaving": the node is transferring its data to other nodes before it leaves permanently.
   * - "online": all members are reachable.
   * - "degraded": some members are unreachable, or this node's disk rejects new data.
   * - "alone": no member on another device is reachable. In a cluster of one device, it means that no other tab is,
   *   and a single member is "online".
   * - "closed": the store is closed, and `reason` says why.
   */
  readonly state: "starting" | "waiting" | "joining" | "leaving" | "online" | "degraded" | "alone" | "closed";
  /** A description of the state, for diagnosis. For a guest, it describes `guest`. Show users {@link Store.safety}. */
  readonly reason: string;
  /**
   * True while the state is "degraded" or "alone" only because members that are still linked are slow to answer, as
   * busy tabs are. A page need not warn about that, because they answer or count as unreachable within seconds.
   */
  readonly onlySlow?: true;
  /**
   * True once the store has closed because its person has gone: `signOut` was called in any tab, the login reported
   * nobody or another user, or `forgetCluster` deleted the guest. The store's live values are then empty.
   */
  readonly signedOut?: true;
  /**
   * True once this store has met a newer release of Tabring, or a value of a newer version of the application that its
   * schema cannot read (`docs/schemas.md`). Ask the user to reload the page; the outbox keeps its writes until then.
   * The event `outdated` gives the cause.
   */
  readonly outdated?: true;
  /**
   * Why this node's disk rejected the most recent record or hint, or why this page cannot use its cache and outbox any
   * more. Undefined once the disk works again.
   */
  readonly diskRefusal?: string | undefined;
  /**
   * Present while this member does not believe a jump of its system clock: the size of the jump in milliseconds, which
   * is negative for a jump back. See `docs/troubleshooting.md`.
   */
  readonly clockJumpMs?: number;
  /**
   * In a page: whether the browser has promised not to evict the site's data. While it is false, data that only this
   * device has may be deleted without notice. Undefined until the browser has answered, and outside a page.
   */
  readonly persistent?: boolean | undefined;
  /** Why the browser rejected a STUN or TURN server, or WebRTC altogether. Undefined if it did not. */
  readonly rtcRefusal?: string | undefined;
  /** The id of this node. */
  readonly node: NodeId;
  /** The id of the cluster. */
  readonly cluster: string;
  /** The cluster's parameters. Undefined until the node has met its cluster. */
  readonly parameters: ClusterParameters | undefined;
  /** The number of members that store data, excluding dormant members. */
  readonly members: number;
  /** The number of known dormant members. Writes that only they have cannot be read until they return. */
  readonly dormant: number;
  /**
   * The members on other devices that may have data which the reachable ones lack, because they were online after their
   * last contact. Absent if there are none, and with a keeping server. Meanwhile reads have `reached: false`, lists are
   * not complete, and live values are "offline". Writes go on. A member is awaited until it returns, has not been
   * online for a week, or is passed to {@link Store.goOnWithout}.
   */
  readonly awaited?: readonly NodeId[];
  /** How many of the `members` are reachable, including this node if it is one of them. 0 when the store is closed. */
  readonly reachable: number;
  /**
   * Whether writes can leave this device. The tabs of one browser are one device, and a keeping server is another.
   * - "reachable": another device that stores data is reachable.
   * - "unreachable": none is, but others may be running. Updates wait in the outbox, and run again on reconnection.
   * - "closed": the signaling server says that all others have closed. Writes are stored on this device, and count in
   *   `unspread` until another one has them.
   * - "none": the cluster has no other device, or none has been open for a week. All data is on this device.
   */
  readonly otherDevices?: "reachable" | "unreachable" | "closed" | "none";
  /** The number of hints that this node stores for other nodes. */
  readonly hintsOwed: number;
  /**
   * The number of keys that consist only of a tombstone, up to 4,096, among the records this node has read from its
   * disk. Each key is counted by only one of its nodes.
   */
  readonly tombstones: number;
  /** The members that blocked the last attempt to reap tombstones, with their reasons. Empty if none did. */
  readonly tombstonesKeptBy: readonly {
    readonly node: NodeId;
    readonly why: ReapObstacle;
  }[];
  readonly forgetting: {
    /** The running time after which the cluster forgets deleted keys. Infinity if it does not. */
    readonly afterMs: number;
    /** The members that keep it from doing so. Only a server that keeps data knows them. */
    readonly blockedBy: readonly { readonly node: NodeId; readonly why: ForgettingObstacle }[];
  };
  /** The version of the protocol that this release speaks. All linked nodes speak the same. */
  readonly protocol: number;
  /** The number of partitions that this node owns. */
  readonly partitionsOwned: number;
  /** The number of partitions of which this node has a complete copy. */
  readonly partitionsHeld: number;
  /** The number of partitions that this node is still copying. */
  readonly partitionsJoining: number;
  /** How background work (hinted handoff, transfers, anti-entropy, scrubbing) is throttled in favour of requests. */
  readonly background: {
    /** The fraction of full speed at which background work runs while requests are served: above 0, and at most 1. */
    readonly share: number;
    /** The reason for the last change of `share`. "idle" means there are no requests, so the work is not throttled. */
    readonly why: AdmissionReason;
    /** The background work that is waiting to run. */
    readonly waiting: readonly BackgroundWork[];
  };
  /**
   * The multiplier, 1 to 3, for the time this node waits before it considers other nodes unreachable. It exceeds 1 when
   * this node's own timers are late, or when other nodes do not receive its messages.
   */
  readonly patience: number;
  /**
   * The state of the connection to a server.
   * - "connected": the node has joined its cluster's room on a server.
   * - "connecting": the node is trying to reach a server.
   * - "same-browser": the node was opened without a server, and connects only to the tabs of this browser.
   * - "none": the node was given no seeds.
   */
  readonly seed: "connected" | "connecting" | "same-browser" | "none";
  /**
   * This member's use of its server's mailbox. Absent if there is none, or if the cluster has a keeping server.
   * - "reading": the member is fetching what other devices have deposited.
   * - "connected": it deposits its records, and gets those of others.
   * - "full": the cluster or the server is at a limit, so the tabs go on without deposits.
   * - "unreachable": the mailbox does not answer, and the member keeps trying.
   * - "deleted": a member has deleted the cluster with `forgetCluster`.
   */
  readonly mailbox?: "reading" | "connected" | "full" | "unreachable" | "deleted" | undefined;
  /**
   * The number of tabs linked to this node without WebRTC. These links are relayed by a server and depend on it, or are
   * relayed by the browser with "same-browser".
   */
  readonly relayedPeers: number;
  /** True if all members with data share a zone, such as one browser. A single failure can then destroy every copy. */
  readonly oneZone: boolean;
  /**
   * The smallest number of zones that the n owners of any key span. If that many zones fail, some keys can lose all
   * their copies.
   */
  readonly zonesOfKeys: number;
  /** The leader and votes of the tables. Undefined until this member learns of any table, and for a light client. */
  readonly tables?: TablesStatus | undefined;
  /** The injected faults that are active on this node. See {@link FaultControls}. */
  readonly faults: readonly FaultName[];
}
