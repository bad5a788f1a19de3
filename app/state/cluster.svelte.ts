/**
 * The page's view of this tab's node: its phase and status, the other nodes, the trace, and any injected faults.
 *
 * The page renders snapshots. It takes one on each store event, and also every few seconds because the hint count
 * changes without an event. An unchanged snapshot causes no re-render. While tabs join, the ring changes many times a
 * second, and drawing each change would take the CPU from the join, so snapshots are at least SNAPSHOT_MS apart.
 */

import type { NodeInfo, OpenStoreOptions, PreferenceEntry, Store, StoreStatus } from "../../src/client/api.ts";
import { LatestMap } from "../../src/base/bounded-map.ts";
import { NobodyThereError } from "../../src/base/errors.ts";
import type { Note } from "../../src/core/dynamo/protocol/note.ts";
import { MEMBERS_MAX, type NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { serveAccessCalls } from "../../src/client/bindings/access-relay.ts";
import { serveKeyReports } from "../../src/client/bindings/key-reports.ts";
import { type Invite, isLight } from "../shared/invite.ts";
import { LabDoor } from "../lab/tabs/lab-door.ts";
import { rememberInvite, rememberTabFact, tabFact } from "../shared/remembered.ts";
import { storeOptionsOf } from "../shared/server.ts";
import { type CutRecord, cutOfGroup } from "./cut-records.ts";
import { type Fault, FaultChannel, type Sides } from "./fault-channel.ts";
import { setShopBuckets } from "./shop-buckets.ts";
import { type TabCut, tabCutOf } from "./tab-cut.ts";
import { votingZoneIn } from "./voting-tab.ts";
import { spaced } from "./waiting.ts";

export type OpenStore = (options: OpenStoreOptions) => Promise<Store>;

const REFRESH_MS = 3_000;
const SNAPSHOT_MS = 200;
/** How long the shop waits for its cluster before showing the data saved on this device. */
const PATIENCE_MS = 3_000;
/** A rejection is shown until the rejected node has stopped retrying for this long. */
const REFUSAL_MS = 30_000;
const TRACE_MAX = 60;
const MEMBER_STATES: ReadonlySet<StoreStatus["state"]> = new Set(["joining", "leaving", "online", "degraded", "alone"]);

export interface TraceLine {
  readonly number: number;
  /** Wall-clock time. The trace's own timestamps are relative to the start of the node. */
  readonly atMs: number;
  readonly note: Note;
}

/**
 * opening: the store is being opened. open: it is open. failed: it could not be opened, or the cluster
 * refused this tab; `error` says why. closed: the user stopped it.
 */
export type ClusterPhase = "opening" | "open" | "failed" | "closed";

export class ClusterState {
  readonly invite: Invite;
  readonly #openStore: OpenStore;
  readonly #labDoor: LabDoor;
  readonly #zone = votingZoneIn(location.hash);
  readonly #disposed = new AbortController();
  readonly #tabCut: TabCut;
  /** The nodes of this browser's other tabs. */
  readonly #tabs = new LatestMap<NodeId, true>(MEMBERS_MAX);
  #otherCuts: readonly CutRecord[] = $state.raw([]);
  #faultChannel: FaultChannel | undefined;
  #stop = new AbortController();
  #traced = 0;
  #views = 0;
  #taken = "";
  #refusalTimer: ReturnType<typeof setTimeout> | undefined;

  phase: ClusterPhase = $state("opening");
  error: unknown = $state.raw(undefined);
  /** The last peer that this node rejected while it was open. */
  refusal: { readonly error: Error; readonly peer: NodeId | undefined } | undefined = $state.raw(undefined);
  store: Store | undefined = $state.raw(undefined);
  status: StoreStatus | undefined = $state.raw(undefined);
  nodes: readonly NodeInfo[] = $state.raw([]);
  /** The members that have been absent for so long that they are no longer on the ring, or in `nodes`. */
  dormant: readonly NodeInfo[] = $state.raw([]);
  trace: readonly TraceLine[] = $state.raw([]);
  cuts: "none" | "all" | readonly NodeId[] = $state.raw("none");
  /** The other tabs of this browser that are cut off, including any that is reloading. */
  cutOffTabs: readonly string[] = $state.raw([]);
  /** True once another tab of this browser has had the cluster open at the same time as this one. */
  hasMetTab = $state(false);
  /** Incremented on each snapshot. Everything that depends on the ring or on preference lists is derived from it. */
  snapshot = $state(0);
  /** True when the store answers requests for the cluster. */
  ready = $state(false);
  /** True when the store is ready, or when PATIENCE_MS has passed without it becoming ready. */
  usable = $state(false);
  /** The user stopped the node, or it left, had its data deleted, or lost its database to a newer page. */
  readonly stopped = $derived.by(
    () => this.phase === "closed" || (this.phase === "open" && this.status?.state === "closed"),
  );

  constructor(openStore: OpenStore, invite: Invite) {
    this.#openStore = openStore;
    this.invite = invite;
    this.#openFaultChannel();
    // A message on an open channel would evict the page from the back/forward cache.
    const { signal } = this.#disposed;
    addEventListener("pagehide", () => this.#closeFaultChannel(), { signal });
    addEventListener("pageshow", () => this.#openFaultChannel(), { signal });
    this.#tabCut = tabCutOf(invite.cluster);
    const unwatch = this.#tabCut.watch(() => this.#takeCuts());
    signal.addEventListener("abort", unwatch);
    this.#takeCuts();
    this.#labDoor = new LabDoor(invite.cluster, this);
  }

  /** Opens the store, or reopens it after `close`. */
  async open(): Promise<void> {
    const stop = new AbortController();
    this.#stop.abort();
    this.#stop = stop;
    this.phase = "opening";
    this.error = undefined;
    this.refusal = undefined;
    this.ready = this.usable = false;
    // A store that failed still holds this tab's identity.
    await this.store?.close();
    await this.#tabCut.checked;
    const { cluster, grant } = this.invite;
    const light = isLight(this.invite);
    const found = !light && tabFact(cluster, "founding") !== undefined;
    try {
      const zone = this.#zone === undefined ? {} : { zone: this.#zone };
      const options = { ...storeOptionsOf(this.invite), ...zone, cutKeeper: this.#tabCut };
      const store = await this.#openStore({ ...options, found, light, cache: true });
      // The cluster has a database now, even if the visitor has already left. A guest link must not replace the secret
      // of a teacher who tries it.
      if (grant === undefined) void rememberInvite(this.invite);
      if (stop.signal.aborted) return void (await store.close());
      this.store = store;
      window.tabring = { store };
      this.phase = "open";
      this.#listen(store, stop.signal);
      await readyAtLast(store, stop.signal);
      if (!stop.signal.aborted) this.#isReady();
    } catch (error) {
      if (stop.signal.aborted) return;
      this.error = error;
      this.phase = "failed";
    }
  }

  /** Stops the node. It stays a member and keeps its data; `open` starts it again. */
  async close(): Promise<void> {
    this.#stop.abort();
    const store = this.store;
    await store?.close();
    this.phase = "closed";
    this.ready = this.usable = false;
    if (store !== undefined) this.#take(store);
  }

  /** Called when the page goes away. */
  dispose(): void {
    this.#stop.abort();
    this.#disposed.abort();
    this.#closeFaultChannel();
    this.#labDoor.close();
    void this.store?.close();
    window.tabring = undefined;
  }

  /** Whether messages from the node arrive. The failure detector notices a cut only after a while. */
  hears(node: string): boolean {
    if (node === this.status?.node) return true;
    const info = this.nodes.find((each) => each.node === node);
    return this.cuts !== "all" && info?.reachability === "up" && !this.isCut(info.node);
  }

  preferenceList(key: string): readonly PreferenceEntry[] {
    return this.snapshot >= 0 ? (this.store?.preferenceList(key) ?? []) : [];
  }

  cutOff(): void {
    this.#tabCut.set("all");
  }

  /** A tab of this browser cuts itself off. For any other node, all tabs of this browser cut their links to it. */
  cutNode(node: NodeId): void {
    const isTab = node === this.status?.node || this.#tabs.get(node) !== undefined;
    this.#inAllTabs(isTab ? { kind: "cut-off-tab", node } : { kind: "link", node, isCut: true });
  }

  /** Undoes `cutNode`. A node of the other group cannot be healed alone, so this then heals the whole partition. */
  healNode(node: NodeId): void {
    const records = this.#tabCut.all();
    const record = records.find((each) => each.node === node);
    const groups = records.flatMap(({ cut }) => (cut === "all" ? [] : [cut]));
    const isCutByAll = groups.every((cut) => cut.includes(node));
    if (record?.cut === "all" && (groups.length === 0 || !isCutByAll)) this.#tabCut.reconnect(record);
    else if (record === undefined && isCutByAll) this.#inAllTabs({ kind: "link", node, isCut: false });
    else this.heal();
  }

  /** Whether the node is separated on purpose. In a tab that is cut off, the other nodes are only unreachable. */
  isCut(node: NodeId): boolean {
    const self = this.status?.node;
    if (this.cutOffTabs.includes(node)) return true;
    if (this.cuts === "all") return node === self;
    if (this.cuts !== "none" && this.cuts.includes(node)) return true;
    return self !== undefined && this.#otherCuts.some((other) => other.node === node && other.cut.includes(self));
  }

  /** Partitions the network into two sides. Each tab in this browser blocks its own links. */
  split(sides: Sides): void {
    this.#inAllTabs({ kind: "split", sides });
  }

  /** Heals the network partitions in every tab of this browser. */
  heal(): void {
    this.#tabCut.healAll();
    this.#inAllTabs({ kind: "heal" });
  }

  #openFaultChannel(): void {
    this.#faultChannel ??= new FaultChannel(this.invite.cluster, {
      fault: (fault) => this.#apply(fault),
      met: (node) => {
        this.hasMetTab = true;
        if (node !== undefined) this.#tabs.set(node, true);
      },
    });
  }

  #closeFaultChannel(): void {
    this.#faultChannel?.close();
    this.#faultChannel = undefined;
  }

  #inAllTabs(fault: Fault): void {
    this.#faultChannel?.send(fault);
    this.#apply(fault);
  }

  #apply(fault: Fault): void {
    const [self, { cut }] = [this.status?.node, this.#tabCut];
    if (self === undefined) return;
    switch (fault.kind) {
      case "heal":
        return this.store?.faults.heal();
      case "split":
        return this.#tabCut.set(cutOfGroup(self, fault.sides));
      case "cut-off-tab":
        return fault.node === self ? this.cutOff() : undefined;
      case "link": {
        if (cut === "all" || fault.node === self) return;
        const others = cut === "none" ? [] : cut.filter((node) => node !== fault.node);
        return this.#tabCut.set(fault.isCut ? [...others, fault.node] : others);
      }
    }
  }

  #takeCuts(): void {
    this.cuts = this.#tabCut.cut;
    this.#otherCuts = this.#tabCut.others();
    this.cutOffTabs = this.#otherCuts.filter(({ cut }) => cut === "all").map(({ node }) => node);
  }

  #listen(store: Store, signal: AbortSignal): void {
    const take = spaced(SNAPSHOT_MS, signal, () => this.#take(store));
    store.on("status", take, { signal });
    store.on("trace", ({ note }) => this.#note(note), { signal });
    store.on("refused", (refusal) => this.#refused(refusal), { signal });
    // The cluster removed this tab and continued without it. The tab has handed over its data, so it can rejoin.
    store.on("departed", ({ standing }) => standing === "removed" && queueMicrotask(() => void this.open()), {
      signal,
    });
    if (store.status.role === "member") {
      serveKeyReports(store, "carts/");
      serveAccessCalls(store);
    }
    this.#take(store);
    const timer = setInterval(() => document.hidden || this.#take(store), REFRESH_MS);
    const patience = setTimeout(() => (this.usable = true), PATIENCE_MS);
    signal.addEventListener("abort", () => {
      clearInterval(timer);
      clearTimeout(patience);
    });
  }

  #refused(refusal: ClusterState["refusal"]): void {
    if (!this.ready) return;
    this.refusal = refusal;
    clearTimeout(this.#refusalTimer);
    this.#refusalTimer = setTimeout(() => (this.refusal = undefined), REFUSAL_MS);
  }

  #isReady(): void {
    this.phase = "open";
    this.error = undefined;
    this.ready = this.usable = true;
    rememberTabFact(this.invite.cluster, "founding", undefined);
    if (this.store !== undefined && this.invite.grant === undefined) void setShopBuckets(this.store);
  }

  #take(store: Store): void {
    const { status } = store;
    const cuts = store.faults.current;
    this.#faultChannel?.introduce(status.node);
    const nodes = store.nodes();
    // One peer rejected this tab but another accepted it, so the first peer was not part of the cluster.
    if (this.phase === "failed" && MEMBER_STATES.has(status.state)) this.#isReady();
    // Exclude a light client's view age and the last contact times from the comparison; they change constantly.
    const taken = JSON.stringify([{ ...status, light: undefined }, nodes, cuts, this.#views], (name, value: unknown) =>
      name === "lastContact" ? undefined : value,
    );
    if (taken === this.#taken) return;
    this.#taken = taken;
    this.status = status;
    this.nodes = nodes.filter(({ state }) => state !== "dormant");
    this.dormant = nodes.filter(({ state }) => state === "dormant");
    this.snapshot += 1;
  }

  #note(note: Note): void {
    // Owners can change while every node keeps its number of tokens.
    if (note.what === "view") this.#views += 1;
    // Frequent merges that changed nothing would push out the interesting lines.
    if (note.what === "merged" && !note.changed) return;
    this.trace = [{ number: ++this.#traced, atMs: Date.now(), note }, ...this.trace].slice(0, TRACE_MAX);
  }
}

/** Waits indefinitely, because a shop may open before any other tab in its cluster. The status shows the reason. */
async function readyAtLast(store: Store, signal: AbortSignal): Promise<void> {
  for (;;)
    try {
      return await store.ready({ signal });
    } catch (error) {
      if (!(error instanceof NobodyThereError)) throw error;
    }
}
