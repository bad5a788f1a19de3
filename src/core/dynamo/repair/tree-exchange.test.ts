/**
 * Exchanges between two holders whose disks and links have random speeds: the results, the messages sent, and
 * concurrent writes and failures.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import type { Config } from "../protocol/config.ts";
import type { Key, Partition } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { type DvvSet, EMPTY, equal, sync } from "../replica/dvvset.ts";
import { positionOf } from "../ring/address.ts";
import {
  type Contents,
  DIRECTIONS,
  EVERYTHING,
  type Had,
  PARTITIONS,
  REPAIR,
  contentsOf,
  first,
  keys,
  leftoversOf,
  pairWith,
  partitionOfKey,
  plain,
  second,
  third,
} from "../testing/exchange-contents.ts";
import { ExchangePair, type LeafSum, PairDisk, type PairOptions, type Side } from "../testing/exchange-pair.ts";
import { freshWrite } from "../testing/stub-environment.ts";
import { leafOf } from "./merkle-forest.ts";
import { EXCHANGES_MAX } from "./tree-exchange.ts";

/** How the two sides' records of a key relate. In the "damaged" cases, both originally had the same record. */
const relations = [
  "nowhere",
  "here",
  "there",
  "same",
  "older here",
  "older there",
  "diverged",
  "damaged here",
  "damaged there",
  "damaged",
] as const;
type Relation = (typeof relations)[number];
function related(relation: Relation): readonly [here: Had, there: Had] {
  const base = freshWrite();
  switch (relation) {
    case "nowhere":
      return [undefined, undefined];
    case "here":
      return [base, undefined];
    case "there":
      return [undefined, base];
    case "same":
      return [base, { ...base }];
    case "older here":
      return [base, freshWrite(base)];
    case "older there":
      return [freshWrite(base), base];
    case "diverged":
      return [freshWrite(base), freshWrite(base)];
    case "damaged here":
      return ["damaged", base];
    case "damaged there":
      return [base, "damaged"];
    case "damaged":
      return ["damaged", "damaged"];
  }
}
const join = (a: Had, b: Had): Had => {
  if (a === undefined || a === "damaged") return b === "damaged" ? (a ?? b) : (b ?? a);
  return b === undefined || b === "damaged" ? a : sync(a, b);
};

/** Asserts that the sums in memory and on disk match the records, except in suspect leaves. Call it when idle. */
function expectCountedRight(side: Side): void {
  const doubtful = (side.forest.memory as { readonly doubtful: ReadonlySet<number> }).doubtful;
  const certain = (sums: readonly LeafSum[]): unknown => sums.filter(({ leaf }) => !doubtful.has(leaf));
  expect({ memory: certain(side.counted()), disk: certain(side.disk.storedSums()) }).toEqual({
    memory: certain(side.sums()),
    disk: certain(side.sums()),
  });
}

/** Asserts from the message log that an exchange stayed within its limits. */
function expectBounded(messages: readonly { readonly message: Message }[]): void {
  const open = new Map<string, Set<number>>();
  const asked = (kind: string, request: number): number =>
    (open.get(kind) ?? open.set(kind, new Set()).get(kind)!).add(request).size;
  for (const { message } of messages)
    switch (message.kind) {
      case "tree-request":
        expect(asked("tree", message.request)).toBe(1);
        expect(message.nodes.length).toBeLessThanOrEqual(256);
        expect(message.nodes.length).toBeGreaterThan(0);
        break;
      case "leaf-request":
        expect(asked("leaf", message.request)).toBeLessThanOrEqual(4);
        break;
      case "fetch-request":
        expect(asked("fetch", message.request)).toBe(1);
        expect(message.keys.length).toBeLessThanOrEqual(64);
        break;
      case "replica-put":
        expect(asked("put", message.request)).toBeLessThanOrEqual(16);
        break;
      case "tree-reply":
        open.get("tree")?.delete(message.request);
        break;
      case "leaf-reply":
        expect(message.records.length).toBeLessThanOrEqual(256);
        open.get("leaf")?.delete(message.request);
        break;
      case "fetch-reply":
        open.get("fetch")?.delete(message.request);
        break;
      case "replica-put-reply":
        open.get("put")?.delete(message.request);
        break;
      default:
        expect.unreachable(message.kind);
    }
}

