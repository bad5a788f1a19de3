/**
 * What the scrub detects on a disk that loses and corrupts records, and what it costs. Uses the real forest and
 * replica.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { positionOf } from "../ring/address.ts";
import { type DvvSet, EMPTY } from "../replica/dvvset.ts";
import type { DynamoEffect, Write } from "../protocol/effect.ts";
import type { Note } from "../protocol/note.ts";
import { type LeafSum, PairDisk } from "../testing/exchange-pair.ts";
import { HintIndex } from "../handoff/hint-index.ts";
import type { Key } from "../protocol/identifiers.ts";
import { DEPTH, type Leaf, LEAVES_PER_PARTITION, MerkleForest, leafOf } from "./merkle-forest.ts";
import { Replica } from "../replica/replica.ts";
import { Scrub } from "./scrub.ts";
import { StubEnvironment, freshWrite, nodeNamed, viewOf } from "../testing/stub-environment.ts";

/** One partition: 512 leaves over the whole ring. */
const PARTITIONS = 1;
const SCRUB_MS = 10_000;
const RECORDS_PER_PAGE = 256;

const leafOfKey = (key: Key): Leaf => leafOf(positionOf(key), PARTITIONS);
const keysIn = (keys: Iterable<Key>, leaf: Leaf): Key[] => [...keys].filter((key) => leafOfKey(key) === leaf);
/** About six keys in each leaf, on twelve pages. */
const keys = Array.from({ length: 3_000 }, (_, i) => `carts/${i}` as Key);

type Ask = Extract<DynamoEffect, { kind: "scan" | "load" | "store" | "load-leaves" }>;

class Fixture {
  readonly env = new StubEnvironment(nodeNamed(1), viewOf({ nodes: 1, n: 1, r: 1, w: 1, partitions: PARTITIONS }), {
    scrubMs: SCRUB_MS,
  });
  readonly forest = new MerkleForest();
  readonly disk = new PairDisk();
  readonly scrub: Scrub;
  readonly replica: Replica;
  readonly scans: Extract<DynamoEffect, { kind: "scan" }>[] = [];
  readonly mended: Key[] = [];

  constructor(records: Iterable<readonly [Key, DvvSet]>) {
    this.disk.fill(records);
    for (const { leaf, digest } of this.sums()) {
      this.forest.set(leaf, digest);
      this.disk.leaves.set(leaf, digest);
    }
    this.replica = new Replica(this.env, new HintIndex(), this.forest);
    const repairCorrupt = (key: Key): void => {
      this.mended.push(key);
      this.replica.repairCorrupt(key);
    };
    this.scrub = new Scrub(this.env, this.forest, { repairCorrupt }, (leaf, digest) => {
      this.scrub.correct(leaf, digest);
      this.replica.reread(leaf);
    });
    this.env.timers.set("scrub", SCRUB_MS);
  }

  /** The leaf sums of the intact records on the disk. */
  sums(): LeafSum[] {
    return this.disk.sums(PARTITIONS);
  }

  /** Advances time. Like the node after each step, it schedules a read of any suspect leaf. */
  pass(spanMs: number): void {
    const { timers } = this.env;
    const until = this.env.now + spanMs;
    for (;;) {
      if (this.forest.doubts > 0) this.scrub.arm();
      const due = timers.earliest();
      if (due === undefined || due > until) break;
      for (const name of this.env.pass(due - this.env.now)) {
        if (name === "scrub") this.scrub.onTimer();
        if (name === "scrub-doubt") this.scrub.onDoubtTimer();
      }
      this.answer();
    }
    this.env.now = until;
  }

  /** Outstanding disk requests. */
  asked(): Ask[] {
    return this.env.effects.filter((effect): effect is Ask => effect.kind !== "send");
  }

  /** Completes all disk requests in order. */
  answer(): void {
    for (let ask = this.asked()[0]; ask !== undefined; ask = this.asked()[0]) this.answerOne();
  }

