/** Tests compaction and incremental snapshots with seeded writes, reopening the disk as a crash would leave it. */

import { expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import type { Row } from "../rows/entry.ts";
import type { GroupHost } from "../group-host.ts";
import { parsed } from "../group-message.ts";
import { NO_HISTORY } from "./term-history.ts";
import { Log, NO_CONFIG, START, type Snapshot } from "./log.ts";
import { TableDisk } from "./table-disk.ts";

const MIB = 1_048_576;
const OPERATIONS = 16;
const TEXT = "x".repeat(8_000);
const NO_OBSERVER = { onCommitted: () => {}, onCompacted: () => {} };

class StoredLog {
  readonly values = new Map<string, string>();
  pageBytes = 0;
  readonly #disk = {
    changed: () => {},
    set: (key, text) => {
      if (text === null) this.values.delete(key);
      else this.values.set(key, text);
      if (key.startsWith("page/")) this.pageBytes += text?.length ?? 0;
    },
  } satisfies Partial<TableDisk> as unknown as TableDisk;
  log = new Log(this.#disk, OPERATIONS, () => NO_OBSERVER);

  constructor() {
    this.log.install({ base: START, seats: NO_CONFIG, pages: [] }, NO_HISTORY);
  }

  write(keys: readonly number[], text: string | null = TEXT): void {
    const index = this.log.last.index + 1;
    const rows = keys.map((key): Row => [`${key < 500 ? "a" : "~"}\0${10_000 + key}`, text, index, 0]);
    this.log.append({ term: 1, wall: 1, rows, operation: String(index).padStart(32, "0") });
    this.log.commit(index);
  }

  fill(count: number): this {
    for (let key = 0; key < count; key++) this.write([key]);
    return this;
  }

  receive({ pages, ...whole }: Snapshot, upTo = pages.length, electedAt = 1): void {
    const history = { from: 0, starts: [[1, 1, electedAt] as const] };
    for (const [number, page] of pages.slice(0, upTo).entries())
      this.log.receive({ ...whole, term: 1, history, page, number, count: pages.length });
  }

  reopen(): boolean {
    const { saved } = this.log;
    this.log = new Log(this.#disk, OPERATIONS, () => NO_OBSERVER);
    return this.log.restore(saved, (shape, key) => parsed(shape, this.values.get(key)));
  }

  get state(): string {
    const { rows, commitIndex } = this.log;
    return JSON.stringify([commitIndex, rows.all().map((row) => [row[0], row[2]]), rows.outcomePages()]);
  }

  expectToSurviveCrash(): void {
    const { state } = this;
    expect(this.reopen()).toBe(true);
    expect(this.state).toBe(state);
  }
}

test.each([1, 2, 3])("a crash during incremental snapshots changes no row and no outcome, with seed %i", (seed) => {
  const prng = Prng.fromNumber(seed);
  const stored = new StoredLog();
  for (let round = 0; round < 12; round++) {
    for (let i = prng.below(250); i > 0; i--) {
      const first = prng.below(1_000);
      const run = Array.from({ length: prng.below(60) }, (_, offset) => first + offset);
      if (prng.chance(0.1)) stored.write(run, null);
      else stored.write(prng.chance(0.1) ? run : [first], TEXT.slice(prng.pick([0, 0, 7_900])));
    }
    stored.expectToSurviveCrash();
  }
  expect(stored.log.saved.pagesUpTo).toBeGreaterThan(stored.log.saved.snapshot);
  expect(stored.log.base.index).toBeGreaterThan(500);
});

test("scattered overwrites write about twice their size in pages, in small steps, and the log stays bounded", () => {
  const prng = Prng.fromNumber(1);
  const stored = new StoredLog().fill(2_500);
  const steps = Array.from({ length: 2_500 }, () => {
    stored.pageBytes = 0;
    stored.write([prng.below(2_500)]);
    return stored.pageBytes;
  });
  expect(Math.max(...steps)).toBeLessThan(MIB);
  expect(steps.reduce((sum, bytes) => sum + bytes)).toBeLessThan(2.2 * 2_500 * TEXT.length);
  expect(stored.log.last.index - stored.log.base.index).toBeLessThan(1_500);
});

test("the pages of deleted rows are freed", () => {
  const stored = new StoredLog().fill(800);
  for (let key = 0; key < 800; key++) stored.write([key], null);
  for (let i = 0; i < 1_200; i++) stored.write([0]);
  expect([...stored.values.keys()].filter((key) => key.startsWith("page/")).length).toBeLessThan(4);
});

test("a follower keeps its own state until the last page of a snapshot has arrived", () => {
  const [leader, follower] = [new StoredLog().fill(700), new StoredLog().fill(100)];
  leader.write([1, 2, 3], null);
  const snapshot = leader.log.snapshot();
  follower.receive(snapshot, snapshot.pages.length - 1);
  follower.expectToSurviveCrash();
  follower.receive(snapshot, 50);
  follower.fill(300).receive(snapshot);
  expect(follower.state).toBe(leader.state);
  follower.expectToSurviveCrash();
});

test("a follower does not mix the snapshots that a leader sent before and after it was restored from a backup", () => {
  const [original, restored, follower] = [new StoredLog().fill(20), new StoredLog().fill(20), new StoredLog()];
  original.write([0]);
  restored.write([1]);
  follower.receive(original.log.snapshot(), 1);
  follower.receive(restored.log.snapshot(), Infinity, 2);
  expect(follower.state).toBe(restored.state);
});

test("entries are kept for a follower that catches up, until they outweigh the rows", () => {
  const stored = new StoredLog().fill(1_000);
  stored.log.neededFrom = 1_001;
  expect(stored.fill(900).log.base.index).toBe(1_000);
  expect(stored.fill(200).log.base.index).toBeGreaterThan(1_000);
});

test("a corrupt entry that some pages are ahead of is reported, and the later entries are kept", () => {
  const stored = new StoredLog().fill(700);
  stored.values.delete(`log/${stored.log.base.index + 2}`);
  expect([stored.reopen(), stored.log.commitIndex]).toEqual([false, 700]);
});

test("a write to a full log costs one flush, which also deletes the entries that were compacted before it", () => {
  const flushes: (readonly (readonly [string, string | null])[])[] = [];
  const host = { now: 0, store: (writes) => flushes.push(writes) } satisfies Partial<GroupHost>;
  const disk = new TableDisk(host as unknown as GroupHost);
  const flush = (): void => {
    disk.flush(() => "{}");
    disk.onStored(flushes.length, true);
  };
  const log = new Log(disk, OPERATIONS, () => NO_OBSERVER);
  log.install({ base: START, seats: NO_CONFIG, pages: [] }, NO_HISTORY);
  for (let index = 1; index <= 600; index++) {
    if (index === 591) flushes.length = 0;
    log.append({ term: 1, wall: 1, rows: [["a\0key", TEXT, index, 0]] });
    flush();
    log.commit(index);
    flush();
  }
  // Now and then a page is written too.
  expect(flushes.filter((writes) => !writes.some(([key]) => key.includes("/page/")))).toHaveLength(10);
  expect(flushes.flat()).toContainEqual([`table/0/log/${log.base.index - 1}`, null]);
});
