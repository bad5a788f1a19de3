/**
 * Counts the bytes that each guest has on this node's disk (`charges.ts`), by partition. Every change of a record
 * changes the sums in memory, whatever its cause: a put, a repair, a transfer or reaping.
 *
 * The sums are saved every few seconds, not with each write, together with the Merkle root of the records that they
 * describe. Sums whose root differs from the partition's are stale, and that partition is counted again in the
 * background. One rule thus covers crashes, failed stores, corrupt records and disks without sums, and a clean
 * start reads no record. Stale sums stay in use until the count ends.
 *
 * The history has no Merkle tree, but is small (`historyBytesMax`). It is counted at each start and after pruning.
 * Hints are not counted: they are temporary copies, and `quotas.ts` remembers the writes that it has admitted.
 *
 * The ledger does nothing until a role has a quota or somebody asks for the usage.
 *
 * Limits: about 35 bytes of memory for each person, bucket and partition that has data; one scan at a time;
 * TOTALS_MAX running totals.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { ScannedRecord, Write } from "../../dynamo/protocol/effect.ts";
import { type Environment, scan } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, Partition, Ticket } from "../../dynamo/protocol/identifiers.ts";
import { type Digest, type MerkleForest, addDigests } from "../../dynamo/repair/merkle-forest.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import {
  keyOfRecord,
  parseHistoryAddress,
  partitionOf,
  partitionRange,
  positionOf,
  rangeFrom,
  recordAddress,
} from "../../dynamo/ring/address.ts";
import { chargesOf, historyChargesOf } from "./charges.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import { type Sum, UsageSheet } from "./usage-sheet.ts";

/** The name under which replaced versions are reported. Guests cannot write to a bucket with such a name. */
const HISTORY_BUCKET = "$history";
const BUCKET_LENGTH_MAX = 64;
const TOTALS_MAX = 32_768;
const FORMAT = "1";
const SAVE_MS: Millis = 5_000;
/** Further partitions wait for their turn, so that a large ledger does not keep the disk busy. */
const SAVED_BYTES_MAX = 1_048_576;
const PAGE = { records: 256, bytes: 1_048_576 };
/** How much is counted between two ticks. A record weighs RECORD_WEIGHT more than its size. */
const COUNTED_BYTES_MAX = 32 * 1_048_576;
const RECORD_WEIGHT = 2_048;
/** No partition has this root. */
const STALE: Digest = -1;

type Store = "records" | "history";

interface Part {
  readonly store: Store;
  readonly partition: Partition;
  sheet: UsageSheet;
  /** The Merkle root that the sheet describes. For the history it is 0 or STALE. */
  root: Digest;
}

interface Count {
  readonly part: Part;
  readonly next: Pick<Part, "sheet" | "root">;
  /** Addresses up to this one have been counted. */
  after: string;
  ticket: Ticket | undefined;
  /** What was written since the page was requested. The page may or may not show it. */
  readonly written: Map<string, DvvSet | undefined>;
}

export class UsageLedger implements DiskOwner {
  readonly #env: Environment;
  readonly #forest: Pick<MerkleForest, "root">;
  readonly #counted: () => void;
  #saved: ReadonlyMap<Partition, string>;
  /** Indexed by partition. Empty until `activate`. */
  readonly #parts: Record<Store, Part[]> = { records: [], history: [] };
  /** The running total over all partitions of each person that has been asked for. */
  readonly #totals = new BoundedMap<Person, number>(TOTALS_MAX);
  readonly #unsaved = new Set<Part>();
  #saving: { readonly ticket: Ticket; readonly parts: readonly Part[] } | undefined;
  #savedAt: Millis = 0;
  #count: Count | undefined;
  /** Where the search for a stale part continues, so that one that keeps failing does not starve the others. */
  #turn = 0;
  #allowance = COUNTED_BYTES_MAX;
  /** Since when some sums have been stale without a break. */
  countingSince: Millis | undefined;

  /** `counted` is called when no sums are stale any more. */
  constructor(
    env: Environment,
    forest: Pick<MerkleForest, "root">,
    saved: ReadonlyMap<Partition, string>,
    counted: () => void,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#saved = saved;
    this.#counted = counted;
  }

