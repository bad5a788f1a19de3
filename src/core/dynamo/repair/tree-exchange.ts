/**
 * Compares the Merkle trees of some partitions with a peer's, and exchanges the records that differ (paper, section
 * 4.7). This side drives the exchange; `tree-exchange-server.ts` only replies. States:
 *
 *   comparing   Digests are requested from the roots down, descending only into nodes that differ.
 *   listing     For each differing leaf, both sides list the digests of its records.
 *   exchanging  Differing records are fetched and merged here, then sent back if the peer is missing something.
 *   ended       settled: every difference is durably repaired. failed: a refusal, a read error or a timeout.
 *
 * A slow link should carry each record once, although several peers and hints offer it. Over such a link, concurrent
 * exchanges therefore share what they fetch, and routine repair only pulls and gives way to hints.
 *
 * Limits: EXCHANGES_MAX exchanges, each with LISTINGS_MAX leaves, one fetch, and PUSHES_MAX records or PUSHED_BYTES_MAX
 * in flight. An exchange fails after `transferTimeoutMs` of silence.
 */

import { type DvvSet, EMPTY, equal } from "../replica/dvvset.ts";
import { partitionRange, rangeFrom } from "../ring/address.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Key, Millis, NodeId, Partition, RequestId, Ticket } from "../protocol/identifiers.ts";
import { type LeafCorrected, type ListedRecord, checkLeaf, listedRecords } from "./leaf-check.ts";
import { DEPTH, FANOUT, LEAVES_PER_PARTITION, recordDigest } from "./merkle-forest.ts";
import type { Digest, Leaf, MerkleForest, Observation } from "./merkle-forest.ts";
import type { FetchReply, LeafReply, PutPurpose, ReplicaGetReply, TreeReply } from "../protocol/message.ts";
import { type Completion, type Environment, scan } from "../protocol/environment.ts";
import { BACKLOG_ENDS_MS, LARGE_BYTES, PUSHED_BYTES_MAX, isSlowLink, silentMs } from "../load/silence.ts";
import { recordBytes } from "../replica/record-size.ts";
import { mayBeOversized } from "../replica/oversized.ts";
import type { Replica } from "../replica/replica.ts";

export const EXCHANGES_MAX = 32;
const NODES_PER_REQUEST = 256;
const LISTINGS_MAX = 4;
const PUSHES_MAX = 16;
/** A refused record is resent after this delay. More than REFUSALS_MAX consecutive refusals fail the exchange. */
const PAUSE_MS = 250;
const REFUSALS_MAX = 16;
const KEYS_PER_FETCH = 64;
const SHARED_MAX = 256;
const PULLED_ABOVE_BYTES = 65_536;
/** The cost of sending one record, in slices of background work. A whole page costs one slice. */
const SLICES_PER_RECORD = 0.25;
const RECORDS_PER_SCAN = 256;
const BYTES_PER_SCAN = 1_048_576;

export type Direction = "both" | "pull" | "push";

/** What the exchange is for. */
export type Purpose =
  | { readonly kind: "anti-entropy" }
  | { readonly kind: "recent-writes" | "values" }
  | { readonly kind: "transfer" }
  | { readonly kind: "opening" | "merge" | "pass"; readonly serial: number }
  | { readonly kind: "hand-over"; readonly round: number };

export interface ExchangeEnd {
  readonly peer: NodeId;
  readonly purpose: Purpose;
  readonly partitions: readonly Partition[];
  readonly outcome: "settled" | "failed";
  /** How many keys had different records. */
  readonly differing: number;
}

/** Whether this node has sent a client's write of the key to the peer, and still waits for the acknowledgement. */
export type IsSending = (key: Key, peer: NodeId) => boolean;

export interface ExchangeActions {
  corrected: LeafCorrected;
  isSending: IsSending;
  ended(end: ExchangeEnd): void;
  /** Receives the records that a comparison has read, so that other mechanisms need not read them again. */
  scanned?(entries: readonly ScannedRecord[]): void;
}

/** A leaf that differs, with each side's records in it. */
interface Listing {
  readonly leaf: Leaf;
  readonly observation: Observation;
  /** The digest is 0 for a corrupt record. */
  readonly mine: Map<Key, Digest>;
  readonly theirs: Map<Key, Digest>;
  scan: Ticket | undefined;
  pages: number;
  request: RequestId | undefined;
}

