/**
 * Compares the write buffer with a simple array, and tests what each acknowledgement of a buffering replica guarantees
 * when its disk is slow, fails or loses writes.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { positionOf, recordAddress } from "../ring/address.ts";
import type { Config } from "../protocol/config.ts";
import { type DvvSet, EMPTY, update } from "./dvvset.ts";
import type { StoredRecord } from "../protocol/effect.ts";
import { HintIndex } from "../handoff/hint-index.ts";
import { HistoryLedger } from "./history-ledger.ts";
import type { Actor, Durability, Key, OperationId } from "../protocol/identifiers.ts";
import { MerkleForest } from "../repair/merkle-forest.ts";
import { Replica } from "./replica.ts";
import { StubEnvironment, nodeNamed } from "../testing/stub-environment.ts";
import { BUFFERED_BYTES_MAX, BUFFERED_OBJECTS_MAX, BUFFER_MS, WriteBuffer } from "./write-buffer.ts";
import { WriteLog } from "../repair/write-log.ts";

const hex = (n: number, digits: number) => n.toString(16).padStart(digits, "0");
const keys = ["a", "b", "c"] as Key[];
const operation = (n: number) => hex(n, 32) as OperationId;
/** Every version has its own actor, so that all become siblings. */
const version = (n: number): DvvSet =>
  update(EMPTY, [], hex(n, 48) as Actor, { operation: operation(n), at: n, value: new Uint8Array(4), checksum: 0 }).set;
const shows = (set: DvvSet | undefined, n: number): boolean =>
  set?.siblings.some((sibling) => sibling.operation === operation(n)) === true;

// Paper: D39.
describe("a buffer", () => {
  test("sends each write to the disk once, in order, and has room again when the disk has answered", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.oneof(fc.constant("add"), fc.constant("take"), fc.constant("settle")), { maxLength: 60 }),
        (steps) => {
          const buffer = new WriteBuffer();
          const waiting: number[] = [];
          const inFlight: number[] = [];
          let next = 0;
          for (const step of steps) {
            if (step === "add") {
              waiting.push(++next);
              buffer.add(next, [], 10);
            } else if (step === "take") {
              expect(buffer.take().map(([ticket]) => ticket)).toEqual(waiting);
              inFlight.push(...waiting.splice(0));
            } else {
              const ticket = inFlight.shift();
              if (ticket === undefined) expect(buffer.settle(next + 1)).toBe(false);
              else expect(buffer.settle(ticket)).toBe(true);
            }
            expect(buffer.size).toBe(waiting.length + inFlight.length);
          }
        },
      ),
    );
  });

  test("limits unsettled writes and bytes, and requests a flush when it is half full", () => {
    const many = new WriteBuffer();
    for (let i = 1; i <= BUFFERED_OBJECTS_MAX; i++) {
      expect(many.hasRoomFor(1)).toBe(true);
      many.add(i, [], 1);
      expect(many.pressing).toBe(i > BUFFERED_OBJECTS_MAX / 2);
    }
    expect(many.hasRoomFor(1)).toBe(false);
    many.take();
    expect(many.hasRoomFor(1)).toBe(false);
    many.settle(1);
    expect(many.hasRoomFor(1)).toBe(true);
    const large = new WriteBuffer();
    large.add(1, [], BUFFERED_BYTES_MAX - 10);
    expect([large.hasRoomFor(10), large.hasRoomFor(11), large.pressing]).toEqual([true, false, true]);
  });
});

/** A buffering replica whose disk is controlled by the test. */
class Fixture extends StubEnvironment {
  readonly forest = new MerkleForest();
  /** All applied stores, in order. A power failure loses those after `flushed`. */
  readonly log: { readonly address: string; readonly record: StoredRecord | null }[] = [];
  flushed = 0;
  marked = true;
  ended = 0;
  readonly replica: Replica;

  constructor(config: Partial<Config> = {}) {
    super(nodeNamed(1), undefined, config);
    this.replica = new Replica(
      this,
      new HintIndex(),
      this.forest,
      new WriteLog("", 0, 0),
      () => undefined,
      new HistoryLedger(this.config),
      { begin: () => this.marked, ended: () => this.ended++, stored: () => undefined },
    );
  }

  merge(key: Key, n: number, asked: Durability): void {
    this.replica.merge(key, version(n), "write", { kind: "put", request: n }, asked);
  }

  /** Answers the oldest effect. */
  answer(well = true): boolean {
    const effect = this.effects.shift();
    if (effect?.kind === "load") {
      const found = effect.reads.map(({ address }) => this.log.findLast((entry) => entry.address === address)?.record);
      this.replica.onLoaded(
        effect.ticket,
        well ? found.map((record) => record ?? undefined) : found.map(() => "failed"),
      );
    } else if (effect?.kind === "store") {
      if (well) {
        for (const item of effect.writes)
          if (item.store === "records") this.log.push({ address: item.address, record: item.record });
        if (effect.durability === "strict") this.flushed = this.log.length;
        this.replica.onStored(effect.ticket);
      } else this.replica.onFailed(effect.ticket);
    } else return false;
    return true;
  }

