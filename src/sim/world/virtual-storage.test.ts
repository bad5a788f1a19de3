import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import type { StoredRecord, Write } from "../../core/dynamo/protocol/effect.ts";
import { EventQueue } from "./event-queue.ts";
import {
  FLUSHED_AFTER_MS,
  type StorageAnswer,
  type StorageProfile,
  VirtualStorage,
  calmStorage,
} from "./virtual-storage.ts";

const record = (text: string): StoredRecord => ({
  set: { clock: [], siblings: [] },
  minted: { actor: "", start: text } as never,
});
const nameOf = (stored: StoredRecord | undefined): string | undefined => stored?.minted?.start;

function disk(profile: Partial<StorageProfile> = {}, seed = 1) {
  const queue = new EventQueue();
  const answers: StorageAnswer[] = [];
  const applied: string[] = [];
  const storage = new VirtualStorage(
    Prng.fromNumber(seed),
    { ...calmStorage, ...profile },
    {
      get now() {
        return queue.now;
      },
      schedule: (delayMs, run) => queue.after(delayMs, run),
      answer: (answer) => answers.push(answer),
      applied: (_store, address, before, after) =>
        applied.push(`${address}: ${nameOf(before ?? undefined) ?? "-"} to ${nameOf(after ?? undefined) ?? "-"}`),
    },
  );
  const run = (until = 1_000_000): StorageAnswer[] => {
    while ((queue.nextTime ?? Infinity) <= until) queue.step();
    return answers.splice(0);
  };
  const write = (ticket: number, address: string, text: string | null): void =>
    storage.commit(ticket, [{ store: "records", address, record: text === null ? null : record(text) }]);
  return { storage, run, write, applied };
}

