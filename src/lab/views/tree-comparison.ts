/**
 * Compares the Merkle trees of two nodes for one partition: where they differ, which keys cause the difference, and
 * what synchronizing costs with and without the trees (paper, section 4.7).
 *
 * The cost comes from a dry run (a "rehearsal"): the real tree exchange runs on copies of the two disks, and each
 * message is encoded as it would be sent. The traffic that the nodes actually sent is read from the world's flights.
 *
 * Limits: covers one partition, whereas nodes compare all shared partitions together. Request ids are small in a dry
 * run, so its messages may be a byte or two shorter. Only flights that the world still retains are counted.
 */

import { Prng } from "../../base/prng.ts";
import { partitionOf, positionOf, recordAddress } from "../../core/ring/address.ts";
import { type Config, defaultConfig, parametersFrom } from "../../core/protocol/config.ts";
import { type DvvSet, EMPTY, equal, sync } from "../../core/replica/dvvset.ts";
import type { Effect, ReadRecord } from "../../core/protocol/effect.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../core/protocol/identifiers.ts";
import {
  DEPTH,
  type Digest,
  FANOUT,
  type Leaf,
  MerkleForest,
  leafOf,
  recordDigest,
  subtractDigests,
} from "../../core/repair/merkle-forest.ts";
import type { Message, PutPurpose } from "../../core/protocol/message.ts";
import { Ring, type PreferenceList } from "../../core/ring/ring.ts";
import type { Completion, Environment } from "../../core/protocol/environment.ts";
import { TimerTable } from "../../core/protocol/timers.ts";
import { TreeExchange } from "../../core/repair/tree-exchange.ts";
import { TreeExchangeServer } from "../../core/repair/tree-exchange-server.ts";
import { PROTOCOL_VERSION } from "../../core/protocol/protocol-versions.ts";
import { encodeMessage } from "../../wire/codec.ts";
import type { LabAction } from "../worlds/actions.ts";
import { sizeOf } from "./byte-fields.ts";
import { standingView } from "../worlds/preformed-view.ts";
import type { Flight, LabWorld, PartitionTree } from "../worlds/world.ts";

/** One position in the Merkle tree, with the digest that each side has there. */
export interface Branch {
  /** The depth in the tree: 0 for the root, DEPTH for a leaf. */
  readonly level: number;
  /** The index among all nodes of this level, over the whole ring. */
  readonly index: number;
  /** The digests of the two sides; 0 for an empty subtree. */
  readonly left: Digest;
  readonly right: Digest;
  /** Empty for a leaf, and when both digests are equal, because an exchange does not descend into equal subtrees. */
  readonly children: readonly Branch[];
}

/**
 * How one side's record of a key compares with the other side's. lacks: this side has no record. older: the other side
 * has all of this side's versions, and more. diverged: each side has a version that the other lacks.
 */
export type Standing = "has" | "lacks" | "older" | "diverged" | "damaged";

export interface KeyDifference {
  readonly key: Key;
  readonly leaf: Leaf;
  readonly left: Standing;
  readonly right: Standing;
}

export interface TreeComparison {
  readonly root: Branch;
  /** The leaves that differ, in order. */
  readonly leaves: readonly Leaf[];
  /** The keys in these leaves whose records differ, sorted by leaf and then by key. */
  readonly keys: readonly KeyDifference[];
}

export { DEPTH, FANOUT };

export function partitionOfKey(key: Key, partitions: number): Partition {
  return partitionOf(positionOf(key), partitions);
}

/** Generates `count` keys that begin with `prefix` and hash to the given partition. */
export function keysIn(partition: Partition, partitions: number, prefix: string, count: number): Key[] {
  const keys: Key[] = [];
  for (let i = 1; keys.length < count; i++) {
    const key = `${prefix}${i}` as Key;
    if (partitionOfKey(key, partitions) === partition) keys.push(key);
  }
  return keys;
}

/** An action, or a pause before the next one. */
export type TreeMove = LabAction | { readonly do: "wait"; readonly forMs: Millis };

/**
 * Creates differences that only Merkle trees can find. During a network partition, a node writes these keys with W = 1
 * and crashes before storing any hints. It restarts with a new log of recent writes. The partition stays in place.
 */
