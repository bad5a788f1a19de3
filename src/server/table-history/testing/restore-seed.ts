/**
 * The workload "restores" of `npm run sim`: two servers with archives and three tabs. Every fault strikes once while
 * the table is recorded, and some again in the middle of a restore. The archive is asynchronous and lies above the
 * simulator's layer, so this runs whole stores on the virtual clock. All wall clocks agree, and there is one fault at a
 * time.
 *
 * With the workload "splits", each write is a transaction with a partitioned table that keeps splitting, so the archive
 * also records the decisions of two-phase commits and the changes of the catalog.
 */

import type { Store } from "../../../client/api.ts";
import { NoTableError, TableRestoreError } from "../../../base/errors.ts";
import { Prng } from "../../../base/prng.ts";
import { defaultConfig } from "../../../core/dynamo/protocol/config.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import type { SeedOrder, SeedReport } from "../../../sim/seed-order.ts";
import { type SeedOutcome, failureFrom } from "../../../sim/swarm.ts";
import { Sometimes } from "../../../sim/checkers/sometimes.ts";
import { Transcript } from "../../../sim/transcript.ts";
import { FRAME_WEIGHT } from "../archive-files.ts";
import { TableArchive } from "../table-archive.ts";
import { MemoryFiles } from "./memory-files.ts";
import { type Counter, type Outcome, RestoreChecker, check } from "./restore-checker.ts";

const SERVERS = [1, 2];
const TABS = [3, 4, 5];
const KEYS = ["a", "b", "c", "x", "y", "z"];
const PATIENT = { timeoutMs: 60_000 };
const FILLER = "x".repeat(FRAME_WEIGHT);
const INTERRUPTIONS = ["crash", "partition", "leader-change"] as const;
const FAULTS = [...INTERRUPTIONS, "torn-writes", "snapshot-install"] as const;

type Fault = (typeof FAULTS)[number];

const TIMELINE_LINES = 50;
/** The shortest pause between faults. */
const CALM_MS = 20_000;
/** The longest backoff between dials, with its jitter, and time to find the leader. */
const RETURN_MS_MAX = 2 * defaultConfig.redialMaxMs + 10_000;
/** The time that a server gets to abort its interrupted restore, once it knows the leader. */
const ABORT_MS = 5_000;

export async function runOrder({ seed, options, twice }: SeedOrder): Promise<SeedReport> {
  const outcome = await new RestoreSeed(seed, options).run();
  return {
    outcome,
    same: !twice || (await new RestoreSeed(seed, options).run()).transcriptHash === outcome.transcriptHash,
  };
}

class RestoreSeed {
  readonly #cluster = new MemoryCluster("archive");
  readonly #clock = this.#cluster.clock;
  readonly #checker = new RestoreChecker();
  readonly #files = new Map(SERVERS.map((n) => [n, new MemoryFiles()]));
  readonly #archives = new Map<number, TableArchive>();
  readonly #stores = new Map<number, Store>();
  readonly #items = new Map<string, Counter>();
  readonly #sometimes = new Sometimes();
  readonly #transcript = new Transcript(TIMELINE_LINES);
  readonly #seed: number;
  readonly #onLine: ((line: string) => void) | undefined;
  readonly #hasSplits: boolean;
  readonly #prng: Prng;
  /** The node that is down or cut off. */
  #victim: number | undefined;

