/** Tests the journal on a disk that fails, fills up, corrupts entries and loses power. */

import { describe, expect, test, vi } from "vitest";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { StorageError } from "../../base/errors.ts";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import { CrashingDisk, type DiskCall } from "./testing/crashing-disk.ts";
import { type Entry, REMOVED, decodeRow, encodeRow } from "./journal-row.ts";
import { JOURNAL_LIMITS, Journal } from "./journal.ts";
import { LeapingClock } from "./leaping-clock.ts";
import { SortedBytes } from "./memory-storage.ts";
import type { StorageWrite } from "./ports.ts";
import { describeStorageContract } from "./testing/storage-contract.ts";

/** With these limits nearly every entry has a separate payload, which is soon evicted from memory. */
const WITH_BODIES = { bodyFromBytes: 3, bodiesKeptBytes: 6 };
const SMALL = {
  ...JOURNAL_LIMITS,
  foldAboveBytes: 12_000,
  bytesMax: 20_000,
  foldWrites: 3,
  foldBytes: 8_000,
  ...WITH_BODIES,
};
const EVERYTHING = { after: "", before: "~", countMax: Infinity, bytesMax: Infinity };

/** The records of a disk. */
type State = Readonly<Record<string, string>>;

const put = (key: string, text: string): StorageWrite => ({ store: "records", key, value: utf8Encode(text) });
const remove = (key: string): StorageWrite => ({ store: "records", key, value: null });
const textOf = (state: State): string => JSON.stringify(Object.entries(state).sort());

function applied(state: State, writes: readonly StorageWrite[]): State {
  const next = new Map(Object.entries(state));
  for (const { key, value } of writes)
    if (value === null) next.delete(key);
    else next.set(key, utf8Decode(value)!);
  return Object.fromEntries(next);
}

async function opened(limits: Partial<typeof JOURNAL_LIMITS> = {}, disk = new CrashingDisk(Prng.fromNumber(1))) {
  const clock = new LeapingClock();
  const storage = disk.storage();
  const journal = new Journal(storage, clock, { ...JOURNAL_LIMITS, ...limits });
  const admission = { perSecond: Infinity };
  await journal.open(() => admission.perSecond);
  const state = async (): Promise<State> => {
    const { entries } = await journal.scan("records", EVERYTHING);
    return Object.fromEntries(entries.map(([key, value]) => [key, utf8Decode(value)!]));
  };
  const write = (...writes: StorageWrite[]) => journal.commit(writes, "relaxed");
  const checkpoint = () => clock.pass(JOURNAL_LIMITS.foldAfterMs);
  return { disk, storage, clock, journal, admission, state, write, checkpoint };
}

function callsOf(disk: CrashingDisk): DiskCall[] {
  const calls: DiskCall[] = [];
  disk.fate = (call) => (calls.push(call), "done");
  return calls;
}

describeStorageContract("a journal whose checkpoints overtake its commits", {
  persistent: true,
  makeDisk: () => {
    const disk = new CrashingDisk(Prng.fromNumber(1));
    return { storage: () => new Journal(disk.storage(), new LeapingClock(), SMALL), remove: async () => {} };
  },
});

