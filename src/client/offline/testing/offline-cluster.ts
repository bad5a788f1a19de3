/** For tests: in-memory members, and browsers whose tabs go offline, reload and close. */

import { onTestFinished } from "vitest";
import { MemoryDevice } from "../../../host/driver/device-disk.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import type { TabringStore } from "../../store/store.ts";

/** The first node number for light clients, which get a new node each time they open. */
const LIGHT_FROM = 100;

export interface Tab {
  store: TabringStore;
  node: number;
  readonly isLight: boolean;
  device: MemoryDevice | undefined;
  isOffline: boolean;
}

export class OfflineCluster {
  readonly tabs: Tab[] = [];
  readonly memory: MemoryCluster;
  #nextLight = LIGHT_FROM;

  private constructor(memory: MemoryCluster) {
    this.memory = memory;
    onTestFinished(() => memory.close());
  }

  static async of(members: number, config: Parameters<typeof MemoryCluster.of>[3] = {}): Promise<OfflineCluster> {
    const memory = await MemoryCluster.of(members, "offline", {}, config);
    const cluster = new OfflineCluster(memory);
    for (const [at, store] of memory.stores.entries())
      cluster.tabs.push({ store, node: at + 1, isLight: false, device: memory.devices.get(at + 1), isOffline: false });
    return cluster;
  }

  /** Keeping servers, followed by this many members in tabs. */
  static async withServers(servers: number, members = 0): Promise<OfflineCluster> {
    const memory = new MemoryCluster("offline");
    const cluster = new OfflineCluster(memory);
    for (let node = 1; node <= servers + members; node++) {
      memory.partsOf = () =>
        node > servers ? {} : { zone: `keeper:${nodeId(node)}`, isServer: true, device: undefined };
      const store = await memory.open(node);
      const device = node > servers ? memory.devices.get(node) : undefined;
      cluster.tabs.push({ store, node, isLight: false, device, isOffline: false });
    }
    memory.partsOf = undefined;
    await cluster.pass(20_000);
    return cluster;
  }

  readonly during = <Result>(result: Promise<Result>): Promise<Result> => this.memory.clock.during(result);
  readonly pass = (ms: number): Promise<void> => this.memory.clock.pass(ms);

  /** Opens a light client on this device. Pass null for a light client without a cache. */
  async light(device: MemoryDevice | null = new MemoryDevice(), isOffline = false): Promise<Tab> {
    const tab = { node: this.#nextLight++, isLight: true, device: device ?? undefined, isOffline } as Tab;
    this.tabs.push(tab);
    await this.#start(tab);
    await this.pass(1_000);
    return tab;
  }

  /** Opens a member on a new device. */
  async member(isOffline = false): Promise<Tab> {
    const node = this.tabs.filter(({ isLight }) => !isLight).length + 1;
    const tab = { node, isLight: false, device: new MemoryDevice(), isOffline } as Tab;
    this.tabs.push(tab);
    await this.#start(tab);
    await this.pass(1_000);
    return tab;
  }

  /** Reloads a tab. No time passes after the new page has opened its store. */
  async reload(tab: Tab): Promise<void> {
    await this.during(tab.store.close());
    if (tab.isLight) tab.node = this.#nextLight++;
    await this.#start(tab);
  }

  /** Opens a tab again with what its device's disk has now, as after a crash, in which nothing more is written. */
  async crash(tab: Tab): Promise<void> {
    const left = new MemoryDevice();
    for (const [name, value] of tab.device!.values) left.values.set(name, value);
    tab.device = left;
    await this.reload(tab);
  }

  /** By default, enough time passes for the links to time out or to reconnect. */
  async setOffline(tab: Tab, isOffline: boolean, passMs = 20_000): Promise<void> {
    tab.isOffline = isOffline;
    this.#cut();
    // Reintroduce the tab to the members, as the server would.
    if (!isOffline) this.memory.hub.transports.get(nodeId(tab.node))?.connect(nodeId(1));
    await this.pass(passMs);
  }

  /** Returns a call's outcome and its duration on the cluster's clock. Does not advance the clock. */
  timed(call: () => Promise<unknown>): Promise<{ outcome: unknown; tookMs: number }> {
    const { clock } = this.memory;
    const startedAt = clock.now();
    const ended = (outcome: unknown) => ({ outcome, tookMs: clock.now() - startedAt });
    return call().then(ended, ended);
  }

  async #start(tab: Tab): Promise<void> {
    this.#cut();
    this.memory.partsOf = () => ({ device: tab.device?.disk(this.tabs.indexOf(tab)) });
    tab.store = await this.memory.start(tab.node, tab.isLight);
    this.memory.partsOf = undefined;
  }

  #cut(): void {
    const { hub } = this.memory;
    hub.heal();
    for (const tab of this.tabs)
      for (const other of this.tabs) if (tab.isOffline && other !== tab) hub.cut(nodeId(tab.node), nodeId(other.node));
  }
}
