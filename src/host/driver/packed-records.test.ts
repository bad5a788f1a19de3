/** Tests the pages of small records behind a journal, on a disk that fails, fills up and loses power. */

import { expect, test } from "vitest";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { crc32 } from "../../base/crc32.ts";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import type { Actor, Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { keyOfRecord, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { keysIn } from "../../core/dynamo/ring/key-range.ts";
import { encodeRecord } from "../wire/record.ts";
import { JOURNAL_LIMITS, Journal } from "./journal.ts";
import { LeapingClock } from "./leaping-clock.ts";
import { SortedBytes } from "./memory-storage.ts";
import type { StorageWrite } from "./ports.ts";
import { CrashingDisk } from "./testing/crashing-disk.ts";
import { TombstoneFilter } from "./tombstone-filter.ts";

const SMALL = { ...JOURNAL_LIMITS, packedRecordBytesMax: 8, pageBytes: 200, preloadedPagesMax: 0 };
const EVERYTHING = { after: "", before: "g", countMax: Infinity, bytesMax: Infinity };
const ALL_KEYS = { from: "", before: "~", reverse: false, countMax: Infinity };
const LARGE = "too large for a page";

const keysUpTo = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${String(i).padStart(4, "0")}`);
const addressOf = (key: string): string => recordAddress(key as Key, positionOf(key as Key));
const write = (key: string, text?: string): StorageWrite => ({
  store: "records",
  key: addressOf(key),
  value: text === undefined ? null : utf8Encode(text),
});

async function opened(disk: CrashingDisk, limits = SMALL) {
  const clock = new LeapingClock();
  const journal = new Journal(disk.storage(), clock, limits);
  await journal.open();
  const state = async (): Promise<Record<string, string>> => {
    const { entries } = await journal.scan("records", EVERYTHING);
    return Object.fromEntries(entries.map(([address, value]) => [keyOfRecord(address), utf8Decode(value)!]));
  };
  return { journal, clock, state, checkpoint: () => clock.pass(JOURNAL_LIMITS.foldAfterMs) };
}

const keysInRows = (disk: CrashingDisk): string[] => disk.behind.recordKeys.all();

/** A disk of a release without pages, with every tenth record large. */
function earlierDisk(count: number) {
  const disk = new CrashingDisk(Prng.fromNumber(1));
  const records = Object.fromEntries(keysUpTo(count).map((key, i) => [key, i % 10 === 0 ? LARGE : key]));
  disk.behind.apply(Object.entries(records).map(([key, text]) => write(key, text)));
  return { disk, records, large: Object.keys(records).filter((key) => records[key] === LARGE) };
}

test("after a checkpoint, small records are listed and read without a read of their rows", async () => {
  const disk = new CrashingDisk(Prng.fromNumber(1));
  const first = await opened(disk);
  const keys = keysUpTo(50);
  await first.journal.commit([...keys.map((key) => write(key, key)), write("large", LARGE)], "relaxed");
  await first.checkpoint();
  expect([keysInRows(disk), disk.rows.size]).toEqual([["large"], 0]);
  expect(disk.pages.size).toBeGreaterThan(5);

  disk.crash();
  const { journal } = await opened(disk);
  disk.fate = (call) => (call === "read" ? "lost" : "done");
  expect(await journal.listKeys(ALL_KEYS)).toEqual([...keys, "large"]);
  expect(await journal.read(keys.map((key) => write(key)))).toEqual(keys.map((key) => utf8Encode(key)));
  expect([journal.peekRecord("k0007"), journal.peekRecord("large")]).toEqual([utf8Encode("k0007"), undefined]);
});

/** A record that was written at this time, with a value or as a tombstone. */
function version(key: string, at: number, value: Uint8Array | null = null): StorageWrite {
  const dots = [{ actor: "a".repeat(48) as Actor, counter: at }];
  const sibling = { dots, operation: "b".repeat(32) as OperationId, at, value, checksum: value ? crc32(value) : 0 };
  return { ...write(key), value: encodeRecord({ set: { clock: dots, siblings: [sibling] }, minted: undefined }) };
}

test("a listing without deleted keys reads no page of tombstones, and sees the journal", async () => {
  const [disk, limits, job] = [
    new CrashingDisk(Prng.fromNumber(1)),
    { ...JOURNAL_LIMITS, preloadedPagesMax: 0 },
    Uint8Array.of(1),
  ];
  const first = await opened(disk, limits);
  await first.journal.commit(
    keysUpTo(2_000).map((key) => version(key, 1, job)),
    "relaxed",
  );
  await first.checkpoint();
  await first.journal.commit(
    keysUpTo(1_998).map((key, i) => version(key, i === 500 ? 9 : 2)),
    "relaxed",
  );
  await first.checkpoint();
  await first.journal.commit([version("k0031", 3, job), version("k0031a", 3), version("k1998", 3)], "strict");
  disk.crash();

  const { journal } = await opened(disk, limits);
  let reads = 0;
  disk.fate = (call) => ((reads += Number(call === "readPages")), "done");
  const filter = new TombstoneFilter();
  expect(await journal.listKeys({ ...ALL_KEYS, countMax: 2 }, filter)).toEqual(["k0031", "k1999"]);
  expect([filter.omittedUntil, reads]).toEqual([9, 1]);
  const halved = await journal.listKeys(ALL_KEYS, new TombstoneFilter([true, false]));
  expect(halved).toEqual(
    [...keysUpTo(2_000), "k0031a"].sort().filter((key) => addressOf(key) >= "8" || key === "k0031" || key === "k1999"),
  );
});

test("a small store's pages are read at its start, so that its first listing reads none", async () => {
  const disk = new CrashingDisk(Prng.fromNumber(1));
  const first = await opened(disk);
  await first.journal.commit(
    keysUpTo(50).map((key) => write(key, key)),
    "relaxed",
  );
  await first.checkpoint();
  disk.crash();
  const { journal } = await opened(disk, { ...SMALL, preloadedPagesMax: 64 });
  disk.fate = (call) => (call === "readPages" ? "lost" : "done");
  expect(await journal.listKeys(ALL_KEYS)).toEqual(keysUpTo(50));
});

test("after a start, a get and a short list read only their own pages", async () => {
  const disk = new CrashingDisk(Prng.fromNumber(1));
  const first = await opened(disk);
  await first.journal.commit(
    keysUpTo(500).map((key) => write(key, key)),
    "relaxed",
  );
  await first.checkpoint();
  disk.crash();
  const { journal } = await opened(disk);
  expect(await journal.read([write("k0300")])).toEqual([utf8Encode("k0300")]);
  expect(await journal.listKeys({ ...ALL_KEYS, countMax: 10 })).toEqual(keysUpTo(10));
  expect(keysUpTo(500).filter((key) => journal.peekRecord(key) !== undefined).length).toBeLessThan(25);
  await journal.commit([write("k0400")], "relaxed");
  expect(await journal.read([write("k0400")])).toEqual([undefined]);
});

test("beyond the budget, new small records get rows, and the packed ones stay in their pages", async () => {
  const disk = new CrashingDisk(Prng.fromNumber(1));
  const { journal, state, checkpoint } = await opened(disk, { ...SMALL, packedBytesMax: 1 });
  for (const writes of [[write("a", "1")], [write("a", "2"), write("b", "2")]]) {
    await journal.commit(writes, "relaxed");
    await checkpoint();
  }
  expect([await state(), keysInRows(disk)]).toEqual([{ a: "2", b: "2" }, ["b"]]);
});

test("old rows are packed once read, whichever step is interrupted or finds the disk full", async () => {
  let isInterrupted = true;
  let step = 0;
  for (; isInterrupted; step++)
    for (const fate of ["lost", "kept", "full"] as const) {
      const { disk, records, large } = earlierDisk(1_300);
      const first = await opened(disk);
      expect(await first.state()).toEqual(records);
      let calls = 0;
      disk.fate = () => {
        if (calls++ < step) return "done";
        if (fate === "full") disk.bytesMax = 0;
        return fate === "full" ? "done" : fate;
      };
      await first.checkpoint();
      isInterrupted = calls > step;
      disk.fate = () => "done";
      expect(await first.state()).toEqual(records);

      disk.crash(disk.unflushed);
      disk.bytesMax = Infinity;
      const next = await opened(disk);
      expect(await next.state()).toEqual(records);
      await next.checkpoint();
      expect([await next.state(), keysInRows(disk), next.clock.pending]).toEqual([records, large, 0]);
    }
  // Two commits, each after a read.
  expect(step).toBe(5);
});

test("a record that is deleted while it moves into a page stays deleted", async () => {
  const { disk } = earlierDisk(2);
  const { journal, state, checkpoint } = await opened(disk);
  await state();
  let deleting: Promise<void> | undefined;
  disk.fate = () => {
    deleting ??= Promise.resolve().then(() => journal.commit([write("k0001")], "relaxed"));
    return "done";
  };
  await checkpoint();
  await deleting;
  expect(await state()).toEqual({ k0000: LARGE });
});

test("a disk with room for only one more page still checkpoints changes to all pages", async () => {
  const disk = new CrashingDisk(Prng.fromNumber(1));
  const { journal, state, checkpoint } = await opened(disk);
  const keys = keysUpTo(100);
  for (const [text, changed] of [["1", keys] as const, ["2", keys.filter((_, i) => i % 3 === 0)] as const]) {
    await journal.commit(
      changed.map((key) => write(key, text)),
      "relaxed",
    );
    if (text === "2") disk.bytesMax = disk.bytes + 2 * SMALL.pageBytes;
    await checkpoint();
    await checkpoint();
  }
  expect([disk.rows.size, (await state()).k0099]).toEqual([0, "2"]);
});

test("pages and rows match a simple model after any failures, full disks, checkpoints and power loss", async () => {
  const keys = keysUpTo(30);
  for (let seed = 1; seed <= sample(40); seed++) {
    const prng = Prng.fromNumber(seed);
    const { disk, records } = earlierDisk(20);
    const model = new Map(Object.entries(records));
    const limits = { ...SMALL, foldWrites: 1, packedBytesMax: prng.pick([400, Infinity])! };
    let now = await opened(disk, limits);
    for (let round = 0; round < 60; round++) {
      const where = `seed ${seed}, round ${round}`;
      disk.bytesMax = prng.chance(0.03) ? disk.bytes + prng.below(300) : Infinity;
      disk.fate = (call) => (call === "append" || prng.chance(0.8) ? "done" : prng.pick(["lost", "kept"] as const)!);
      const changes = Array.from({ length: prng.between(1, 4) }, () => {
        return [prng.pick(keys)!, prng.pick([undefined, LARGE + round, `${round}`, `${round}`])] as const;
      });
      const writes = changes.map(([key, text]) => write(key, text));
      if (
        await now.journal.commit(writes, "strict").then(
          () => true,
          () => false,
        )
      )
        for (const [key, text] of changes)
          if (text === undefined) model.delete(key);
          else model.set(key, text);
      if (prng.chance(0.4)) await now.clock.pass(prng.pick([1_000, 30_000])!);
      disk.fate = () => "done";
      if (prng.chance(0.1)) {
        disk.crash(prng.below(3));
        now = await opened(disk, limits);
      }

      const { journal } = now;
      const some = keys.filter(() => prng.chance(0.2));
      const values = await journal.read(some.map((key) => write(key)));
      expect(
        values.map((value) => value && utf8Decode(value)),
        where,
      ).toEqual(some.map((key) => model.get(key)));
      for (const key of keys) {
        const peeked = journal.peekRecord(key);
        if (peeked !== undefined) expect(utf8Decode(peeked), where).toBe(model.get(key));
      }
      const keyRange = { from: prng.pick(keys)!, before: prng.pick(keys)!, reverse: prng.chance(0.5), countMax: 5 };
      const listed = (await journal.listKeys(keyRange))!;
      // A listing may have the keys of removed records, but must not skip a key.
      expect(listed, where).toEqual(keysIn(keyRange, [...listed, ...model.keys()]));
      // A scan reads all pages, so some rounds leave it out.
      if (prng.chance(0.5)) continue;
      const table = new SortedBytes();
      for (const [key, text] of model) table.set(addressOf(key), utf8Encode(text));
      const [after, before] = [prng.pick(["", "4", addressOf("k0003")])!, prng.pick(["g", "c"])!];
      const range = { after, before, countMax: prng.between(1, 30), bytesMax: prng.below(300) };
      expect(await journal.scan("records", range), where).toEqual(table.scan(range));
    }
  }
});