describe("checkpoints", () => {
  test("a commit is one entry and is read from memory; only a key's last value is checkpointed", async () => {
    const { disk, storage, clock, journal, write, checkpoint } = await opened();
    const calls = callsOf(disk);
    const commit = vi.spyOn(storage, "commit");
    await write(put("a", "1"), { ...put("brief", "1"), isNew: true });
    await write(put("a", "2"), remove("brief"));
    expect(await journal.read([remove("a")])).toEqual([utf8Encode("2")]);
    await clock.pass(JOURNAL_LIMITS.foldAfterMs - 1);
    expect(calls).toEqual(["append", "append"]);
    await checkpoint();
    expect(commit.mock.calls).toEqual([[[put("a", "2")], "strict"]]);
    expect([disk.rows.size, clock.pending]).toEqual([0, 0]);
  });

  test("the node's metadata bypasses the journal, so that other tabs can read it immediately", async () => {
    const { disk, write } = await opened();
    await write(put("a", "1"), { ...put("node", "m"), store: "meta" });
    expect([disk.behind.stores.meta.get("node"), disk.unflushed]).toEqual([utf8Encode("m"), 1]);
  });

  test("overwritten values are discarded by checkpoints long before the size limit", async () => {
    const { disk, write } = await opened({ foldBytes: 20_000 });
    for (let i = 0; i < 300; i++) await write(put("often", "x".repeat(1_000)));
    expect(disk.rows.size).toBeLessThan(50);
    expect(disk.behind.bytes).toBe(0);
  });

  test("checkpoints of a large journal respect the node's background work rate", async () => {
    const { disk, clock, admission, write } = await opened({ foldWrites: 1, foldAboveBytes: 0 });
    admission.perSecond = 20;
    for (let i = 0; i < 50; i++) await write(put(`k${i}`, "x"));
    await clock.pass(500);
    expect(disk.rows.size).toBe(39);
  });

  test("old entries are checkpointed once a second on a busy node, and immediately on an idle node", async () => {
    const { disk, clock, admission, write, checkpoint } = await opened({ foldWrites: 1 });
    admission.perSecond = 20;
    for (let i = 0; i < 50; i++) await write(put(`k${i}`, "x"));
    await checkpoint();
    await clock.pass(3_000);
    expect(disk.rows.size).toBe(46);
    admission.perSecond = Infinity;
    await clock.pass(1_000);
    expect(disk.rows.size).toBe(0);
  });

  test("at the size limit, commits wait for a checkpoint without a timer, and fail if it fails", async () => {
    const { disk, admission, write, state } = await opened(SMALL);
    admission.perSecond = 1;
    for (let i = 0; i < 100; i++) await write(put(`k${i}`, "x"));
    expect(disk.rows.size).toBeLessThan(12);
    disk.fate = (call) => (call === "commit" ? "lost" : "done");
    await write(put("large", "x".repeat(SMALL.bytesMax))).catch(() => undefined);
    await expect(write(put("refused", "x"))).rejects.toBeInstanceOf(StorageError);
    expect(await state()).not.toHaveProperty("refused");
  });

  test.each([
    ["headers", {}, 2],
    ["payloads", { bodyFromBytes: 1, bodiesKeptBytes: 0 }, 3],
  ])(
    "a checkpoint of %s keeps all flushed writes if it is interrupted at any step, with any power loss",
    async (_, limits, steps) => {
      const checkpointed = [put("a", "0"), put("b", "0"), put("c", "0")];
      const commits = [
        [put("a", "1"), remove("b"), put("d", "1")],
        [put("e", "2"), put("a", "2")],
        [remove("d"), put("f", "3")],
        [put("b", "4"), remove("c")],
        [put("a", "5"), remove("e")],
      ];
      const states = commits.map((_, i) => applied({}, [...checkpointed, ...commits.slice(0, i + 1).flat()]));
      let isInterrupted = true;
      let step = 0;
      for (; isInterrupted; step++)
        for (const fate of ["lost", "kept"] as const)
          for (let lost = 0; lost < 6; lost++) {
            const { disk, journal, write, checkpoint } = await opened({ ...limits, foldBytes: 2_000 });
            await write(...checkpointed);
            await checkpoint();
            for (const [i, writes] of commits.entries()) await journal.commit(writes, i === 1 ? "strict" : "relaxed");
            let calls = 0;
            disk.fate = () => (calls++ < step ? "done" : fate);
            await checkpoint();
            isInterrupted = calls > step;
            disk.crash(lost);
            disk.fate = () => "done";
            const next = await opened({}, disk);
            const found = await next.state();
            expect(states.slice(lost === 0 ? -1 : 1)).toContainEqual(found);
            await next.checkpoint();
            expect([await next.state(), disk.rows.size]).toEqual([found, 0]);
          }
      // Two of the entries have no live value, so their payloads are not read.
      expect(step).toBe(steps * commits.length + 1 - 2 * (steps - 2));
    },
  );
});