export function lonelyWrites(node: string, others: readonly string[], keys: readonly Key[], value: string): TreeMove[] {
  return [
    { do: "cut", side: [node], other: others },
    ...keys.map((key) => ({ do: "put", node, key, value, context: "own", w: 1 }) as const),
    { do: "wait", forMs: 50 },
    { do: "crash", node },
    { do: "wait", forMs: 50 },
    { do: "restart", node },
    { do: "wait", forMs: 500 },
  ];
}

/** Finds where two trees differ. Both must belong to the same partition of the same ring. */
export function compareTrees(left: PartitionTree, right: PartitionTree): TreeComparison {
  const [mine, theirs] = [forestOf(left), forestOf(right)];
  const leaves: Leaf[] = [];
  const branch = (level: number, index: number): Branch => {
    const [own, other] = [mine.digest(level, index), theirs.digest(level, index)];
    const differs = own !== other;
    if (differs && level === DEPTH) leaves.push(index);
    const children =
      differs && level < DEPTH ? Array.from({ length: FANOUT }, (_, i) => branch(level + 1, index * FANOUT + i)) : [];
    return { level, index, left: own, right: other, children };
  };
  const root = branch(0, left.partition);
  const [here, there] = [byLeaf(left), byLeaf(right)];
  const keys = leaves.flatMap((leaf) => differences(leaf, here.get(leaf) ?? NO_RECORDS, there.get(leaf) ?? NO_RECORDS));
  return { root, leaves, keys };
}

type LeafRecords = ReadonlyMap<Key, DvvSet | undefined>;
const NO_RECORDS: LeafRecords = new Map();

export function forestOf({ leaves }: PartitionTree): MerkleForest {
  const forest = new MerkleForest();
  for (const { leaf, digest } of leaves) forest.set(leaf, digest);
  return forest;
}

function byLeaf({ records, partitions }: PartitionTree): ReadonlyMap<Leaf, LeafRecords> {
  const leaves = new Map<Leaf, Map<Key, DvvSet | undefined>>();
  for (const { key, set } of records) {
    const leaf = leafOf(positionOf(key), partitions);
    leaves.set(leaf, (leaves.get(leaf) ?? new Map<Key, DvvSet | undefined>()).set(key, set));
  }
  return leaves;
}

function differences(leaf: Leaf, here: LeafRecords, there: LeafRecords): KeyDifference[] {
  return [...new Set([...here.keys(), ...there.keys()])].sort().flatMap((key) => {
    const [own, other] = [here.get(key), there.get(key)];
    // As in a real exchange, a corrupt record counts as missing and is never equal to another record.
    if (own !== undefined && other !== undefined && recordDigest(key, own) === recordDigest(key, other)) return [];
    return [{ key, leaf, left: standing(here, there, key), right: standing(there, here, key) }];
  });
}

function standing(of: LeafRecords, other: LeafRecords, key: Key): Standing {
  if (!of.has(key)) return "lacks";
  const [own, theirs] = [of.get(key), other.get(key)];
  if (own === undefined) return "damaged";
  if (theirs === undefined) return "has";
  const joined = sync(own, theirs);
  if (equal(joined, own)) return "has";
  return equal(joined, theirs) ? "older" : "diverged";
}

// Costs

export interface Cost {
  readonly messages: number;
  readonly bytes: number;
}

export interface ExchangeCosts {
  /** The cost of exchanging digests, from the root down. */
  readonly walking: Cost;
  /** The cost of listing the keys and record digests of the leaves that differ. */
  readonly listing: Cost;
  /** The cost of transferring the records that differ. */
  readonly moving: Cost;
  /** The alternative to `walking` and `listing`: listing the keys and record digests of all leaves. */
  readonly listingAll: Cost;
  /** The naive alternative: each side sends all its records. */
  readonly sendingAll: Cost;
  readonly outcome: "settled" | "failed" | "unfinished";
  /** Whether both sides have the same records after the exchange. */
  readonly evened: boolean;
}

const ASKER = "1".repeat(32) as NodeId;
const ANSWERER = "2".repeat(32) as NodeId;
const EPOCH = 1;
/** The step limit of a dry run, far more than one partition needs. A longer exchange is reported as unfinished. */
const STEPS_MAX = 1_000_000;