  /** Completes the oldest disk request. */
  answerOne(how: "well" | "failed" = "well"): void {
    const [ask] = this.asked();
    if (ask === undefined) throw new Error("nothing to answer");
    this.env.effects.splice(this.env.effects.indexOf(ask), 1);
    const { ticket } = ask;
    if (ask.kind === "scan") this.scans.push(ask);
    if (how === "failed") this.env.ownerOf(ticket).onFailed(ticket);
    else if (ask.kind === "scan") {
      const { entries, done } = this.disk.scan(ask);
      this.scrub.onScanned(ticket, entries, done);
    } else if (ask.kind === "load") this.replica.onLoaded(ticket, this.disk.load(ask));
    else if (ask.kind === "store") {
      this.disk.write(ask.writes);
      this.env.ownerOf(ticket).onStored!(ticket);
    } else
      this.scrub.onLeavesLoaded(
        ticket,
        [...this.disk.leaves].map(([leaf, digest]) => ({ leaf, digest })),
      );
  }

  /** Runs a full round and returns the leaves that were corrected. */
  round(): Leaf[] {
    const { rounds } = this.scrub;
    for (let ticks = 0; this.scrub.rounds === rounds; ticks++) {
      expect(ticks).toBeLessThan(100);
      this.pass(SCRUB_MS);
    }
    return this.corrected();
  }

  corrected(): Leaf[] {
    const notes = this.env.notes.splice(0);
    return notes
      .filter((note): note is Extract<Note, { what: "leaf-corrected" }> => note.what === "leaf-corrected")
      .map(({ leaf }) => leaf)
      .sort((a, b) => a - b);
  }

  /** Asserts that the sums in memory and on disk match the records, and that no leaf is suspect. */
  expectRight(): void {
    const sums = this.sums();
    expect(this.forest.leavesOf(0)).toEqual(sums);
    expect(this.disk.storedSums()).toEqual(sums);
    expect(this.forest.memory).toMatchObject({ doubtful: new Set(), observations: new Set(), stores: [] });
    expect(this.scrub.size).toBe(0);
  }
}

const all = keys.map((key) => [key, freshWrite()] as const);