describe("commits", () => {
  test("are acknowledged in order, each with its changes on disk", () => {
    const { storage, run, write, applied } = disk({ commitMs: { min: 1, max: 50 } });
    for (let i = 0; i < 20; i++) write(i, "x", `${i}`);
    expect(storage.get("records", "x")).toBeUndefined();
    expect(run().map((answer) => answer.ticket)).toEqual(Array.from({ length: 20 }, (_, i) => i));
    expect(nameOf(storage.get("records", "x"))).toBe("19");
    expect(applied[19]).toBe("x: 18 to 19");
    write(99, "x", null);
    run();
    expect(storage.get("records", "x")).toBeUndefined();
  });

  test("of a slow disk finish in order and in the usual time after it recovers", () => {
    for (const before of [500, 1]) {
      const { storage, run, write } = disk({ commitMs: { min: 1, max: 50 } });
      storage.slow(500);
      for (let i = 0; i < 10; i++) write(i, `${i}`, "v");
      storage.slow(before);
      expect(run(60).length).toBeLessThan(10);
      for (let i = 10; i < 20; i++) write(i, `${i}`, "v");
      storage.recover();
      const done = run(120).map((answer) => answer.ticket);
      expect(done).toEqual([...done].sort((a, b) => a - b));
      expect(done.at(-1)).toBe(19);
      expect(run()).toEqual([]);
    }
  });

  // Paper: E15.
  test("in progress at a crash survive as a prefix and are never acknowledged", () => {
    const kept = new Set<number>();
    for (let seed = 1; seed <= 60; seed++) {
      const { storage, run, write } = disk({ vanishProbability: 0.5 }, seed);
      for (let i = 0; i < 4; i++) write(i, `${i}`, "v");
      storage.crash();
      expect(run()).toEqual([]);
      const there = [0, 1, 2, 3].map((i) => storage.get("records", `${i}`) !== undefined);
      const count = there.indexOf(false) < 0 ? 4 : there.indexOf(false);
      expect(there).toEqual([0, 1, 2, 3].map((i) => i < count));
      kept.add(count);
    }
    expect(kept.size).toBeGreaterThan(2);
  });

  // Paper: E15.
  test("in progress at a crash are lost if the profile says so, but acknowledged ones never are", () => {
    const { storage, run, write } = disk();
    write(1, "old", "v");
    run();
    write(2, "new", "v");
    storage.crash();
    run();
    expect(storage.get("records", "old")).toBeDefined();
    expect(storage.get("records", "new")).toBeUndefined();
  });

  test("can fail with and without being applied", () => {
    for (const failedButAppliedProbability of [0, 1]) {
      const { storage, run, write } = disk({ commitFailureProbability: 1, failedButAppliedProbability });
      write(1, "x", "v");
      expect(run()).toMatchObject([{ kind: "storage-failed", ticket: 1 }]);
      expect(storage.get("records", "x") !== undefined).toBe(failedButAppliedProbability === 1);
    }
  });

  test("to a full disk fail, except for removals and metadata", () => {
    const { storage, run, write } = disk();
    write(1, "x", "v");
    run();
    storage.full = true;
    write(2, "y", "w");
    write(3, "x", null);
    storage.commit(4, [{ store: "meta", meta: { incarnation: 2, view: undefined, unopened: [] } }]);
    expect(run().map((answer) => answer.kind)).toEqual(["storage-failed", "stored", "stored"]);
    expect([storage.get("records", "x"), storage.get("records", "y")]).toEqual([undefined, undefined]);
    storage.full = false;
    write(5, "y", "w");
    expect(run()).toMatchObject([{ kind: "stored" }]);
  });

  test("and reads of a closed disk fail until it opens again", () => {
    const { storage, run, write } = disk();
    write(1, "x", "v");
    run();
    storage.closed = true;
    write(2, "x", null);
    storage.load(3, [{ store: "records", address: "x" }]);
    storage.scan(4, { store: "records", after: "", before: "z", countMax: 1, bytesMax: 1 });
    const answers = run().sort((a, b) => a.ticket - b.ticket);
    expect(answers).toMatchObject([
      { kind: "storage-failed", ticket: 2 },
      { kind: "loaded", records: ["failed"] },
      { kind: "storage-failed", ticket: 4 },
    ]);
    storage.closed = false;
    expect(nameOf(storage.get("records", "x"))).toBe("v");
  });

  test("replace the metadata when they are done", () => {
    const { storage, run } = disk();
    storage.commit(1, [{ store: "meta", meta: { incarnation: 4, view: undefined, unopened: [] } }]);
    expect(storage.meta).toBeUndefined();
    run();
    expect(storage.meta?.incarnation).toBe(4);
  });
});

describe("reads", () => {
  test("return what was acknowledged before, or fail", () => {
    for (const [profile, expected] of [
      [{}, "v"],
      [{ readFailureProbability: 1 }, "failed"],
    ] as const) {
      const { storage, run, write } = disk(profile);
      write(1, "x", "v");
      run();
      storage.load(2, [{ store: "records", address: "x" }]);
      const answer = run()[0];
      const got = answer?.kind === "loaded" ? answer.records[0] : "no answer";
      expect(typeof got === "object" ? nameOf(got) : got).toBe(expected);
    }
  });

  test("of ranges wait for earlier commits", () => {
    const { storage, run, write } = disk({ commitMs: { min: 100, max: 100 }, readMs: { min: 1, max: 1 } });
    write(1, "x", "v");
    storage.scan(2, { store: "records", after: "", before: "z", countMax: 9, bytesMax: 1_000 });
    expect(run()).toMatchObject([
      { kind: "stored", ticket: 1 },
      { kind: "scanned", ticket: 2, entries: [{ address: "x" }] },
    ]);
  });

  test("requested before a crash are never answered", () => {
    const { storage, run } = disk();
    storage.load(1, [{ store: "records", address: "x" }]);
    storage.scan(2, { store: "records", after: "", before: "z", countMax: 1, bytesMax: 1 });
    storage.crash();
    expect(run()).toEqual([]);
  });

  test("of ranges return records in order between their bounds, at least one at a time", () => {
    const { storage, run, write } = disk();
    ["d", "b", "a", "c", "e"].forEach((address, i) => write(i, address, address));
    run();
    const page = (after: string, countMax: number, bytesMax = 1_000_000) => {
      storage.scan(9, { store: "records", after, before: "e", countMax, bytesMax });
      const answer = run()[0];
      return answer?.kind === "scanned" ? [...answer.entries.map((entry) => entry.address), answer.done] : answer;
    };
    expect(page("a", 10)).toEqual(["b", "c", "d", true]);
    expect(page("a", 2)).toEqual(["b", "c", false]);
    expect(page("c", 1)).toEqual(["d", true]);
    expect(page("", 10, 0)).toEqual(["a", false]);
    expect(page("d", 10)).toEqual([true]);
  });
});

