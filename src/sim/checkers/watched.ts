/** The view of a cluster that checkers use. `Simulator` and the small worlds of `exhaustive/` both implement it. */

import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { RecordStore, StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import type { NodeView } from "../../core/node.ts";
import type { HostState } from "../world/host.ts";

/** The current durable contents of a disk. */
export interface WatchedDisk {
  readonly commitsWaiting: number;
  get(store: RecordStore, address: string): StoredRecord | undefined;
  /** The record that would remain if the power failed now. Disks that do not model power failures omit this method. */
  flushed?(store: RecordStore, address: string): StoredRecord | undefined;
  count(store: RecordStore): number;
  /** Addresses after `after` and before `before`, in order. */
  addresses(store: RecordStore, after: string, before: string): Iterable<string>;
}

export interface Watched {
  readonly now: Millis;
  /** All nodes that ever existed. */
  readonly nodes: readonly NodeId[];
  readonly running: readonly NodeId[];
  /** The running light clients; `lightsEver` counts all that ever existed. */
  readonly lights?: readonly NodeId[];
  readonly lightsEver?: number;
  nameOf(node: NodeId): string;
  stateOf(node: NodeId): HostState;
  configOf(node: NodeId): Config;
  diskOf(node: NodeId): WatchedDisk;
  inspect(node: NodeId): NodeView | undefined;
  /** The node's view of the cluster; cheap, unlike `inspect`. */
  viewOf(node: NodeId): View | undefined;
  /** The writes that a running node has acknowledged but holds only in memory. */
  buffered?(node: NodeId): readonly (readonly [Key, DvvSet])[];
}
