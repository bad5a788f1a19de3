/**
 * A fixture for tree exchange tests: two nodes with their trees, replicas and disks, and the messages between them.
 * Every message and disk operation is queued until the test steps it, either in arrival order or, given a random
 * generator, from a random queue. Each queue is FIFO, like a link or a disk. Point reads have their own queue, because
 * a disk may complete them before or after a scan.
 */

import { assert, unreachable } from "../../../base/assert.ts";
import type { Prng } from "../../../base/prng.ts";
import { keyOfRecord, positionOf, recordAddress } from "../ring/address.ts";
import type { Config } from "../protocol/config.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { CaughtUp, DynamoEffect, ReadRecord, StoredRecord, Write } from "../protocol/effect.ts";
import { HintIndex } from "../handoff/hint-index.ts";
import type { Key, Millis, NodeId, Partition } from "../protocol/identifiers.ts";
import type { LeafCorrected } from "../repair/leaf-check.ts";
import { MerkleForest, addDigests, leafOf, partitionOfLeaf, recordDigest } from "../repair/merkle-forest.ts";
import type { Digest, Leaf } from "../repair/merkle-forest.ts";
import type { Message, PutPurpose } from "../protocol/message.ts";
import { type CatchUpOutcome, RecentWrites } from "../repair/recent-writes.ts";
import { Replica } from "../replica/replica.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "./stub-environment.ts";
import type { Completion, Origin } from "../protocol/environment.ts";
import { type Direction, type ExchangeEnd, TreeExchange } from "../repair/tree-exchange.ts";
import { TreeExchangeServer } from "../repair/tree-exchange-server.ts";
import { WriteLog } from "../repair/write-log.ts";

type Scan = Extract<DynamoEffect, { kind: "scan" }>;
type Load = Extract<DynamoEffect, { kind: "load" }>;
type Store = Extract<DynamoEffect, { kind: "store" }>;

const CLUSTER = { nodes: 2, n: 2, r: 1, w: 1 };

/** "lost": the write failed and nothing was stored. "kept": the write reported failure but the data was stored. */
export type StoreFate = "stored" | "lost" | "kept";

/** An in-memory disk: records in address order, and the leaf sums. */
export class PairDisk {
  /** Undefined for a deleted record, whose address stays in the list. */
  readonly #records = new Map<string, StoredRecord | undefined>();
  readonly #damaged = new Set<string>();
  /** All addresses in the map, sorted. */
  #addresses: string[] = [];
  readonly leaves = new Map<Leaf, Digest>();
  /** Returns true if a scan should fail to read the record at this address. */
  isUnreadable: (address: string) => boolean = () => false;

  get(key: Key): ReadRecord | undefined {
    return this.#read(recordAddress(key, positionOf(key)));
  }

