/** One keeping server with default options, and the devices that visit it, on a clock that can skip idle time. */

import type { Prng } from "../../../base/prng.ts";
import { actors } from "../../../client/bindings/page-actors.ts";
import * as keeperCode from "../../../core/keeper-parts.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { defaultParameters } from "../../../core/dynamo/protocol/config.ts";
import { MemoryDisk, MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { TabringStore } from "../../../client/store/store.ts";
import { Credentials } from "../../../client/store/access/credentials.ts";
import { Guest } from "../../../client/store/access/guest.ts";
import { MemoryKeyring } from "../../../client/store/access/keyring.ts";
import { removeLeftovers } from "../../../client/files/leftovers.ts";
import type { StoreParts } from "../../../client/store/parts.ts";
import { CLUSTER } from "../application/kinds.ts";
import { Line, Network, VirtualTransport } from "../application/network.ts";
import { Database } from "../application/profile.ts";
import { PageClock, SeedClock } from "../application/virtual-time.ts";
import { nodeId, randomBytes } from "../../../testing/memory-nodes.ts";

export const DAY_MS: Millis = 86_400_000;
/** A server counts its running time with a timer of this length, so it misses none in a skip that is no longer. */
const SKIP_MS_MAX: Millis = 600_000;
/** A real server scrubs a page every ten seconds. Fewer pages can only make it forget later. */
const SCRUB_MS: Millis = 2 * 3_600_000;
const PATIENCE_MS: Millis = 300_000;
const ISSUER = { cluster: CLUSTER, secret: new Uint8Array(32) };

export class SkippingClock extends SeedClock {
  /** Each timer that falls due in a skip runs once, at its end. */
  async skipTo(time: Millis): Promise<void> {
    while (this.time < time) {
      this.time = Math.min(time, this.time + SKIP_MS_MAX);
      await this.pass(0);
    }
  }
}

export type DeviceKind = "guest" | "light" | "member" | "script";

/** What a device keeps between its visits. */
export interface Device {
  readonly name: string;
  readonly kind: DeviceKind;
  readonly line: Line;
  readonly database: Database;
  readonly keyring: MemoryKeyring;
  readonly member: { readonly node: NodeId; readonly disk: MemoryDisk } | undefined;
}

export interface Page {
  readonly store: TabringStore;
  /** The bytes of all messages that the page has received. */
  readonly downloaded: () => number;
  readonly close: () => Promise<void>;
}

export class Site {
  readonly clock: SkippingClock;
  readonly network: Network;
  readonly disk = new MemoryDisk();
  readonly server: TabringStore;
  readonly #random: StoreParts["random"];
  #nodes = 1;

  constructor(clock: SkippingClock, prng: Prng, forgetAfterMs: Millis | undefined) {
    const node = nodeId(1);
    this.clock = clock;
    this.network = new Network(clock, node, ISSUER, prng.fork());
    this.#random = randomBytes(prng.uint32());
    this.server = new TabringStore({
      node,
      cluster: CLUSTER,
      secretBytes: ISSUER.secret,
      storage: new MemoryStorage({ disk: this.disk }),
      transport: new VirtualTransport(this.network, { self: node, line: new Line() }),
      clock,
      random: this.#random,
      zone: `keeper:${node}`,
      isServer: true,
      keeperCode,
      forgetAfterMs,
      scrubMs: SCRUB_MS,
      onLeftovers: removeLeftovers,
    });
  }

  async start(): Promise<void> {
    await this.wait(this.server.open(defaultParameters), "the start");
    await this.wait(this.server.ready(), "the start");
  }

  newDevice(kind: DeviceKind): Device {
    const n = ++this.#nodes;
    return {
      name: `${kind}-${String(n).padStart(7, "0")}`,
      kind,
      line: new Line(),
      database: new Database(this.clock, 1),
      keyring: new MemoryKeyring(),
      member: kind === "member" ? { node: nodeId(n), disk: new MemoryDisk() } : undefined,
    };
  }

  /** Opens a fresh store. Each guest is a user of its own, with the role "visitor". */
  async open({ name, kind, line, database, keyring, member }: Device): Promise<Page> {
    actors.forget();
    const [random, clock] = [this.#random, new PageClock(this.clock)];
    const grant = async (): Promise<string> => {
      if (line.silence !== "none") throw new Error("the login's server does not respond");
      return (await this.server.grant({ role: "visitor", user: name, expiresMs: DAY_MS })).grant;
    };
    const guest =
      kind === "guest" ? new Guest(await Credentials.open({ grant, keyring, cache: true, random })) : undefined;
    const link = guest?.newNode(random);
    const node = link?.self ?? member?.node ?? nodeId(++this.#nodes);
    const transport = new VirtualTransport(this.network, {
      self: node,
      line,
      grant: link?.guest.grant,
    });
    const store = new TabringStore({
      node,
      cluster: CLUSTER,
      secretBytes: ISSUER.secret,
      guest,
      light: member === undefined,
      storage: new MemoryStorage(member && { disk: member.disk }),
      transport,
      clock,
      random,
      zone: member ? name : "light",
      device: kind === "script" ? undefined : database.connect({ clock, hasCrashed: false }),
    });
    await store.open(undefined);
    const close = async (): Promise<void> => {
      await store.close();
      clock.isStopped = true;
      await transport.close();
    };
    return { store, downloaded: () => transport.receivedBytes, close };
  }

  /** Lets time pass, with every timer, until the promise settles. */
  async wait<Result>(promise: Promise<Result>, what: string): Promise<Result> {
    let isSettled = false;
    promise.finally(() => (isSettled = true)).catch(() => undefined);
    if (!(await this.clock.until(() => isSettled, PATIENCE_MS))) throw new Error(`${what} does not end`);
    return promise;
  }

  /** For use inside `wait`, which lets the time pass. */
  pause(ms: Millis): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  /** For use inside `wait`. */
  async until(condition: () => boolean): Promise<void> {
    for (let ms = 2; !condition(); ms = Math.min(2 * ms, 500)) await this.pause(ms);
  }
}
