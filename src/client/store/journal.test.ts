/** Complete clusters on journals that checkpoint constantly, on disks that fail and lose power. */

import { expect, test } from "vitest";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { Prng } from "../../base/prng.ts";
import { addDigests, recordDigest } from "../../core/dynamo/repair/merkle-forest.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import { CrashingDisk } from "../../host/driver/testing/crashing-disk.ts";
import { JOURNAL_LIMITS, Journal } from "../../host/driver/journal.ts";
import { LeafJournal } from "../../host/driver/leaf-journal.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";
import { decodeRecord } from "../../host/wire/record.ts";

const LIMITS = { ...JOURNAL_LIMITS, foldAboveBytes: 6_000, bytesMax: 12_000, foldWrites: 4, foldBytes: 8_000 };
const KEYS = Array.from({ length: 12 }, (_, i) => `key-${i}`);

const itemsOf = (values: readonly Uint8Array[]): string[] => values.flatMap((value) => utf8Decode(value)!.split(" "));

test.each([1, 2, 3, 4])("no acknowledged write is lost, and all disks end equal: seed %i", async (seed) => {
  const prng = Prng.fromNumber(seed);
  const cluster = new MemoryCluster("journal");
  const { clock } = cluster;
  const disks = [1, 2, 3].map(() => new CrashingDisk(prng));
  const journals: Journal[] = [];
  cluster.storageOf = (n) => (journals[n - 1] = new Journal(disks[n - 1]!.storage(), clock, LIMITS));
  const stores: TabringStore[] = [];
  for (const n of [1, 2, 3]) stores.push(await cluster.open(n));
  await clock.pass(20_000);

  const acknowledged: (readonly [key: string, item: string])[] = [];
  let checkpoints = 0;
  for (let round = 0; round < 4; round++) {
    // Writes that waited for a flush survive a power loss on all nodes. Other writes survive it on one node.
    const cutsAll = round % 2 === 1;
    for (const disk of disks)
      disk.fate = (call) => {
        if (call === "removeRows") checkpoints++;
        return prng.chance(0.95) ? "done" : prng.pick(["lost", "kept"] as const)!;
      };
    const crashAt = acknowledged.length + prng.between(20, 40);
    let isOver = false;
    const add = async (store: TabringStore): Promise<void> => {
      const [key, item] = [prng.pick(KEYS)!, prng.hex(8)];
      const { values, context } = await store.get(key);
      const value = utf8Encode([...new Set(itemsOf(values)), item].join(" "));
      await store.put(key, value, { context, dw: cutsAll ? 1 : 0 });
      if (acknowledged.push([key, item]) !== crashAt) return;
      isOver = true;
      const unlucky = prng.pick(disks);
      for (const disk of disks) disk.crash(cutsAll || disk === unlucky ? prng.between(1, 20) : 0);
    };
    const lanes = [...stores, ...stores].map(async (store) => {
      for (let i = 0; i < 100 && !isOver; i++) await add(store).catch(() => undefined);
    });
    await clock.during(Promise.all(lanes));
    expect(isOver).toBe(true);
    await clock.during(cluster.close());
    for (const disk of disks) disk.fate = () => "done";
    for (const n of [1, 2, 3]) stores[n - 1] = await cluster.open(n);
  }
  expect(checkpoints).toBeGreaterThan(20);

  await clock.pass(120_000);
  const sums = new Set<number>();
  for (const journal of journals) {
    const { entries } = await journal.scan("records", { after: "", before: "g", countMax: 99, bytesMax: Infinity });
    const sets = new Map(entries.map(([address, bytes]) => [keyOfRecord(address), decodeRecord(bytes).set]));
    const found = [...sets].flatMap(([key, { siblings }]) =>
      itemsOf(siblings.map(({ value }) => value!)).map((item) => [key, item].join()),
    );
    expect(acknowledged.filter((write) => !found.includes(write.join()))).toEqual([]);
    sums.add([...sets].reduce((sum, [key, set]) => addDigests(sum, recordDigest(key, set)), 0));
    sums.add((await new LeafJournal(journal).load()).reduce((sum, { digest }) => addDigests(sum, digest), 0));
  }
  expect(sums.size).toBe(1);
  await cluster.close();
});