  /** Applies the oldest store, but reports a failure. */
  answerUnsure(): void {
    const effect = this.effects.shift();
    if (effect?.kind !== "store") throw new Error("nothing was stored");
    for (const item of effect.writes)
      if (item.store === "records") this.log.push({ address: item.address, record: item.record });
    this.replica.onFailed(effect.ticket);
  }

  /** The acknowledgements so far, by request. */
  take(): (readonly [number, string])[] {
    return this.completions
      .splice(0)
      .map((one) => [
        one.origin.kind === "put" ? one.origin.request : 0,
        one.kind === "stored" ? one.durability : one.kind,
      ]);
  }
}

/** A fixture with the keys already in memory. */
function ready(config: Partial<Config> = {}): Fixture {
  const f = new Fixture(config);
  for (const key of keys) f.replica.read(key, { kind: "nobody" });
  while (f.answer());
  f.completions.length = 0;
  return f;
}

describe("a replica", () => {
  // Paper: D39.
  test("acknowledges a buffered write from memory, serves it to reads, and stores it soon after", () => {
    const f = ready();
    f.merge(keys[0]!, 1, "buffered");
    expect([f.take(), f.effects.length]).toEqual([[[1, "buffered"]], 0]);
    expect([...f.replica.buffered()].map(([key]) => key)).toEqual([keys[0]]);
    f.replica.read(keys[0]!, { kind: "put", request: 2 });
    expect(f.completions.pop()).toMatchObject({ outcome: "found", set: version(1) });
    expect(f.timers.earliest()).toBe(BUFFER_MS);
    f.replica.flush();
    expect(f.effects).toMatchObject([{ kind: "store", durability: "relaxed" }]);
    expect(f.ended).toBe(0);
    f.answer();
    expect([[...f.replica.buffered()], f.ended, f.take()]).toEqual([[], 1, []]);
  });

  test("does not acknowledge from memory until the disk records that buffering is on", () => {
    const f = ready();
    f.marked = false;
    f.merge(keys[0]!, 1, "buffered");
    expect(f.take()).toEqual([]);
    f.answer();
    expect(f.take()).toEqual([[1, "relaxed"]]);
  });

  // Paper: D39.
  test("writes directly to the disk if the buffer is full, and emits a trace event", () => {
    const f = ready();
    for (let n = 1; n <= BUFFERED_OBJECTS_MAX; n++) f.merge(keys[0]!, n, "buffered");
    expect(f.take()).toHaveLength(BUFFERED_OBJECTS_MAX);
    f.merge(keys[1]!, 5_000, "buffered");
    expect(f.take()).toEqual([]);
    expect(f.notes.at(-1)).toEqual({ what: "buffer-full", key: keys[1] });
    expect([...f.replica.buffered()]).toHaveLength(BUFFERED_OBJECTS_MAX);
    while (f.answer());
    expect(f.take()).toEqual([[5_000, "relaxed"]]);
  });

  test("stores buffered writes before a strict write", () => {
    const f = ready();
    f.merge(keys[0]!, 1, "buffered");
    f.merge(keys[0]!, 2, "strict");
    f.take();
    while (f.answer());
    expect(f.take()).toEqual([[2, "strict"]]);
    expect(f.log.at(-1)?.record?.set.siblings).toHaveLength(2);
    expect(f.flushed).toBe(f.log.length);
  });

  test("flushes a record that it already has if a strict write asks for it", () => {
    for (const first of ["buffered", "relaxed"] as const) {
      const f = ready();
      f.merge(keys[0]!, 1, first);
      f.merge(keys[0]!, 1, "strict");
      f.take();
      while (f.answer());
      expect(f.take()).toContainEqual([1, "strict"]);
      expect(f.flushed).toBe(f.log.length);
      // It is flushed now, so nothing is left to do.
      f.merge(keys[0]!, 1, "strict");
      expect([f.take(), f.effects]).toEqual([[[1, "strict"]], []]);
    }
  });

  test("counts a loaded record as flushed unless it was written since the start", () => {
    const f = ready({ cachedRecordsMax: 1 });
    f.merge(keys[0]!, 1, "relaxed");
    while (f.answer());
    for (const key of keys.slice(1)) f.replica.read(key, { kind: "nobody" });
    while (f.answer());
    f.take();
    f.merge(keys[0]!, 1, "strict");
    f.answer();
    expect(f.take()).toEqual([]);
    f.answer();
    expect(f.take()).toEqual([[1, "strict"]]);
  });

  test("does not count the result of a failed strict store as flushed", () => {
    const f = ready();
    f.merge(keys[0]!, 1, "strict");
    f.answerUnsure();
    f.merge(keys[0]!, 1, "strict");
    f.answer();
    f.take();
    expect(f.effects).toMatchObject([{ kind: "store", durability: "strict" }]);
    f.answer();
    expect(f.take()).toEqual([[1, "strict"]]);
  });

  test("retries a buffered write once if its store fails, and then reports it as lost", () => {
    const f = ready();
    f.merge(keys[0]!, 1, "buffered");
    f.replica.flush();
    f.take();
    f.answer(false);
    expect([...f.replica.buffered()].map(([key]) => key)).toEqual([keys[0]]);
    f.answer();
    f.answer();
    expect(shows(f.log.at(-1)?.record?.set, 1)).toBe(true);
    expect(f.completions).toMatchObject([{ kind: "stored", origin: { kind: "buffer" } }]);
    const g = ready();
    g.merge(keys[0]!, 1, "buffered");
    g.replica.flush();
    g.answer(false);
    g.answer();
    g.take();
    g.answer(false);
    expect(g.completions).toMatchObject([{ kind: "refused", origin: { kind: "buffer" }, key: keys[0] }]);
  });

  test("follows the configuration: everything strict, or buffered unless a write asks for more", () => {
    const strict = ready({ durability: "strict" });
    strict.merge(keys[0]!, 1, "buffered");
    strict.answer();
    expect([strict.take(), strict.flushed]).toEqual([[[1, "strict"]], 1]);
    const buffered = ready({ durability: "buffered" });
    buffered.merge(keys[0]!, 1, "relaxed");
    expect(buffered.take()).toEqual([[1, "buffered"]]);
    buffered.merge(keys[0]!, 2, "strict");
    expect(buffered.take()).toEqual([]);
  });

  test("never buffers records that other nodes hand over", () => {
    const f = ready({ durability: "buffered" });
    for (const purpose of ["hint", "repair", "transfer"] as const)
      f.replica.merge(keys[0]!, version(purpose.length), purpose, { kind: "put", request: 1 }, "relaxed");
    expect(f.effects.map((effect) => effect.kind === "store" && effect.durability)).toEqual([
      "strict",
      "strict",
      "strict",
    ]);
  });

  // Paper: D39.
  test("honours the durability of every acknowledgement in random runs", async () => {
    const step = fc.oneof(
      {
        weight: 4,
        arbitrary: fc.record({
          do: fc.constant("write" as const),
          key: fc.constantFrom(...keys),
          n: fc.integer({ min: 1, max: 12 }),
          asked: fc.constantFrom<Durability[]>("buffered", "relaxed", "strict"),
        }),
      },
      { weight: 4, arbitrary: fc.record({ do: fc.constant("answer" as const) }) },
      {
        weight: 1,
        arbitrary: fc.record({
          do: fc.constantFrom("flush" as const, "fail" as const, "unsure" as const, "mark" as const),
        }),
      },
    );
    const addresses = new Map(keys.map((key) => [key, recordAddress(key, positionOf(key))]));
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const f = ready({ cachedRecordsMax: 1 });
        const written = new Map<number, Key>();
        const refused = new Set<number>();
        const check = (): void => {
          for (const one of f.completions.splice(0)) {
            const n = one.origin.kind === "put" ? one.origin.request : 0;
            if (one.kind === "refused" && n === 0)
              for (const [other, key] of written) if (key === one.key) refused.add(other);
            if (one.kind !== "stored" || n === 0) continue;
            written.set(n, one.key);
            const last = (log: Fixture["log"]) =>
              log.findLast(({ address }) => address === addresses.get(one.key))?.record?.set;
            const inMemory = [...f.replica.buffered()].some(([key, set]) => key === one.key && shows(set, n));
            if (one.durability === "strict") expect(shows(last(f.log.slice(0, f.flushed)), n)).toBe(true);
            else if (one.durability === "relaxed") expect(shows(last(f.log), n)).toBe(true);
            else expect(inMemory || shows(last(f.log), n)).toBe(true);
          }
        };
        for (const each of steps) {
          if (each.do === "write") f.merge(each.key, each.n + 100 * keys.indexOf(each.key), each.asked);
          else if (each.do === "flush") f.replica.flush();
          else if (each.do === "mark") f.marked = !f.marked;
          else if (each.do === "unsure" && f.effects[0]?.kind === "store") f.answerUnsure();
          else f.answer(each.do !== "fail");
          check();
        }
        f.replica.flush();
        while (f.answer()) {
          check();
          f.replica.flush();
        }
        // In the end, every acknowledged write is on the disk, unless it was reported as lost.
        for (const [n, key] of written) {
          const set = f.log.findLast(({ address }) => address === addresses.get(key))?.record?.set;
          if (!refused.has(n)) expect(shows(set, n)).toBe(true);
        }
      }),
      { numRuns: 500 },
    );
  });
});
