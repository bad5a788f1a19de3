/** Verifying a leaf's sum after reading all its records, in isolation and on both sides of an exchange. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { positionOf, recordAddress } from "../ring/address.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { ReadRecord } from "../protocol/effect.ts";
import { ExchangePair, PairDisk, type Side } from "../testing/exchange-pair.ts";
import { freshWrite } from "../testing/stub-environment.ts";
import type { Key } from "../protocol/identifiers.ts";
import { checkLeaf, listedRecords } from "./leaf-check.ts";
import { type Digest, type Leaf, MerkleForest, addDigests, leafOf, recordDigest } from "./merkle-forest.ts";
import type { Direction } from "./tree-exchange.ts";

const PARTITIONS = 4;
const DIRECTIONS: readonly Direction[] = ["both", "pull", "push"];

/** Six keys of one leaf. */
const LEAF: Leaf = 9;
const keys = ((): readonly Key[] => {
  const found: Key[] = [];
  for (let i = 0; found.length < 6; i++)
    if (leafOf(positionOf(`carts/${i}` as Key), PARTITIONS) === LEAF) found.push(`carts/${i}` as Key);
  return found;
})();
const [first, second] = keys as [Key, Key];

describe("the records that a scan has found", () => {
  const entry = (key: Key, record: ReadRecord) => ({ address: recordAddress(key, positionOf(key)), record });
  const stored = (set: DvvSet): ReadRecord => ({ set, minted: undefined });

  test("are listed with their digests in disk order, and a corrupt record has digest 0", () => {
    const set = freshWrite();
    expect(listedRecords([entry(second, stored(set)), entry(first, "damaged")])).toEqual([
      { key: second, digest: recordDigest(second, set) },
      { key: first, digest: 0 },
    ]);
    expect(listedRecords([])).toEqual([]);
  });

  test("are not listed if one is unreadable, because unreadable does not mean missing", () => {
    expect(listedRecords([entry(first, stored(freshWrite())), entry(second, "failed")])).toBeUndefined();
  });
});

test("a leaf's sum is corrected only if all its records were read and none was stored meanwhile", async () => {
  type Found = "sound" | "damaged" | "damaged, sound in memory";
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom<Found>("sound", "sound", "damaged", "damaged, sound in memory"), {
        maxLength: keys.length,
      }),
      fc.constantFrom("right", "wrong", "right, but in doubt"),
      fc.boolean(),
      (found, counted, storeUnderWay) => {
        const forest = new MerkleForest();
        const records = found.map((state, i) => {
          const key = keys[i]!;
          return { key, digest: state === "sound" ? recordDigest(key, freshWrite()) : 0 };
        });
        const sum = records.reduce<Digest>((all, { digest }) => addDigests(all, digest), 0);
        const thought = counted === "wrong" ? addDigests(sum, 5) : sum;
        forest.set(LEAF, thought);
        if (counted === "right, but in doubt") forest.doubt(LEAF);
        if (storeUnderWay) forest.begin(LEAF);
        const observation = forest.observe();
        const corrected: [Leaf, Digest][] = [];
        const mended: Key[] = [];
        const repairCorrupt = (key: Key): void => {
          mended.push(key);
          // Corrupt records are repaired before the sum is verified.
          expect([corrected, forest.digest(3, LEAF)]).toEqual([[], thought]);
          if (found[keys.indexOf(key)] === "damaged, sound in memory") forest.begin(LEAF);
        };
        checkLeaf(forest, LEAF, records, observation, { repairCorrupt }, (leaf, digest) =>
          corrected.push([leaf, digest]),
        );
        expect(mended).toEqual(keys.filter((_, i) => found[i]?.startsWith("damaged")));
        const disturbed = storeUnderWay || found.includes("damaged, sound in memory");
        const wrong = counted !== "right" && !disturbed;
        expect(corrected).toEqual(wrong ? [[LEAF, sum]] : []);
        expect(forest.digest(3, LEAF)).toBe(disturbed ? thought : sum);
        expect(forest.doubts).toBe(disturbed && counted === "right, but in doubt" ? 1 : 0);
      },
    ),
  );
});

