/**
 * The scrub continuously rereads this node's records in the background, to find corrupt or lost data before a client
 * needs it. It also loads the leaf sums at startup and stores corrected sums. States:
 *
 *   waiting   The next page is due in `scrubMs`. A suspect leaf is read sooner.
 *   reading   A page of records is being read, or one whole leaf if it is suspect or larger than a page.
 *   checking  The sum of each completely read leaf is verified, and corrected if wrong. The tree then differs from
 *             those of the other replicas, and anti-entropy restores the missing records.
 *
 * Limits: one page or leaf at a time. More keys make a round longer but do not increase the load.
 */

import { partitionRange } from "../ring/address.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Ticket } from "../protocol/identifiers.ts";
import { type LeafCorrected, checkLeaf, listedRecords } from "./leaf-check.ts";
import { LEAVES_PER_PARTITION, leafOf } from "./merkle-forest.ts";
import type { Digest, Leaf, MerkleForest, Observation } from "./merkle-forest.ts";
import { type Environment, scan } from "../protocol/environment.ts";
import type { Replica } from "../replica/replica.ts";
import type { ScannedLeaf } from "./value-audit.ts";

const RECORDS_PER_PAGE = 256;
const BYTES_PER_PAGE = 262_144;
const UNLIMITED = Number.MAX_SAFE_INTEGER;
/** The delay before a suspect leaf is read. */
const SUSPECT_DELAY_MS = 500;
const LOAD_RETRY_MS = 1_000;

interface Page {
  readonly ticket: Ticket;
  readonly observation: Observation;
  /** The first and the last leaf of the page. */
  readonly first: Leaf;
  readonly last: Leaf;
  /** True if the page is part of the regular round, false if it is a suspect leaf read out of turn. */
  readonly inRound: boolean;
}

/** Other mechanisms use what the scrub has read, so that they need not read all records themselves. */
interface ScrubReaders {
  onLeaves(leaves: readonly ScannedLeaf[]): void;
  /** `inRound` is false for a suspect leaf, which is read out of turn. */
  onPage(entries: readonly ScannedRecord[], inRound: boolean): void;
}

export class Scrub implements DiskOwner {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #replica: Pick<Replica, "repairCorrupt">;
  readonly #corrected: LeafCorrected;
  readonly #readers: ScrubReaders | undefined;
  #page: Page | undefined;
  /** The leaf at which the round continues. */
  #cursor: Leaf = 0;
  /** Whether the leaf at the cursor is larger than a page. */
  #large = false;
  #rounds = 0;
  /** The ticket for loading the stored leaf sums, while that load is in flight. */
  #loading: Ticket | undefined;
  /** Corrected sums that are being stored. */
  readonly #corrections = new Map<Ticket, Leaf>();

  constructor(
    env: Environment,
    forest: MerkleForest,
    replica: Pick<Replica, "repairCorrupt">,
    corrected: LeafCorrected,
    readers?: ScrubReaders,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#replica = replica;
    this.#corrected = corrected;
    this.#readers = readers;
  }