/** A relation for each key; "same" and "nowhere" are more frequent. */
const scripts = fc.array(fc.constantFrom(...relations, "same", "nowhere", "nowhere"), {
  minLength: keys.length,
  maxLength: keys.length,
});
/** A seed for random scheduling, or undefined for arrival order. */
const paces = fc.option(fc.integer(), { nil: undefined });
const prngOf = (seed: number | undefined): Partial<PairOptions> =>
  seed === undefined ? {} : { prng: Prng.fromNumber(seed) };
/** Configurations with and without a record cache. */
const memories: fc.Arbitrary<Partial<Config>> = fc.constantFrom({}, { cachedRecordsMax: 0 });
function contentsFor(script: readonly Relation[]): { here: Map<Key, Had>; there: Map<Key, Had> } {
  const here = new Map<Key, Had>();
  const there = new Map<Key, Had>();
  script.forEach((relation, i) => {
    const [mine, theirs] = related(relation);
    if (mine !== undefined) here.set(keys[i]!, mine);
    if (theirs !== undefined) there.set(keys[i]!, theirs);
  });
  return { here, there };
}

describe("an exchange", () => {
  // Paper: D29.
  test("transfers records in the requested direction and changes nothing else", async () => {
    await fc.assert(
      fc.property(
        scripts,
        fc.constantFrom(...DIRECTIONS),
        fc.subarray([...EVERYTHING], { minLength: 1 }),
        paces,
        memories,
        (script, direction, partitions, pace, config) => {
          const before = contentsFor(script);
          const { pair, messages, here, there } = pairWith(before.here, before.there, { ...prngOf(pace), config });
          expect(here.exchange.start(there.id, partitions, direction, REPAIR)).toBe(true);
          pair.run();

          const mine = new Map(before.here);
          const theirs = new Map(before.there);
          // A leaf that is equal on both sides is not read, so a record that is corrupt on both goes unnoticed.
          const sound = (had: Had): DvvSet | undefined => (had === "damaged" ? undefined : had);
          const alike = (a?: DvvSet, b?: DvvSet): boolean =>
            a === b || (a !== undefined && b !== undefined && equal(a, b));
          const asked = keys.filter((key) => partitions.includes(partitionOfKey(key)));
          const differs = (key: Key): boolean => !alike(sound(before.here.get(key)), sound(before.there.get(key)));
          // Leaves with nothing to fetch, or nothing to send, are not listed.
          const idle = (key: Key): boolean => {
            const ofLeaf = asked.filter((other) => here.leafOfKey(other) === here.leafOfKey(key));
            const nothingIn = (had: ReadonlyMap<Key, Had>): boolean =>
              ofLeaf.every((other) => sound(had.get(other)) === undefined);
            return (
              (direction === "pull" && nothingIn(before.there)) || (direction === "push" && nothingIn(before.here))
            );
          };
          const listed = new Set(asked.filter((key) => differs(key) && !idle(key)).map((key) => here.leafOfKey(key)));
          const unreadable = (key: Key): boolean =>
            before.here.get(key) === "damaged" && listed.has(here.leafOfKey(key));
          const differing = asked.filter((key) => (differs(key) && !idle(key)) || unreadable(key)).length;
          for (const key of asked) {
            const [a, b] = [before.here.get(key), before.there.get(key)];
            if (direction !== "push") mine.set(key, join(a, b));
            if (direction !== "pull") theirs.set(key, join(b, a));
          }
          expect(here.ended).toEqual([{ peer: there.id, purpose: REPAIR, partitions, outcome: "settled", differing }]);
          expect(plain(contentsOf(here))).toEqual(plain(mine));
          expect(plain(contentsOf(there))).toEqual(plain(theirs));
          expect(leftoversOf(here)).toEqual([]);
          expect(leftoversOf(there)).toEqual([]);
          expectBounded(messages);
          // A differing record is fetched once, and sent once if the peer still lacks something. Nothing else is
          // transferred.
          const carried = (kind: "fetch" | "put"): Key[] =>
            messages.flatMap(({ message }) => {
              if (kind === "fetch") return message.kind === "fetch-request" ? message.keys : [];
              return message.kind === "replica-put" ? [message.key] : [];
            });
          const fetched = asked.filter((key) => differs(key) && sound(before.there.get(key)) !== undefined);
          const lacking = asked.filter((key) => {
            const [a, b] = [sound(before.here.get(key)), sound(before.there.get(key))];
            if (direction === "push") return differs(key) && a !== undefined;
            return differs(key) && !alike(sound(join(a, b)), b);
          });
          expect(carried("fetch").sort()).toEqual(direction === "push" ? [] : fetched.sort());
          expect(carried("put").sort()).toEqual(direction === "pull" ? [] : lacking.sort());
        },
      ),
      { numRuns: 150 },
    );
  });

  // Paper: D29.
  test("between equal sides is one request with an empty reply", async () => {
    await fc.assert(
      fc.property(scripts, fc.constantFrom(...DIRECTIONS), (script, direction) => {
        const sound = script.map((relation) => (relation.startsWith("damaged") ? "same" : relation));
        const before = contentsFor(sound);
        const { pair, messages, here } = pairWith(before.here, before.there);
        pair.exchange();
        messages.length = 0;
        pair.exchange(direction);
        expect(messages.map(({ from, message }) => [from, message.kind])).toEqual([
          ["here", "tree-request"],
          ["there", "tree-reply"],
        ]);
        expect(messages[1]!.message).toMatchObject({ refused: [], differing: [] });
        expect(here.ended[1]).toMatchObject({ outcome: "settled", differing: 0 });
      }),
      { numRuns: 30 },
    );
  });

  test("of 300 partitions asks about 256 roots at a time", () => {
    const messages: Message[] = [];
    const pair = new ExchangePair({
      partitions: 512,
      here: new PairDisk(),
      there: new PairDisk(),
      passes: (_, message) => messages.push(message) > 0,
    });
    const partitions = Array.from({ length: 300 }, (_, p) => p);
    pair.here.exchange.start(pair.there.id, partitions, "both", REPAIR);
    pair.run();
    const asked = messages.flatMap((message) => (message.kind === "tree-request" ? [message.nodes] : []));
    expect(asked.map((nodes) => nodes.length).sort((a, b) => a - b)).toEqual([44, 256]);
    expect(asked.flatMap((nodes) => nodes.map(({ index }) => index)).sort((a, b) => a - b)).toEqual(partitions);
    expect(pair.here.ended).toMatchObject([{ outcome: "settled" }]);
  });

  test("of no partitions ends immediately", () => {
    const { here, there, messages } = pairWith(new Map(), new Map());
    expect(here.exchange.start(there.id, [], "both", REPAIR)).toBe(true);
    expect(here.ended).toMatchObject([{ outcome: "settled", partitions: [] }]);
    expect(messages).toEqual([]);
  });

  test("runs concurrently with others, up to EXCHANGES_MAX", () => {
    const here = new Map<Key, Had>(keys.map((key) => [key, freshWrite()]));
    const { pair, here: side, there } = pairWith(here, new Map(), prngOf(3));
    for (let i = 0; i < EXCHANGES_MAX; i++)
      expect(side.exchange.start(there.id, [i % PARTITIONS], DIRECTIONS[i % 3]!, { kind: "opening", serial: i })).toBe(
        true,
      );
    expect(side.exchange.start(there.id, [0], "both", REPAIR)).toBe(false);
    pair.run();
    expect(side.ended.map(({ outcome }) => outcome)).toEqual(new Array(EXCHANGES_MAX).fill("settled"));
    expect(
      side.ended.map(({ purpose }) => (purpose.kind === "opening" ? purpose.serial : -1)).sort((a, b) => a - b),
    ).toEqual(Array.from({ length: EXCHANGES_MAX }, (_, i) => i));
    expect(plain(contentsOf(there))).toEqual(plain(here));
    expect(leftoversOf(side)).toEqual([]);
    expect(leftoversOf(there)).toEqual([]);
  });

  test("of a leaf with many records reaches its limits but does not exceed them", () => {
    const crowd: Key[] = [];
    for (let i = 0; crowd.length < 100; i++)
      if (leafOf(positionOf(`crowd/${i}` as Key), 1) === 7) crowd.push(`crowd/${i}` as Key);
    const records = new Map<Key, Had>(crowd.map((key) => [key, freshWrite()]));
    for (const direction of ["pull", "push"] as const) {
      const [mine, theirs] = direction === "pull" ? [new Map<Key, Had>(), records] : [records, new Map<Key, Had>()];
      const { pair, messages, here, there } = pairWith(mine, theirs, { partitions: 1 });
      here.exchange.start(there.id, [0], direction, REPAIR);
      pair.run();
      for (const side of [here, there]) expect(plain(contentsOf(side))).toEqual(plain(records));
      expectBounded(messages);
      const fetches = messages.flatMap(({ message }) =>
        message.kind === "fetch-request" ? [message.keys.length] : [],
      );
      expect(fetches).toEqual(direction === "pull" ? [64, 36] : []);
      let underWay = 0;
      let most = 0;
      for (const { message } of messages) {
        if (message.kind === "replica-put") most = Math.max(most, ++underWay);
        if (message.kind === "replica-put-reply") underWay--;
      }
      expect(most).toBe(direction === "pull" ? 0 : 16);
    }
  });

  test("lists and fetches large records in pages", () => {
    // Each value is larger than a page of a fetch; three are larger than a page of a listing.
    const large = (): Uint8Array<ArrayBuffer> => new Uint8Array(400_000);
    const cluster = keys.slice(0, 6);
    for (const direction of DIRECTIONS) {
      const here = new Map<Key, Had>(cluster.slice(0, 4).map((key) => [key, freshWrite(EMPTY, 0, large())]));
      const there = new Map<Key, Had>(cluster.slice(2, 6).map((key) => [key, freshWrite(EMPTY, 0, large())]));
      const { pair, messages, here: side, there: other } = pairWith(here, there);
      // Anti-entropy leaves large records to be pulled.
      side.exchange.start(other.id, [...new Set(cluster.map(partitionOfKey))], direction, { kind: "merge", serial: 1 });
      pair.run();
      const union = new Map(cluster.map((key) => [key, join(here.get(key), there.get(key))]));
      expect(plain(contentsOf(side))).toEqual(plain(direction === "push" ? here : union));
      expect(plain(contentsOf(other))).toEqual(plain(direction === "pull" ? there : union));
      const count = (kind: Message["kind"]): number => messages.filter(({ message }) => message.kind === kind).length;
      expect(count("leaf-request")).toBe(2);
      if (direction !== "push") expect(count("fetch-reply")).toBe(4);
      let inFlight = 0;
      for (const { message } of messages) {
        if (message.kind === "replica-put") expect(++inFlight).toBeLessThanOrEqual(2);
        if (message.kind === "replica-put-reply") inFlight--;
      }
      expect(leftoversOf(side)).toEqual([]);
      expect(leftoversOf(other)).toEqual([]);
    }
  });
});