  get isActive(): boolean {
    return this.#parts.records.length > 0;
  }

  get isSaved(): boolean {
    return this.#unsaved.size === 0 && this.#saving === undefined && this.#count === undefined;
  }

  /** Starts the ledger, and the count of whatever is stale. The node must know its ring and its Merkle sums. */
  activate(): void {
    const { ring, config } = this.#env;
    if (!this.isActive) {
      for (const partition of ring!.view.claims.keys()) {
        const [, root = "0", text] =
          new RegExp(`^${FORMAT} (\\d+)\n(.*)$`, "s").exec(this.#saved.get(partition) ?? "") ?? [];
        this.#parts.records.push({ store: "records", partition, sheet: new UsageSheet(text), root: Number(root) });
        if (Object.keys(config.history).length > 0)
          this.#parts.history.push({ store: "history", partition, sheet: new UsageSheet(), root: STALE });
      }
      this.#saved = new Map();
    }
    this.#continueCount();
  }

  /** The sums of one person, or of all, in these partitions. */
  *sums(partitions: Iterable<Partition>, person?: Person): Generator<Sum> {
    for (const partition of partitions)
      for (const parts of [this.#parts.records, this.#parts.history]) yield* parts[partition]?.sheet.sums(person) ?? [];
  }

  /** The person's bytes in all partitions. Only the first call adds them up. Undefined while sums may be stale. */
  totalOf(person: Person): number | undefined {
    if (!this.isActive || this.countingSince !== undefined) return undefined;
    if (!this.#totals.has(person)) {
      this.#totals.set(person, 0);
      for (const [, , bytes] of this.sums(this.#parts.records.keys(), person)) this.#addToTotal(person, bytes);
    }
    return this.#totals.get(person);
  }

  /** The replica is storing a record. `delta` is the change of its partition's Merkle root. */
  onRecord(key: Key, before: DvvSet | undefined, after: DvvSet | undefined, delta: Digest): void {
    if (!this.isActive) return;
    const address = recordAddress(key, positionOf(key));
    const part = this.#partAt("records", address);
    this.#change(part, address, before, after);
    for (const each of this.#versionsOf(part)) each.root = addDigests(each.root, delta);
    this.#unsaved.add(part);
  }

  /** Watches all of the node's stores for those of the history. */
  onWrites(writes: readonly Write[]): void {
    if (this.#parts.history.length === 0) return;
    for (const write of writes) {
      // The history's coverage row has a shorter address than any record.
      if (write.store !== "history" || write.address.length === 1) continue;
      const part = this.#partAt("history", write.address);
      if (write.record !== null) this.#change(part, write.address, undefined, write.record.set);
      else for (const each of this.#versionsOf(part)) each.root = STALE;
    }
  }

  onTick(): void {
    if (!this.isActive) return;
    this.#allowance = COUNTED_BYTES_MAX;
    this.#continueCount();
    if (this.#saving === undefined && this.#env.now - this.#savedAt >= SAVE_MS) this.save(SAVED_BYTES_MAX);
  }

  /** Saves the sums that have changed, those that have waited longest first. */
  save(bytesMax = Infinity): void {
    const [parts, writes]: [Part[], Write[]] = [[], []];
    let bytes = 0;
    for (const part of this.#unsaved) {
      if (bytes >= bytesMax) break;
      const text = `${FORMAT} ${part.root}\n${part.sheet.text}`;
      this.#unsaved.delete(part);
      parts.push(part);
      writes.push({ store: "usage", partition: part.partition, text });
      bytes += text.length;
    }
    if (writes.length === 0) return;
    this.#savedAt = this.#env.now;
    this.#saving = { ticket: this.#env.nextTicket(), parts };
    this.#env.store(this, this.#saving.ticket, writes, "relaxed");
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const count = this.#count;
    if (count?.ticket !== ticket) return;
    if (entries.some(({ record }) => record === "failed")) return this.onFailed(ticket);
    const { part, next, written } = count;
    count.ticket = undefined;
    count.after = entries.at(-1)?.address ?? count.after;
    for (const { address, record } of entries) {
      const set = typeof record === "string" ? undefined : record.set;
      this.#allowance -= RECORD_WEIGHT + (set === undefined ? 0 : recordBytes(set));
      if (!written.has(address)) charge(next.sheet, part.store, address, set, 1);
    }
    for (const [address, set] of written)
      if (done || address <= count.after) charge(next.sheet, part.store, address, set, 1);
    written.clear();
    if (done) {
      Object.assign(part, { sheet: new UsageSheet(next.sheet.text), root: next.root });
      this.#totals.clear();
      if (part.store === "records") this.#unsaved.add(part);
      this.#count = undefined;
    }
    this.#continueCount();
  }

  onStored(ticket: Ticket): void {
    if (this.#saving?.ticket === ticket) this.#saving = undefined;
  }

  /** The work is repeated at a later tick. */
  onFailed(ticket: Ticket): void {
    if (this.#saving?.ticket === ticket) {
      for (const part of this.#saving.parts) this.#unsaved.add(part);
      this.#saving = undefined;
    } else if (this.#count?.ticket === ticket) [this.#count, this.#allowance] = [undefined, 0];
  }

  #partAt(store: Store, address: string): Part {
    return this.#parts[store][partitionOf(address, this.#parts[store].length)]!;
  }

  /** The part's sums, and those that are about to replace them. */
  #versionsOf(part: Part): Count["next"][] {
    return this.#count?.part === part ? [part, this.#count.next] : [part];
  }

  #change(part: Part, address: string, before: DvvSet | undefined, after: DvvSet | undefined): void {
    const count = this.#count?.part === part ? this.#count : undefined;
    const isCounted = count !== undefined && address <= count.after;
    const sums = {
      add: (person: Person, bucket: string, bytes: number): void => {
        part.sheet.add(person, bucket, bytes);
        if (isCounted) count.next.sheet.add(person, bucket, bytes);
        this.#addToTotal(person, bytes);
      },
    };
    charge(sums, part.store, address, before, -1);
    charge(sums, part.store, address, after, 1);
    if (!isCounted && count?.ticket !== undefined) count.written.set(address, after);
  }

  #addToTotal(person: Person, bytes: number): void {
    const total = this.#totals.get(person);
    if (total !== undefined) this.#totals.set(person, total + bytes);
  }

  #rootOf({ store, partition }: Part): Digest {
    return store === "records" ? this.#forest.root(partition) : 0;
  }

  #continueCount(): void {
    const count = (this.#count ??= this.#nextCount());
    const wasCounting = this.countingSince !== undefined;
    this.countingSince = count && (this.countingSince ?? this.#env.now);
    if (count === undefined) return wasCounting ? this.#counted() : undefined;
    if (count.ticket !== undefined || this.#allowance <= 0) return;
    const range = rangeFrom(count.after, partitionRange(count.part.partition, this.#parts.records.length));
    count.ticket = scan(this.#env, this, count.part.store, range, PAGE.records, PAGE.bytes);
  }

  #nextCount(): Count | undefined {
    const { records, history } = this.#parts;
    const total = records.length + history.length;
    for (let left = total; left > 0; left--) {
      this.#turn = (this.#turn + 1) % total;
      const part = records[this.#turn] ?? history[this.#turn - records.length]!;
      const root = this.#rootOf(part);
      if (part.root !== root)
        return { part, next: { sheet: new UsageSheet(), root }, after: "", ticket: undefined, written: new Map() };
    }
    return undefined;
  }
}

function charge(
  sheet: Pick<UsageSheet, "add">,
  store: Store,
  address: string,
  set: DvvSet | undefined,
  sign: 1 | -1,
): void {
  if (set === undefined) return;
  const key = store === "records" ? keyOfRecord(address) : parseHistoryAddress(address).key;
  const bucket =
    store === "records" ? key.slice(0, Math.min(Math.max(0, key.indexOf("/")), BUCKET_LENGTH_MAX)) : HISTORY_BUCKET;
  for (const [person, bytes] of (store === "records" ? chargesOf : historyChargesOf)(key, set))
    sheet.add(person, bucket, sign * bytes);
}