  get memory(): unknown {
    const { ticket, first, last, inRound } = this.#page ?? {};
    const page = [ticket, first, last, inRound];
    return [page, this.#cursor, this.#large, this.#rounds, this.#loading, this.#corrections];
  }

  get size(): number {
    return this.#corrections.size;
  }

  /** Whether the stored leaf sums have been loaded. */
  get started(): boolean {
    return this.#loading === undefined;
  }

  start(): void {
    this.#loading = this.#env.nextTicket();
    this.#env.askDisk(this, { kind: "load-leaves", ticket: this.#loading });
  }

  onLeavesLoaded(ticket: Ticket, leaves: readonly { readonly leaf: Leaf; readonly digest: Digest }[]): void {
    if (ticket !== this.#loading) return;
    this.#loading = undefined;
    for (const { leaf, digest } of leaves) this.#forest.set(leaf, digest);
  }

  /** Stores the sum of the leaf's records. */
  correct(leaf: Leaf, digest: Digest): void {
    const ticket = this.#env.nextTicket();
    this.#corrections.set(ticket, leaf);
    this.#env.note({ what: "leaf-corrected", leaf });
    this.#env.store(this, ticket, [{ store: "leaves", leaf, change: "set", digest }], "relaxed");
  }

  onStored(ticket: Ticket): void {
    this.#corrections.delete(ticket);
  }

  /** The number of complete passes over all records since startup. */
  get rounds(): number {
    return this.#rounds;
  }

  /** Starts the round again at its first leaf. Returns the value of `rounds` once every record has been read anew. */
  restart(): number {
    [this.#cursor, this.#large] = [0, false];
    // The page in flight must not move the cursor any more.
    if (this.#page !== undefined) this.#page = { ...this.#page, inRound: false };
    return this.#rounds + 1;
  }

  /** Continues the round at a random leaf, so that a node that often restarts still reaches the last ones. */
  jump(): void {
    if (this.#page === undefined && this.#leaves > 0) this.#cursor = this.#env.random.below(this.#leaves);
  }

  onTimer(): void {
    this.#env.timers.set("scrub", this.#env.now + this.#env.config.scrubMs);
    this.#readPage();
  }

  /** Called when background work may resume. Suspect leaves take priority. */
  onSlice(): void {
    if (this.#forest.doubts > 0) this.onDoubtTimer();
    else this.#readPage();
  }

  #readPage(): void {
    const last = this.#leaves - 1;
    if (this.#page !== undefined || last < 0 || !this.#env.mayWork("scrub")) return;
    this.#read(this.#cursor, this.#large ? this.#cursor : last, true);
  }

  /** Reads a suspect leaf. */
  onDoubtTimer(): void {
    const leaf = this.#forest.doubtful;
    if (leaf === undefined || this.#page !== undefined || this.#leaves === 0 || !this.#env.mayWork("scrub")) return;
    // Move the leaf to the back of the queue: it may stay suspect if it is unreadable or being written.
    this.#forest.doubt(leaf);
    this.#read(leaf, leaf, false);
  }

  /** Schedules a prompt read of a suspect leaf, ahead of the regular round. */
  arm(): void {
    const { timers, now } = this.#env;
    if (!timers.has("scrub-doubt")) timers.set("scrub-doubt", now + SUSPECT_DELAY_MS);
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const page = this.#page;
    if (page?.ticket !== ticket) return;
    this.#page = undefined;
    this.#evaluate(page, entries, done);
    this.#forest.close(page.observation);
    this.#readers?.onPage(entries, page.inRound);
  }

  onFailed(ticket: Ticket): void {
    if (ticket === this.#loading) {
      this.#env.timers.set("start", this.#env.now + LOAD_RETRY_MS);
      return;
    }
    const corrected = this.#corrections.get(ticket);
    if (corrected !== undefined) {
      this.#corrections.delete(ticket);
      this.#forest.doubt(corrected);
      return;
    }
    if (this.#page?.ticket !== ticket) return;
    this.#forest.close(this.#page.observation);
    this.#page = undefined;
  }

  get #leaves(): number {
    return (this.#env.ring?.view.claims.length ?? 0) * LEAVES_PER_PARTITION;
  }

  #read(first: Leaf, last: Leaf, inRound: boolean): void {
    const observation = this.#forest.observe();
    const { after } = partitionRange(first, this.#leaves);
    const { before } = partitionRange(last, this.#leaves);
    const [countMax, bytesMax] = first === last ? [UNLIMITED, UNLIMITED] : [RECORDS_PER_PAGE, BYTES_PER_PAGE];
    const ticket = scan(this.#env, this, "records", { after, before }, countMax, bytesMax);
    this.#page = { ticket, observation, first, last, inRound };
  }

  #evaluate({ observation, first, last, inRound }: Page, entries: readonly ScannedRecord[], done: boolean): void {
    const partitions = this.#leaves / LEAVES_PER_PARTITION;
    const byLeaf = new Map<Leaf, ScannedRecord[]>();
    for (const entry of entries) {
      const leaf = leafOf(entry.address, partitions);
      (byLeaf.get(leaf) ?? byLeaf.set(leaf, []).get(leaf)!).push(entry);
    }
    // The last leaf of a page may continue on the next one.
    const end = done ? last + 1 : leafOf(entries.at(-1)!.address, partitions);
    for (const leaf of first === last ? [first] : this.#nonEmptyLeaves(first, end, byLeaf.keys())) {
      const records = listedRecords(byLeaf.get(leaf) ?? []);
      if (records !== undefined) checkLeaf(this.#forest, leaf, records, observation, this.#replica, this.#corrected);
    }
    if (!inRound) return;
    this.#readers?.onLeaves([...byLeaf].filter(([leaf]) => leaf < end));
    this.#large = !done && end === first;
    this.#cursor = end < this.#leaves ? end : 0;
    // The cursor also stays at 0 if the first leaf is larger than a page.
    if (end >= this.#leaves) this.#rounds++;
  }

  /** The leaves from `first` up to but not including `end` that have records or a nonzero sum. */
  #nonEmptyLeaves(first: Leaf, end: Leaf, read: Iterable<Leaf>): Leaf[] {
    const leaves = new Set(read);
    for (let p = Math.floor(first / LEAVES_PER_PARTITION); p * LEAVES_PER_PARTITION < end; p++)
      for (const { leaf } of this.#forest.leavesOf(p)) leaves.add(leaf);
    return [...leaves].filter((leaf) => leaf >= first && leaf < end).sort((a, b) => a - b);
  }
}