/** The `contentHash` of this node's records. */
interface KnownValues {
  readonly salt: string;
  readonly hashes: ReadonlyMap<Key, string>;
}

interface Exchange {
  readonly session: number;
  readonly peer: NodeId;
  readonly direction: Direction;
  readonly purpose: Purpose;
  readonly partitions: readonly Partition[];
  readonly puts: PutPurpose;
  /** Tree nodes still to be compared, grouped by level, deepest last. */
  readonly open: { readonly level: number; readonly indexes: number[] }[];
  question: { readonly request: RequestId; readonly level: number } | undefined;
  readonly leaves: Leaf[];
  readonly listings: Map<Leaf, Listing>;
  /** Keys whose records must be fetched. */
  readonly wanted: Key[];
  /** If set, the peer omits the wanted records that equal this node's. */
  known?: KnownValues | undefined;
  /** The digests that the peer listed for the wanted keys. */
  readonly listed: Map<Key, Digest>;
  /** Records that other exchanges have fetched since this one last had nothing listed. */
  readonly shared: Map<Key, DvvSet>;
  fetch: { readonly request: RequestId; readonly keys: readonly Key[] } | undefined;
  /** Fetched records that are being merged here. */
  readonly merging: Map<Key, DvvSet>;
  /** Keys whose records must be sent, each with the peer's record. Nothing is sent if the two are equal. */
  readonly toSend: Map<Key, DvvSet>;
  /** Keys being read for sending, each with the peer's record. */
  readonly reading: Map<Key, DvvSet>;
  readonly sent: Map<RequestId, { readonly key: Key; readonly theirs: DvvSet; readonly bytes: number }>;
  /** Whether the last record that was read for sending was large. */
  sendsLarge: boolean;
  /** The number of consecutive refusals, and the time until which sending is paused. */
  refusals: number;
  pausedUntil: Millis;
  /** Whether a record that had to be sent could not be read, or is too large. The other records are still sent. */
  unreadable: boolean;
  differing: number;
  lastAnswerAt: Millis;
  /** True while the next step waits for a slice of background work. The timeout is suspended meanwhile. */
  waits: boolean;
}

export class TreeExchange implements DiskOwner {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #replica: Pick<Replica, "readRecord" | "merge" | "repairCorrupt">;
  readonly #node: ExchangeActions;
  readonly #exchanges = new Map<number, Exchange>();
  /** The exchange that each request to a peer belongs to. */
  readonly #byRequest = new Map<RequestId, Exchange>();
  readonly #byScan = new Map<Ticket, { readonly exchange: Exchange; readonly listing: Listing }>();
  #sessions = 0;
  /** When a hint last arrived over a slow link. */
  #hintAt: Millis = -Infinity;

  constructor(
    env: Environment,
    forest: MerkleForest,
    replica: Pick<Replica, "readRecord" | "merge" | "repairCorrupt">,
    actions: ExchangeActions,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#replica = replica;
    this.#node = actions;
  }

  /** The number of exchanges in progress. */
  get size(): number {
    return this.#exchanges.size;
  }