  /** All keys with their read results, in disk order. */
  all(): { readonly address: string; readonly key: Key; readonly record: ReadRecord }[] {
    return this.#addresses.flatMap((address) => {
      const record = this.#read(address);
      return record === undefined ? [] : [{ address, key: keyOfRecord(address), record }];
    });
  }

  /** Bulk-loads records into an empty disk. */
  fill(records: Iterable<readonly [Key, DvvSet]>): void {
    assert(this.#records.size === 0, "only an empty disk is filled");
    for (const [key, set] of records)
      this.#records.set(recordAddress(key, positionOf(key)), { set, minted: undefined });
    this.#addresses = [...this.#records.keys()].sort();
  }

  /** Changes a record without the node's knowledge and without updating any sum. */
  replace(key: Key, set: DvvSet | "damaged" | undefined): void {
    const address = recordAddress(key, positionOf(key));
    if (set === "damaged") this.#damaged.add(address);
    else this.#set(address, set === undefined ? null : { set, minted: undefined });
  }

  write(writes: readonly Write[]): void {
    for (const write of writes) {
      if (write.store === "records") this.#set(write.address, write.record);
      if (write.store !== "leaves") continue;
      const { leaf, change, digest } = write;
      this.leaves.set(leaf, change === "set" ? digest : addDigests(this.leaves.get(leaf) ?? 0, digest));
    }
  }

  load({ reads }: Load): (ReadRecord | undefined)[] {
    return reads.map(({ store, address }) => (store === "records" ? this.#read(address) : undefined));
  }

  scan({ after, before, countMax, bytesMax }: Scan): {
    entries: { address: string; record: ReadRecord }[];
    done: boolean;
  } {
    const entries: { address: string; record: ReadRecord }[] = [];
    let bytes = 0;
    for (let i = this.#firstFrom(after); i < this.#addresses.length; i++) {
      const address = this.#addresses[i]!;
      if (address >= before) break;
      if (address === after) continue;
      const record = this.#read(address);
      if (record === undefined) continue;
      if (entries.length > 0 && (entries.length >= countMax || bytes >= bytesMax)) return { entries, done: false };
      entries.push({ address, record: this.isUnreadable(address) ? "failed" : record });
      if (typeof record !== "string")
        for (const { value } of record.set.siblings) bytes += value === null ? 0 : value.length;
    }
    return { entries, done: true };
  }

  /** The nonzero sums of the intact records, by leaf, in order. */
  sums(partitions: number): LeafSum[] {
    const sums = new Map<Leaf, Digest>();
    for (const { address, key, record } of this.all()) {
      const leaf = leafOf(address, partitions);
      if (typeof record !== "string") sums.set(leaf, addDigests(sums.get(leaf) ?? 0, recordDigest(key, record.set)));
    }
    return inOrder(sums);
  }

  /** The nonzero leaf sums stored on the disk, in order. */
  storedSums(): LeafSum[] {
    return inOrder(this.leaves);
  }

  #read(address: string): ReadRecord | undefined {
    return this.#damaged.has(address) ? "damaged" : this.#records.get(address);
  }

  #set(address: string, record: StoredRecord | null): void {
    this.#damaged.delete(address);
    if (record !== null && !this.#records.has(address)) this.#addresses.splice(this.#firstFrom(address), 0, address);
    if (record !== null || this.#records.has(address)) this.#records.set(address, record ?? undefined);
  }

  #firstFrom(address: string): number {
    let low = 0;
    let high = this.#addresses.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#addresses[middle]! < address) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export interface LeafSum {
  readonly leaf: Leaf;
  readonly digest: Digest;
}

function inOrder(sums: ReadonlyMap<Leaf, Digest>): LeafSum[] {
  const all = [...sums].map(([leaf, digest]) => ({ leaf, digest }));
  return all.filter(({ digest }) => digest !== 0).sort((a, b) => a.leaf - b.leaf);
}

export class Side {
  readonly env: StubEnvironment;
  readonly disk: PairDisk;
  readonly forest = new MerkleForest();
  readonly replica: Replica;
  readonly exchange: TreeExchange;
  readonly source: TreeExchangeServer;
  readonly log: WriteLog;
  readonly recent: RecentWrites;
  /** The outcome of each catch-up from the other side's log. */
  readonly caughtUp: CatchUpOutcome[] = [];
  /** How often this side asked to persist its catch-up position. */
  advanced = 0;
  /** The results of the tree exchanges that this side started. */
  readonly ended: ExchangeEnd[] = [];
  /** The keys whose writes count as being on their way to the other side. */
  readonly sending = new Set<Key>();
  /** Decides the outcome of the next store. */
  fateOf: (store: Store) => StoreFate = () => "stored";
  /** Whether the next read fails. */
  failsRead: (read: Load | Scan) => boolean = () => false;
  /** Keys that the test merged directly, grouped by whether the write became durable or was refused. */
  readonly done = { stored: [] as Key[], refused: [] as Key[] };

  constructor(
    self: NodeId,
    disk: PairDisk,
    partitions: number,
    config: Partial<Config>,
    start = 1,
    caughtUp: readonly CaughtUp[] = [],
  ) {
    this.disk = disk;
    this.env = new StubEnvironment(self, viewOf({ ...CLUSTER, partitions }), config);
    const { recentWritesMax, recentWriteBytesMax } = this.env.config;
    const logId = self.slice(-8) + start.toString(16).padStart(8, "0");
    this.log = new WriteLog(logId, recentWritesMax, recentWriteBytesMax);
    this.replica = new Replica(this.env, new HintIndex(), this.forest, this.log);
    const corrected: LeafCorrected = (leaf, digest) => {
      const owner = { onFailed: () => this.forest.doubt(leaf) };
      this.env.store(owner, this.env.nextTicket(), [{ store: "leaves", leaf, change: "set", digest }], "relaxed");
      this.replica.reread(leaf);
    };
    const isSending = (key: Key): boolean => this.sending.has(key);
    this.exchange = new TreeExchange(this.env, this.forest, this.replica, {
      corrected,
      isSending,
      ended: (end) => this.#onEnded(end),
    });
    this.recent = new RecentWrites(this.env, this.forest, this.log, this.replica, this.exchange, caughtUp, {
      advanced: () => this.advanced++,
      served: () => undefined,
      ended: (_, outcome) => this.caughtUp.push(outcome),
    });
    this.source = new TreeExchangeServer(this.env, this.forest, this.replica, { corrected, isSending });
    for (const { leaf, digest } of this.sums()) {
      this.forest.set(leaf, digest);
      disk.leaves.set(leaf, digest);
    }
  }

  get id(): NodeId {
    return this.env.self;
  }

  get #partitions(): number {
    return this.env.ring!.view.claims.length;
  }

  /** The sums of the readable records on the disk, by leaf. */
  sums(): LeafSum[] {
    return this.disk.sums(this.#partitions);
  }

  /** The sums in the forest, by leaf. */
  counted(): LeafSum[] {
    return Array.from({ length: this.#partitions }, (_, partition) => this.forest.leavesOf(partition)).flat();
  }

  leafOfKey(key: Key): Leaf {
    return leafOf(positionOf(key), this.#partitions);
  }
  partitionOfKey(key: Key): Partition {
    return partitionOfLeaf(this.leafOfKey(key));
  }

  #onEnded(end: ExchangeEnd): void {
    const { peer, purpose, partitions, outcome } = end;
    if (purpose.kind === "recent-writes") {
      this.recent.onExchanged(peer, outcome === "settled");
      return;
    }
    if (purpose.kind === "anti-entropy") this.recent.onCompared(peer, partitions, outcome === "settled");
    this.ended.push(end);
  }

  /** Merges an external record. The result appears in `done`. */
  merge(key: Key, set: DvvSet, purpose: PutPurpose = "write"): void {
    this.replica.merge(key, set, purpose, { kind: "handoff", target: this.id, key });
  }

  /** Sets whether this side claims to hold everything or nothing. */
  holdAll(held: boolean): void {
    const holds = (node: number): boolean => nodeNamed(node) !== this.id || held;
    this.env.ring = new Ring(viewOf({ ...CLUSTER, partitions: this.#partitions, holds }));
  }

  receive(from: NodeId, message: Message): void {
    switch (message.kind) {
      case "tree-request":
        return this.source.onTreeRequest(from, message);
      case "leaf-request":
        return this.source.onLeafRequest(from, message);
      case "fetch-request":
        return this.source.onFetchRequest(from, message);
      case "tree-reply":
        return this.exchange.onTreeReply(from, message);
      case "leaf-reply":
        return this.exchange.onLeafReply(from, message);
      case "fetch-reply":
        return this.exchange.onFetchReply(from, message);
      case "recent-request":
        return this.recent.onRequest(from, message);
      case "recent-reply":
        return this.recent.onReply(from, message);
      case "replica-put": {
        const { request, key, set, purpose, ring } = message;
        const origin: Origin = { kind: "peer", from, epoch: 1, request, until: Infinity, ring, hints: undefined };
        return this.replica.merge(key, set, purpose, origin);
      }
      case "replica-put-reply":
        return this.exchange.onReply(from, message.request, message.outcome === "stored" ? "stored" : "refused");
      default:
        assert(false, `unexpected message in this test: ${message.kind}`);
    }
  }

  perform(effect: Load | Scan | Store): void {
    const { ticket } = effect;
    const owner = this.env.ownerOf(ticket);
    switch (effect.kind) {
      case "load":
        owner.onLoaded?.(ticket, this.failsRead(effect) ? effect.reads.map(() => "failed") : this.disk.load(effect));
        return;
      case "scan": {
        if (this.failsRead(effect)) return owner.onFailed(ticket);
        const { entries, done } = this.disk.scan(effect);
        owner.onScanned?.(ticket, entries, done);
        return;
      }
      case "store": {
        const fate = this.fateOf(effect);
        if (fate !== "lost") this.disk.write(effect.writes);
        if (fate === "stored") owner.onStored?.(ticket);
        else owner.onFailed(ticket);
        return;
      }
      default:
        unreachable(effect);
    }
  }

  /** Dispatches completions to the components that are waiting for them. */
  settle(): void {
    const { completions } = this.env;
    for (let next = completions.shift(); next !== undefined; next = completions.shift()) this.#carry(next);
  }

  #carry(completion: Completion): void {
    const { origin, kind, key } = completion;
    if (origin.kind === "exchange") this.exchange.onCompletion(completion);
    else if (origin.kind === "fetch") this.source.onCompletion(completion);
    else if (origin.kind === "recent") this.recent.onCompletion(completion);
    else if (origin.kind === "handoff" && (kind === "stored" || kind === "refused")) this.done[kind].push(key);
    else if (origin.kind === "peer" && (kind === "stored" || kind === "refused")) {
      const { from, request } = origin;
      const reply = {
        kind: "replica-put-reply",
        owner: false,
        durability: "strict",
        request,
        ring: 0,
        outcome: kind,
        counted: [],
      } as const;
      this.env.send(from, reply, "background");
    }
  }
}

interface Waiting {
  readonly order: number;
  readonly run: () => void;
}

export interface PairOptions {
  readonly partitions: number;
  readonly here: PairDisk;
  readonly there: PairDisk;
  /** Picks the next queue to step. If omitted, steps run in arrival order. */
  readonly prng?: Prng;
  readonly config?: Partial<Config>;
  /** Called for every message on arrival. Return false to drop it. */
  readonly passes?: (from: Side, message: Message) => boolean;
}

const QUEUES = ["here's disk", "here's reads", "there's disk", "there's reads", "to here", "to there"] as const;
type Queue = (typeof QUEUES)[number];

/** `here` starts the exchanges, and `there` serves them. */
export class ExchangePair {
  here: Side;
  there: Side;
  /** Queues that are paused. */
  readonly held = new Set<Queue>();
  readonly #queues = new Map<Queue, Waiting[]>(QUEUES.map((name) => [name, []]));
  readonly #prng: Prng | undefined;
  readonly #passes: (from: Side, message: Message) => boolean;
  readonly #options: { readonly partitions: number; readonly config: Partial<Config> };
  #order = 0;
  #starts = 1;

  constructor({ partitions, here, there, prng, config = {}, passes = () => true }: PairOptions) {
    this.#options = { partitions, config };
    this.here = new Side(nodeNamed(1), here, partitions, config);
    this.there = new Side(nodeNamed(2), there, partitions, config);
    this.#prng = prng;
    this.#passes = passes;
  }

  /** Runs an exchange of all partitions from `here` until no further progress is possible. */
  exchange(direction: Direction = "both"): void {
    const partitions = Array.from({ length: this.#options.partitions }, (_, partition) => partition);
    this.here.exchange.start(this.there.id, partitions, direction, { kind: "anti-entropy" });
    this.run();
  }

  /** Runs one queued step. Returns false if there is none. */
  step(): boolean {
    this.#gather();
    const ready = QUEUES.filter((name) => this.#queue(name).length > 0 && !this.held.has(name));
    const first = (name: Queue): number => this.#queue(name)[0]!.order;
    const next = this.#prng === undefined ? ready.sort((a, b) => first(a) - first(b))[0] : this.#prng.pick(ready);
    if (next === undefined) return false;
    this.#queue(next).shift()!.run();
    this.#gather();
    return true;
  }

  /** Runs steps until none is left. */
  run(): void {
    while (this.step());
  }

  /** Crashes the side and restarts it from its disk. Everything in flight is lost, and the side starts a new log. */
  restart(which: "here" | "there", caughtUp: readonly CaughtUp[] = []): void {
    for (const queue of this.#queues.values()) queue.length = 0;
    const { partitions, config } = this.#options;
    const { id, disk } = this[which];
    this[which] = new Side(id, disk, partitions, config, ++this.#starts, caughtUp);
  }

  /** Advances time on both sides and fires the due exchange timers. */
  pass(spanMs: Millis): void {
    for (const side of [this.here, this.there]) {
      const due = side.env.pass(spanMs);
      if (due.includes("exchange")) side.exchange.onTimer();
      if (due.includes("catch-up")) side.recent.onTimer();
    }
  }

  #queue(name: Queue): Waiting[] {
    return this.#queues.get(name)!;
  }

  #gather(): void {
    for (const side of [this.here, this.there]) {
      side.settle();
      const [disk, reads, link, other] =
        side === this.here
          ? (["here's disk", "here's reads", "to there", this.there] as const)
          : (["there's disk", "there's reads", "to here", this.here] as const);
      for (const effect of side.env.effects.splice(0)) {
        const order = ++this.#order;
        if (effect.kind === "load" || effect.kind === "scan" || effect.kind === "store")
          this.#queue(effect.kind === "load" ? reads : disk).push({ order, run: () => side.perform(effect) });
        else if (effect.kind === "send") {
          const { message } = effect;
          this.#queue(link).push({
            order,
            run: () => {
              if (this.#passes(side, message)) other.receive(side.id, message);
            },
          });
        }
      }
    }
  }
}