describe("a faulty disk", () => {
  const read = (storage: VirtualStorage, run: () => StorageAnswer[]): unknown => {
    storage.load(9, [{ store: "records", address: "x" }]);
    const answer = run()[0];
    const got = answer?.kind === "loaded" ? answer.records[0] : "no answer";
    return typeof got === "object" ? nameOf(got) : got;
  };

  test("reports a record as corrupt until it is overwritten, and never reports it as durable", () => {
    const { storage, run, write, applied } = disk();
    write(1, "x", "v");
    run();
    storage.damage("records", "x");
    expect(read(storage, run)).toBe("damaged");
    expect(storage.get("records", "x")).toBeUndefined();
    write(2, "x", "w");
    run();
    expect(read(storage, run)).toBe("w");
    expect(applied).toEqual(["x: - to v", "x: - to w"]);
    storage.damage("records", "nothing");
    expect(storage.count("records")).toBe(1);
  });

  test("loses a record as if it had never been there", () => {
    const { storage, run, write } = disk();
    write(1, "x", "v");
    run();
    storage.lose("records", "x");
    expect(read(storage, run)).toBeUndefined();
  });

  test("can be restored to an earlier snapshot", () => {
    const { storage, run, write } = disk();
    write(1, "x", "old");
    storage.commit(2, [{ store: "meta", meta: { incarnation: 1, view: undefined, unopened: [] } }]);
    run();
    const picture = storage.picture();
    write(3, "x", "new");
    write(4, "y", "new");
    storage.commit(5, [{ store: "meta", meta: { incarnation: 2, view: undefined, unopened: [] } }]);
    run();
    storage.damage("records", "x");
    storage.crash();
    storage.goBackTo(picture);
    expect(read(storage, run)).toBe("old");
    expect(storage.get("records", "y")).toBeUndefined();
    expect(storage.meta?.incarnation).toBe(1);
  });
});

