/** For tests: clusters of stores with in-memory links and disks, and a clock that the test advances. */

import type { GuestInvite, Login } from "./api.ts";
import { Prng } from "./base/prng.ts";
import { defaultParameters } from "./core/protocol/config.ts";
import type { ClusterParameters, Config } from "./core/protocol/config.ts";
import type { NodeId } from "./core/protocol/identifiers.ts";
import { PROTOCOL, type ProtocolRange } from "./core/protocol/protocol-versions.ts";
import { MemoryDevice } from "./driver/device-disk.ts";
import { MemoryDisk, MemoryStorage } from "./driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "./driver/memory-transport.ts";
import { LeapingClock } from "./driver/leaping-clock.ts";
import type { Storage } from "./driver/ports.ts";
import { TabringStore } from "./store.ts";
import { Credentials } from "./store/access/credentials.ts";
import { Guest } from "./store/access/guest.ts";
import { MemoryKeyring } from "./store/access/keyring.ts";
import type { StoreParts, StoreTransport } from "./store/parts.ts";

export function nodeId(n: number): NodeId {
  return n.toString(16).padStart(32, "0") as NodeId;
}

function randomBytes(seed: number): (count: number) => Uint8Array {
  const prng = Prng.fromNumber(seed);
  return (count) => Uint8Array.from({ length: count }, () => prng.below(256));
}

type NodeConfig = Partial<Pick<Config, "history" | "removeAfterMs" | "reapAfterMs" | "dormantAfterMs" | "dormantMax">>;

interface Build {
  readonly TabringStore: typeof TabringStore;
  readonly MemoryTransport: typeof MemoryTransport;
  readonly LINK_PROTOCOL: ProtocolRange;
}

export class MemoryCluster {
  readonly clock = new LeapingClock();
  readonly hub = new MemoryHub();
  readonly stores: TabringStore[] = [];
  readonly disks = new Map<number, MemoryDisk>();
  /** The cache and outbox of each member. Use `partsOf` to give them to a light client. */
  readonly devices = new Map<number, MemoryDevice>();
  /** The nodes that have departed and deleted their data, in order of departure. */
  readonly discarded: number[] = [];
  /** Overrides the in-memory storage of a node. */
  storageOf: ((n: number) => Storage) | undefined;
  /** Overrides other parts of a node, such as its zone. */
  partsOf: ((n: number) => Partial<StoreParts>) | undefined;
  /** Runs a node with the classes of a recorded build. Return undefined to use the current build. */
  buildOf: ((n: number) => Build | undefined) | undefined;
  readonly #keyrings = new Map<number, MemoryKeyring>();
  readonly #guestDevices = new Map<string, MemoryDevice>();
  readonly #name: string;
  readonly #parameters: ClusterParameters;
  readonly #config: NodeConfig;

  constructor(name: string, parameters: Partial<ClusterParameters> = {}, config: NodeConfig = {}) {
    this.#name = name;
    this.#parameters = { ...defaultParameters, partitions: 16, ...parameters };
    this.#config = config;
  }

  /** Opens nodes 1 to `size`. Node 1 creates the cluster. */
  static async of(
    size: number,
    name = "test",
    parameters: Partial<ClusterParameters> = {},
    config: NodeConfig = {},
  ): Promise<MemoryCluster> {
    const cluster = new MemoryCluster(name, parameters, config);
    for (let n = 1; n <= size; n++) await cluster.open(n);
    await cluster.clock.pass(20_000);
    return cluster;
  }

  /** With an older `protocol`, the other nodes treat this node as an older build. */
  async open(n: number, light = false, protocol = PROTOCOL): Promise<TabringStore> {
    const store = await this.start(n, light, protocol);
    await this.clock.pass(5_000);
    return store;
  }

  /** Opens a guest with a cache. Guests with the same `browser` are tabs of one browser. */
  async guest(n: number, given: string | GuestInvite | Login, browser = n): Promise<TabringStore> {
    const keyring = this.#keyrings.get(browser) ?? new MemoryKeyring();
    this.#keyrings.set(browser, keyring);
    const grant = typeof given === "object" ? given.grant : given;
    const opening = Credentials.open({ grant, keyring, cache: true, random: randomBytes(browser) });
    const guest = new Guest(await this.clock.during(opening));
    const name = `${browser}/${guest.person}`;
    const device = this.#guestDevices.get(name) ?? new MemoryDevice();
    this.#guestDevices.set(name, device);
    this.devices.set(n, device);
    const store = await this.start(n, true, PROTOCOL, guest);
    await this.clock.pass(5_000);
    return store;
  }

  /** Like `open`, but no time passes. */
  async start(n: number, light = false, protocol = PROTOCOL, guest?: Guest): Promise<TabringStore> {
    // A reopened node must not generate its old operation ids again.
    const random = randomBytes(this.disks.has(n) ? n + this.clock.time : n);
    const secret = new Uint8Array(32);
    const link = guest?.newNode(random) ?? { self: nodeId(n), secret };
    const options = { ...link, cluster: this.#name, clock: this.clock, random };
    const build = this.buildOf?.(n) ?? { TabringStore, MemoryTransport, LINK_PROTOCOL: protocol };
    const memory = new build.MemoryTransport(this.hub, { ...options, protocol: build.LINK_PROTOCOL });
    const transport: StoreTransport = Object.assign(memory, {
      setCut: () => undefined,
      setServerCut: () => undefined,
      seedState: "none" as const,
      ...(guest && { present: [nodeId(1)] }),
    });
    const disk = this.disks.get(n) ?? new MemoryDisk();
    this.disks.set(n, disk);
    const device = this.devices.get(n) ?? new MemoryDevice();
    this.devices.set(n, device);
    const store = new build.TabringStore({
      node: link.self,
      guest,
      secretBytes: secret,
      cluster: this.#name,
      storage: this.storageOf?.(n) ?? new MemoryStorage({ disk }),
      transport,
      clock: this.clock,
      random,
      zone: `zone-${n}`,
      light,
      device: light && !guest ? undefined : device.disk(),
      discard: () => {
        this.discarded.push(n);
        return Promise.resolve();
      },
      ...this.#config,
      ...this.partsOf?.(n),
    });
    this.stores.push(store);
    await store.open(n === 1 ? this.#parameters : undefined);
    if (n > 1) memory.connect(nodeId(1));
    return store;
  }

  async close(): Promise<void> {
    await Promise.all(this.stores.map((store) => store.close()));
  }
}