describe("a corrupt record", () => {
  // Paper: E12.
  test("is repaired from the other side, on either side", () => {
    for (const [mine, theirs] of [
      ["damaged", "sound"],
      ["sound", "damaged"],
    ]) {
      const record = freshWrite();
      const had = (state: string | undefined): Had => (state === "sound" ? record : "damaged");
      const { pair, here, there } = pairWith(new Map([[first, had(mine)]]), new Map([[first, had(theirs)]]));
      pair.exchange();
      expect(here.ended).toMatchObject([{ outcome: "settled", differing: 1 }]);
      for (const side of [here, there]) expect(side.disk.get(first)).toMatchObject({ set: record });
    }
  });

  test.each(["here", "there"] as const)(
    "that is still undetected (%s) is repaired when another record causes its leaf to be listed",
    (where) => {
      const record = freshWrite();
      const { pair, here, there } = pairWith(new Map([[first, record]]), new Map([[first, record]]));
      const damaged = where === "here" ? here : there;
      damaged.disk.replace(first, "damaged");
      pair.exchange();
      expect(here.ended).toMatchObject([{ outcome: "settled", differing: 0 }]);
      here.merge(second, freshWrite());
      pair.run();
      pair.exchange();
      expect(here.ended[1]).toMatchObject({ outcome: "settled", differing: 2 });
      for (const side of [here, there]) {
        expect(side.disk.get(first)).toMatchObject({ set: record });
        expect(leftoversOf(side)).toEqual([]);
      }
    },
  );

  test("that is corrupt on both sides stays corrupt, and the exchange settles", () => {
    const unreadable = new Map<Key, Had>([[first, "damaged"]]);
    const { pair, here } = pairWith(unreadable, new Map([...unreadable, [second, freshWrite()]]));
    pair.exchange();
    expect(here.ended).toMatchObject([{ outcome: "settled", differing: 2 }]);
    expect(here.disk.get(first)).toBe("damaged");
  });

  test("is never sent: a push fails if this node cannot read the record", () => {
    const { pair, here, there } = pairWith(new Map([[first, freshWrite()]]), new Map());
    here.exchange.start(there.id, EVERYTHING, "push", REPAIR);
    here.failsRead = (read) => read.kind === "load";
    pair.run();
    expect(here.ended).toMatchObject([{ outcome: "failed" }]);
    expect(there.disk.all()).toEqual([]);
  });
});

