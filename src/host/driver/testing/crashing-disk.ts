/**
 * For tests: a disk that supports journal entries, and that can simulate failed calls and power loss.
 *
 * A call takes effect immediately and completes a random number of microtasks later. Calls on the journal complete in
 * order, and so do calls on the stores, but the two kinds can overtake each other, as in IndexedDB.
 */

import { StorageError } from "../../../base/errors.ts";
import type { Prng } from "../../../base/prng.ts";
import { DiskFullError } from "../journal.ts";
import { keysInRange } from "../keys-in-range.ts";
import { MemoryDisk } from "../memory-storage.ts";
import type { Durability, NumberedRow, PageWrite, RowStorage, StorageWrite } from "../ports.ts";

export type DiskCall =
  | "append"
  | "commit"
  | "removeRows"
  | "readRows"
  | "listPages"
  | "readPages"
  | "readBodies"
  | "read"
  | "scan";
/** A failed call either had no effect ("lost") or took effect ("kept"). The caller cannot tell which. */
export type Fate = "done" | "lost" | "kept";

export class CrashingDisk {
  readonly behind = new MemoryDisk();
  readonly rows = new Map<number, Uint8Array>();
  readonly bodies = new Map<number, Uint8Array>();
  readonly pages = new Map<string, Uint8Array>();
  bytesMax = Infinity;
  fate: (call: DiskCall) => Fate = () => "done";
  readonly #prng: Prng;
  /** One undo function for each transaction since the last flush. */
  #unflushed: (() => void)[] = [];
  #crashes = 0;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  get unflushed(): number {
    return this.#unflushed.length;
  }

  get bytes(): number {
    return [...this.rows.values(), ...this.bodies.values(), ...this.pages.values()].reduce(
      (sum, { length }) => sum + length,
      this.behind.bytes,
    );
  }

  /** Invalidates all open storages, and rolls back up to `lost` of the latest unflushed transactions. */
  crash(lost = 0): void {
    this.#crashes++;
    for (let i = 0; i < lost; i++) this.#unflushed.pop()?.();
  }

  storage(): RowStorage {
    const crashes = this.#crashes;
    const ends = { rows: Promise.resolve(), stores: Promise.resolve() };
    let isOpen = false;
    const call = async <Result>(name: DiskCall, on: keyof typeof ends, work: () => Result, durability?: Durability) => {
      const fate = isOpen && crashes === this.#crashes ? this.fate(name) : "lost";
      const result = fate === "lost" ? undefined : work();
      if (fate === "done" && durability === "strict") this.#unflushed = [];
      for (let i = this.#prng.below(20); i >= 0; i--) ends[on] = ends[on].then();
      await ends[on];
      if (fate !== "done" || crashes !== this.#crashes) throw new StorageError(`The call ${name} failed.`);
      return result!;
    };
    const { stores } = this.behind;
    return {
      open: async () => void (isOpen = true),
      close: async () => void (isOpen = false),
      read: (reads) => call("read", "stores", () => reads.map(({ store, key }) => stores[store].get(key)?.slice())),
      scan: (store, range) => call("scan", "stores", () => structuredClone(stores[store].scan(range))),
      listKeys: (range) => call("scan", "stores", () => keysInRange(this.behind.recordKeys, range)),
      commit: (writes, durability, pages) =>
        call("commit", "stores", () => this.#write(writes, undefined, pages), durability),
      listPages: () => call("listPages", "stores", () => [...this.pages.keys()].sort()),
      readPages: (only) =>
        call("readPages", "stores", () => [...this.pages].filter(([first]) => first === (only ?? first))),
      append: (writes, durability, row) => call("append", "rows", () => this.#write(writes, row), durability),
      readRows: (first, last) => call("readRows", "rows", () => this.#rowsBetween(first, last)),
      readBodies: (spans) =>
        call("readBodies", "rows", () =>
          spans.map(
            ({ number, at, length }) => this.bodies.get(number)?.slice(at, at + length) ?? new Uint8Array(length),
          ),
        ),
      removeRows: (first, last) => call("removeRows", "rows", () => this.#remove(this.#rowsBetween(first, last))),
    };
  }

  #rowsBetween(first: number, last: number): NumberedRow[] {
    return [...this.rows].filter(([number]) => number >= first && number <= last).sort(([a], [b]) => a - b);
  }

  #write(writes: readonly StorageWrite[], row?: NumberedRow, pages: readonly PageWrite[] = []): void {
    const parts = [row?.[1], row?.[2], ...pages.map(([, bytes]) => bytes)];
    const needed = parts.reduce(
      (sum, part) => sum + (part?.length ?? 0),
      this.behind.bytesAfter(writes) - this.behind.bytes,
    );
    if (needed > 0 && this.bytes + needed > this.bytesMax) throw new DiskFullError("The disk is full.");
    const before = writes.map(({ store, key }) => ({ store, key, value: this.behind.stores[store].get(key) ?? null }));
    this.behind.apply(writes.map((write) => ({ ...write, value: write.value && write.value.slice() })));
    if (row !== undefined) this.rows.set(row[0], row[1].slice());
    if (row?.[2] !== undefined) this.bodies.set(row[0], row[2].slice());
    const pagesBefore = pages.map(([first]): PageWrite => [first, this.pages.get(first) ?? null]);
    this.#writePages(pages);
    this.#unflushed.push(() => {
      this.#writePages(pagesBefore);
      this.behind.apply(before);
      if (row !== undefined) for (const parts of [this.rows, this.bodies]) parts.delete(row[0]);
    });
  }

  #writePages(pages: readonly PageWrite[]): void {
    for (const [first, bytes] of pages)
      if (bytes === null) this.pages.delete(first);
      else this.pages.set(first, bytes.slice());
  }

  #remove(rows: readonly NumberedRow[]): void {
    const bodies = rows.map(([number]) => [number, this.bodies.get(number)] as const);
    for (const [number] of rows) for (const parts of [this.rows, this.bodies]) parts.delete(number);
    this.#unflushed.push(() => {
      for (const [number, row] of rows) this.rows.set(number, row);
      for (const [number, body] of bodies) if (body !== undefined) this.bodies.set(number, body);
    });
  }
}