test("the journal matches a simple model after any failures, full disks, checkpoints and power loss", async () => {
  const keys = ["a", "aa", "aa1", "aa2", "aa3", "ab", "ab1", "b", "ba1", "ba2", "c", "cc"];
  for (let seed = 1; seed <= sample(60); seed++) {
    const prng = Prng.fromNumber(seed);
    const disk = new CrashingDisk(prng);
    let now = await opened(SMALL, disk);
    let state: State = {};
    /** The states that may survive a power loss: all states since the last strict commit. */
    let survivors = [state];
    for (let round = 0; round < 60; round++) {
      const where = `seed ${seed}, round ${round}`;
      disk.fate = () => (prng.chance(0.9) ? "done" : prng.pick(["lost", "kept"] as const)!);
      disk.bytesMax = prng.chance(0.03) ? disk.bytes + prng.below(60) : Infinity;
      const commits = Array.from({ length: prng.between(1, 3) }, (_, c) => ({
        writes: Array.from({ length: prng.below(4) }, (_, w) => {
          const key = prng.pick(keys)!;
          const isNew = c + w === 0 && !(key in state);
          return prng.chance(0.4) ? remove(key) : { ...put(key, prng.hex(prng.below(6))), isNew };
        }),
        durability: prng.chance(0.1) ? ("strict" as const) : ("relaxed" as const),
      }));
      const outcomes = await Promise.allSettled(commits.map((it) => now.journal.commit(it.writes, it.durability)));
      let histories = [survivors];
      for (const [i, { writes, durability }] of commits.entries())
        histories = histories.flatMap((history) => {
          const next = applied(history.at(-1)!, writes);
          if (outcomes[i]!.status === "rejected") return [history, [...history, next]];
          return [durability === "strict" ? [next] : [...history, next]];
        });
      disk.fate = () => "done";
      const lost = prng.chance(0.1) ? prng.below(5) : undefined;
      if (lost !== undefined) {
        disk.crash(lost);
        now = await opened(SMALL, disk);
      }
      const values = await now.journal.read(keys.map(remove));
      state = applied(
        {},
        keys.map((key, i) => ({ ...remove(key), value: values[i] ?? null })),
      );
      const text = textOf(state);
      histories = histories.filter((history) => history.slice(lost ? 0 : -1).some((it) => textOf(it) === text));
      expect(histories.length, where).toBeGreaterThan(0);
      survivors = [...new Set(histories.flat()), state];

      const table = new SortedBytes();
      for (const [key, value] of Object.entries(state)) table.set(key, utf8Encode(value));
      const [after, before] = [prng.pick(["", ...keys])!, prng.pick(["~", ...keys])!].sort() as [string, string];
      const range = { after, before, countMax: prng.between(1, 6), bytesMax: prng.below(30) };
      expect(await now.journal.scan("records", range), where).toEqual(table.scan(range));
      if (prng.chance(0.2)) await now.clock.pass(prng.pick([1_000, 30_000])!);
    }
  }
});

describe("large journal entries", () => {
  const LIMITS = { bodyFromBytes: 1_000, bodiesKeptBytes: 25_000, foldAboveBytes: 100_000, bytesMax: 120_000 };
  const large = (i: number): StorageWrite => put(`k${i}`, String(i).padEnd(10_000, "x"));

  test("stay in the journal after they are evicted from memory, and startup reads only their headers", async () => {
    const { disk, journal, write } = await opened(LIMITS);
    const calls = callsOf(disk);
    for (let i = 0; i < 40; i++) await write(large(i));
    expect(await journal.read([large(38), large(39)])).toEqual([large(38).value, large(39).value]);
    expect(new Set(calls)).toEqual(new Set(["append"]));
    expect(await journal.read([large(37)])).toEqual([large(37).value]);
    expect(calls.splice(0).at(-1)).toBe("readBodies");
    disk.crash();
    const next = await opened(LIMITS, disk);
    expect(calls).toEqual(["readRows", "listPages"]);
    expect(Object.keys(await next.state())).toHaveLength(40);
    await next.checkpoint();
    expect([disk.bodies.size, disk.behind.stores.records.get("k7")]).toEqual([0, large(7).value]);
  });

  test("use a limited amount of disk space", async () => {
    const { disk, admission, write } = await opened({ ...LIMITS, foldWrites: 1 });
    admission.perSecond = 1;
    for (let i = 0; i < 40; i++) await write(put(`k${i}`, "x".repeat(100_000)));
    expect(disk.bodies.size).toBe(8);
  });

  test("can be read while a checkpoint removes them", async () => {
    const { disk, journal, write, checkpoint } = await opened({ ...LIMITS, bodiesKeptBytes: 0 });
    await write(large(1));
    let read: Promise<unknown> | undefined;
    disk.fate = (call) => {
      if (call === "removeRows") read = Promise.resolve().then(() => journal.read([large(1)]));
      return "done";
    };
    await checkpoint();
    expect(await read).toEqual([large(1).value]);
  });
});

