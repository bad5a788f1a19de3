/** Helpers for tree exchange tests: sample keys, the contents of each side, and checks for leftover state. */

import { positionOf } from "../ring/address.ts";
import { type DvvSet, EMPTY } from "../replica/dvvset.ts";
import type { Key, Partition } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { LEAVES_PER_PARTITION, leafOf } from "../repair/merkle-forest.ts";
import { ExchangePair, type LeafSum, PairDisk, type PairOptions, type Side } from "./exchange-pair.ts";

export const PARTITIONS = 4;
export const EVERYTHING: readonly Partition[] = [0, 1, 2, 3];
export const DIRECTIONS = ["both", "pull", "push"] as const;
export const REPAIR = { kind: "anti-entropy" } as const;

/** Six keys in each of three leaves, two of them adjacent, plus twenty keys in arbitrary leaves. */
export const keys = ((): readonly Key[] => {
  const byLeaf = new Map<number, Key[]>();
  for (let i = 0; i < 24_000; i++) {
    const key = `carts/${i}` as Key;
    const leaf = leafOf(positionOf(key), PARTITIONS);
    (byLeaf.get(leaf) ?? byLeaf.set(leaf, []).get(leaf)!).push(key);
  }
  const together = [8, 9, 2 * LEAVES_PER_PARTITION + 77].flatMap((leaf) => byLeaf.get(leaf)!.slice(0, 6));
  const anywhere = Array.from({ length: 20 }, (_, i) => `sessions/${i}` as Key);
  return [...together, ...anywhere];
})();
export const [first, second, third] = keys as [Key, Key, Key];
export const partitionOfKey = (key: Key): Partition =>
  Math.floor(leafOf(positionOf(key), PARTITIONS) / LEAVES_PER_PARTITION);

export type Had = DvvSet | "damaged" | undefined;
export type Contents = ReadonlyMap<Key, Had>;

function diskWith(contents: Contents): PairDisk {
  const disk = new PairDisk();
  const entries = [...contents].flatMap(([key, had]) => (had === undefined ? [] : [[key, had] as const]));
  disk.fill(entries.map(([key, had]) => [key, had === "damaged" ? EMPTY : had] as const));
  for (const [key, had] of entries) if (had === "damaged") disk.replace(key, had);
  return disk;
}

export function contentsOf(side: Side): Contents {
  return new Map(
    side.disk.all().map(({ key, record }) => {
      if (record === "failed") throw new Error("a disk of the test reads everything");
      return [key, record === "damaged" ? record : record.set];
    }),
  );
}

/** Converts contents to plain data, for readable diffs. */
export const plain = (contents: Contents): unknown =>
  Object.fromEntries(
    [...contents]
      .filter(([, had]) => had !== undefined)
      .map(
        ([key, had]) => [key, had === "damaged" ? had : { clock: had!.clock, siblings: had!.siblings.length }] as const,
      )
      .sort(([a], [b]) => (a < b ? -1 : 1)),
  );

/** Creates two sides with these contents, and records all messages between them. */
export function pairWith(here: Contents, there: Contents, options: Partial<PairOptions> = {}) {
  const messages: { readonly from: "here" | "there"; readonly message: Message }[] = [];
  const pair: ExchangePair = new ExchangePair({
    partitions: PARTITIONS,
    here: diskWith(here),
    there: diskWith(there),
    ...options,
    passes: (from, message) => {
      messages.push({ from: from === pair.here ? "here" : "there", message });
      return options.passes?.(from, message) ?? true;
    },
  });
  return { pair, messages, here: pair.here, there: pair.there };
}

/** Describes any leftover exchange state and wrong sums on this side. Must be empty when no exchange is running. */
export function leftoversOf(side: Side): string[] {
  const { env, forest, exchange, source } = side;
  const memory = forest.memory as { readonly observations: ReadonlySet<unknown>; readonly stores: readonly unknown[] };
  const counts = {
    exchanges: exchange.size,
    listings: source.size,
    effects: env.effects.length,
    observations: memory.observations.size,
    stores: memory.stores.length,
  };
  const text = (sums: readonly LeafSum[]): string => sums.map(({ leaf, digest }) => `${leaf}:${digest}`).join(" ");
  const sums = text(side.sums());
  return [
    ...Object.entries(counts).flatMap(([what, count]) => (count > 0 ? [`${count} ${what}`] : [])),
    ...(text(side.counted()) === sums ? [] : ["wrong sums in memory"]),
    ...(text(side.disk.storedSums()) === sums ? [] : ["wrong sums on the disk"]),
  ];
}
