/** The nodes of `tabring/testing`: real stores with in-memory links and disks, and their network partitions. */

import type { Store } from "../api.ts";
import { Prng } from "../base/prng.ts";
import type { ClusterParameters } from "../core/protocol/config.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import { toHex } from "../base/bytes.ts";
import { MemoryDevice } from "../driver/device-disk.ts";
import { MemoryDisk, MemoryStorage } from "../driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "../driver/memory-transport.ts";
import type { StoreTransport } from "../store/parts.ts";
import { TabringStore } from "../store.ts";
import type { TestClock } from "./test-clock.ts";

const CLUSTER = "test";

interface TestNode {
  readonly id: NodeId;
  readonly disk: MemoryDisk;
  /** Undefined for a store without a cache. */
  readonly device: MemoryDevice | undefined;
  readonly light: boolean;
  readonly transport: MemoryTransport;
  /** The nodes that `store.faults` has partitioned this node from. */
  cut: Parameters<StoreTransport["setCut"]>[0];
  hasDeparted: boolean;
}

export class TestNodes {
  readonly stores: Store[] = [];
  readonly #nodes: TestNode[] = [];
  readonly #hub = new MemoryHub();
  readonly #prng = Prng.fromNumber(1);
  readonly #clock: TestClock;
  #groups: readonly (readonly number[])[] = [];

  constructor(clock: TestClock) {
    this.#clock = clock;
  }

  /**
   * Opens a new store or reopens a closed one. As in a page, only a member that has not departed keeps its identity.
   */
  async open(
    index: number,
    asked: { light?: boolean; cache?: boolean; found?: ClusterParameters } = {},
  ): Promise<Store> {
    const clock = this.#clock;
    const random = (count: number) => Uint8Array.from({ length: count }, () => this.#prng.below(256));
    const before = this.#nodes[index];
    const light = before?.light ?? asked.light ?? false;
    const { id, disk } =
      before?.hasDeparted === false && !light ? before : { id: toHex(random(16)) as NodeId, disk: new MemoryDisk() };
    const secret = new Uint8Array(32);
    const transport = new MemoryTransport(this.#hub, { self: id, cluster: CLUSTER, secret, clock, random });
    const device = before ? before.device : (asked.cache ?? !light) ? new MemoryDevice() : undefined;
    const node: TestNode = { id, disk, device, light, transport, cut: "none", hasDeparted: false };
    const setCut = (cut: TestNode["cut"]): void => {
      node.cut = cut;
      this.#link();
    };
    const store = new TabringStore({
      node: id,
      cluster: CLUSTER,
      storage: new MemoryStorage({ disk }),
      transport: Object.assign(transport, { setCut, setServerCut: () => undefined, seedState: "none" as const }),
      clock,
      random,
      zone: `device-${index}`,
      light,
      device: device?.disk(),
      discard: async () => void (node.hasDeparted = true),
    });
    const shown = withLeaps<Store>(store, clock);
    this.#nodes[index] = node;
    this.stores[index] = shown;
    this.#link();
    await clock.during(store.open(asked.found));
    this.#link();
    return shown;
  }

  /** Partitions the network. Stores that are in no group form one additional group. */
  cut(groups: readonly (readonly number[])[]): void {
    this.#groups = groups;
    this.#link();
  }

  /** Applies all partitions, and introduces nodes to the members that they can reach, as a server would. */
  #link(): void {
    const groupOf = (index: number) => this.#groups.findIndex((group) => group.includes(index));
    const cuts = ({ cut }: TestNode, { id }: TestNode) => cut === "all" || (cut !== "none" && cut.includes(id));
    this.#hub.heal();
    for (const [i, a] of this.#nodes.entries())
      for (const [j, b] of this.#nodes.slice(0, i).entries())
        if (groupOf(i) !== groupOf(j) || cuts(a, b) || cuts(b, a)) this.#hub.cut(a.id, b.id);
        else if (!b.light) a.transport.connect(b.id);
        else if (!a.light) b.transport.connect(a.id);
  }
}

const proxies = new WeakMap<object, object>();

/** Wraps a store, bucket or table so that the clock fast-forwards while one of its calls is in flight. */
function withLeaps<Target extends object>(target: Target, clock: TestClock): Target {
  if (proxies.has(target)) return proxies.get(target) as Target;
  const methods = new WeakMap<object, unknown>();
  const proxy = new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== "function" || name === "constructor") return member;
      // A proxy preserves the function's properties, which test spies need.
      const apply = (_: unknown, __: unknown, given: unknown[]): unknown => {
        const result: unknown = Reflect.apply(member, target, given);
        if (name === "bucket" || name === "table") return withLeaps(result as object, clock);
        return result instanceof Promise ? clock.during(result) : result;
      };
      if (!methods.has(member)) methods.set(member, new Proxy(member, { apply }));
      return methods.get(member);
    },
  });
  proxies.set(target, proxy);
  return proxy;
}