/** The cost of fully synchronizing both sides, in an exchange that the left side starts. */
export function costsOf(left: PartitionTree, right: PartitionTree): ExchangeCosts {
  const { sent, outcome, evened } = rehearse(left, right);
  const costOfKinds = (kinds: RegExp): Cost => costOf(sent.filter(({ kind }) => kinds.test(kind)));
  return {
    walking: costOfKinds(/^tree-/),
    listing: costOfKinds(/^leaf-/),
    moving: costOfKinds(/^(fetch|replica)-/),
    listingAll: costOfListing(left, right),
    sendingAll: costOf([left, right].flatMap(pagesOf)),
    outcome,
    evened,
  };
}

function costOf(messages: readonly Message[]): Cost {
  return {
    messages: messages.length,
    bytes: messages.reduce((sum, message) => sum + encodeMessage(message, EPOCH).length, 0),
  };
}

/** The cost of listing every leaf that has records on either side: one request each, and the right side's reply. */
function costOfListing(left: PartitionTree, right: PartitionTree): Cost {
  const [here, there] = [byLeaf(left), byLeaf(right)];
  const leaves = [...new Set([...here.keys(), ...there.keys()])];
  return costOf(
    leaves.flatMap((leaf, i): Message[] => {
      const records = [...(there.get(leaf) ?? NO_RECORDS)].map(([key, set]) => ({ key, digest: digestOf(key, set) }));
      return [
        { kind: "leaf-request", request: i + 1, leaf, after: "" },
        { kind: "leaf-reply", request: i + 1, outcome: "listed", records, next: undefined },
      ];
    }),
  );
}

/** The messages needed to send all records of one side page by page, as in a partition transfer. */
function pagesOf({ partition, records }: PartitionTree): Message[] {
  const bytesMax = defaultConfig.transferPageBytesMax;
  const sound = records.flatMap(({ key, set }) => (set === undefined ? [] : [{ key, set }]));
  const messages: Message[] = [];
  let after = "";
  let at = 0;
  do {
    const request = messages.length / 2 + 1;
    messages.push({ kind: "transfer-request", request, partition, after, bytesMax });
    const page: (typeof sound)[number][] = [];
    for (let bytes = 0; at < sound.length && (page.length === 0 || bytes < bytesMax); at++) {
      const record = sound[at]!;
      page.push(record);
      bytes += record.set.siblings.reduce((sum, { value }) => sum + (value?.length ?? 0), 64);
    }
    const last = page.at(-1);
    const next = at < sound.length && last !== undefined ? recordAddress(last.key, positionOf(last.key)) : undefined;
    messages.push({ kind: "transfer-page", request, partition, outcome: "page", records: page, next });
    after = next ?? "";
  } while (after !== "");
  return messages;
}

function digestOf(key: Key, set: DvvSet | undefined): Digest {
  return set === undefined ? 0 : recordDigest(key, set);
}

// The dry run

/** The event loop that both sides share. Messages and disk operations run one at a time, in the order of `queue`. */
interface Stage {
  readonly queue: (() => void)[];
  deliver(message: Message): void;
}

/** One side of a dry run: the parts of a node that an exchange needs, with a copy of the node's disk. */
class Side implements Environment {
  readonly self: NodeId;
  readonly config: Config = defaultConfig;
  readonly random = Prng.fromNumber(1);
  readonly timers = new TimerTable();
  readonly now: Millis = 0;
  readonly ring: Ring;
  readonly protocol = PROTOCOL_VERSION;
  readonly records: Map<Key, DvvSet | undefined>;
  readonly exchange: TreeExchange;
  readonly source: TreeExchangeServer;
  outcome: "settled" | "failed" | "unfinished" = "unfinished";
  readonly #tree: PartitionTree;
  readonly #forest: MerkleForest;
  readonly #stage: Stage;
  #requests = 0;
  #tickets = 0;

  constructor(self: NodeId, tree: PartitionTree, ring: Ring, stage: Stage) {
    this.self = self;
    this.ring = ring;
    this.#tree = tree;
    this.#stage = stage;
    this.#forest = forestOf(tree);
    this.records = new Map(tree.records.map(({ key, set }) => [key, set]));
    const replica = {
      readRecord: (key: Key, origin: Completion["origin"]) => this.#read(key, origin),
      merge: (key: Key, set: DvvSet, _: PutPurpose, origin: Completion["origin"]) => {
        this.merge(key, set);
        this.complete({ kind: "stored", origin, key, durability: "strict" });
      },
      repairCorrupt: () => undefined,
    };
    const actions = { corrected: () => undefined, isSending: () => false };
    this.exchange = new TreeExchange(this, this.#forest, replica, {
      ...actions,
      ended: ({ outcome }) => (this.outcome = outcome),
    });
    this.source = new TreeExchangeServer(this, this.#forest, replica, actions);
  }

