import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Key, Partition } from "../protocol/identifiers.ts";
import { type LogPosition, WriteLog } from "./write-log.ts";

const ID = "0123456789abcdef";
const PARTITIONS = 4;
const EVERYTHING = Infinity;

const keyNamed = (n: number): Key => `carts/${n}` as Key;
const partitionOfKey = (n: number): Partition => n % PARTITIONS;

type Step =
  | { readonly do: "append" | "remove"; readonly key: number }
  | { readonly do: "break off"; readonly partition: Partition };

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: fc.record({ do: fc.constant("append" as const), key: fc.nat(11) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("remove" as const), key: fc.nat(11) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("break off" as const), partition: fc.nat(PARTITIONS - 1) }) },
);

/** A reference model that keeps every event. */
class Everything {
  readonly happened: { readonly step: Step; readonly digest: number }[] = [];

  /**
   * The keys of the partition that were changed and not removed after the first `from` events. Undefined if
   * unknown keys may have changed.
   */
  since(partition: Partition, from: number): Map<Key, number> | undefined {
    const changed = new Map<Key, number>();
    for (const { step: one, digest } of this.happened.slice(from)) {
      if (one.do === "break off") {
        if (one.partition === partition) return undefined;
        continue;
      }
      const key = keyNamed(one.key);
      if (partitionOfKey(one.key) !== partition) continue;
      changed.delete(key);
      if (one.do === "append") changed.set(key, digest);
    }
    return changed;
  }
}

function run(steps: readonly Step[], log: WriteLog) {
  const everything = new Everything();
  /** Each head position, with the number of events that had happened by then. */
  const heads: { readonly position: LogPosition; readonly at: number }[] = [{ position: 0, at: 0 }];
  steps.forEach((one, i) => {
    everything.happened.push({ step: one, digest: i + 1 });
    if (one.do === "break off") log.breakOff(one.partition);
    else if (one.do === "append") log.append(partitionOfKey(one.key), PARTITIONS, keyNamed(one.key), i + 1);
    else log.remove(partitionOfKey(one.key), keyNamed(one.key));
    heads.push({ position: log.head, at: i + 1 });
  });
  return { everything, heads };
}

describe("after any changes", () => {
  const worlds = [
    { name: "with room for everything", entriesMax: 1_000, bytesMax: 1_000_000 },
    { name: "with room for two keys of a partition", entriesMax: 2 * PARTITIONS, bytesMax: 1_000_000 },
    { name: "with room for some bytes", entriesMax: 1_000, bytesMax: 40 * PARTITIONS },
  ];
  // Paper: E9.
  test.each(worlds)("$name, the log lists all changes since a position, or says that it cannot", async (world) => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), fc.nat(), (steps, drawn) => {
        const log = new WriteLog(ID, world.entriesMax, world.bytesMax);
        const { everything, heads } = run(steps, log);
        const { position, at } = heads[drawn % heads.length]!;
        for (let partition = 0; partition < PARTITIONS; partition++) {
          const { uncovered, changes, upTo, more } = log.since(
            new Map([[partition, position]]),
            EVERYTHING,
            EVERYTHING,
          );
          const changed = everything.since(partition, at);
          expect([upTo, more]).toEqual([log.head, false]);
          if (uncovered.length === 0) {
            expect([...(changed ?? [])]).toEqual(changes.map(({ key, digest }) => [key, digest]));
            expect(changed).toBeDefined();
          } else if (world.entriesMax === 1_000 && world.bytesMax === 1_000_000) expect(changed).toBeUndefined();
        }
        expect(log.size).toBeLessThanOrEqual(world.entriesMax);
      }),
    );
  });

  test("paged results list the same changes as a single result", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), fc.integer({ min: 1, max: 5 }), (steps, changesMax) => {
        const log = new WriteLog(ID, 1_000, 1_000_000);
        run(steps, log);
        const from = new Map<Partition, LogPosition>();
        for (let partition = 0; partition < PARTITIONS; partition++) from.set(partition, 0);
        const whole = log.since(from, EVERYTHING, EVERYTHING);
        for (const partition of whole.uncovered) from.delete(partition);
        const paged: unknown[] = [];
        for (let pages = 0; pages <= steps.length; pages++) {
          const page = log.since(from, changesMax, EVERYTHING);
          paged.push(...page.changes);
          for (const partition of from.keys()) from.set(partition, page.upTo);
          if (!page.more) break;
        }
        expect(paged).toEqual(whole.changes);
      }),
    );
  });
});

test("a key occurs once, with its last change", () => {
  const log = new WriteLog(ID, 8, 1_000);
  log.append(0, 1, "a" as Key, 1);
  log.append(0, 1, "b" as Key, 2);
  log.append(0, 1, "a" as Key, 3);
  const told = log.since(new Map([[0, 0]]), 10, 1_000).changes.map(({ key, digest }) => [key, digest]);
  expect(told).toEqual([
    ["b", 2],
    ["a", 3],
  ]);
  expect(log.size).toBe(2);
});

// Paper: E9.
test("a partition with many writes takes no room from the others", () => {
  const log = new WriteLog(ID, 8, 100_000);
  log.append(1, 4, "quiet" as Key, 1);
  for (let i = 0; i < 100; i++) log.append(0, 4, keyNamed(i), i + 1);
  expect(log.size).toBe(3);
  const from = new Map([
    [0, 0],
    [1, 0],
  ]);
  expect(log.since(from, 10, 1_000)).toMatchObject({ uncovered: [0], changes: [{ key: "quiet" }] });
  expect(log.since(new Map([[0, 99]]), 10, 1_000)).toMatchObject({
    uncovered: [],
    changes: [{ digest: 99 }, { digest: 100 }],
  });
});

// Paper: E9.
test("the bytes of keys are limited, but one key always has room", () => {
  const log = new WriteLog(ID, 1_000, 100);
  log.append(0, 1, "x".repeat(1_000) as Key, 1);
  expect(log.since(new Map([[0, 0]]), 10, 1_000).changes).toHaveLength(1);
  for (let i = 0; i < 100; i++) log.append(0, 1, keyNamed(i), i + 1);
  expect(log.size).toBe(6);
});

test("a position beyond the head is not covered", () => {
  const log = new WriteLog(ID, 8, 1_000);
  log.append(0, 1, "a" as Key, 1);
  expect(log.since(new Map([[0, 2]]), 10, 1_000).uncovered).toEqual([0]);
});

test("a log of size 0 keeps and covers nothing", () => {
  const log = new WriteLog(ID, 0, 0);
  log.append(0, 1, "a" as Key, 1);
  expect([log.isKept, log.size, log.since(new Map([[0, 0]]), 10, 1_000).uncovered]).toEqual([false, 0, [0]]);
});
