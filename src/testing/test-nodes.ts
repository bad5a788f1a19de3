/** The stores of `tabring/testing`: their places in an in-memory cluster, and their network partitions. */

import type { Login, Store } from "../client/api.ts";
import { toHex } from "../base/bytes.ts";
import type { ClusterParameters } from "../core/dynamo/protocol/config.ts";
import type { NodeId } from "../core/dynamo/protocol/identifiers.ts";
import { type LineSpeed, MemoryLine } from "../host/driver/memory-line.ts";
import { MemoryDisk, MemoryStorage } from "../host/driver/memory-storage.ts";
import type { MemoryTransport } from "../host/driver/memory-transport.ts";
import { FAST_FORWARD } from "../client/store/fast-forward.ts";
import type { StoreParts, StoreTransport } from "../client/store/parts.ts";
import type { TabringStore } from "../client/store/store.ts";
import { MemoryNodes, randomBytes } from "./memory-nodes.ts";
import { TestClock } from "./test-clock.ts";
import { SERVER_DISK_BYTES, testServerParts } from "./test-servers.ts";

export interface TestNodeOptions {
  readonly isServer?: boolean;
  readonly light?: boolean;
  readonly cache?: boolean;
  readonly grant?: string | Login;
  readonly sameBrowserAs?: number;
  readonly throttle?: LineSpeed | undefined;
  /** The settings with which the store is opened, also after a restart. */
  readonly parts?: Pick<StoreParts, "checks" | "forgetAfterMs" | "history" | "tableBytesMax" | "ttlDelayMs">;
}

interface TestNode {
  /** The node's number in {@link MemoryNodes}. Unlike its index, it changes when the node loses its disk. */
  readonly n: number;
  readonly id: NodeId;
  readonly options: TestNodeOptions;
  readonly browser: number;
  readonly light: boolean;
  readonly transport: MemoryTransport;
  /** The nodes that `store.faults` has partitioned this node from. */
  cut: Parameters<StoreTransport["setCut"]>[0];
}

export class TestNodes extends MemoryNodes {
  readonly clock = new TestClock();
  readonly stores: Store[] = [];
  readonly #nodes: TestNode[] = [];
  readonly #random = randomBytes(1);
  /** The zone of each browser. */
  readonly #zones: string[] = [];
  /** The line of each browser that is or was throttled. */
  readonly #lines = new Map<number, MemoryLine>();
  #groups: readonly (readonly number[])[] = [];
  #isClosing = false;

  override close(): Promise<void> {
    this.#isClosing = true;
    return super.close();
  }

