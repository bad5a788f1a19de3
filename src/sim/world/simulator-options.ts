/** The types that configure a simulation: its nodes, their hosts and its observer. */

import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import type { OwnStanding } from "../../core/extensions/access/own-standing.ts";
import type { MemberAccess } from "../../core/member-access.ts";
import type { ClusterParameters, Config } from "../../core/dynamo/protocol/config.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { RecordStore, StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Happening, NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import type { NodeOptions, NodeView } from "../../core/node.ts";
import type { StatisticsSnapshot } from "../../core/dynamo/statistics/statistics.ts";
import type { SavedTables, Tables } from "../../core/tables/tables.ts";
import type { MessageCodec, NetworkProfile } from "./virtual-network.ts";
import type { DiskPicture, StorageCodec, StorageProfile } from "./virtual-storage.ts";

/** The interface that the simulator needs from a node. `DynamoNode` implements it. */
export interface SimulatedNode {
  step(event: NodeEvent): Effect[];
  stepAll?(events: readonly Happening[], at: Millis, isQuiet: boolean, ends: number[], wall?: Millis): Effect[];
  addTables?(Door: typeof Tables, saved: SavedTables): void;
  readonly tables?: Tables | undefined;
  readonly access?: MemberAccess | OwnStanding | undefined;
  wakeAt(): Millis | undefined;
  inspect(): NodeView;
  /** The node's view of the cluster. Cheap, unlike `inspect`. */
  readonly view?: View | undefined;
  readonly isRouting?: boolean;
  /** The node's own counters. */
  readonly statistics?: StatisticsSnapshot;
  /** The node's complete state. Expensive. */
  readonly memory?: unknown;
  /** The writes that the node has acknowledged from memory and that are not on its disk yet. */
  buffered?(): Iterable<readonly [Key, DvvSet]>;
}

export interface SimulatorOptions {
  /** Creates a node, or a light client if `light` is set. */
  makeNode(options: NodeOptions, light: boolean): SimulatedNode;
  readonly network: NetworkProfile;
  readonly storage: StorageProfile;
  /** If set, every message is encoded and decoded in transit. */
  readonly codec?: MessageCodec | undefined;
  /** If set, every record is encoded and decoded when it is written. */
  readonly storageCodec?: StorageCodec | undefined;
  /** The longest delay with which a timer fires. */
  readonly timerLatenessMs?: Millis;
  /** Whether the nodes' clocks start at random values instead of 0. */
  readonly skewedClocks?: boolean;
  /** Whether clocks run up to 10% faster or slower than virtual time. */
  readonly driftingClocks?: boolean;
  /** Overrides `driftingClocks`: each host runs both its clocks at one of these rates, which are multiples of 1/128. */
  readonly clockRates?: readonly number[] | undefined;
  /** If set, messages and disk results wait up to this long and then share a step, as they do in a busy tab. */
  readonly batchMs?: Millis | undefined;
  /** If set, each event and effect keeps its node busy for this long, and later events wait for the next step. */
  readonly cpuMs?: (what: Happening | Effect) => Millis;
  readonly observer?: Observer;
}

export interface HostOptions {
  readonly name: string;
  /**
   * Random if undefined. Scenarios derive the id from the name, so that their rings do not depend on other random
   * choices.
   */
  readonly id?: NodeId | undefined;
  readonly config: Config;
  /** If set, the node bootstraps the cluster with these parameters at its first start. */
  readonly found?: ClusterParameters | undefined;
  readonly seeds: readonly NodeId[];
  /** The contents of the disk before the first start; empty if undefined. */
  readonly disk?: DiskPicture | undefined;
  /** Whether the host runs a light client (paper, section 6.4), which is listed in `lights` instead of `nodes`. */
  readonly light?: boolean;
  /** Makes the light client a guest. Called for each new link, in place of the handshake that verifies a grant. */
  readonly pass?: () => GuestPass;
}

export interface Observer {
  /** Called when a node has processed an event, before any of the returned effects is performed. */
  stepped?(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void;
  /** Called when a node has processed several events in one step. `stepped` is then called for each event. */
  batched?(events: number): void;
  /** Called when a record on a disk changes; null means that there is no record. */
  applied?(
    node: NodeId,
    store: RecordStore,
    address: string,
    before: StoredRecord | null,
    after: StoredRecord | null,
  ): void;
  /** Called when a node stops. `buffered` are the acknowledged writes that it held only in memory. */
  ended?(node: NodeId, buffered: readonly (readonly [Key, DvvSet])[]): void;
  /** Called with a description of an event in the environment, such as a crash or a network partition. */
  told?(what: string): void;
}
