/**
 * Serves the requests of a peer's `tree-exchange.ts`: which digests differ, what a leaf contains, and the records
 * themselves (paper, section 4.7). Only members are served, and only for partitions that this node holds. States of a
 * request:
 *
 *   waiting   Queued until background work is allowed.
 *   listing   A leaf's records are being read to compute their digests, which also verifies the leaf's sum.
 *   fetching  The requested records are being read.
 *
 * Limits: SCANS_MAX listings, FETCHES_MAX fetches and WAITING_MAX queued requests. Beyond that, listings are refused
 * and fetches are ignored; the peer retries later.
 */

import { partitionOf, partitionRange, positionOf, rangeFrom } from "../ring/address.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Epoch, Key, Millis, NodeId, Partition, Ticket } from "../protocol/identifiers.ts";
import { checkLeaf, listedRecords } from "./leaf-check.ts";
import { holds, memberOf } from "../membership/membership.ts";
import { FANOUT, LEAVES_PER_PARTITION, partitionOfLeaf } from "./merkle-forest.ts";
import type { Digest, MerkleForest, Observation } from "./merkle-forest.ts";
import type { FetchReply, FetchRequest, LeafRequest, TreeRequest } from "../protocol/message.ts";
import { type Completion, type Environment, scan } from "../protocol/environment.ts";
import { contentHash } from "../replica/forks.ts";
import type { Replica } from "../replica/replica.ts";
import { recordBytes } from "../replica/record-size.ts";
import { LARGE_BYTES } from "../load/silence.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { ExchangeActions } from "./tree-exchange.ts";

const SCANS_MAX = 64;
const FETCHES_MAX = 64;
const WAITING_MAX = 64;
export const LISTED_MAX = 256;
export const LISTED_BYTES_MAX = 1_048_576;
export const FETCHED_MAX = 64;

interface Listing {
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly asked: LeafRequest;
  readonly observation: Observation;
}

/** A listing or fetch that is queued until background work is allowed. */
interface Waiting {
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly asked: LeafRequest | FetchRequest;
}

interface Fetch {
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly asked: FetchRequest;
  readonly keys: readonly Key[];
  readonly found: Map<Key, FetchReply["records"][number]["set"] | undefined>;
}

export class TreeExchangeServer implements DiskOwner {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #replica: Pick<Replica, "readRecord" | "repairCorrupt">;
  readonly #node: Omit<ExchangeActions, "ended">;
  readonly #listings = new Map<Ticket, Listing>();
  readonly #fetches = new Map<Ticket, Fetch>();
  #waiting: Waiting[] = [];
  #withheldAt: Millis = -Infinity;

  constructor(
    env: Environment,
    forest: MerkleForest,
    replica: Pick<Replica, "readRecord" | "repairCorrupt">,
    actions: Omit<ExchangeActions, "ended">,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#replica = replica;
    this.#node = actions;
  }

  get size(): number {
    return this.#listings.size + this.#fetches.size + this.#waiting.length;
  }

