/** The nodes of `tabring/testing`: real stores with in-memory links and disks, and their network partitions. */

import type { Login, Store } from "../api.ts";
import { Prng } from "../base/prng.ts";
import type { ClusterParameters } from "../core/protocol/config.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import { toHex } from "../base/bytes.ts";
import { MemoryDevice } from "../driver/device-disk.ts";
import { MemoryDisk, MemoryStorage } from "../driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "../driver/memory-transport.ts";
import { Credentials } from "../store/access/credentials.ts";
import { Guest } from "../store/access/guest.ts";
import { MemoryKeyring } from "../store/access/keyring.ts";
import { FAST_FORWARD } from "../store/fast-forward.ts";
import type { StoreTransport } from "../store/parts.ts";
import { TabringStore } from "../store.ts";
import type { TestClock } from "./test-clock.ts";

const CLUSTER = "test";
const SECRET = new Uint8Array(32);

export interface TestNodeOptions {
  readonly light?: boolean;
  readonly cache?: boolean;
  readonly grant?: string | Login;
  readonly sameBrowserAs?: number;
}

/** What the tabs of one browser share. */
interface TestBrowser {
  readonly zone: string;
  readonly keyring: MemoryKeyring;
  /** The cache and the outbox of each person, and under undefined those of the stores that have the secret. */
  readonly devices: Map<string | undefined, MemoryDevice>;
}

interface TestNode {
  readonly id: NodeId;
  readonly disk: MemoryDisk;
  readonly options: TestNodeOptions;
  readonly browser: TestBrowser;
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
   * Reopens the closed store at the index `at`, or adds a store if `at` is undefined. As in a page, only a member that
   * has not departed keeps its node id.
   */
  async open(at: number | undefined, asked: TestNodeOptions & { found?: ClusterParameters } = {}): Promise<Store> {
    const clock = this.#clock;
    const random = (count: number) => Uint8Array.from({ length: count }, () => this.#prng.below(256));
    const before = this.#nodes[at ?? -1];
    const options = before?.options ?? asked;
    const { grant, light = grant !== undefined, cache = !light || grant !== undefined } = options;
    const browser: TestBrowser = (before ?? this.#nodes[asked.sameBrowserAs ?? -1])?.browser ?? {
      zone: `device-${this.#nodes.length}`,
      keyring: new MemoryKeyring(),
      devices: new Map(),
    };
    const { zone, keyring, devices } = browser;
    const guest =
      grant === undefined ? undefined : new Guest(await Credentials.open({ grant, keyring, cache, random }));
    // Other calls may have opened stores while the login was running.
    if (at !== undefined && this.#nodes[at] !== before) return this.stores[at]!;
    const index = at ?? this.#nodes.length;
    const kept = before?.hasDeparted === false && !light ? before : undefined;
    const link = guest?.newNode(random) ?? { self: kept?.id ?? (toHex(random(16)) as NodeId), secret: SECRET };
    const [id, disk] = [link.self, kept?.disk ?? new MemoryDisk()];
    const transport = new MemoryTransport(this.#hub, { ...link, cluster: CLUSTER, clock, random });
    if (guest !== undefined) Object.defineProperty(transport, "present", { get: () => this.#openMembers() });
    if (!devices.has(guest?.person)) devices.set(guest?.person, new MemoryDevice());
    const node: TestNode = { id, disk, options, browser, light, transport, cut: "none", hasDeparted: false };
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
      zone,
      guest,
      secretBytes: SECRET,
      light,
      device: cache ? devices.get(guest?.person)!.disk() : undefined,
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

  /** The members that a server would list in the cluster's room. */
  #openMembers(): NodeId[] {
    return this.#nodes.filter(({ id, light }) => !light && this.#hub.transports.has(id)).map(({ id }) => id);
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
      if (name === FAST_FORWARD) return (call: Promise<unknown>) => clock.during(call);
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
