/** For tests: an in-memory cluster whose nodes the test opens by number, and whose clock the test advances. */

import type { GuestInvite, Login } from "../client/api.ts";
import { type ClusterParameters, type Config, defaultParameters } from "../core/dynamo/protocol/config.ts";
import { LeapingClock } from "../host/driver/leaping-clock.ts";
import type { TabringStore } from "../client/store/store.ts";
import type { Guest } from "../client/store/access/guest.ts";
import { MemoryNodes, nodeId, randomBytes } from "./memory-nodes.ts";

export { nodeId };

type NodeConfig = Partial<
  Pick<
    Config,
    "capacity" | "history" | "removeAfterMs" | "reapAfterMs" | "dormantAfterMs" | "dormantMax" | "copyBytesMax"
  >
>;

export class MemoryCluster extends MemoryNodes {
  readonly clock = new LeapingClock();
  readonly stores: TabringStore[] = [];
  readonly #name: string;
  readonly #parameters: ClusterParameters;
  readonly #config: NodeConfig;

  constructor(name: string, parameters: Partial<ClusterParameters> = {}, config: NodeConfig = {}) {
    super();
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

  async open(n: number, light = false): Promise<TabringStore> {
    const store = await this.start(n, light);
    await this.clock.pass(5_000);
    return store;
  }

  /** Opens a guest with a cache. Guests with the same `browser` are tabs of one browser. */
  async guest(n: number, given: string | GuestInvite | Login, browser = n): Promise<TabringStore> {
    const grant = typeof given === "object" ? given.grant : given;
    const guest = await this.clock.during(this.logIn(browser, grant, true, randomBytes(browser)));
    this.shareDevice(n, browser, guest);
    const store = await this.start(n, true, guest);
    await this.clock.pass(5_000);
    return store;
  }

  /** Like `open`, but no time passes. */
  async start(n: number, light = false, guest?: Guest): Promise<TabringStore> {
    // A reopened node must not generate its old operation ids again.
    const random = randomBytes(this.disks.has(n) ? n + this.clock.time : n);
    const options = {
      random,
      light,
      guest,
      cache: !light || guest !== undefined,
      present: () => [nodeId(1)],
    };
    const { store, transport } = this.assemble(n, this.#name, { ...options, ...this.#config });
    this.stores.push(store);
    await store.open(n === 1 ? this.#parameters : undefined);
    if (n > 1) transport.connect(nodeId(1));
    return store;
  }
}
