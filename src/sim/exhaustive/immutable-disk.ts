/**
 * An immutable disk: each operation returns a new one. The explorer can therefore keep thousands of disks, and
 * states share their common parts.
 *
 * Commits, scans and reads of the leaf sums wait in one queue and complete in order, like overlapping IndexedDB
 * transactions: a scan sees every commit that was requested before it. Loads wait separately and complete at any time.
 */

import { assert } from "../../base/assert.ts";
import type { NodeMeta, RecordStore, StoredRecord, Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import { type Digest, type Leaf, addDigests } from "../../core/dynamo/repair/merkle-forest.ts";
import type { WatchedDisk } from "../checkers/watched.ts";
import type { Fingerprint, Numbering } from "./fingerprint.ts";

export const WAITING_MAX = 1_024;

export type Store = Effect & { readonly kind: "store" };
export type Scan = Effect & { readonly kind: "scan" };
export type LoadLeaves = Effect & { readonly kind: "load-leaves" };
export type Load = Effect & { readonly kind: "load" };

interface Shelved {
  readonly store: RecordStore;
  readonly address: string;
  readonly record: StoredRecord;
}

function before(a: Shelved, store: RecordStore, address: string): boolean {
  return a.store < store || (a.store === store && a.address < address);
}

export class ImmutableDisk implements WatchedDisk {
  readonly meta: NodeMeta | undefined;
  /** Waiting commits, scans and reads of leaf sums, in order. */
  readonly line: readonly (Store | Scan | LoadLeaves)[];
  readonly loads: readonly Load[];
  /** Sorted by store, then by address. */
  readonly #shelf: readonly Shelved[];
  /** The nonzero sums of the Merkle leaves, sorted by leaf. */
  readonly leaves: readonly { readonly leaf: Leaf; readonly digest: Digest }[];
  #print: readonly number[] | undefined;

  constructor(
    meta: NodeMeta | undefined,
    shelf: readonly Shelved[],
    leaves: ImmutableDisk["leaves"],
    line: readonly (Store | Scan | LoadLeaves)[],
    loads: readonly Load[],
  ) {
    assert(line.length + loads.length <= WAITING_MAX, `more than ${WAITING_MAX} operations wait for a disk`);
    this.meta = meta;
    this.#shelf = shelf;
    this.leaves = leaves;
    this.line = line;
    this.loads = loads;
  }

  /** A disk that has only the metadata of its node. */
  static fresh(meta: NodeMeta | undefined): ImmutableDisk {
    return new ImmutableDisk(meta, [], [], [], []);
  }

  get commitsWaiting(): number {
    return this.line.reduce((count, waiting) => count + (waiting.kind === "store" ? 1 : 0), 0);
  }

  get(store: RecordStore, address: string): StoredRecord | undefined {
    return this.#shelf.find((shelved) => shelved.store === store && shelved.address === address)?.record;
  }

  count(store: RecordStore): number {
    return this.#shelf.reduce((count, shelved) => count + (shelved.store === store ? 1 : 0), 0);
  }

  addresses(store: RecordStore, after: string, upTo: string): string[] {
    return this.#shelf.flatMap((shelved) =>
      shelved.store === store && shelved.address > after && shelved.address < upTo ? [shelved.address] : [],
    );
  }

  /** Returns the disk with this operation queued. */
  asked(operation: Store | Scan | LoadLeaves | Load): ImmutableDisk {
    return operation.kind === "load"
      ? new ImmutableDisk(this.meta, this.#shelf, this.leaves, this.line, [...this.loads, operation])
      : new ImmutableDisk(this.meta, this.#shelf, this.leaves, [...this.line, operation], this.loads);
  }

  /** The disk without the first operation in its queue. */
  advanced(): ImmutableDisk {
    return new ImmutableDisk(this.meta, this.#shelf, this.leaves, this.line.slice(1), this.loads);
  }

  /** The disk without this waiting load. */
  loaded(load: Load): ImmutableDisk {
    return new ImmutableDisk(
      this.meta,
      this.#shelf,
      this.leaves,
      this.line,
      this.loads.filter((other) => other !== load),
    );
  }

  /** Returns the disk after its node has stopped, with all pending operations discarded. */
  dropped(): ImmutableDisk {
    return new ImmutableDisk(this.meta, this.#shelf, this.leaves, [], []);
  }

  /** The disk with this write applied. */
  written(write: Write): ImmutableDisk {
    assert(
      write.store !== "table" && write.store !== "access" && write.store !== "usage",
      "bucket worlds support neither tables nor guests",
    );
    if (write.store === "meta") return new ImmutableDisk(write.meta, this.#shelf, this.leaves, this.line, this.loads);
    if (write.store === "leaves") {
      const { leaf, change } = write;
      const before = this.leaves.find((one) => one.leaf === leaf)?.digest ?? 0;
      const digest = change === "set" ? write.digest : addDigests(before, write.digest);
      const others = this.leaves.filter((one) => one.leaf !== leaf);
      const leaves = digest === 0 ? others : [...others, { leaf, digest }].sort((a, b) => a.leaf - b.leaf);
      return new ImmutableDisk(this.meta, this.#shelf, leaves, this.line, this.loads);
    }
    const { store, address, record } = write;
    const lower = this.#shelf.filter((shelved) => before(shelved, store, address));
    const higher = this.#shelf.slice(lower.length);
    if (higher[0]?.store === store && higher[0].address === address) higher.shift();
    const shelf = record === null ? [...lower, ...higher] : [...lower, { store, address, record }, ...higher];
    return new ImmutableDisk(this.meta, shelf, this.leaves, this.line, this.loads);
  }

  mark(into: Fingerprint, numbering: Numbering): void {
    if (this.#print === undefined) {
      const shelf = this.#shelf.flatMap(({ store, address, record }) => [
        numbering.ofText(`${store} ${address}`),
        numbering.of(record),
      ]);
      const line = this.line.map((waiting) => numbering.of(waiting));
      const loads = this.loads.map((load) => numbering.of(load));
      const meta = this.meta === undefined ? -1 : numbering.of(this.meta);
      const leaves = numbering.of(this.leaves);
      this.#print = [meta, shelf.length, ...shelf, leaves, line.length, ...line, ...loads];
    }
    into.word(this.#print.length);
    for (const word of this.#print) into.word(word);
  }
}
