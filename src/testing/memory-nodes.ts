/**
 * The in-memory cluster behind `testCluster` and `MemoryCluster`: real stores on in-memory links and disks, with one
 * virtual clock. Nodes and browsers have numbers. A node that is created again with the same number keeps its disk.
 */

import type { Login, Store } from "../client/api.ts";
import { Prng } from "../base/prng.ts";
import * as keeperCode from "../core/keeper-parts.ts";
import type { NodeId } from "../core/dynamo/protocol/identifiers.ts";
import { MemoryDevice } from "../host/driver/device-disk.ts";
import type { ClosedTab } from "../host/driver/hand-in.ts";
import type { LeapingClock } from "../host/driver/leaping-clock.ts";
import * as memberCode from "../host/driver/member-start.ts";
import { MemoryDisk, MemoryStorage } from "../host/driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "../host/driver/memory-transport.ts";
import { META_KEY } from "../host/driver/node-disk.ts";
import { decodeMeta } from "../host/wire/node-meta.ts";
import type { Storage } from "../host/driver/ports.ts";
import { Credentials } from "../client/store/access/credentials.ts";
import { Guest } from "../client/store/access/guest.ts";
import { MemoryKeyring } from "../client/store/access/keyring.ts";
import type { StoreParts, StoreTransport } from "../client/store/parts.ts";
import { TabringStore } from "../client/store/store.ts";
import { MemoryRoom } from "./memory-room.ts";

type Random = (count: number) => Uint8Array;

interface NodeOptions extends Partial<StoreParts> {
  readonly random: Random;
  readonly guest?: Guest | undefined;
  readonly cache: boolean;
  /** The same for the stores that follow each other in one tab. By default, each node has its own tab. */
  readonly tab?: number;
  /** The members that a server would list to a guest. */
  readonly present: () => NodeId[];
  readonly setCut?: StoreTransport["setCut"];
}

export function nodeId(n: number): NodeId {
  return n.toString(16).padStart(32, "0") as NodeId;
}

export function randomBytes(seed: number): Random {
  const prng = Prng.fromNumber(seed);
  return (count) => Uint8Array.from({ length: count }, () => prng.below(256));
}

function entryOf<Key, Value>(map: Map<Key, Value>, key: Key, Class: new () => Value): Value {
  if (!map.has(key)) map.set(key, new Class());
  return map.get(key)!;
}

export abstract class MemoryNodes {
  abstract readonly clock: LeapingClock;
  abstract readonly stores: Store[];
  readonly hub = new MemoryHub();
  readonly disks = new Map<number, MemoryDisk>();
  /** The cache and outbox of each node. Use `partsOf` to give them to a light client. */
  readonly devices = new Map<number, MemoryDevice>();
  /** The nodes that have departed and deleted their data, in order of departure. */
  readonly discarded: number[] = [];
  /** Overrides the in-memory storage of a node. */
  storageOf: ((n: number) => Storage) | undefined;
  /** Overrides other parts of a node, such as its zone. */
  partsOf: ((n: number) => Partial<StoreParts>) | undefined;
  /** Makes a node speak another protocol version, as a different release would. */
  readonly protocols = new Map<number, number>();
  readonly #members = new Map<NodeId, number>();
  readonly #keyrings = new Map<number, MemoryKeyring>();
  readonly #browserDevices = new Map<string, MemoryDevice>();
  #room: MemoryRoom | undefined;

  /** Created at its first use, because only a subclass has the clock. */
  get room(): MemoryRoom {
    return (this.#room ??= new MemoryRoom(this.clock));
  }

  async close(): Promise<void> {
    await Promise.all(this.stores.map((store) => store.close()));
  }

  /** Opens a guest's credentials with the keys that the browser keeps. */
  protected async logIn(browser: number, grant: string | Login, cache: boolean, random: Random): Promise<Guest> {
    const keyring = entryOf(this.#keyrings, browser, MemoryKeyring);
    return new Guest(await Credentials.open({ grant, keyring, cache, random }));
  }

  /** Gives node `n` the cache and outbox that the browser keeps for this guest, or for the holders of the secret. */
  protected shareDevice(n: number, browser: number, guest: Guest | undefined): void {
    this.devices.set(n, entryOf(this.#browserDevices, `${browser}/${guest?.person}`, MemoryDevice));
  }

  /** Assembles the store of node `n`. The caller opens the store and connects its transport. */
  protected assemble(n: number, cluster: string, options: NodeOptions) {
    const { node = nodeId(n), tab = n, cache, present, setCut = () => undefined, ...parts } = options;
    const { guest, random } = options;
    const { clock } = this;
    const secret = new Uint8Array(32);
    const link = guest?.newNode(random) ?? { self: node, secret };
    const protocol = this.protocols.get(n);
    const transport = Object.assign(new MemoryTransport(this.hub, { ...link, cluster, clock, random, protocol }), {
      setCut,
      setServerCut: () => undefined,
      seedState: "none" as const,
    });
    if (guest !== undefined) Object.defineProperty(transport, "present", { get: present });
    if (parts.light !== true) this.#members.set(link.self, n);
    const running = () => [...this.#members.keys()].filter((member) => this.hub.transports.has(member));
    Object.defineProperty(transport, "running", { get: running });
    const disk = entryOf(this.disks, n, MemoryDisk);
    const device = entryOf(this.devices, n, MemoryDevice);
    const overrides = this.partsOf?.(n);
    this.room.attach(transport, (overrides?.light ?? parts.light) === true ? undefined : link.self);
    const store = new TabringStore({
      node: link.self,
      memberCode,
      keeperCode,
      secretBytes: secret,
      cluster,
      storage: this.storageOf?.(n) ?? new MemoryStorage({ disk }),
      transport,
      clock,
      zone: `zone-${n}`,
      [cache ? "device" : "unusedDevice"]: device.disk(tab),
      closedTabs: async () => this.#closedTabs(link.self, device),
      discard: async () => void this.discarded.push(n),
      // A test that cuts the network expects its nodes to notice within seconds, however long they were idle.
      quietAfterMs: Infinity,
      ...parts,
      ...overrides,
    });
    return { id: link.self, store, transport };
  }

  /** The members of one browser are those that share a cache. */
  #closedTabs(self: NodeId, device: MemoryDevice): ClosedTab[] {
    return [...this.#members].flatMap(([node, n]) => {
      const disk = this.disks.get(n) ?? new MemoryDisk();
      const isClosed = node !== self && !this.hub.transports.has(node) && !this.discarded.includes(n);
      const meta = isClosed && this.devices.get(n) === device && disk.stores.meta.get(META_KEY);
      return meta ? { node, meta: decodeMeta(meta), isFrozen: false, storage: () => new MemoryStorage({ disk }) } : [];
    });
  }
}