test("a journal whose entries cannot be read rejects all reads", async () => {
  const { disk, write, state } = await opened();
  disk.fate = (call) => (call === "append" || call === "readRows" ? "kept" : "done");
  await expect(write(put("a", "1"))).rejects.toBeInstanceOf(StorageError);
  await expect(state()).rejects.toBeInstanceOf(StorageError);
  const next = new Journal(disk.storage(), new LeapingClock());
  await expect(next.open()).rejects.toBeInstanceOf(StorageError);
  await expect(next.read([remove("a")])).rejects.toBeInstanceOf(StorageError);
});

describe("a full disk", () => {
  const LARGE = "x".repeat(1_000);

  test("reclaims the space of overwritten values, even though a checkpoint needs space first", async () => {
    const { disk, write, state } = await opened({ foldBytes: 8_000 });
    disk.bytesMax = 30_000;
    for (let i = 0; i < 200; i++) await write(i % 50 === 0 ? put(`k${i}`, LARGE + LARGE) : put("often", LARGE + i));
    expect(Object.keys(await state())).toEqual(["k0", "k100", "k150", "k50", "often"]);
  });

  test("does not retry a rejected commit after a later commit", async () => {
    const { disk, write, state } = await opened();
    for (let i = 0; i < 3; i++) await write(put("a", LARGE));
    disk.bytesMax = disk.bytes + 100;
    await Promise.allSettled([write(put("a", LARGE)), write(put("a", "later"))]);
    expect(await state()).toEqual({ a: "later" });
  });

  test("holds as much data as without a journal, rejects the rest, and still accepts deletes", async () => {
    const { disk, write, state, checkpoint } = await opened({ foldBytes: 8_000 });
    disk.bytesMax = 50_000;
    const stored: string[] = [];
    for (let i = 10; i < 70; i++)
      await write(put(`k${i}`, LARGE)).then(
        () => stored.push(`k${i}`),
        (error: unknown) => expect(error).toMatchObject({ name: "StorageError" }),
      );
    expect(stored).toHaveLength(49);
    expect(Object.keys(await state())).toEqual(stored);
    await write(...stored.map(remove));
    await checkpoint();
    expect(disk.bytes).toBe(0);
  });
});

describe("a corrupt journal entry", () => {
  const writes = [put("a", "first"), remove("b"), put("c\u{1f600}\ud800", "third")];
  const valueOf = ({ part, at, length }: Entry) => (length === REMOVED ? null : part.bytes!.slice(at, at + length));

  test("keeps all its keys whichever byte is wrong, and only the value containing that byte differs", () => {
    const { head: row, entries } = encodeRow(1, writes, Infinity);
    for (let at = 0; at < row.length; at++) {
      const found = decodeRow(
        1,
        row.map((byte, i) => (i === at ? byte ^ (1 << (at % 8)) : byte)),
      ).entries;
      expect(found.map(({ key }) => key)).toEqual(writes.map(({ key }) => key));
      for (const [i, entry] of entries.entries())
        if (at < entry.at || at >= entry.at + entry.length) expect(valueOf(found[i]!)).toEqual(writes[i]!.value);
    }
  });

  test("never assigns a value to the wrong key if it has lost bytes", () => {
    const { head: row } = encodeRow(1, writes, Infinity);
    for (let at = 0; at < row.length; at++)
      for (const short of [row.slice(0, at), row.filter((_, i) => i !== at)])
        expect(decodeRow(1, short).entries).toEqual([]);
  });

  test("that is unreadable loses only its own commit, and a checkpoint removes it", async () => {
    const { disk, write } = await opened();
    for (const key of ["a", "b", "c"]) await write(put(key, "1"));
    disk.crash();
    [...disk.rows.values()][1]!.fill(0);
    const { state, checkpoint } = await opened({}, disk);
    await checkpoint();
    expect([await state(), disk.rows.size]).toEqual([{ a: "1", c: "1" }, 0]);
  });
});