describe("during an exchange", () => {
  /** A merge on either side during the exchange. */
  interface Disturbance {
    readonly after: number;
    readonly key: number;
    readonly there: boolean;
  }
  const disturbances = fc.array(
    fc.record<Disturbance>({ after: fc.nat(40), key: fc.nat(keys.length - 1), there: fc.boolean() }),
    { maxLength: 8 },
  );
  const covers = (side: Side, before: Contents, partitions: readonly Partition[]): Key[] =>
    [...before].flatMap(([key, had]) => {
      if (had === undefined || had === "damaged" || !partitions.includes(partitionOfKey(key))) return [];
      const found = side.disk.get(key);
      const fits = found !== undefined && typeof found !== "string" && equal(sync(found.set, had), found.set);
      return fits ? [] : [key];
    });

  // Paper: D29.
  test("a settled exchange has transferred all that was durable at its start, despite writes and faults", async () => {
    let settled = 0;
    let failed = 0;
    await fc.assert(
      fc.property(
        scripts,
        fc.constantFrom(...DIRECTIONS),
        fc.integer(),
        disturbances,
        fc.constantFrom(0, 0.1, 0.3),
        memories,
        (script, direction, seed, list, failing, config) => {
          const before = contentsFor(script);
          const prng = Prng.fromNumber(seed);
          const { pair, messages, here, there } = pairWith(before.here, before.there, { prng, config });
          for (const side of [here, there])
            side.fateOf = () => (prng.chance(failing) ? (prng.chance(0.5) ? "lost" : "kept") : "stored");
          const failures = EVERYTHING.map((partition) => here.forest.failuresIn(partition));
          here.exchange.start(there.id, EVERYTHING, direction, REPAIR);
          let begun: number | undefined;
          for (let step = 0; ; step++) {
            for (const { after, key, there: at } of list)
              if (after === step) (at ? there : here).merge(keys[key]!, freshWrite());
            if (here.ended.length > 0) begun ??= here.forest.begun;
            if (!pair.step() && step > 40) break;
          }
          // Records that were refused are sent again later.
          for (let tries = 0; here.ended.length === 0 && tries < 40; tries++) {
            pair.pass(300);
            pair.run();
          }
          begun ??= here.forest.begun;
          expectBounded(messages);
          expect(here.ended).toHaveLength(1);
          if (here.ended[0]!.outcome === "failed") failed++;
          else {
            settled++;
            // Records that were sent are durable at the other side.
            if (direction !== "pull") expect(covers(there, before.here, EVERYTHING)).toEqual([]);
            // Fetched records must be durable at this node, unless a write failed after the trees were compared.
            const sound = EVERYTHING.filter(
              (p) => here.forest.failuresIn(p) === failures[p] && !here.forest.isDoubtful(p),
            );
            expect(here.forest.settledUpTo(begun)).toBe(true);
            if (direction !== "push") expect(covers(here, before.there, sound)).toEqual([]);
          }
          expect([here.exchange.size, there.source.size]).toEqual([0, 0]);
          for (const side of [here, there]) expectCountedRight(side);
        },
      ),
      { numRuns: 300 },
    );
    // Both outcomes must be frequent, or this test would prove little.
    expect(settled).toBeGreaterThan(50);
    expect(failed).toBeGreaterThan(10);
  });

  test("a write that is not yet durable at the peer does not count as equal", () => {
    for (const fate of ["stored", "lost"] as const) {
      const record = freshWrite();
      const { pair, messages, here, there } = pairWith(new Map([[first, record]]), new Map());
      there.fateOf = () => fate;
      there.merge(first, record);
      pair.held.add("there's disk");
      // The peer finds no record on disk, and counts the one that is being written.
      pair.step();
      expect(there.forest.root(partitionOfKey(first))).toBe(here.forest.root(partitionOfKey(first)));
      pair.exchange("push");
      expect(here.ended).toEqual([]);
      const [answer] = messages.flatMap(({ message }) => (message.kind === "tree-reply" ? [message] : []));
      expect(answer!.differing.map(({ children }) => children.filter((child) => child === undefined).length)).toEqual([
        1,
      ]);
      pair.held.clear();
      pair.step();
      there.fateOf = () => "stored";
      pair.run();
      expect(here.ended).toMatchObject([{ outcome: "settled" }]);
      expect(there.disk.get(first)).toMatchObject({ set: record });
      const sent = messages.filter(({ message }) => message.kind === "replica-put").length;
      expect(sent).toBe(fate === "stored" ? 0 : 1);
    }
  });

  test("a suspect leaf at the peer does not count as equal", () => {
    const record = freshWrite();
    const { pair, messages, here, there } = pairWith(new Map([[first, record]]), new Map([[first, record]]));
    there.forest.doubt(there.leafOfKey(first));
    pair.exchange("push");
    expect(messages.filter(({ message }) => message.kind === "leaf-request")).toHaveLength(1);
    expect(there.forest.doubts).toBe(0);
    expect(here.ended).toMatchObject([{ outcome: "settled", differing: 0 }]);
  });

  test("a write during a listing does not cause a wrong correction of the sum", () => {
    const { pair, here, there } = pairWith(new Map([[first, freshWrite()]]), new Map([[second, freshWrite()]]));
    here.exchange.start(there.id, EVERYTHING, "both", REPAIR);
    // Both sides are listing the leaf. On each side, a write starts before the scan completes.
    while (!there.source.size) pair.step();
    for (const side of [here, there]) side.merge(third, freshWrite());
    pair.run();
    expect(here.ended).toMatchObject([{ outcome: "settled" }]);
    expect(leftoversOf(here)).toEqual([]);
    expect(leftoversOf(there)).toEqual([]);
  });

  test("a sum that is being corrected counts the records once", () => {
    const { pair, here, there } = pairWith(new Map([[first, freshWrite()]]), new Map([[second, freshWrite()]]));
    for (const side of [here, there]) {
      side.forest.add(side.leafOfKey(first), 12_345);
      side.disk.leaves.set(side.leafOfKey(first), 999);
    }
    pair.exchange();
    expect(leftoversOf(here)).toEqual([]);
    expect(leftoversOf(there)).toEqual([]);
  });
});