  /** Whether a record of the key is being read for a peer. */
  concerns(key: Key): boolean {
    return [...this.#fetches.values()].some(({ keys }) => keys.includes(key));
  }

  get memory(): unknown {
    return { listings: this.#listings, fetches: this.#fetches, waiting: this.#waiting, withheldAt: this.#withheldAt };
  }

  onTreeRequest(from: NodeId, { request, level, nodes }: TreeRequest): void {
    const refused = new Set<Partition>();
    const differing: { index: number; children: readonly (Digest | undefined)[] }[] = [];
    for (const { index, digest } of nodes) {
      const partition = Math.floor(index / FANOUT ** level);
      if (!this.#answersFor(partition, from)) refused.add(partition);
      else if (this.#forest.digest(level, index) !== digest || !this.#forest.isSettled(level, index))
        differing.push({ index, children: this.#forest.children(level, index) });
    }
    const sorted = [...refused].sort((a, b) => a - b);
    this.#env.send(from, { kind: "tree-reply", request, level, refused: sorted, differing }, "background");
  }

  /** Resumes queued requests. Fetches go first, because a listing is useless until its records are fetched. */
  onSlice(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const kind of ["fetch-request", "leaf-request"])
      for (const { to, epoch, asked } of waiting) {
        if (asked.kind !== kind || epoch !== this.#env.epochOf(to)) continue;
        if (asked.kind === "leaf-request") this.onLeafRequest(to, asked);
        else this.onFetchRequest(to, asked);
      }
  }

  onLeafRequest(from: NodeId, asked: LeafRequest): void {
    const partitions = this.#env.ring?.view.claims.length ?? 0;
    const full = this.#listings.size >= SCANS_MAX || this.#waiting.length >= WAITING_MAX;
    if (!this.#answersFor(partitionOfLeaf(asked.leaf), from) || full) {
      this.#refuse(from, asked, this.#env.epochOf(from));
      return;
    }
    if (!this.#env.mayWork("listings")) {
      this.#waiting.push({ to: from, epoch: this.#env.epochOf(from), asked });
      return;
    }
    const listing = { to: from, epoch: this.#env.epochOf(from), asked, observation: this.#forest.observe() };
    const range = rangeFrom(asked.after, partitionRange(asked.leaf, partitions * LEAVES_PER_PARTITION));
    this.#listings.set(scan(this.#env, this, "records", range, LISTED_MAX, LISTED_BYTES_MAX), listing);
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const listing = this.#listings.get(ticket);
    if (listing === undefined) return;
    const { to, epoch, asked, observation } = listing;
    const records = listedRecords(entries);
    if (records !== undefined && done && asked.after === "")
      checkLeaf(this.#forest, asked.leaf, records, observation, this.#replica, this.#node.corrected);
    this.#take(ticket);
    if (records === undefined) this.#refuse(to, asked, epoch);
    else {
      const next = done ? undefined : entries.at(-1)?.address;
      const reply = { kind: "leaf-reply", request: asked.request, outcome: "listed", records, next } as const;
      this.#env.send(to, reply, "background", epoch);
    }
    this.#node.scanned?.(entries);
  }

  onFailed(ticket: Ticket): void {
    const listing = this.#take(ticket);
    if (listing === undefined) return;
    this.#refuse(listing.to, listing.asked, listing.epoch);
  }

  onFetchRequest(from: NodeId, asked: FetchRequest): void {
    const partitions = this.#env.ring?.view.claims.length ?? 0;
    if (this.#fetches.size >= FETCHES_MAX || this.#waiting.length >= WAITING_MAX || partitions === 0) return;
    const keys = [...new Set(asked.keys.slice(0, FETCHED_MAX))];
    if (!keys.every((key) => this.#answersFor(partitionOf(positionOf(key), partitions), from))) return;
    if (!this.#env.mayWork("listings")) {
      this.#waiting.push({ to: from, epoch: this.#env.epochOf(from), asked });
      return;
    }
    const ticket = this.#env.nextTicket();
    const fetch: Fetch = { to: from, epoch: this.#env.epochOf(from), asked, keys, found: new Map() };
    this.#fetches.set(ticket, fetch);
    for (const key of keys) this.#replica.readRecord(key, { kind: "fetch", ticket, key });
    this.#answer(ticket, fetch);
  }

  onCompletion(completion: Completion): void {
    const { origin } = completion;
    if (origin.kind !== "fetch" || completion.kind !== "read") return;
    const fetch = this.#fetches.get(origin.ticket);
    if (fetch === undefined) return;
    fetch.found.set(origin.key, completion.outcome === "found" ? completion.set : undefined);
    this.#answer(origin.ticket, fetch);
  }

  #answersFor(partition: Partition, asker: NodeId): boolean {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined || partition >= ring.view.claims.length) return false;
    return holds(own, partition) && memberOf(ring.view, asker) !== undefined;
  }

  #answer(ticket: Ticket, { to, epoch, asked, keys, found }: Fetch): void {
    if (found.size < keys.length) return;
    this.#fetches.delete(ticket);
    const records: { key: Key; set: FetchReply["records"][number]["set"] }[] = [];
    let bytes = 0;
    let answered = 0;
    const { known } = asked;
    for (const key of keys) {
      const set = found.get(key);
      const isKnown = set && known && known.hashes[asked.keys.indexOf(key)] === contentHash(set, known.salt);
      if (set !== undefined && isKnown !== true && (known !== undefined || !this.#withholds(key, set, to))) {
        const size = 64 + recordBytes(set);
        if (records.length > 0 && bytes + size > this.#env.config.transferPageBytesMax) break;
        bytes += size;
        records.push({ key, set });
      }
      answered++;
    }
    this.#env.send(to, { kind: "fetch-reply", request: asked.request, records, answered }, "background", epoch);
  }

  /**
   * Whether to omit a large record whose write is still on its way to the peer. The peer's exchange then fails, and is
   * repeated later. This happens only once in a while, so that a stream of writes cannot keep a peer from finishing.
   */
  #withholds(key: Key, set: DvvSet, to: NodeId): boolean {
    const { now, config } = this.#env;
    if (now - this.#withheldAt < config.antiEntropyMs) return false;
    if (recordBytes(set) <= LARGE_BYTES || !this.#node.isSending(key, to)) return false;
    this.#withheldAt = now;
    return true;
  }

  #take(ticket: Ticket): Listing | undefined {
    const listing = this.#listings.get(ticket);
    if (listing === undefined) return undefined;
    this.#listings.delete(ticket);
    this.#forest.close(listing.observation);
    return listing;
  }

  #refuse(to: NodeId, { request }: LeafRequest, epoch: Epoch): void {
    const reply = { kind: "leaf-reply", request, outcome: "refused", records: [], next: undefined } as const;
    this.#env.send(to, reply, "background", epoch);
  }
}
