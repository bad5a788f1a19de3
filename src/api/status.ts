/** What a store says of its own state. */

import type { LightState as LightStatus } from "../core/node.ts";
import type { ClusterParameters } from "../core/protocol/config.ts";
import type { AdmissionReason } from "../core/protocol/effect.ts";
import type { BackgroundWork } from "../core/protocol/environment.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import type { ReapObstacle } from "../core/protocol/effect.ts";
import type { FaultName } from "./faults.ts";
import type { TablesStatus } from "./tables.ts";

export type { LightStatus };

export interface StoreStatus {
  /** "light" if the store was opened with `light`: it is no member, holds no data, and `nodes()` does not list it. */
  readonly role: "member" | "light";
  /** How recent a light client's view of the members is; undefined for a member. */
  readonly light: LightStatus | undefined;
  /**
   * - starting: the node opens its storage.
   * - waiting: it has not met a member of its cluster yet, and refuses requests.
   * - joining: it is a member, but still copies some of its partitions, or compares them with other copies.
   * - leaving: it hands its data to other nodes before it leaves for good.
   * - online: all members are reachable. Dormant members do not count, here and below.
   * - degraded: some members are not reachable, or this node's disk refuses new data.
   * - alone: no other member is reachable. A cluster of one is "online".
   * - closed: the store was closed; `reason` says why.
   */
  readonly state: "starting" | "waiting" | "joining" | "leaving" | "online" | "degraded" | "alone" | "closed";
  /** The state in a sentence that you can show to people. */
  readonly reason: string;
  /** Why this node's disk refused the last record or hint; undefined if it stored it. */
  readonly diskRefusal?: string | undefined;
  /** Why the browser refuses a STUN or TURN server, or WebRTC altogether; undefined if it does not. */
  readonly rtcRefusal?: string | undefined;
  /** The id of this node. */
  readonly node: NodeId;
  readonly cluster: string;
  /** The cluster's parameters; undefined until the node has met its cluster. */
  readonly parameters: ClusterParameters | undefined;
  /** Number of members that keep data, without the dormant ones. */
  readonly members: number;
  /** Number of dormant members that are remembered. Writes that only they have cannot be read until they return. */
  readonly dormant: number;
  /** How many of them answer, this node included if it is one; 0 when the store is closed. */
  readonly reachable: number;
  /** Hints that this node keeps for others. */
  readonly hintsOwed: number;
  /**
   * Keys that consist only of a tombstone, as far as this node has read its disk; 4,096 at most. Each key is counted
   * by one of its nodes.
   */
  readonly tombstones: number;
  /** Which members kept tombstones from being reaped at the last attempt, and why. Empty if none did. */
  readonly tombstonesKeptBy: readonly {
    readonly node: NodeId;
    readonly why: ReapObstacle;
  }[];
  /**
   * The newest protocol version that all members read and this node may write. Features that need all members follow
   * it. See `OpenStoreOptions.writesProtocol`.
   */
  readonly protocol: number;
  /** Partitions that this node owns. */
  readonly partitionsOwned: number;
  /** Partitions that this node holds completely. */
  readonly partitionsHeld: number;
  /** Partitions that this node still copies. */
  readonly partitionsJoining: number;
  /** How background work (hints, transfers, comparisons, scrub) gives way to requests. */
  readonly background: {
    /** The share of its full speed that it has while requests are served, up to 1; never 0. */
    readonly share: number;
    /** What set the share last. "idle": there are no requests, and background work has no limit. */
    readonly why: AdmissionReason;
    /** Work that waits for its turn. */
    readonly waiting: readonly BackgroundWork[];
  };
  /**
   * How many times longer than usual this node waits before it calls others unreachable, 1 to 3. It is more than 1 when
   * this node itself is late, or others do not hear it.
   */
  readonly patience: number;
  /**
   * - connected: the node is in its cluster's room at a server.
   * - connecting: it looks for a server.
   * - same-browser: it was opened without a server, and meets only the tabs of this browser.
   * - none: it was given no seeds.
   */
  readonly seed: "connected" | "connecting" | "same-browser" | "none";
  /**
   * How many tabs this node is linked to without WebRTC: through a server, on which these links then depend, or with
   * "same-browser" through the browser.
   */
  readonly relayedPeers: number;
  /** All members with data are in one zone, such as the tabs of one browser: a single failure can take them all. */
  readonly oneZone: boolean;
  /**
   * Over how many zones the n owners of a key are spread, for the keys that are worst off. If that many zones fail, all
   * copies of these keys are gone.
   */
  readonly zonesOfKeys: number;
  /** The leader and the votes of the tables; undefined until a member has heard of tables, and for a light client. */
  readonly tables?: TablesStatus | undefined;
  /** Faults that were injected into this node and are still on; see `FaultControls`. */
  readonly faults: readonly FaultName[];
}