describe("a round of the scrub", () => {
  // Paper: E12.
  test("reads every record once and corrects nothing if the disk is intact", () => {
    const fixture = new Fixture(all);
    expect(fixture.round()).toEqual([]);
    fixture.expectRight();
    // A page usually ends within a leaf, and the next page starts with that leaf.
    expect(fixture.scans.length).toBeGreaterThanOrEqual(Math.ceil(keys.length / RECORDS_PER_PAGE));
    expect(fixture.scans.length).toBeLessThanOrEqual(Math.ceil(keys.length / (RECORDS_PER_PAGE - 20)));
    const read = new Set(
      fixture.scans.flatMap((scan) => fixture.disk.scan(scan).entries.map(({ address }) => address)),
    );
    expect(read.size).toBe(keys.length);
    expect(fixture.mended).toEqual([]);
  });

  // Paper: E12.
  test("finds lost and corrupt records, wrong sums, and empty leaves with a nonzero sum", async () => {
    const lie = fc.record({ what: fc.constantFrom("lost", "damaged", "memory", "disk", "empty"), at: fc.nat() });
    await fc.assert(
      fc.property(fc.array(lie, { maxLength: 30 }), fc.integer({ min: 20, max: 1_000 }), (lies, count) => {
        const some = all.slice(0, count);
        const fixture = new Fixture(some);
        const inMemory = new Set<Leaf>();
        for (const { what, at } of lies) {
          const [key] = some[at % count]!;
          const leaf = what === "empty" ? at % LEAVES_PER_PARTITION : leafOfKey(key);
          if (what === "lost") fixture.disk.replace(key, undefined);
          else if (what === "damaged") fixture.disk.replace(key, "damaged");
          else if (what === "disk") fixture.disk.leaves.set(leaf, at);
          else fixture.forest.add(leaf, 1 + at);
        }
        const sums = new Map(fixture.sums().map(({ leaf, digest }) => [leaf, digest]));
        for (let leaf = 0; leaf < LEAVES_PER_PARTITION; leaf++)
          if (fixture.forest.digest(DEPTH, leaf) !== (sums.get(leaf) ?? 0)) inMemory.add(leaf);
        const failures = fixture.forest.failuresIn(0);
        expect(fixture.round()).toEqual([...inMemory].sort((a, b) => a - b));
        expect(fixture.forest.leavesOf(0)).toEqual(fixture.sums());
        // The stored sum is corrected together with the one in memory. If only the stored sum is wrong, that is
        // detected after the next restart.
        for (const leaf of inMemory) expect(fixture.disk.leaves.get(leaf)).toBe(sums.get(leaf) ?? 0);
        expect(fixture.forest.failuresIn(0) - failures).toBe(inMemory.size);
        expect(fixture.round()).toEqual([]);
      }),
      { numRuns: 40 },
    );
  });

  test("reads a leaf that is larger than a page as a whole", () => {
    const large = (): DvvSet => freshWrite(EMPTY, 0, new Uint8Array(150_000));
    for (const place of ["first", "middle", "last"] as const) {
      const sorted = keys.slice(0, 600).sort((a, b) => leafOfKey(a) - leafOfKey(b));
      const leaf = leafOfKey(sorted[{ first: 0, middle: 300, last: 599 }[place]]!);
      const crowd = keysIn(keys, leaf);
      expect(crowd.length).toBeGreaterThan(2);
      const records = new Map([
        ...sorted.map((key) => [key, freshWrite()] as const),
        ...crowd.map((key) => [key, large()] as const),
      ]);
      const fixture = new Fixture(records);
      expect(fixture.round()).toEqual([]);
      fixture.disk.replace(crowd[1]!, undefined);
      fixture.forest.add(leafOfKey(sorted[100]!), 5);
      expect(fixture.round()).toEqual([...new Set([leaf, leafOfKey(sorted[100]!)])].sort((a, b) => a - b));
      fixture.expectRight();
      expect(fixture.scans.some(({ countMax }) => countMax > RECORDS_PER_PAGE)).toBe(true);
      expect(fixture.round()).toEqual([]);
    }
  });

  test("does not count a round before its end if the first leaf is larger than a page", () => {
    const large = keysIn(keys, 0).map((key) => [key, freshWrite(EMPTY, 0, new Uint8Array(300_000))] as const);
    const fixture = new Fixture([...large, [keysIn(keys, 100)[0]!, freshWrite()]]);
    const counts = [0, 1, 2].map(() => (fixture.pass(SCRUB_MS), fixture.scrub.rounds));
    expect(counts).toEqual([0, 0, 1]);
  });

  test("clears all sums if the disk is empty", () => {
    const fixture = new Fixture([]);
    fixture.forest.add(0, 5);
    fixture.forest.add(LEAVES_PER_PARTITION - 1, 6);
    expect(fixture.round()).toEqual([0, LEAVES_PER_PARTITION - 1]);
    fixture.expectRight();
    expect(fixture.forest.size).toBe(0);
  });

  test("skips a leaf that is written meanwhile and corrects it in the next round", () => {
    const fixture = new Fixture(all.slice(0, 200));
    const [written, other] = [all[0]![0], all.find(([key]) => leafOfKey(key) !== leafOfKey(all[0]![0]))![0]];
    for (const key of [written, other]) fixture.forest.add(leafOfKey(key), 7);
    // A write begins after the page was requested and before the disk answers.
    fixture.scrub.onTimer();
    fixture.replica.merge(written, freshWrite(), "write", { kind: "nobody" });
    const [scan, load] = fixture.asked();
    expect([scan?.kind, load?.kind]).toEqual(["scan", "load"]);
    fixture.env.effects.reverse();
    fixture.answerOne();
    expect(fixture.asked().map(({ kind }) => kind)).toEqual(["scan", "store"]);
    fixture.answer();
    expect(fixture.corrected()).toEqual([leafOfKey(other)]);
    expect(fixture.round()).toEqual([leafOfKey(written)]);
    fixture.expectRight();
  });

  test("skips a leaf with an unreadable record and checks the others of the page", () => {
    const fixture = new Fixture(all.slice(0, 100));
    const [unread, sound] = [all[0]![0], all.find(([key]) => leafOfKey(key) !== leafOfKey(all[0]![0]))![0]];
    for (const key of [unread, sound]) fixture.forest.add(leafOfKey(key), 7);
    const { disk } = fixture;
    disk.isUnreadable = (address) => address.endsWith(unread);
    expect(fixture.round()).toEqual([leafOfKey(sound)]);
    disk.isUnreadable = () => false;
    expect(fixture.round()).toEqual([leafOfKey(unread)]);
    fixture.expectRight();
  });

  test("retries a page whose read failed", () => {
    const fixture = new Fixture(all);
    fixture.forest.add(leafOfKey(keys[0]!), 3);
    for (let tick = 0; tick < 3; tick++) {
      fixture.env.now += SCRUB_MS;
      fixture.scrub.onTimer();
      fixture.answerOne("failed");
    }
    expect(new Set(fixture.scans.map(({ after, before }) => after + before)).size).toBe(1);
    expect(fixture.round()).toEqual([leafOfKey(keys[0]!)]);
    fixture.expectRight();
  });
});