  merge(key: Key, set: DvvSet): void {
    const own = this.records.get(key);
    const joined = sync(own ?? EMPTY, set);
    this.records.set(key, joined);
    const leaf = leafOf(positionOf(key), this.#tree.partitions);
    this.#forest.add(leaf, subtractDigests(recordDigest(key, joined), digestOf(key, own)));
  }

  #read(key: Key, origin: Completion["origin"]): void {
    const set = this.records.get(key);
    const outcome = set !== undefined ? "found" : this.records.has(key) ? "failed" : "missing";
    this.complete({ kind: "read", origin, key, outcome, set: set ?? EMPTY });
  }

  complete(completion: Completion): void {
    this.#stage.queue.push(() => {
      if (completion.origin.kind === "fetch") this.source.onCompletion(completion);
      else this.exchange.onCompletion(completion);
    });
  }

  emit(effect: Effect): void {
    if (effect.kind !== "scan") return;
    this.#stage.queue.push(() => {
      const found = [...this.records]
        .map(([key, set]) => ({ address: recordAddress(key, positionOf(key)), set }))
        .filter(({ address }) => address > effect.after && address < effect.before)
        .sort((a, b) => (a.address < b.address ? -1 : 1));
      const entries = found.slice(0, effect.countMax).map(({ address, set }) => ({ address, record: readOf(set) }));
      const done = entries.length === found.length;
      if (!this.exchange.onScanned(effect.ticket, entries, done)) this.source.onScanned(effect.ticket, entries, done);
    });
  }

  send(_: NodeId, message: Message): boolean {
    this.#stage.queue.push(() => this.#stage.deliver(message));
    return true;
  }

  readonly nextRequest = (): RequestId => ++this.#requests;
  readonly nextTicket = (): number => ++this.#tickets;
  readonly listOf = (key: Key): PreferenceList => this.ring.listOf(key);
  // A dry run has no faults or throttling, and stores neither trace events nor leaf digests.
  readonly epochOf = (): number => EPOCH;
  readonly mayWork = (): boolean => true;
  readonly reachable = (): boolean => true;
  readonly watches = (): boolean => true;
  readonly slow = (): boolean => false;
  readonly progressAt = (): number => -Infinity;
  readonly keepWaiting = (): void => undefined;
  readonly overdueMs = (): number => this.config.slowReplyMs;
  readonly reads = (): boolean => true;
  readonly mayStore = (): boolean => true;
  readonly mayAnswer = (): boolean => true;
  readonly store = (): void => {};
  readonly note = (): void => {};
}

function readOf(set: DvvSet | undefined): ReadRecord {
  return set === undefined ? "damaged" : { set, minted: undefined };
}

type Rehearsed = Pick<ExchangeCosts, "outcome" | "evened"> & { readonly sent: readonly Message[] };

/** Dry-runs a tree exchange for one partition between two otherwise idle nodes. */
function rehearse(left: PartitionTree, right: PartitionTree): Rehearsed {
  const parameters = parametersFrom({ n: 2, r: 1, w: 1, partitions: left.partitions });
  const members = [ASKER, ANSWERER].map((node) => ({ node, capacity: 1, zone: node }));
  const ring = new Ring(standingView(parameters, members, Prng.fromNumber(1)));
  const stage: Stage = { queue: [], deliver };
  const [asker, answerer] = [new Side(ASKER, left, ring, stage), new Side(ANSWERER, right, ring, stage)];
  const sent: Message[] = [];

  function deliver(message: Message): void {
    sent.push(message);
    if (message.kind === "tree-request") answerer.source.onTreeRequest(ASKER, message);
    else if (message.kind === "tree-reply") asker.exchange.onTreeReply(ANSWERER, message);
    else if (message.kind === "leaf-request") answerer.source.onLeafRequest(ASKER, message);
    else if (message.kind === "leaf-reply") asker.exchange.onLeafReply(ANSWERER, message);
    else if (message.kind === "fetch-request") answerer.source.onFetchRequest(ASKER, message);
    else if (message.kind === "fetch-reply") asker.exchange.onFetchReply(ANSWERER, message);
    else if (message.kind === "replica-put-reply") asker.exchange.onReply(ANSWERER, message.request, "stored");
    else if (message.kind === "replica-put") {
      answerer.merge(message.key, message.set);
      const stored = { outcome: "stored", owner: true, durability: "strict", counted: [] } as const;
      answerer.send(ASKER, { kind: "replica-put-reply", request: message.request, ring: message.ring, ...stored });
    }
  }

  asker.exchange.start(ANSWERER, [left.partition], "both", { kind: "anti-entropy" });
  for (let at = 0; at < stage.queue.length && at < STEPS_MAX; at++) stage.queue[at]!();
  const allEqual = [...asker.records].every(([key, set]) => {
    const other = answerer.records.get(key);
    return set !== undefined && other !== undefined && equal(set, other);
  });
  return { sent, outcome: asker.outcome, evened: allEqual && asker.records.size === answerer.records.size };
}