  constructor(seed: number, { onLine, workloads }: SeedOrder["options"]) {
    this.#seed = seed;
    this.#onLine = onLine;
    this.#hasSplits = workloads?.includes("splits") === true;
    this.#prng = Prng.fromNumber(seed);
    this.#cluster.partsOf = (n) => {
      const tableArchive = this.#archives.get(n);
      return tableArchive ? { tableArchive, tableVotes: "shared", zone: `keeper:${nodeId(n)}`, isServer: true } : {};
    };
  }

  async run(): Promise<SeedOutcome> {
    const failure = await this.#runPhases().then(() => undefined, failureFrom);
    await this.#clock.during(this.#cluster.close());
    return {
      seed: this.#seed,
      failure,
      acknowledged: this.#checker.states.length,
      lost: 0,
      nodes: this.#stores.size,
      simulatedMs: this.#clock.now(),
      settledMs: undefined,
      tablesServedMs: undefined,
      events: 0,
      usedCodec: true,
      sometimes: this.#sometimes.counts,
      transcriptHash: this.#transcript.hash,
      timeline: failure === undefined ? [] : this.#transcript.lines,
      shape: `2 servers 3 tabs restores${this.#hasSplits ? " splits" : ""}; faults: ${FAULTS.join(" ")}`,
      faultClasses: FAULTS,
      actions: [],
    };
  }

  async #runPhases(): Promise<void> {
    await this.#setUp();
    for (const fault of this.#prng.shuffled(INTERRUPTIONS)) await this.#interruptRestore(fault);
    for (const fault of this.#prng.shuffled(FAULTS)) {
      await this.#write();
      await this.#under(fault, this.#prng.pick(SERVERS)!, () => this.#write());
    }
    await this.#write();
    const now = this.#clock.wall();
    await this.#judge(now, await this.#clock.during(this.#restore(now)), ["restored"]);
    await this.#restoreMany(["restored", "not-covered"]);
    for (const files of this.#files.values()) this.#flipBit(files);
    await this.#restoreMany(["restored", "not-covered", "corrupt"]);
    if (this.#hasSplits) await this.#checkReceipts();
  }

  async #checkReceipts(): Promise<void> {
    const store = this.#client();
    const { items } = await this.#clock.during(store.table("receipts").scan(PATIENT));
    const writes = this.#checker.states.length;
    check(items.length === writes, `${writes} transactions have left ${items.length} receipts`);
    this.#sometimes.count("partitions beside a history", store.status.tables?.partitions?.length ?? 0);
  }

  async #setUp(): Promise<void> {
    for (const n of [...SERVERS, ...TABS]) await this.#start(n);
    const [clock, store] = [this.#clock, this.#client()];
    for (const name of ["counters", "other"]) await clock.during(store.setTable(name, { partition: "id" }));
    const partitions = { splitAtBytes: 1_000, max: 4 };
    if (this.#hasSplits) await clock.during(store.setTable("receipts", { partition: "id", partitions }));
    await clock.pass(10_000);
    await this.#write();
    // These items split the snapshot into frames, so that a restore can be interrupted between them.
    for (const id of "mn") await this.#change(id, { id, n: 0, FILLER } as Counter);
    await clock.during(store.setTable("counters", { partition: "id", history: { keepMs: 86_400_000 } }));
    for (const id of "mn") await this.#change(id, undefined);
  }

  async #start(n: number): Promise<void> {
    const files = this.#files.get(n);
    const random = (length: number) => Uint8Array.from({ length }, () => this.#prng.below(256));
    const notice = (text: string) => this.#note(`server ${n}: ${text}`);
    if (files) this.#archives.set(n, await TableArchive.open({ files, clock: this.#clock, random, notice }));
    const store = await this.#cluster.start(n);
    this.#archives.get(n)?.attach(store);
    this.#stores.set(n, store);
    await this.#clock.pass(2_000);
  }

  async #write(): Promise<void> {
    for (let left = this.#prng.between(3, 6); left > 0; left--) {
      await this.#clock.pass(this.#prng.below(800));
      const id = this.#prng.pick(KEYS)!;
      await this.#change(id, this.#prng.chance(0.25) ? undefined : { id, n: this.#checker.states.length });
    }
  }

  async #change(id: string, item: Counter | undefined): Promise<void> {
    const sentAt = this.#clock.wall();
    const ackedAt = await this.#clock.during(this.#send(id, item).then(this.#clock.wall));
    if (item) this.#items.set(id, item);
    else this.#items.delete(id);
    this.#checker.onWritten(sentAt, ackedAt, this.#items.values());
  }

  #send(id: string, item: Counter | undefined): Promise<unknown> {
    const store = this.#client();
    const table = store.table<Counter>("counters");
    if (!this.#hasSplits) return item ? table.put(item, PATIENT) : table.delete({ id }, PATIENT);
    const receipt = { table: store.table("receipts"), put: { id: this.#checker.states.length } };
    return store.transact([item ? { table, put: item } : { table, delete: { id } }, receipt], PATIENT);
  }

  async #under(fault: Fault, server: number, work: () => Promise<void>): Promise<void> {
    const [{ hub, clock }, files] = [this.#cluster, this.#files.get(server)!];
    const victim = fault === "leader-change" ? Number.parseInt(this.#client().status.tables!.leader!, 16) : server;
    this.#note(`${fault} at node ${victim}`);
    this.#victim = victim;
    // A crashing server is cut off and its archive's writes fail, so that closing it neither hands over nor flushes.
    files.isFull = fault === "crash" || fault === "torn-writes";
    if (fault !== "torn-writes") for (const n of this.#stores.keys()) hub.cut(nodeId(victim), nodeId(n));
    if (fault === "crash")
      await clock.during(Promise.all([this.#archives.get(server)!.close(), this.#stores.get(server)!.close()]));
    await work();
    if (fault === "snapshot-install") await this.#outrunLog();
    files.isFull = false;
    hub.heal();
    if (fault === "crash") await this.#start(server);
    await this.#awaitReturn(victim);
    this.#victim = undefined;
  }

  /** After a long partition, the victim's next dial can be later than CALM_MS. */
  async #awaitReturn(victim: number): Promise<void> {
    let waitedMs = 0;
    for (; waitedMs < RETURN_MS_MAX && this.#stores.get(victim)!.status.tables?.leader === undefined; waitedMs += 1_000)
      await this.#clock.pass(1_000);
    await this.#clock.pass(Math.max(ABORT_MS, CALM_MS - waitedMs));
  }

  async #outrunLog(): Promise<void> {
    // The links must time out first, or they would deliver the queued entries later.
    await this.#clock.pass(20_000);
    const table = this.#client().table("other");
    for (let n = 0; n < 36; n++) await this.#clock.during(table.put({ id: 0, n, FILLER }, PATIENT));
  }

  /** Holds a restore between two frames of the snapshot until the fault has struck. */
  async #interruptRestore(fault: Fault): Promise<void> {
    await this.#write();
    const [clock, at, files] = [this.#clock, this.#clock.wall() - 1, [...this.#files]];
    let held: { server: number; resume: (value?: unknown) => void } | undefined;
    for (const [server, each] of files)
      each.beforeRead = (_, offset) =>
        held || offset < FRAME_WEIGHT ? undefined : new Promise((resume) => (held = { server, resume }));
    // The first server takes every restore that it can, and usually leads. Without its disk, a follower does the work.
    this.#files.get(1)!.isFull = this.#prng.chance(0.5);
    const restore = this.#restore(at);
    await clock.pass(1_000);
    this.#files.get(1)!.isFull = false;
    for (const [, each] of files) each.beforeRead = () => undefined;
    // A server that has started a new segment has a snapshot of one frame, so its restore cannot be held.
    if (held === undefined) return this.#judge(at, await clock.during(restore), ["restored"]);
    const { server, resume } = held;
    this.#checker.onSeen(at, await this.#scanCopy());
    await this.#under(fault, server, async () => {
      resume();
      this.#checker.onSeen(at, await this.#scanCopy());
      await clock.pass(this.#prng.pick([0, 5_000, 50_000])!);
    });
    await this.#judge(at, await clock.during(restore), ["restored", "interrupted"]);
  }

  /** Tries the first and the last millisecond of states. Only damage excuses the refusal of a listed moment. */
  async #restoreMany(allowed: readonly Outcome[]): Promise<void> {
    for (const { sentAt, ackedAt } of this.#prng.shuffled(this.#checker.states).slice(0, 12)) {
      const at = this.#prng.pick([sentAt - 1, ackedAt])!;
      const spans = await this.#clock.during(this.#client().tableHistory("counters"));
      const isListed = spans.some(({ from, to }) => from <= at && at <= to);
      const expected = allowed.filter((outcome) => isListed !== (outcome === "not-covered"));
      await this.#judge(
        at,
        await this.#clock.during(this.#restore(at)),
        isListed || spans[0] ? expected : ["no-history"],
      );
    }
  }

  #restore(at: Millis): Promise<Outcome> {
    return this.#client()
      .restoreTable("counters", "copy", { at })
      .then(
        () => "restored",
        (error: unknown) => (error instanceof TableRestoreError ? error.reason : (String(error) as Outcome)),
      );
  }

  async #judge(at: Millis, outcome: Outcome, allowed: readonly Outcome[]): Promise<void> {
    this.#note(`restore to ${at}: ${outcome}`);
    this.#sometimes.count(`restore ${outcome}`);
    const [items, store] = [await this.#scanCopy(), this.#client()];
    this.#checker.onSeen(at, items, outcome);
    check(allowed.includes(outcome), `the restore to ${at} ended as "${outcome}" instead of ${allowed.join(" or ")}`);
    if (items === undefined) {
      await this.#clock
        .during(store.setTable("copy", { partition: "id" }, PATIENT))
        .catch((error: unknown) => check(false, `a failed restore keeps its name: ${String(error)}`));
      check((await this.#scanCopy())?.length === 0, "a failed restore left items behind");
    }
    await this.#clock.during(store.dropTable("copy", PATIENT));
  }

  async #scanCopy(): Promise<readonly Counter[] | undefined> {
    try {
      return (await this.#clock.during(this.#client().table<Counter>("copy").scan(PATIENT))).items;
    } catch (error) {
      if (error instanceof NoTableError) return undefined;
      throw error;
    }
  }

  #flipBit(files: MemoryFiles): void {
    const name = this.#prng.pick([...files.named(".log"), ...files.named(".snapshot")])!;
    const bytes = files.contents.get(name)!;
    const offset = this.#prng.below(Math.max(1, bytes.length));
    bytes[offset]! ^= 1 << this.#prng.below(8);
    this.#note(`flipped a bit of ${name} at byte ${offset}`);
  }

  #client(): Store {
    return this.#stores.get(this.#prng.pick(TABS.filter((n) => n !== this.#victim))!)!;
  }

  #note(text: string): void {
    const line = `${this.#clock.now()} ${text}`;
    this.#transcript.add(line);
    this.#onLine?.(line);
  }
}