describe("a corrupt record", () => {
  const [key, set] = all[0]!;
  const readIntoMemory = (fixture: Fixture, one: Key): void => {
    fixture.replica.read(one, { kind: "nobody" });
    fixture.answer();
  };

  // Paper: E12.
  test("is rewritten if an intact copy is in memory, and the sums stay correct", () => {
    const fixture = new Fixture(all.slice(0, 50));
    readIntoMemory(fixture, key);
    fixture.disk.replace(key, "damaged");
    fixture.round();
    expect(fixture.mended).toEqual([key]);
    expect(fixture.disk.get(key)).toMatchObject({ set });
    fixture.expectRight();
    expect(fixture.round()).toEqual([]);
  });

  test("counts as absent if there is no other copy, so that the tree differs from other replicas' trees", () => {
    const fixture = new Fixture(all.slice(0, 50));
    fixture.disk.replace(key, "damaged");
    expect(fixture.round()).toEqual([leafOfKey(key)]);
    fixture.expectRight();
    expect(fixture.disk.get(key)).toBe("damaged");
    expect(fixture.round()).toEqual([]);
  });

  test("is counted again after another node's copy has replaced it", () => {
    const fixture = new Fixture(all.slice(0, 50));
    fixture.disk.replace(key, "damaged");
    fixture.round();
    fixture.replica.merge(key, set, "repair", { kind: "nobody" });
    fixture.answer();
    expect(fixture.disk.get(key)).toMatchObject({ set });
    // The replica cannot know which digest was counted for a corrupt record, so let the scrub recheck the leaf.
    fixture.pass(1_000);
    fixture.expectRight();
  });

  test("is no longer read from memory after the scrub has found it missing on the disk", () => {
    const fixture = new Fixture(all.slice(0, 50));
    readIntoMemory(fixture, key);
    fixture.disk.replace(key, undefined);
    expect(fixture.round()).toEqual([leafOfKey(key)]);
    fixture.replica.read(key, { kind: "nobody" });
    fixture.answer();
    expect(fixture.env.completions.at(-1)).toMatchObject({ kind: "read", outcome: "missing" });
  });
});

describe("a suspect leaf", () => {
  test("is read soon, and the round then continues where it was", () => {
    const fixture = new Fixture(all);
    fixture.pass(3 * SCRUB_MS);
    const before = fixture.scans.length;
    const leaf = leafOfKey(keys[7]!);
    fixture.forest.doubt(leaf);
    fixture.pass(1_000);
    expect(fixture.scans.length).toBe(before + 1);
    const aside = fixture.scans.at(-1)!;
    expect(fixture.disk.scan(aside).entries.every(({ address }) => leafOf(address, PARTITIONS) === leaf)).toBe(true);
    expect(fixture.corrected()).toEqual([leaf]);
    expect(fixture.forest.doubts).toBe(0);
    fixture.pass(SCRUB_MS);
    expect(fixture.scans.at(-1)!.after > fixture.scans[before - 1]!.after).toBe(true);
    fixture.expectRight();
  });

  test("is read after the leaves that became suspect earlier", () => {
    const fixture = new Fixture(all);
    const leaves = [...new Set(keys.slice(0, 5).map(leafOfKey))].sort((a, b) => a - b);
    for (const leaf of leaves) {
      fixture.forest.add(leaf, 9);
      fixture.forest.doubt(leaf);
    }
    fixture.pass(leaves.length * 500);
    expect(fixture.corrected()).toEqual(leaves);
    fixture.expectRight();
  });

  test("gets the sum of its records on disk after a failed write", () => {
    for (const kept of [true, false]) {
      const fixture = new Fixture(all.slice(0, 20));
      const key = keys[0]!;
      fixture.replica.merge(key, freshWrite(), "write", { kind: "nobody" });
      fixture.answerOne();
      const [store] = fixture.asked();
      expect(store?.kind).toBe("store");
      if (kept) fixture.disk.write((store as { readonly writes: readonly Write[] }).writes);
      fixture.answerOne("failed");
      expect(fixture.forest.isDoubtful(0)).toBe(true);
      fixture.pass(1_000);
      expect(fixture.corrected()).toEqual([leafOfKey(key)]);
      fixture.expectRight();
    }
  });

  test("is not read until its writes in flight have finished", () => {
    const fixture = new Fixture(all.slice(0, 20));
    const key = keys[0]!;
    const store = fixture.forest.begin(leafOfKey(key));
    fixture.forest.doubt(leafOfKey(key));
    const before = fixture.scans.length;
    fixture.pass(2_000);
    expect(fixture.scans.length).toBe(before);
    fixture.forest.end(store, "stored");
    fixture.pass(500);
    expect(fixture.scans.length).toBe(before + 1);
    expect(fixture.forest.doubts).toBe(0);
  });

  test("becomes suspect again if its corrected sum cannot be stored", () => {
    const fixture = new Fixture(all.slice(0, 20));
    const leaf = leafOfKey(keys[0]!);
    fixture.forest.add(leaf, 11);
    fixture.scrub.onTimer();
    fixture.answerOne();
    expect(fixture.asked()).toMatchObject([{ kind: "store", writes: [{ store: "leaves", leaf, change: "set" }] }]);
    expect(fixture.scrub.size).toBe(1);
    fixture.answerOne("failed");
    expect([fixture.scrub.size, fixture.forest.doubts]).toEqual([0, 1]);
    fixture.disk.leaves.set(leaf, 123);
    fixture.pass(1_000);
    fixture.expectRight();
  });

  test("does not delay the others or the round if it cannot be read", () => {
    const fixture = new Fixture(all);
    const [unread, sound] = [
      leafOfKey(keys[0]!),
      leafOfKey(keys.find((key) => leafOfKey(key) !== leafOfKey(keys[0]!))!),
    ];
    fixture.disk.isUnreadable = (address) => address.endsWith(keys[0]!);
    for (const leaf of [unread, sound]) fixture.forest.doubt(leaf);
    fixture.pass(5_000);
    expect([...(fixture.forest.memory as { readonly doubtful: ReadonlySet<Leaf> }).doubtful]).toEqual([unread]);
    fixture.round();
  });
});