// Real messages

/** A burst of anti-entropy messages between two nodes, with no pause longer than TALK_PAUSE_MS. */
export interface Talk {
  readonly from: Millis;
  readonly to: Millis;
  readonly messages: number;
  readonly bytes: number;
  /** How many of the messages did not arrive. */
  readonly lost: number;
  /** The number of messages of each kind, the most frequent kind first. */
  readonly kinds: readonly { readonly kind: Message["kind"]; readonly count: number }[];
  /** The number of records transferred. */
  readonly records: number;
}

const TALK_PAUSE_MS: Millis = 1_000;
const ABOUT_TREES = /^(tree|leaf|fetch|recent)-(request|reply)$/;

/**
 * Finds the anti-entropy traffic between two nodes: tree exchanges, catch-ups from the log of recent writes, and the
 * records that they transferred. The latest burst comes first.
 */
export function talksBetween(world: LabWorld, one: NodeId, other: NodeId): Talk[] {
  const between = world.flights.filter(
    ({ from, to }) => (from === one && to === other) || (from === other && to === one),
  );
  const pushed = new Set<string>();
  const said = between
    .map((flight) => ({ flight, letter: world.letterOf(flight.id) }))
    .sort((a, b) => a.flight.sentAt - b.flight.sentAt || a.flight.id - b.flight.id)
    .filter(({ flight, letter }) => belongs(flight, letter?.message, pushed));
  const talks: (typeof said)[] = [];
  for (const each of said) {
    const before = talks.at(-1)?.at(-1);
    if (before !== undefined && each.flight.sentAt - before.flight.sentAt <= TALK_PAUSE_MS) talks.at(-1)!.push(each);
    else talks.push([each]);
  }
  return talks.reverse().map((talk) => {
    const kinds = new Map<Message["kind"], number>();
    let records = 0;
    for (const { flight, letter } of talk) {
      kinds.set(flight.kind, (kinds.get(flight.kind) ?? 0) + 1);
      const { message } = letter ?? {};
      if (message?.kind === "fetch-reply") records += message.records.length;
      else if (message?.kind === "replica-put") records++;
    }
    return {
      from: talk[0]!.flight.sentAt,
      to: talk.at(-1)!.flight.sentAt,
      messages: talk.length,
      bytes: talk.reduce((sum, { letter }) => sum + (letter === undefined ? 0 : sizeOf(letter)), 0),
      lost: talk.filter(({ flight }) => flight.fate === "lost" || flight.fate === "dropped").length,
      kinds: [...kinds].map(([kind, count]) => ({ kind, count })).sort((a, b) => b.count - a.count),
      records,
    };
  });
}

/**
 * Whether the message is anti-entropy traffic. `pushed` collects the sender and request id of each record that an
 * exchange sent, so that the replies can be recognized.
 */
function belongs(flight: Flight, message: Message | undefined, pushed: Set<string>): boolean {
  if (ABOUT_TREES.test(flight.kind)) return true;
  // Messages for a client's request are not part of an exchange.
  if (flight.request !== undefined) return false;
  if (message?.kind === "replica-put" && (message.purpose === "repair" || message.purpose === "transfer")) {
    pushed.add(`${flight.from} ${message.request}`);
    return true;
  }
  return message?.kind === "replica-put-reply" && pushed.has(`${flight.to} ${message.request}`);
}