/** Two sides: one has the first record, the other has the second. */
function pairWith(firstAt: "here" | "there"): { pair: ExchangePair; one: Side; other: Side; sets: [DvvSet, DvvSet] } {
  const sets: [DvvSet, DvvSet] = [freshWrite(), freshWrite()];
  const [disk, otherDisk] = [new PairDisk(), new PairDisk()];
  disk.fill([[first, sets[0]]]);
  otherDisk.fill([[second, sets[1]]]);
  const [here, there] = firstAt === "here" ? [disk, otherDisk] : [otherDisk, disk];
  const pair = new ExchangePair({ partitions: PARTITIONS, here, there });
  const [one, other] = firstAt === "here" ? [pair.here, pair.there] : [pair.there, pair.here];
  return { pair, one, other, sets };
}
const expectCountedRight = (side: Side): void => {
  expect(side.counted()).toEqual(side.sums());
  expect(side.disk.storedSums()).toEqual(side.sums());
};

describe("a record that is corrupt on disk but intact in memory", () => {
  test.each(["here", "there"] as const)("%s: it is stored again when its leaf is listed", (at) => {
    for (const direction of DIRECTIONS) {
      const { pair, one, other, sets } = pairWith(at);
      one.replica.read(first, { kind: "nobody" });
      pair.run();
      one.disk.replace(first, "damaged");
      // A direction that does not send the record now may do so in the next exchange.
      for (let round = 0; round < 2; round++) {
        pair.exchange(direction);
      }
      expect(one.disk.get(first), direction).toMatchObject({ set: sets[0] });
      const brings = direction === "both" || (direction === "push") === (at === "here");
      if (brings) expect(other.disk.get(first), direction).toMatchObject({ set: sets[0] });
      else expect(other.disk.get(first), direction).toBeUndefined();
      for (const side of [pair.here, pair.there]) expectCountedRight(side);
    }
  });

  test.each(["here", "there"] as const)("%s: it counts as absent if there is no intact copy in memory either", (at) => {
    const { pair, one } = pairWith(at);
    one.disk.replace(first, "damaged");
    pair.exchange();
    expect(one.disk.get(first)).toBe("damaged");
    for (const side of [pair.here, pair.there]) expectCountedRight(side);
  });
});

describe("an exchange fails when this node cannot read one of its records", () => {
  /** This side has the older record, or the newer one for "push", so that every direction has something to do. */
  function older(direction: Direction): ExchangePair {
    const [here, there] = [new PairDisk(), new PairDisk()];
    const base = freshWrite();
    here.fill([[first, direction === "push" ? freshWrite(base) : base]]);
    there.fill([[first, direction === "push" ? base : freshWrite(base)]]);
    return new ExchangePair({ partitions: PARTITIONS, here, there, config: { cachedRecordsMax: 0 } });
  }

  test.each(DIRECTIONS)("%s: while it lists the leaf", (direction) => {
    const pair = older(direction);
    const { here } = pair;
    here.disk.isUnreadable = () => true;
    pair.exchange(direction);
    expect(here.ended).toMatchObject([{ outcome: "failed" }]);
  });

  test.each(DIRECTIONS)("%s: while it sends the record or merges into it", (direction) => {
    const pair = older(direction);
    const { here } = pair;
    here.failsRead = (read) => read.kind === "load";
    pair.exchange(direction);
    expect(here.ended).toMatchObject([{ outcome: "failed" }]);
  });

  test.each(["both", "push"] as const)(
    "%s: because it became corrupt between being listed and being sent",
    (direction) => {
      const [here, there] = [new PairDisk(), new PairDisk()];
      here.fill([[first, freshWrite()]]);
      const pair: ExchangePair = new ExchangePair({
        partitions: PARTITIONS,
        here,
        there,
        config: { cachedRecordsMax: 0 },
        passes: (from, message) => {
          if (message.kind === "leaf-reply" && from === pair.there) here.replace(first, "damaged");
          return true;
        },
      });
      pair.exchange(direction);
      expect(pair.here.ended).toMatchObject([{ outcome: "failed" }]);
      expect(there.all()).toEqual([]);
    },
  );
});
