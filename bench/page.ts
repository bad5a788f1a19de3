/** One tab of the benchmark. It hosts a replica of each open system and runs the load. The files in parts/ call it. */

import type { PeerName } from "./compare/peers.ts";
import type { Key } from "../src/core/dynamo/protocol/identifiers.ts";
import { positionOf } from "../src/core/dynamo/ring/address.ts";
import { openStore, type OpenStoreOptions, type Store } from "../src/index.ts";
import { closedLoop, forEach, load, type Round, type Sample } from "./closed-loop.ts";
import { finishDeferredWork, journalRow } from "./deferred-work.ts";
import { sum } from "./figures.ts";
import { Baseline, type Shard } from "./baseline.ts";
import { Items, keyIn, keyOf, range, versionIn } from "./items.ts";
import { type MessageLog, logMessages } from "./message-log.ts";
import { type OpenRound, type OpenSample, openLoop } from "./open-loop.ts";
import { Receipts } from "./receipts.ts";
import { type Replica, baselineReplica, peerReplica, tabringReplica } from "./replicas.ts";
import { directLinksOf, isSettled } from "./settled.ts";
import { type Keeping, TABLE, systemOf } from "./table-load.ts";
import { startCounting, type Traffic, watchCommits } from "./traffic.ts";

/** "floor" is the id of the baseline. */
export type SystemName = "tabring" | "floor" | PeerName;

/** A value was written or shown. `at` is on a clock that all tabs share. */
export interface Sighting {
  readonly key: number;
  readonly version: number;
  readonly at: number;
  readonly isEarly?: boolean;
}

const ARRIVAL_MS = 30_000;
const SPREAD_IN_FLIGHT = 128;

declare const scheduler: { postTask(task: () => void, options: { delay: number }): Promise<void> };
/** Unlike nested calls of `setTimeout`, `postTask` can wait less than 4 ms. */
const sleep = (ms: number): Promise<void> => scheduler.postTask(() => undefined, { delay: Math.max(0, Math.ceil(ms)) });

export class BenchPage {
  floor: Baseline | undefined;
  store: Store | undefined;
  peer: Awaited<ReturnType<typeof peerReplica>> | undefined;
  readonly receipts = new Receipts();
  readonly #replicas = new Map<SystemName, Replica>();
  #traffic: { stop(): Traffic } | undefined;
  #messagesBefore = 0;
  #messageLog: MessageLog | undefined;
  #openRound: AbortController | undefined;
  #clockOffset = 0;
  #sightings: Sighting[] = [];
  /** The highest version shown, by key. */
  readonly #shown = new Map<number, number>();
  #storedAt = 0;
  #unfilled: number[] = [];
  #lists = 0;

  async openBaseline(shard?: Shard): Promise<void> {
    this.floor = await Baseline.open(shard);
    this.#replicas.set("floor", baselineReplica(this.floor));
  }

