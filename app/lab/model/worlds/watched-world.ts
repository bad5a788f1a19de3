/**
 * The base class of all worlds that run on a simulator. It answers queries from the observer's data. Subclasses define
 * how time advances and which actions users can perform.
 */

import {
  hintAddress,
  keyOfRecord,
  parseHintAddress,
  partitionRange,
  positionOf,
  recordAddress,
} from "../../../../src/core/dynamo/ring/address.ts";
import type { Key, Millis, NodeId, Partition } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { Plan, PlannedChange } from "../../../../src/core/dynamo/membership/membership-plan.ts";
import type { NodeView } from "../../../../src/core/node.ts";
import { LEAVES_PER_PARTITION } from "../../../../src/core/dynamo/repair/merkle-forest.ts";
import type { PreferenceList } from "../../../../src/core/dynamo/ring/ring.ts";
import type { StatisticsSnapshot } from "../../../../src/core/dynamo/statistics/statistics.ts";
import type { VirtualStorage } from "../../../../src/sim/world/virtual-storage.ts";
import type { LabAction } from "./actions.ts";
import { listIn, listsIn, planIn } from "./rings.ts";
import type { SimulationObserver } from "./simulation-observer.ts";
import type { Flight, LabNode, LabWorld, Letter, PartitionTree, RecordsOfKey, TraceRecord } from "./world.ts";

export abstract class WatchedWorld implements LabWorld {
  readonly kind = "simulated";
  abstract readonly abilities: ReadonlySet<LabAction["do"]>;
  protected readonly watch: SimulationObserver;

  constructor(watch: SimulationObserver) {
    this.watch = watch;
  }

  abstract act(act: LabAction): void;

  /** The number of partitions of the ring. */
  protected abstract readonly partitions: number;

  get now(): Millis {
    return this.watch.now;
  }

  get nodes(): readonly LabNode[] {
    const { simulator } = this.watch;
    return simulator.hosts.map((id) => {
      const { zone, capacity } = simulator.configOf(id);
      const disk = simulator.diskOf(id);
      return {
        id,
        name: simulator.nameOf(id),
        state: this.watch.stateOf(id),
        zone,
        capacity: simulator.isLight(id) ? 0 : capacity,
        hidden: simulator.isThrottled(id),
        clockSkewMs: simulator.wallSkewOf(id),
        isLight: simulator.isLight(id),
        isServer: capacity === 0 && !simulator.isLight(id),
        diskFull: disk.full,
        diskSlowness: disk.slowness,
        networkSlowness: simulator.network.slownessOf(id),
        addedLatencyMs: simulator.network.distanceOf(id),
        grayMs: simulator.network.grayMsOf(id),
      };
    });
  }

  get cuts(): readonly { readonly from: NodeId; readonly to: NodeId }[] {
    return this.watch.simulator.network.cuts;
  }

  get serverDown(): boolean | undefined {
    const servers = this.nodes.filter(({ isServer }) => isServer);
    return servers.length === 0 ? undefined : servers.every(({ state }) => state !== "running" && state !== "frozen");
  }

  get flights(): readonly Flight[] {
    return this.watch.recorder.flights;
  }

  get flightsUnderWay(): readonly Flight[] {
    return this.watch.recorder.flightsUnderWay;
  }

  get trace(): readonly TraceRecord[] {
    return this.watch.recorder.trace;
  }

  /** The number of trace records since the beginning, including dropped ones. `traceHash` covers the same records. */
  get traceCount(): number {
    return this.watch.recorder.count;
  }
  get traceHash(): string {
    return this.watch.recorder.hash;
  }

  viewOf(node: NodeId): NodeView | undefined {
    return this.watch.simulator.inspect(node);
  }

  statisticsOf(node: NodeId): StatisticsSnapshot | undefined {
    return this.watch.simulator.statisticsOf(node);
  }

  /** The node's disk, or undefined if it was lost or deleted. */
  #diskOf(node: NodeId): VirtualStorage | undefined {
    const state = this.watch.stateOf(node);
    return state === "wiped" || state === "gone" ? undefined : this.watch.simulator.diskOf(node);
  }

  recordsOf(node: NodeId, key: Key): RecordsOfKey {
    const disk = this.#diskOf(node);
    if (disk === undefined) return { record: undefined, damaged: false, hints: [] };
    const position = positionOf(key);
    const address = recordAddress(key, position);
    const lowest = hintAddress(key, position, "" as NodeId);
    const hints = [...disk.addresses("hints", lowest, `${lowest}g`)].flatMap((at) => {
      const hint = parseHintAddress(at);
      const record = hint.key === key ? disk.get("hints", at) : undefined;
      return record === undefined ? [] : [{ target: hint.target, set: record.set }];
    });
    const stored = disk.get("records", address);
    const damaged = disk.isDamaged("records", address);
    return { record: stored?.set, damaged, hints, minted: stored?.minted };
  }

  treeOf(node: NodeId, partition: Partition): PartitionTree | undefined {
    const { partitions } = this;
    const disk = this.#diskOf(node);
    if (disk === undefined || partition >= partitions) return undefined;
    const leaves = Array.from({ length: LEAVES_PER_PARTITION }, (_, i) => {
      const leaf = partition * LEAVES_PER_PARTITION + i;
      return { leaf, digest: disk.leaf(leaf) };
    }).filter(({ digest }) => digest !== 0);
    const { after, before } = partitionRange(partition, partitions);
    const records = [...disk.addresses("records", after, before)].map((address) => ({
      key: keyOfRecord(address),
      set: disk.get("records", address)?.set,
    }));
    return { partition, partitions, leaves, records };
  }

  letterOf(flight: number): Letter | undefined {
    return this.watch.recorder.letter(flight);
  }

  preferenceListAt(node: NodeId, key: Key): PreferenceList | undefined {
    return listIn(this.watch.simulator.viewOf(node), key);
  }

  listsAt(node: NodeId): readonly PreferenceList[] {
    return listsIn(this.watch.simulator.viewOf(node));
  }

  planAt(node: NodeId, change: PlannedChange): Plan | undefined {
    return planIn(this.watch.simulator.viewOf(node), change);
  }
}