describe("at startup", () => {
  test("the scrub loads the stored sums and ignores results for other tickets", () => {
    const fixture = new Fixture([]);
    fixture.disk.leaves.set(5, 50).set(6, 60);
    expect(fixture.scrub.started).toBe(true);
    fixture.scrub.start();
    expect(fixture.scrub.started).toBe(false);
    fixture.scrub.onLeavesLoaded(99, [{ leaf: 1, digest: 1 }]);
    expect([fixture.scrub.started, fixture.forest.size]).toEqual([false, 0]);
    fixture.answer();
    expect(fixture.scrub.started).toBe(true);
    expect(fixture.forest.leavesOf(0)).toEqual([
      { leaf: 5, digest: 50 },
      { leaf: 6, digest: 60 },
    ]);
  });

  test("the node tries again if the sums cannot be loaded", () => {
    const fixture = new Fixture([]);
    fixture.scrub.start();
    fixture.answerOne("failed");
    expect(fixture.scrub.started).toBe(false);
    fixture.env.timers.clear("scrub");
    expect(fixture.env.pass(999)).toEqual([]);
    expect(fixture.env.pass(1)).toEqual(["start"]);
    fixture.scrub.start();
    fixture.answer();
    expect(fixture.scrub.started).toBe(true);
  });
});

describe("the cost", () => {
  test.each([0, 30, 3_000])("with %i records is one page each scrubMs", (count) => {
    const fixture = new Fixture(all.slice(0, count));
    for (let tick = 1; tick <= 50; tick++) {
      fixture.pass(SCRUB_MS);
      expect(fixture.scans.length).toBe(tick);
    }
    for (const scan of fixture.scans) {
      expect(fixture.disk.scan(scan).entries.length).toBeLessThanOrEqual(RECORDS_PER_PAGE);
      expect(scan.bytesMax).toBe(262_144);
    }
    expect(fixture.env.takeSent()).toEqual([]);
  });

  test("does not rise while the disk is slow: the next page waits for the last", () => {
    const fixture = new Fixture(all);
    for (let tick = 0; tick < 5; tick++) {
      fixture.env.now += SCRUB_MS;
      fixture.scrub.onTimer();
      fixture.forest.doubt(1);
      fixture.scrub.onDoubtTimer();
    }
    expect(fixture.asked()).toHaveLength(1);
  });

  test("is zero until the node has a ring", () => {
    const fixture = new Fixture(all);
    fixture.env.ring = undefined;
    fixture.forest.doubt(1);
    fixture.pass(5 * SCRUB_MS);
    expect(fixture.scans).toEqual([]);
  });
});
