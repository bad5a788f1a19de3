/**
 * Makes this tab's partition last until it is healed, whoever has set it: the shop, the lab or `store.faults`.
 *
 * A cut belongs to its tab. It survives a reload, reserves the tab's node, and gives the tab storage of its own
 * (`side-storage.ts`). A tab that opens while there are two groups joins one of them. If a tab closes or crashes, its
 * cut ends after RELOAD_MS, and the tabs that are not cut deliver its writes.
 */

import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { Cut, CutKeeper, KeptNode } from "../../src/host/driver/cut-keeper.ts";
import type { DeviceDisk } from "../../src/host/driver/device-disk.ts";
import { rememberTabFact, tabFact } from "../shared/tab-facts.ts";
import { type CutRecord, CutRecords, cutOfGroup } from "./cut-records.ts";
import { randomHex } from "./hash.ts";
import { type SideSource, sideDisk } from "./side-storage.ts";

/** How long a cut waits for its tab to come back. */
const RELOAD_MS = 15_000;
/** Over plain HTTP there are no Web Locks, so only time tells a crashed tab from a frozen one. */
const FROZEN_MS = 600_000;
const CHECK_MS = 2_000;

/** One for each cluster that the page has opened. A cut also lasts while its tab shows a lesson instead of the shop. */
const ofCluster = new Map<string, TabCut>();

export function tabCutOf(cluster: string): TabCut {
  if (!ofCluster.has(cluster)) ofCluster.set(cluster, new TabCut(cluster));
  return ofCluster.get(cluster)!;
}

export class TabCut implements CutKeeper, SideSource {
  /** Resolves once the cuts of tabs that closed long ago have ended. */
  readonly checked: Promise<void>;
  readonly #cluster: string;
  readonly #records: CutRecords;
  readonly #locks = (navigator as { readonly locks?: LockManager }).locks;
  readonly #nodes = new Set<KeptNode>();
  readonly #watchers = new Set<() => void>();
  #own: CutRecord | undefined;
  #node: NodeId | undefined;
  /** When this tab last ran a node, or 0 in a new tab. It has missed the groups that were formed since. */
  #leftAt = 0;
  #published = "";
  #unlock: (() => void) | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(cluster: string) {
    this.#cluster = cluster;
    this.#records = new CutRecords(cluster);
    const leftAt = tabFact(cluster, "left-at");
    // A duplicated tab gets a copy of the facts of a page that has not left.
    if (leftAt !== undefined || isReloaded()) {
      this.#own = this.all().find(({ id }) => id === tabFact(cluster, "cut"));
      this.#leftAt = Number(leftAt ?? 0);
    }
    addEventListener("storage", ({ key }) => key?.startsWith(this.#records.prefix) !== false && this.#refresh());
    addEventListener("pageshow", () => this.#onShown());
    addEventListener("pagehide", () => this.#onLeaving());
    this.#onShown();
    this.checked = this.#check();
  }

  get cut(): Cut {
    return this.#own?.cut ?? "none";
  }

  get side(): string | undefined {
    return this.#own?.id;
  }

  all(): CutRecord[] {
    return this.#records.all();
  }

  others(): CutRecord[] {
    return this.all().filter(({ id }) => id !== this.side);
  }

  sides(): string[] {
    return this.all().map(({ id }) => id);
  }

  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => void this.#watchers.delete(changed);
  }

  set(cut: Cut): void {
    const node = this.#node ?? this.#own?.node;
    if (cut === "none" || cut.length === 0) {
      if (this.side !== undefined) this.#records.delete(this.side);
    } else if (node !== undefined) {
      this.#own = { id: this.side ?? randomHex(8), node, cut, since: Date.now() };
      this.#renew();
      this.#records.save(this.#own);
    }
    this.#refresh();
  }

  /** Ends the isolation of a tab of this browser, even one that is reloading. It returns to its group, if any. */
  reconnect(record: CutRecord): void {
    const cut = cutOfGroup(record.node, this.#groups(0));
    // If all groups have cut the node, it stays alone, because it would otherwise reach them through the server.
    if (cut === "none") this.#records.delete(record.id);
    else this.#records.save({ ...record, cut });
    this.#refresh();
  }

  healAll(): void {
    for (const id of this.sides()) this.#records.delete(id);
    this.#refresh();
  }

  mayClaim(node: NodeId, isSpare: boolean): boolean {
    if (isSpare) return this.all().length === 0;
    return this.#own === undefined ? this.all().every((record) => record.node !== node) : this.#own.node === node;
  }

  wrap(disk: DeviceDisk): DeviceDisk {
    return sideDisk(disk, this);
  }

  attach(kept: KeptNode): () => void {
    if (!kept.isSpare) {
      this.#refresh();
      this.#node = kept.node;
      if (this.#own?.node !== kept.node) this.set(this.#own?.cut ?? cutOfGroup(kept.node, this.#groups(this.#leftAt)));
    }
    this.#nodes.add(kept);
    kept.setCut(this.cut);
    return () => {
      this.#nodes.delete(kept);
      if (!kept.isSpare) this.#leftAt = Date.now();
    };
  }

  onCut(cut: Cut): void {
    if (String(cut) !== String(this.cut)) this.set(cut);
  }

  /** Applies what this tab or another has changed in the records. */
  #refresh(): void {
    const all = this.all();
    this.#own = all.find(({ id }) => id === this.side);
    if (all.length > 0) this.#timer ??= setTimeout(() => void this.#check(), CHECK_MS);
    const published = JSON.stringify(all.map((record) => JSON.stringify(record)).sort());
    if (published === this.#published) return;
    this.#published = published;
    rememberTabFact(this.#cluster, "cut", this.side);
    if (this.side === undefined) this.#release();
    for (const changed of this.#watchers) changed();
    for (const node of this.#nodes) node.setCut(this.cut);
  }

  #groups(after: number): (readonly NodeId[])[] {
    return this.all().flatMap(({ cut, since }) => (cut !== "all" && since > after ? [cut] : []));
  }

  #onShown(): void {
    rememberTabFact(this.#cluster, "left-at", undefined);
    this.#refresh();
    this.#renew();
  }

  #onLeaving(): void {
    rememberTabFact(this.#cluster, "left-at", String(this.#nodes.size > 0 ? Date.now() : this.#leftAt));
    if (this.side !== undefined) this.#records.renew(this.side, Date.now() + RELOAD_MS);
    this.#release();
  }

  /** The lock shows that this tab is open, even while its timers are throttled. */
  #renew(): void {
    if (this.side === undefined) return;
    this.#records.renew(this.side, Date.now() + (this.#locks === undefined ? FROZEN_MS : RELOAD_MS));
    if (this.#unlock !== undefined) return;
    const held = new Promise<void>((resolve) => (this.#unlock = resolve));
    this.#locks?.request(this.#records.prefix + this.side, () => held).catch(() => undefined);
  }

  #release(): void {
    this.#unlock?.();
    this.#unlock = undefined;
  }

  /** Ends the cuts of tabs that have gone. */
  async #check(): Promise<void> {
    this.#renew();
    const expired = () => this.others().filter(({ id }) => this.#records.leaseOf(id) < Date.now());
    if (expired().length > 0) {
      const held = (await this.#locks?.query().catch(() => undefined))?.held ?? [];
      for (const { id } of expired())
        if (!held.some(({ name }) => name === this.#records.prefix + id)) this.#records.delete(id);
    }
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#refresh();
  }
}

function isReloaded(): boolean {
  const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  return navigation?.type === "reload";
}