  get memory(): unknown {
    return { exchanges: [...this.#exchanges.values()], sessions: this.#sessions, hintAt: this.#hintAt };
  }

  /**
   * Starts an exchange of `partitions` with a reachable peer. `ended` reports the outcome. Returns false if too many
   * exchanges are already running.
   *
   * "both" makes the two sides equal, "pull" only fetches what this node lacks, and "push" only sends what the peer
   * lacks.
   */
  start(peer: NodeId, partitions: readonly Partition[], direction: Direction, purpose: Purpose): boolean {
    const exchange = this.#begin(peer, partitions, direction, purpose);
    if (exchange === undefined) return false;
    const open = partitions.filter((partition) => direction !== "push" || this.#forest.root(partition) !== 0);
    this.#queueTreeNodes(exchange, 0, open);
    this.#advance(exchange);
    this.#arm();
    return true;
  }

  /** Like `start`, but skips the tree comparison and exchanges these keys, whose records may differ. */
  startWith(peer: NodeId, keys: readonly Key[], purpose: Purpose, known?: KnownValues): boolean {
    const exchange = this.#begin(peer, [], "both", purpose);
    if (exchange === undefined) return false;
    exchange.wanted.push(...keys);
    exchange.known = known;
    exchange.differing = keys.length;
    this.#advance(exchange);
    this.#arm();
    return true;
  }

  #begin(peer: NodeId, partitions: readonly Partition[], direction: Direction, purpose: Purpose): Exchange | undefined {
    if (this.#exchanges.size >= EXCHANGES_MAX) return undefined;
    const exchange: Exchange = {
      session: ++this.#sessions,
      peer,
      direction,
      purpose,
      partitions,
      puts: ["anti-entropy", "recent-writes", "values", "pass"].includes(purpose.kind) ? "repair" : "transfer",
      open: [],
      question: undefined,
      leaves: [],
      listings: new Map(),
      wanted: [],
      listed: new Map(),
      shared: new Map(),
      fetch: undefined,
      merging: new Map(),
      toSend: new Map(),
      reading: new Map(),
      sent: new Map(),
      sendsLarge: false,
      refusals: 0,
      pausedUntil: 0,
      unreadable: false,
      differing: 0,
      lastAnswerAt: this.#env.now,
      waits: false,
    };
    this.#exchanges.set(exchange.session, exchange);
    return exchange;
  }

  /** Called when background work may resume. The exchange that has waited longest goes first. */
  onSlice(): void {
    for (const exchange of [...this.#exchanges.values()]) {
      if (!exchange.waits) continue;
      exchange.waits = false;
      // Restart the timeout: the peer was not unresponsive, because no request was outstanding.
      if (!isAwaitingReply(exchange)) exchange.lastAnswerAt = this.#env.now;
      // Move this exchange to the back, so that the others go first next time.
      this.#exchanges.delete(exchange.session);
      this.#exchanges.set(exchange.session, exchange);
      this.#advance(exchange);
    }
  }

  onTimer(): void {
    for (const exchange of [...this.#exchanges.values()]) {
      if (exchange.waits && !isAwaitingReply(exchange)) continue;
      if (exchange.toSend.size > 0) this.#advance(exchange);
      else if (exchange.wanted.length > 0 && !exchange.waits) this.#advance(exchange);
      const silent = silentMs(this.#env, exchange.peer, exchange.lastAnswerAt) >= this.#env.config.transferTimeoutMs;
      if (silent && exchange.merging.size === 0 && exchange.reading.size === 0) this.#end(exchange, "failed");
    }
    this.#arm();
  }

  /** Called when a peer delivers a hint to this node. */
  onHint(from: NodeId): void {
    if (isSlowLink(this.#env, from)) this.#hintAt = this.#env.now;
  }

  onPeerDown(peer: NodeId): void {
    for (const exchange of [...this.#exchanges.values()]) if (exchange.peer === peer) this.#end(exchange, "failed");
  }

  onTreeReply(from: NodeId, { request, level, refused, differing }: TreeReply): void {
    const exchange = this.#answered(from, request);
    if (exchange?.question?.request !== request || exchange.question.level !== level) return;
    exchange.question = undefined;
    if (refused.length > 0) {
      this.#end(exchange, "failed");
      return;
    }
    const below: number[] = [];
    for (const { index, children } of differing)
      children.forEach((digest, i) => {
        const child = index * FANOUT + i;
        const own = this.#forest.digest(level + 1, child);
        // Skip children with nothing to fetch or nothing to send.
        const idle = (exchange.direction === "pull" && digest === 0) || (exchange.direction === "push" && own === 0);
        if (digest !== own && !idle) below.push(child);
      });
    if (level + 1 < DEPTH) this.#queueTreeNodes(exchange, level + 1, below);
    else exchange.leaves.push(...below);
    this.#advance(exchange);
  }

  onLeafReply(from: NodeId, { request, outcome, records, next }: LeafReply): void {
    const exchange = this.#answered(from, request);
    if (exchange === undefined) return;
    const listing = [...exchange.listings.values()].find((one) => one.request === request);
    if (listing === undefined) return;
    listing.request = undefined;
    if (outcome === "refused") {
      this.#end(exchange, "failed");
      return;
    }
    for (const { key, digest } of records) listing.theirs.set(key, digest);
    if (next !== undefined && !this.#requestLeaf(exchange, listing, next)) this.#end(exchange, "failed");
    else this.#listed(exchange, listing);
  }

  onFetchReply(from: NodeId, { request, records, answered }: FetchReply): void {
    const exchange = this.#answered(from, request);
    const { fetch } = exchange ?? {};
    if (exchange === undefined) return this.#onLateRecords(from, records);
    if (fetch?.request !== request) return;
    exchange.fetch = undefined;
    const covered = fetch.keys.slice(0, answered);
    const found = new Map(records.map(({ key, set }) => [key, set]));
    exchange.wanted.push(...fetch.keys.slice(covered.length));
    // An omitted record may also be missing at the peer, which then compares it with this node's once it has it.
    const asked = exchange.known === undefined ? covered : covered.filter((key) => found.has(key));
    if (covered.length === 0 || asked.some((key) => !found.has(key))) {
      // A record that the peer listed is now missing or unreadable. A later exchange will handle it.
      this.#end(exchange, "failed");
      return;
    }
    for (const key of asked) exchange.merging.set(key, found.get(key)!);
    const { puts, session } = exchange;
    for (const key of asked) this.#replica.merge(key, found.get(key)!, puts, { kind: "exchange", session, key });
    for (const key of asked) exchange.listed.delete(key);
    if (isSlowLink(this.#env, from)) this.#shareFetched(exchange, found);
    this.#advance(exchange);
  }

  /** Keeps large records whose exchange has timed out, so that the next exchange does not fetch them again. */
  #onLateRecords(from: NodeId, records: FetchReply["records"]): void {
    for (const { key, set } of records) {
      const isHolder = this.#env.listOf(key)?.counted.includes(from) === true;
      if (recordBytes(set) > LARGE_BYTES && isHolder && this.#env.mayStore(key))
        this.#replica.merge(key, set, "repair", { kind: "nobody" });
    }
  }

  /** Offers fetched records to the other exchanges, whose listings may predate them. */
  #shareFetched(source: Exchange, records: ReadonlyMap<Key, DvvSet>): void {
    for (const other of [...this.#exchanges.values()]) {
      if (other === source || other.direction === "push" || other.listings.size + other.listed.size === 0) continue;
      for (const [key, set] of records) if (other.shared.size < SHARED_MAX) other.shared.set(key, set);
      this.#advance(other);
    }
  }

  /** Handles the peer's acknowledgement or refusal of a record. */
  onReply(from: NodeId, request: RequestId, outcome: "stored" | "refused"): void {
    const exchange = this.#answered(from, request);
    const sent = exchange?.sent.get(request);
    if (exchange === undefined || sent === undefined) return;
    exchange.sent.delete(request);
    // A peer that is releasing the partition refuses a record every time, and the next exchange finds that out cheaply.
    const isCostly = sent.bytes > LARGE_BYTES && (isRoutine(exchange) || isSlowLink(this.#env, from));
    if (outcome === "stored") exchange.refusals = 0;
    else if (++exchange.refusals > REFUSALS_MAX || isCostly) {
      this.#end(exchange, "failed");
      return;
    } else {
      // The peer may be overloaded: pause, then send one record at a time.
      exchange.toSend.set(sent.key, sent.theirs);
      exchange.pausedUntil = this.#env.now + PAUSE_MS;
      this.#env.timers.set("exchange", exchange.pausedUntil);
    }
    this.#advance(exchange);
  }

  onCompletion(completion: Completion): void {
    const { origin } = completion;
    const exchange = origin.kind === "exchange" ? this.#exchanges.get(origin.session) : undefined;
    if (exchange === undefined) return;
    const { key } = completion;
    switch (completion.kind) {
      case "read":
        this.#read(exchange, key, completion.outcome, completion.set);
        break;
      case "stored": {
        const theirs = exchange.merging.get(key);
        if (theirs === undefined) return;
        exchange.merging.delete(key);
        if (exchange.direction !== "pull") exchange.toSend.set(key, theirs);
        exchange.lastAnswerAt = this.#env.now;
        this.#advance(exchange);
        break;
      }
      case "refused":
        this.#end(exchange, "failed");
        break;
      case "minted":
      case "lent":
        break;
    }
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const found = this.#byScan.get(ticket);
    if (found === undefined) return;
    this.#byScan.delete(ticket);
    const { exchange, listing } = found;
    listing.scan = undefined;
    const records = listedRecords(entries);
    if (records === undefined) this.#end(exchange, "failed");
    else this.#onOwnPage(exchange, listing, records, done ? undefined : entries.at(-1)?.address);
    this.#node.scanned?.(entries);
  }

  /** Adds a page of this node's records to the listing of a leaf. `next` is undefined after the last page. */
  #onOwnPage(exchange: Exchange, listing: Listing, records: readonly ListedRecord[], next: string | undefined): void {
    for (const { key, digest } of records) listing.mine.set(key, digest);
    if (next !== undefined) this.#scan(exchange, listing, next);
    else {
      // A leaf's sum can be verified only if the leaf was read in a single scan.
      if (listing.pages === 1)
        checkLeaf(this.#forest, listing.leaf, records, listing.observation, this.#replica, this.#node.corrected);
      this.#forest.close(listing.observation);
    }
    this.#listed(exchange, listing);
  }

  onFailed(ticket: Ticket): void {
    const found = this.#byScan.get(ticket);
    if (found === undefined) return;
    this.#end(found.exchange, "failed");
  }

  /** Returns the exchange that a reply belongs to, and marks the request as answered. */
  #answered(from: NodeId, request: RequestId): Exchange | undefined {
    const exchange = this.#byRequest.get(request);
    if (exchange?.peer !== from) return undefined;
    this.#byRequest.delete(request);
    exchange.lastAnswerAt = this.#env.now;
    return exchange;
  }

  #queueTreeNodes(exchange: Exchange, level: number, indexes: readonly number[]): void {
    const sorted = [...indexes].sort((a, b) => a - b);
    for (let i = 0; i < sorted.length; i += NODES_PER_REQUEST)
      exchange.open.push({ level, indexes: sorted.slice(i, i + NODES_PER_REQUEST) });
  }

  /** Makes as much progress as possible. Later stages run first, which keeps memory use low. */
  #advance(exchange: Exchange): void {
    if (this.#exchanges.get(exchange.session) !== exchange) return;
    const going =
      this.#sendRecords(exchange) &&
      this.#fetchRecords(exchange) &&
      this.#listLeaves(exchange) &&
      this.#requestDigests(exchange);
    if (!going) {
      this.#end(exchange, "failed");
      return;
    }
    const { open, question, leaves, listings, wanted, fetch, merging, toSend, reading, sent } = exchange;
    const lists = open.length + leaves.length + listings.size + wanted.length;
    const records = merging.size + toSend.size + reading.size + sent.size;
    if (lists + records === 0 && question === undefined && fetch === undefined)
      this.#end(exchange, exchange.unreadable ? "failed" : "settled");
  }

  /** This method and the other three stages of `#advance` return false if the peer is no longer reachable. */
  #requestDigests(exchange: Exchange): boolean {
    const full = exchange.leaves.length > 0 || exchange.wanted.length > 0 || exchange.toSend.size > 0;
    if (exchange.question !== undefined || full) return true;
    if (exchange.open.length === 0 || !this.#mayWork(exchange)) return true;
    const next = exchange.open.pop()!;
    const { level, indexes } = next;
    const request = this.#env.nextRequest();
    const nodes = indexes.map((index) => ({ index, digest: this.#forest.digest(level, index) }));
    exchange.question = { request, level };
    return this.#send(exchange, request, { kind: "tree-request", request, level, nodes });
  }

  #listLeaves(exchange: Exchange): boolean {
    const full = (): boolean =>
      exchange.listings.size >= LISTINGS_MAX || exchange.wanted.length > 0 || exchange.toSend.size > 0;
    while (!full()) {
      if (exchange.leaves.length === 0 || !this.#mayWork(exchange)) break;
      const leaf = exchange.leaves.pop()!;
      const listing: Listing = {
        leaf,
        observation: this.#forest.observe(),
        mine: new Map(),
        theirs: new Map(),
        scan: undefined,
        pages: 0,
        request: undefined,
      };
      exchange.listings.set(leaf, listing);
      this.#scan(exchange, listing, "");
      if (!this.#requestLeaf(exchange, listing, "")) return false;
    }
    return true;
  }

  #requestLeaf(exchange: Exchange, listing: Listing, after: string): boolean {
    const request = this.#env.nextRequest();
    listing.request = request;
    return this.#send(exchange, request, { kind: "leaf-request", request, leaf: listing.leaf, after });
  }

  #scan(exchange: Exchange, listing: Listing, from: string): void {
    const partitions = this.#env.ring?.view.claims.length ?? 1;
    const range = rangeFrom(from, partitionRange(listing.leaf, partitions * LEAVES_PER_PARTITION));
    listing.scan = scan(this.#env, this, "records", range, RECORDS_PER_SCAN, BYTES_PER_SCAN);
    listing.pages++;
    this.#byScan.set(listing.scan, { exchange, listing });
  }

  /** Once both sides have listed the whole leaf, determines which records differ. */
  #listed(exchange: Exchange, listing: Listing): void {
    if (listing.scan !== undefined || listing.request !== undefined) {
      this.#advance(exchange);
      return;
    }
    exchange.listings.delete(listing.leaf);
    const { mine, theirs } = listing;
    for (const key of new Set([...mine.keys(), ...theirs.keys()])) {
      const here = mine.get(key) ?? 0;
      const there = theirs.get(key) ?? 0;
      if (here === there && here !== 0) continue;
      exchange.differing++;
      if (there !== 0 && exchange.direction !== "push") exchange.listed.set(key, there);
      if (there !== 0 && exchange.direction !== "push") exchange.wanted.push(key);
      else if (here !== 0 && exchange.direction !== "pull") exchange.toSend.set(key, EMPTY);
    }
    this.#advance(exchange);
  }

  #fetchRecords(exchange: Exchange): boolean {
    if (exchange.fetch === undefined && exchange.shared.size > 0) this.#takeShared(exchange);
    if (exchange.fetch !== undefined || exchange.wanted.length === 0 || exchange.merging.size > 0) return true;
    // The sender of the hints cannot know what this node has fetched, and would send it again.
    if (isRoutine(exchange) && this.#env.now - this.#hintAt < BACKLOG_ENDS_MS) return false;
    if (this.#awaitsOtherFetch(exchange) || !this.#mayWork(exchange)) return true;
    const request = this.#env.nextRequest();
    const keys = exchange.wanted.splice(0, KEYS_PER_FETCH);
    exchange.fetch = { request, keys };
    const own = exchange.known;
    const known = own && { known: { salt: own.salt, hashes: keys.map((key) => own.hashes.get(key)!) } };
    return this.#send(exchange, request, { kind: "fetch-request", request, keys, ...known });
  }

  /** Merges the wanted records that another exchange has fetched, as if the peer had sent them. */
  #takeShared(exchange: Exchange): void {
    const { wanted, listed, shared, listings, merging, puts, session } = exchange;
    const isShared = (key: Key): boolean => shared.has(key) && recordDigest(key, shared.get(key)!) === listed.get(key);
    const taken = new Map(wanted.filter(isShared).map((key) => [key, shared.get(key)!]));
    wanted.push(...wanted.splice(0).filter((key) => !taken.has(key)));
    for (const [key, set] of taken) {
      listed.delete(key);
      shared.delete(key);
      merging.set(key, set);
    }
    if (listings.size + wanted.length === 0) shared.clear();
    for (const [key, set] of taken) this.#replica.merge(key, set, puts, { kind: "exchange", session, key });
  }

  /** Whether another exchange is fetching one of the wanted keys over a slow link. Its reply resumes this exchange. */
  #awaitsOtherFetch(exchange: Exchange): boolean {
    for (const { peer, fetch } of this.#exchanges.values()) {
      if (fetch === undefined || !isSlowLink(this.#env, peer)) continue;
      if (!fetch.keys.some((key) => exchange.listed.has(key))) continue;
      exchange.lastAnswerAt = this.#env.now;
      return true;
    }
    return false;
  }

  #sendRecords(exchange: Exchange): boolean {
    if (this.#env.now < exchange.pausedUntil) return true;
    // The peer may be getting the same records from a third node. It pulls whatever it still lacks in its own turn.
    if (isRoutine(exchange) && isSlowLink(this.#env, exchange.peer)) exchange.toSend.clear();
    const atOnce = exchange.refusals > 0 ? 1 : exchange.sendsLarge ? 2 : PUSHES_MAX;
    for (const [key, theirs] of [...exchange.toSend]) {
      if (unacknowledgedBytes(exchange) >= PUSHED_BYTES_MAX) break;
      if (exchange.reading.size + exchange.sent.size >= atOnce || !this.#mayWork(exchange, SLICES_PER_RECORD)) break;
      exchange.toSend.delete(key);
      exchange.reading.set(key, theirs);
      this.#replica.readRecord(key, { kind: "exchange", session: exchange.session, key });
    }
    return true;
  }

  #read(exchange: Exchange, key: Key, outcome: ReplicaGetReply["outcome"], set: DvvSet): void {
    const theirs = exchange.reading.get(key);
    const { ring } = this.#env;
    if (theirs === undefined) return;
    exchange.reading.delete(key);
    if (outcome === "failed") exchange.unreadable = true;
    if (outcome === "found" && ring !== undefined && !equal(set, theirs)) {
      const bytes = recordBytes(set);
      // The link may be slow without having shown it yet, so the peer is left to pull a large record.
      if (isRoutine(exchange) && bytes > PULLED_ABOVE_BYTES) return this.#advance(exchange);
      // The record differs only because its write is still on the line. A later exchange will check that it arrived.
      const mayWait = exchange.puts === "repair" || exchange.purpose.kind === "hand-over";
      if (mayWait && bytes > LARGE_BYTES && this.#node.isSending(key, exchange.peer))
        return this.#end(exchange, "failed");
      exchange.sendsLarge = bytes > PUSHED_BYTES_MAX / 4;
      if (unacknowledgedBytes(exchange) >= PUSHED_BYTES_MAX) return void exchange.toSend.set(key, theirs);
      const request = this.#env.nextRequest();
      const ttlMs = this.#env.config.transferTimeoutMs;
      const { puts: purpose } = exchange;
      const put = { kind: "replica-put", request, ring: ring.digest, ttlMs, purpose, key, set } as const;
      if (this.#send(exchange, request, { ...put, hintFor: undefined, durability: "strict" }))
        exchange.sent.set(request, { key, theirs, bytes });
      else if (mayBeOversized(set)) exchange.unreadable = true;
      else return this.#end(exchange, "failed");
    }
    this.#advance(exchange);
  }

  #mayWork(exchange: Exchange, slices?: number): boolean {
    if (this.#env.mayWork("exchange", slices)) return true;
    exchange.waits = true;
    return false;
  }

  #send(exchange: Exchange, request: RequestId, message: Parameters<Environment["send"]>[1]): boolean {
    if (!this.#env.send(exchange.peer, message, "background")) return false;
    this.#byRequest.set(request, exchange);
    return true;
  }

  #end(exchange: Exchange, outcome: "settled" | "failed"): void {
    if (this.#exchanges.get(exchange.session) !== exchange) return;
    this.#forget(exchange);
    const { peer, purpose, partitions, differing } = exchange;
    // A catch-up emits its own trace event.
    if (differing > 0 && purpose.kind !== "recent-writes")
      this.#env.note({ what: "exchanged", peer, records: differing });
    this.#node.ended({ peer, purpose, partitions, outcome, differing });
  }

  #forget(exchange: Exchange): void {
    this.#exchanges.delete(exchange.session);
    for (const [request, other] of this.#byRequest) if (other === exchange) this.#byRequest.delete(request);
    for (const [ticket, { exchange: other }] of this.#byScan) if (other === exchange) this.#byScan.delete(ticket);
    for (const listing of exchange.listings.values()) this.#forest.close(listing.observation);
  }

  #arm(): void {
    if (this.#exchanges.size > 0 && !this.#env.timers.has("exchange"))
      this.#env.timers.set("exchange", this.#env.now + this.#env.config.transferTimeoutMs / 2);
  }
}

/** Whether the exchange is part of anti-entropy, which both nodes repeat and nothing waits for. */
function isRoutine({ purpose }: Exchange): boolean {
  return purpose.kind === "anti-entropy" || purpose.kind === "recent-writes";
}

function unacknowledgedBytes({ sent }: Exchange): number {
  return [...sent.values()].reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Whether a reply from the peer or from the local disk is outstanding. */
function isAwaitingReply({ question, fetch, listings, sent, merging, reading }: Exchange): boolean {
  const owed = question !== undefined || fetch !== undefined || sent.size > 0 || merging.size > 0 || reading.size > 0;
  return owed || [...listings.values()].some(({ scan, request }) => scan !== undefined || request !== undefined);
}