describe("a power failure", () => {
  const keep = (text: string): Write => ({ store: "records", address: text[0]!, record: record(text) });
  const leaf = (digest: number): Write => ({ store: "leaves", leaf: 3, change: "add", digest });

  // Paper: E15.
  test("destroys unflushed commits and their leaf sums, the latest first; a crash alone does not", () => {
    const { storage, run } = disk();
    storage.commit(1, [keep("a1"), leaf(10)], "strict");
    storage.commit(2, [keep("a2"), leaf(5)]);
    storage.commit(3, [keep("b1"), { store: "records", address: "a", record: null }, leaf(1)]);
    run();
    storage.crash();
    expect([nameOf(storage.get("records", "b")), storage.leaf(3)]).toEqual(["b1", 16]);
    expect(nameOf(storage.flushed("records", "a"))).toBe("a1");
    expect(storage.flushed("records", "b")).toBeUndefined();
    expect(storage.losePower(0.5)).toBe(1);
    expect([nameOf(storage.get("records", "a")), storage.get("records", "b"), storage.leaf(3)]).toEqual([
      "a2",
      undefined,
      15,
    ]);
    // The commits that survived are now permanent.
    expect(storage.losePower(0)).toBe(0);
  });

  // Paper: E15.
  test("destroys nothing that came before a strict commit", () => {
    const { storage, run } = disk();
    storage.commit(1, [keep("a1")]);
    storage.commit(2, [keep("b1")], "strict");
    run();
    storage.commit(3, [keep("a2")]);
    run();
    expect(storage.losePower(0)).toBe(1);
    expect([storage.get("records", "a"), storage.get("records", "b")].map(nameOf)).toEqual(["a1", "b1"]);
  });

  test("destroys no old commits", () => {
    const { storage, run, write } = disk();
    write(1, "a", "old");
    run();
    write(2, "b", "new");
    storage.crash();
    const later = disk({ commitMs: { min: FLUSHED_AFTER_MS + 1, max: FLUSHED_AFTER_MS + 1 } });
    later.write(1, "a", "old");
    later.run();
    later.write(2, "b", "new");
    later.run();
    expect(nameOf(later.storage.flushed("records", "a"))).toBe("old");
    expect(later.storage.losePower(0)).toBe(1);
    expect(nameOf(later.storage.get("records", "a"))).toBe("old");
  });

  test("leaves exactly what `flushed` reports, for any commits", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.record({ name: fc.constantFrom("a", "b", "c"), gone: fc.boolean(), strict: fc.boolean() }), {
          maxLength: 30,
        }),
        (commits) => {
          const { storage, run } = disk();
          commits.forEach(({ name, gone, strict }, i) => {
            const kept = gone ? null : record(`${name}${i}`);
            storage.commit(i, [{ store: "records", address: name, record: kept }], strict ? "strict" : "relaxed");
          });
          run();
          const flushed = commits.findLastIndex(({ strict }) => strict);
          const naive = (name: string) => {
            const at = commits.slice(0, flushed + 1).findLastIndex((commit) => commit.name === name);
            return at < 0 || commits[at]!.gone ? undefined : `${name}${at}`;
          };
          for (const name of ["a", "b", "c"]) expect(nameOf(storage.flushed("records", name))).toBe(naive(name));
          storage.losePower(0);
          for (const name of ["a", "b", "c"]) expect(nameOf(storage.get("records", name))).toBe(naive(name));
        },
      ),
    );
  });
});

describe("a disk with one arm", () => {
  const tickets = (answers: readonly StorageAnswer[]): number[] => answers.map(({ ticket }) => ticket);
  const arm = () => disk({ armMs: () => 10 });

  test("does one read or commit after another", () => {
    const { storage, run, write } = arm();
    storage.load(1, [{ store: "records", address: "x" }]);
    write(2, "x", "v");
    storage.load(3, [{ store: "records", address: "x" }]);
    expect(tickets(run(9))).toEqual([]);
    expect(tickets(run(19))).toEqual([1]);
    expect(tickets(run(29))).toEqual([2]);
    expect(tickets(run(30))).toEqual([3]);
  });

  test("commits that wait together share a turn; later ones wait for the next", () => {
    const { storage, run, write } = arm();
    storage.load(1, [{ store: "records", address: "x" }]);
    for (let ticket = 2; ticket < 6; ticket++) write(ticket, "x", `${ticket}`);
    expect(tickets(run(10))).toEqual([1]);
    expect(nameOf(storage.get("records", "x"))).toBeUndefined();
    write(6, "x", "6");
    expect(tickets(run(20))).toEqual([2, 3, 4, 5]);
    expect(nameOf(storage.get("records", "x"))).toBe("5");
    expect(tickets(run(30))).toEqual([6]);
  });

  test("is free again after a crash or recovery", () => {
    for (const begin of ["crash", "recover"] as const) {
      const { storage, run } = arm();
      storage.slow(100);
      storage.load(1, [{ store: "records", address: "x" }]);
      expect(run(500)).toEqual([]);
      storage.slow(1);
      storage[begin]();
      storage.load(2, [{ store: "records", address: "x" }]);
      expect(tickets(run(510))).toEqual([2]);
    }
  });
});