  async openTabring(options: OpenStoreOptions): Promise<void> {
    this.store = await openStore(options);
    if (this.#messageLog !== undefined) this.#messageLog = logMessages(this.store);
    this.#replicas.set("tabring", tabringReplica(this.store));
  }

  async openPeer(script: string, server: unknown): Promise<void> {
    this.peer = await peerReplica(script, server, this.receipts);
  }

  settled(members: number): boolean {
    return this.store !== undefined && isSettled(this.store, members);
  }

  directLinks(): number {
    return directLinksOf(this.store!);
  }

  ringInWords(): string {
    const nodes = this.store!.nodes().map(
      ({ self, state, link, partitionsHeld }) => `${self ? "self" : (link ?? "no link")}, ${state}, ${partitionsHeld}`,
    );
    return `${this.store!.status.state}; links, states and partitions: ${nodes.join("; ")}`;
  }

  /** Resolves when no member's tokens or partitions have changed for this long. */
  async viewAtRest(ms: number): Promise<void> {
    const look = () =>
      this.store!.nodes()
        .map(({ tokens, partitionsHeld }) => [tokens, partitionsHeld])
        .join();
    let [seen, since] = [look(), performance.now()];
    while (performance.now() - since < ms) {
      await sleep(250);
      if (look() !== seen) [seen, since] = [look(), performance.now()];
    }
  }

  // Requests

  /** Loads the keys, and returns the first version that was written. */
  async load(name: SystemName, from: number, before: number, inFlight?: number): Promise<number> {
    const first = this.version(name, 0) + 1;
    await load(this.#replica(name), range(from, before), inFlight);
    return first;
  }

  /** Raises the current version to at least `least`, and returns it. */
  version(name: SystemName, least: number): number {
    const items = Items.of(this.#replica(name));
    return (items.version = Math.max(items.version, least));
  }

  check(name: SystemName, keys: readonly number[], since: number): Promise<void> {
    const replica = this.#replica(name);
    return forEach(keys, 32, async (key) => Items.of(replica).assertWhole(key, await replica.get(keyOf(key)), since));
  }

  run(name: SystemName, round: Round): Promise<Sample> {
    return closedLoop(this.#replica(name), round);
  }

  async runOpen(name: SystemName, round: OpenRound): Promise<OpenSample> {
    this.#openRound = new AbortController();
    return openLoop(this.#replica(name), round, { now: () => performance.now(), sleep }, this.#openRound.signal);
  }

  stopOpen(): void {
    this.#openRound?.abort();
  }

  // Tables compared with buckets

  /** Creates the table, with a timeout long enough for a leader election. */
  setTable(): Promise<void> {
    return this.store!.setTable(TABLE, { partition: "key" }, { timeoutMs: ARRIVAL_MS });
  }

  /** Whether the tables have this many votes, and this tab reaches them all. */
  reachesVotes(all: number): boolean {
    const { tables } = this.store!.status;
    return (
      tables?.leader !== undefined &&
      tables.missing.length === 0 &&
      sum(tables.reached.map(({ votes }) => votes)) === all
    );
  }

  leads(): boolean {
    const { node, tables } = this.store!.status;
    return tables?.leader === node;
  }

  /** Like `version`, but for the string values of the tables benchmark. */
  versionOfText(least: number): number {
    const items = Items.of({ isText: true });
    return (items.version = Math.max(items.version, least));
  }

  /** Loads the keys, and returns the first version that was written. */
  async loadTables(keeping: Keeping, keys: readonly number[]): Promise<number> {
    const first = this.versionOfText(0) + 1;
    await load(systemOf(this.store!, keeping), keys, SPREAD_IN_FLIGHT);
    return first;
  }

  checkTables(keeping: Keeping, keys: readonly number[], since: number): Promise<void> {
    const system = systemOf(this.store!, keeping);
    return forEach(keys, 32, async (key) => Items.of(system).assertWhole(key, await system.get(keyOf(key)), since));
  }

  runTables(keeping: Keeping, round: Round): Promise<Sample> {
    return closedLoop(systemOf(this.store!, keeping), round);
  }

  // Propagation of changes to other tabs

  /**
   * Calibrates the clock by finding the tick of `Date.now`. The `timeOrigin` of two tabs can differ by a millisecond.
   */
  setClock(): void {
    this.#clockOffset = -Infinity;
    for (const until = performance.now() + 5; performance.now() < until;)
      this.#clockOffset = Math.max(this.#clockOffset, Date.now() - performance.now());
  }

  watch(name: SystemName, keys: readonly number[]): void {
    this.#replica(name).watch(keys.map(keyOf), (value, isEarly = false) => {
      const { key, version, at } = this.#sighting(value);
      if (version <= (this.#shown.get(key) ?? 0)) return;
      if (!isEarly) this.#shown.set(key, version);
      this.#sightings.push({ key, version, at, isEarly });
    });
  }

  /** Writes the key at each of these times, but not before the previous write has returned. */
  async change(name: SystemName, key: number, times: readonly number[]): Promise<Sighting[]> {
    const replica = this.#replica(name);
    const written: Sighting[] = [];
    for (const at of times) {
      const value = Items.of(replica).next(key);
      await sleep(at - this.#now());
      written.push(this.#sighting(value));
      await replica.change(keyOf(key), value);
    }
    return written;
  }

  /** Writes the keys as fast as the system accepts them, as one of `drivers` tabs. */
  async spread(
    name: SystemName,
    keys: readonly number[],
    drivers: number,
    perCall: number,
  ): Promise<{ from: number; to: number }> {
    const replica = this.#replica(name);
    const items = Items.of(replica);
    const from = this.#now();
    await forEach(range(0, keys.length, perCall), Math.ceil(SPREAD_IN_FLIGHT / drivers / perCall), async (first) => {
      await replica.spread(keys.slice(first, first + perCall).map((key) => [keyOf(key), items.next(key)]));
      // A library whose writes return immediately needs the event loop to run in order to send them.
      if (replica === this.peer) await sleep(0);
    });
    return { from, to: this.#now() };
  }

  /** Waits until these versions are shown, and returns all that was shown since the last call. */
  async sightings(wanted: readonly Pick<Sighting, "key" | "version">[]): Promise<Sighting[]> {
    const until = performance.now() + ARRIVAL_MS;
    for (const { key, version } of wanted)
      while ((this.#shown.get(key) ?? 0) < version) {
        if (performance.now() > until) throw new Error(`A write of ${keyOf(key)} did not reach every tab.`);
        await sleep(50);
      }
    return this.#sightings.splice(0);
  }

  watchDisk(): void {
    watchCommits(() => (this.#storedAt = this.#now()));
  }

  storedAt(): number {
    return this.#storedAt;
  }

  // A large store in one tab

  /** Sorts the keys in storage order, which fills the store fastest. */
  planFilling(from: number, before: number): void {
    const placed = range(from, before).map((key) => ({ key, position: positionOf(keyOf(key) as Key) }));
    this.#unfilled = placed.sort((a, b) => (a.position < b.position ? -1 : 1)).map(({ key }) => key);
  }

  /** Writes the next batch of keys, and returns how many are left. */
  async fill(keys: number, bytes: number): Promise<number> {
    const [store, items] = [this.store!, Items.of({})];
    await forEach(this.#unfilled.slice(0, keys), 512, (key) =>
      store.put(keyOf(key), items.next(key, bytes), { w: 1, timeoutMs: 60_000 }),
    );
    this.#unfilled = this.#unfilled.slice(keys);
    return this.#unfilled.length;
  }

  /** The returned times are measured from the start of the page's navigation. */
  async reopen(
    options: OpenStoreOptions,
    keys: readonly number[],
    bytes: number,
  ): Promise<Record<"calledMs" | "onlineMs" | "firstGetMs", number>> {
    const calledMs = performance.now();
    await this.openTabring(options);
    const store = this.store!;
    while (store.status.state !== "online") await sleep(2);
    const onlineMs = performance.now();
    await store.get(keyOf(0), { r: 1 });
    const firstGetMs = performance.now();
    await forEach(keys, 32, async (key) =>
      Items.of({}).assertWhole(key, (await store.get(keyOf(key), { r: 1 })).values[0], 0, bytes),
    );
    return { calledMs, onlineMs, firstGetMs };
  }

  async fillList(keys: number, bytes: number): Promise<void> {
    for (const key of range(0, keys)) await this.store!.bucket("listed").put(`item/${key}`, "x".repeat(bytes));
  }

  /** Lists the keys `times` times, and returns the mean duration. */
  async list(keys: number, times: number): Promise<number> {
    const startedAt = performance.now();
    for (let i = 0; i < times; i++) {
      // Each list uses a different cursor before the first key, because identical lists would be served from memory.
      const options = { prefix: "item/", after: `item/#${this.#lists++}`, limit: keys };
      const { length, complete } = await this.store!.bucket("listed").list(options);
      if (length !== keys || !complete) throw new Error(`A list has ${length} of ${keys} keys, or is incomplete.`);
    }
    return (performance.now() - startedAt) / times;
  }

  // Counts

  /** Starts counting disk and network traffic. Counting has a cost, so it is never done in a timed round. */
  count(name: "tabring" | "floor"): void {
    this.#messagesBefore = this.floor?.messagesSent ?? 0;
    this.#traffic = startCounting(name);
  }

  counted(name: "tabring" | "floor"): Traffic {
    const traffic = this.#traffic!.stop();
    const baselineMessages = (this.floor?.messagesSent ?? 0) - this.#messagesBefore;
    return name === "floor" ? { ...traffic, messages: baselineMessages } : traffic;
  }

  /** Logs the messages of the store that this tab opens next. */
  logMessages(): void {
    this.#messageLog = {};
  }

  loggedMessages(): MessageLog {
    return this.#messageLog!;
  }

  hintsWritten(): number {
    return this.store?.statistics().counts["hints-kept"] ?? 0;
  }

  readonly journalRow = journalRow;

  async finishDeferredWork(): Promise<void> {
    if (this.store !== undefined) await finishDeferredWork(this.store);
  }

  #now(): number {
    return performance.now() + this.#clockOffset;
  }

  #sighting(value: Uint8Array): Sighting {
    return { key: keyIn(value), version: versionIn(value), at: this.#now() };
  }

  #replica(name: SystemName): Replica {
    const replica = this.peer ?? this.#replicas.get(name);
    if (replica === undefined) throw new Error(`Open ${name} first.`);
    return replica;
  }
}

declare global {
  interface Window {
    bench: BenchPage;
  }
}
window.bench = new BenchPage();