  /**
   * Reopens the closed store at the index `at`, or adds a store if `at` is undefined. As in a page, only a member that
   * has not departed keeps its node id.
   */
  async open(at: number | undefined, asked: TestNodeOptions & { found?: ClusterParameters } = {}): Promise<Store> {
    const random = this.#random;
    const before = this.#nodes[at ?? -1];
    const options = before?.options ?? asked;
    const { grant, isServer = false, light = grant !== undefined } = options;
    const { cache = light ? grant !== undefined : !isServer } = options;
    const neighbour = before ?? this.#nodes[asked.sameBrowserAs ?? -1];
    const browser = neighbour?.browser ?? this.#zones.push(`device-${this.#nodes.length}`) - 1;
    const guest = grant === undefined ? undefined : await this.logIn(browser, grant, cache, random);
    // Other calls may have opened stores while the login was running.
    if (at !== undefined && this.#nodes[at] !== before) return this.stores[at]!;
    const index = at ?? this.#nodes.length;
    const kept = before && !light && !this.discarded.includes(before.n) ? before : undefined;
    const n = kept?.n ?? this.disks.size;
    this.shareDevice(n, browser, guest);
    const identity = guest ? { guest } : { node: kept?.id ?? (toHex(random(16)) as NodeId) };
    const { parts = {} } = options;
    const { id, store, transport } = this.assemble(n, "test", {
      ...identity,
      random,
      light,
      cache,
      tab: index,
      zone: this.#zones[browser]!,
      ...parts,
      ...(isServer && { ...testServerParts(identity.node!, parts), storage: this.#serverStorage(n) }),
      present: () => this.#openMembers(),
      setCut: (cut) => {
        node.cut = cut;
        this.#link();
      },
    });
    const node: TestNode = { n, id, options, browser, light, transport, cut: "none" };
    const shown = withLeaps<Store>(isServer ? this.#stoppingLikeServer(store) : store, this.clock);
    this.#nodes[index] = node;
    this.stores[index] = shown;
    if (asked.throttle !== undefined) this.throttle(index, asked.throttle);
    this.#link();
    await this.clock.during(store.open(asked.found));
    this.#link();
    return shown;
  }

  /** Partitions the network. Stores that are in no group form one additional group. */
  cut(groups: readonly (readonly number[])[]): void {
    this.#groups = groups;
    this.#link();
  }

  /** Sets the speed of the line that all tabs of this store's browser share. */
  throttle(index: number, speed: LineSpeed): void {
    const { browser } = this.#nodes[index]!;
    const line = this.#lines.get(browser) ?? new MemoryLine(this.clock);
    line.speed = speed;
    this.#lines.set(browser, line);
    this.#link();
  }

  #serverStorage(n: number): MemoryStorage {
    const disk = this.disks.get(n) ?? new MemoryDisk();
    this.disks.set(n, disk);
    return new MemoryStorage({ disk, bytesMax: SERVER_DISK_BYTES });
  }

  /** A real server hands its vote for the tables to another server before it stops, and stops even if that fails. */
  #stoppingLikeServer(store: TabringStore): TabringStore {
    const close = store.close.bind(store);
    const hasHeir = () => !this.#isClosing && this.#nodes.filter(({ options }) => options.isServer).length > 1;
    store.close = () => (hasHeir() && store.status.tables ? store.resign().then(close, close) : close());
    return store;
  }

  /** The members that a server would list in the cluster's room. */
  #openMembers(): NodeId[] {
    return this.#nodes.filter(({ id, light }) => !light && this.hub.transports.has(id)).map(({ id }) => id);
  }

  /** Applies all partitions, and introduces nodes to the members that they can reach, as a server would. */
  #link(): void {
    const groupOf = (index: number) => this.#groups.findIndex((group) => group.includes(index));
    const cuts = ({ cut }: TestNode, { id }: TestNode) => cut === "all" || (cut !== "none" && cut.includes(id));
    for (const { id, browser } of this.#nodes)
      if (this.#lines.has(browser)) this.hub.lines.set(id, this.#lines.get(browser)!);
    // The mailbox is with the stores that are in no group.
    this.room.mailbox?.setCut(this.#groups.flat().map((index) => this.#nodes[index]!.id));
    this.hub.heal();
    for (const [i, a] of this.#nodes.entries())
      for (const [j, b] of this.#nodes.slice(0, i).entries())
        if (groupOf(i) !== groupOf(j) || cuts(a, b) || cuts(b, a)) this.hub.cut(a.id, b.id);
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
      if (name === FAST_FORWARD) return (call: Promise<unknown>) => clock.during(call);
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== "function" || name === "constructor") return member;
      // A proxy preserves the function's properties, which test spies need.
      const apply = (_: unknown, __: unknown, given: unknown[]): unknown => {
        const result: unknown = Reflect.apply(member, target, given);
        if (name === "bucket" || name === "table") return withLeaps(result as object, clock);
        // Each step of an export waits for the cluster, like a call.
        if (name === "export") return withLeaps(result as object, clock);
        return result instanceof Promise ? clock.during(result) : result === target ? proxy : result;
      };
      if (!methods.has(member)) methods.set(member, new Proxy(member, { apply }));
      return methods.get(member);
    },
  });
  proxies.set(target, proxy);
  return proxy;
}
