/** What a simulation is made of: its nodes, the computers that they run on, and who observes them. */

import type { ClusterParameters, Config } from "../../core/protocol/config.ts";
import type { DvvSet } from "../../core/replica/dvvset.ts";
import type { Effect, RecordStore, StoredRecord } from "../../core/protocol/effect.ts";
import type { Happening, NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId } from "../../core/protocol/identifiers.ts";
import type { Message } from "../../core/protocol/message.ts";
import type { View } from "../../core/membership/membership.ts";
import type { NodeOptions, NodeView } from "../../core/node.ts";
import type { StatisticsSnapshot } from "../../core/statistics/statistics.ts";
import type { SavedTables, Tables } from "../../core/tables/tables.ts";
import type { MessageCodec, NetworkProfile } from "./virtual-network.ts";
import type { DiskPicture, StorageCodec, StorageProfile } from "./virtual-storage.ts";

/** What the simulator needs from a node; `DynamoNode` is one. */
export interface SimulatedNode {
  step(event: NodeEvent): Effect[];
  stepAll?(events: readonly Happening[], at: Millis, isQuiet: boolean, ends: number[], wall?: Millis): Effect[];
  addTables?(Door: typeof Tables, saved: SavedTables): void;
  readonly tables?: Tables | undefined;
  wakeAt(): Millis | undefined;
  inspect(): NodeView;
  /** The node's view of the cluster. Cheap, unlike `inspect`. */
  readonly view?: View | undefined;
  readonly isRouting?: boolean;
  /** The node's own counters. */
  readonly statistics?: StatisticsSnapshot;
  /** Writes that it has acknowledged from memory and that are not on its disk yet. */
  buffered?(): Iterable<readonly [Key, DvvSet]>;
}

export interface SimulatorOptions {
  /** `light`: a light client. */
  makeNode(options: NodeOptions, light: boolean): SimulatedNode;
  readonly network: NetworkProfile;
  readonly storage: StorageProfile;
  /** Encodes and decodes messages on their way. */
  readonly codec?: MessageCodec | undefined;
  /** Encodes and decodes records on their way to disk. */
  readonly storageCodec?: StorageCodec | undefined;
  /** Timers fire up to this much late. */
  readonly timerLatenessMs?: Millis;
  /** Nodes start with clocks of random origins; otherwise all start at 0. */
  readonly skewedClocks?: boolean;
  /** Clocks run up to a tenth faster or slower than virtual time. */
  readonly driftingClocks?: boolean;
  /** Instead, each computer has one of these rates, for its wall clock too. They are multiples of 1/128. */
  readonly clockRates?: readonly number[] | undefined;
  /** Messages and answers of the disk wait up to this long, and then share a step, as they do in a busy tab. */
  readonly batchMs?: Millis | undefined;
  readonly observer?: Observer;
}

export interface HostOptions {
  readonly name: string;
  /**
   * Drawn if undefined. Scenarios derive it from the name, so that their rings do not depend on what else is drawn.
   */
  readonly id?: NodeId | undefined;
  readonly config: Config;
  /** The node founds the cluster with these parameters at its first start. */
  readonly found?: ClusterParameters | undefined;
  readonly seeds: readonly NodeId[];
  /** What is on its disk before its first start; nothing if undefined. */
  readonly disk?: DiskPicture | undefined;
  /** Runs a light client (paper, section 6.4). `lights` lists it, `nodes` does not. */
  readonly light?: boolean;
}

export interface Observer {
  /** A node took an event and returned these effects; none of them has been performed yet. */
  stepped?(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void;
  /** A node took several events in one step. `stepped` follows for each. */
  batched?(events: number): void;
  /** A record on a disk changes now; null means that there is none. */
  applied?(
    node: NodeId,
    store: RecordStore,
    address: string,
    before: StoredRecord | null,
    after: StoredRecord | null,
  ): void;
  /** A message arrived in a form that this node's build cannot read. */
  unread?(node: NodeId, from: NodeId, kind: Message["kind"]): void;
  /** A node ended; `buffered` are the acknowledged writes that only its memory held. */
  ended?(node: NodeId, buffered: readonly (readonly [Key, DvvSet])[]): void;
  /** Something happened to the world, such as a crash or a partition. In words. */
  told?(what: string): void;
}
