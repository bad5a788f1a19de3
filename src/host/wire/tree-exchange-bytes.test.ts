/**
 * What an exchange of Merkle trees costs on the wire. With 100,000 keys it may cost at most 4 times the size of the
 * records that differ, plus 64 KiB. Every message is encoded as it would be sent, and each record is measured in its
 * final state, with its key. Small values are the hard case, because finding a record costs the same whatever its size.
 */

import { expect, test } from "vitest";
import { crc32 } from "../../base/crc32.ts";
import { Prng } from "../../base/prng.ts";
import { type DvvSet, EMPTY, sync, update } from "../../core/dynamo/replica/dvvset.ts";
import { ExchangePair, PairDisk, type Side } from "../../core/dynamo/testing/exchange-pair.ts";
import type { Actor, Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { recordDigest, subtractDigests } from "../../core/dynamo/repair/merkle-forest.ts";
import { encodeMessage } from "./codec.ts";

const KEYS = 100_000;
const SLACK_BYTES = 65_536;
const VALUE_BYTES = 16;

const prng = Prng.fromNumber(2_007);
const actors = Array.from({ length: 6 }, () => prng.hex(24) as Actor);
const values = Array.from({ length: 16 }, (_, i) => new Uint8Array(VALUE_BYTES).fill(i));
const checksums = values.map((value) => crc32(value));

function put(set: DvvSet, actor: number): DvvSet {
  const i = prng.below(values.length);
  const at = 1_700_000_000_000 + prng.below(1_000_000_000);
  const version = { operation: prng.hex(16) as OperationId, at, value: values[i]!, checksum: checksums[i]! };
  return update(set, set.clock, actors[actor]!, version).set;
}

/** How the two sides differ in a key. */
const differences: Record<string, (record: DvvSet) => { readonly mine?: DvvSet; readonly theirs?: DvvSet }> = {
  "missing here": (record) => ({ theirs: record }),
  "missing there": (record) => ({ mine: record }),
  "older here": (record) => ({ mine: record, theirs: put(record, 4) }),
  diverged: (record) => ({ mine: put(record, 4), theirs: put(record, 5) }),
};

const keys = Array.from({ length: KEYS }, (_, i) => `carts/${i}` as Key);
const records = new Map(keys.map((key, i) => [key, put(EMPTY, i % 4)] as const));
const here = new PairDisk();
const there = new PairDisk();
for (const disk of [here, there]) disk.fill(records);

/** Changes a record as if it had always been like this: the trees include it. */
function setRecord(side: Side, key: Key, set: DvvSet | undefined): void {
  const found = side.disk.get(key);
  const before = typeof found === "object" ? recordDigest(key, found.set) : 0;
  const after = set === undefined ? 0 : recordDigest(key, set);
  side.forest.add(side.leafOfKey(key), subtractDigests(after, before));
  side.disk.replace(key, set);
}

const encodedBytes = (...some: { readonly key: Key; readonly set: DvvSet }[]): number =>
  encodeMessage({ kind: "fetch-reply", request: 1, records: some, answered: some.length }, 1).length;

// Paper: D29.
test.each([
  { partitions: 256, counts: [0, 1, 10, 100, 1_000] },
  // Fewer and larger trees.
  { partitions: 64, counts: [0, 1, 1_000] },
])("an exchange of $partitions partitions costs only what differs", ({ partitions, counts }) => {
  let bytes = 0;
  let messages = 0;
  const pair = new ExchangePair({
    partitions,
    here,
    there,
    // No exchange remembers anything for the next one.
    config: { cachedRecordsMax: 0 },
    passes: (_, message) => {
      bytes += encodeMessage(message, 1).length;
      messages++;
      return true;
    },
  });
  const sides = [pair.here, pair.there] as const;
  const everything = Array.from({ length: partitions }, (_, p) => p);
  for (const [name, differ] of Object.entries(differences))
    // Diverged records are the largest.
    for (const count of name === "diverged" && partitions === 256 ? [...counts, 10_000] : counts) {
      const differing = prng.shuffled(keys).slice(0, count);
      let differingBytes = 0;
      for (const key of differing) {
        const { mine, theirs } = differ(records.get(key)!);
        const joined = sync(mine ?? EMPTY, theirs ?? EMPTY);
        differingBytes += encodedBytes({ key, set: joined }) - encodedBytes();
        setRecord(pair.here, key, mine);
        setRecord(pair.there, key, theirs);
      }
      bytes = 0;
      messages = 0;
      pair.here.exchange.start(pair.there.id, everything, "both", { kind: "anti-entropy" });
      pair.run();
      const what = `${count} ${name}`;
      expect(pair.here.ended.splice(0), what).toMatchObject([{ outcome: "settled", differing: count }]);
      for (const partition of everything)
        expect(pair.here.forest.root(partition)).toBe(pair.there.forest.root(partition));
      expect(bytes, what).toBeLessThanOrEqual(4 * differingBytes + SLACK_BYTES);
      // If nothing differs, it takes one request and one reply with a digest for each partition, however many keys
      // there are.
      if (count === 0) expect([messages, Math.ceil(bytes / partitions)]).toEqual([2, 10]);
      for (const key of differing) for (const side of sides) setRecord(side, key, records.get(key));
    }
});
