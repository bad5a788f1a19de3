import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { StorageError } from "../../base/errors.ts";
import type { LeafChange } from "../wire/leaf-row.ts";
import { FailingStorage } from "./testing/failing-storage.ts";
import { GroupCommit } from "./group-commit.ts";
import { LeapingClock } from "./leaping-clock.ts";
import { MemoryDisk, MemoryStorage } from "./memory-storage.ts";
import type { StorageWrite } from "./ports.ts";
import { describeStorageContract } from "./testing/storage-contract.ts";

describeStorageContract("group commit over memory", {
  persistent: true,
  makeDisk: () => {
    const disk = new MemoryDisk();
    return { storage: () => new GroupCommit(new MemoryStorage({ disk })), remove: async () => {} };
  },
});

const put = (key: string, byte = 1): StorageWrite[] => [{ store: "records", key, value: Uint8Array.of(byte) }];
const get = (key: string) => [{ store: "records", key }] as const;

async function opened() {
  const memory = new MemoryStorage();
  const failing = new FailingStorage(memory);
  const storage = new GroupCommit(failing);
  await storage.open();
  return { memory, failing, storage };
}

/** Waits until all due microtasks have run: a macrotask comes after all of them. */
const turn = () =>
  new Promise<void>((resolve) => {
    const channel = new MessageChannel();
    channel.port1.onmessage = () => {
      channel.port1.close();
      resolve();
    };
    channel.port2.postMessage(undefined);
  });

describe("GroupCommit", () => {
  // Paper: D38.
  test("all commits of one turn are one transaction", async () => {
    const { memory, storage } = await opened();
    await Promise.all(Array.from({ length: 100 }, (_, i) => storage.commit(put(`k${i}`))));
    expect(memory.counts.commits).toBe(1);
  });

  test("one transaction runs at a time, and the waiting commits form the next one", async () => {
    const { memory, failing, storage } = await opened();
    failing.holdCommits();
    const settled: number[] = [];
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 10; i++) {
      calls.push(storage.commit(put("same", i)).then(() => settled.push(i)));
      await turn();
    }
    expect(failing.commitsHeld).toBe(1);
    failing.releaseCommits();
    await Promise.all(calls);
    expect(memory.counts.commits).toBe(2);
    expect(settled).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(await storage.read(get("same"))).toEqual([Uint8Array.of(9)]);
  });

  test("the next transaction waits for queued tasks after a group, but not after a single commit", async () => {
    const { memory } = await opened();
    const tasks: (() => void)[] = [];
    const nextTask = () => new Promise<void>((resolve) => tasks.push(resolve));
    const storage = new GroupCommit(memory, Object.assign(new LeapingClock(), { nextTask }));
    await storage.commit(put("a"));
    await Promise.all([storage.commit(put("b")), storage.commit(put("c"))]);
    void storage.commit(put("d"));
    await turn();
    const last = storage.commit(put("e"));
    tasks.shift()!();
    await last;
    expect(memory.counts.commits).toBe(3);
  });

  test("a failed transaction fails all its commits, and later commits succeed", async () => {
    const { failing, storage } = await opened();
    failing.failNextCommit();
    const outcomes = await Promise.allSettled([storage.commit(put("a")), storage.commit(put("b"))]);
    expect(outcomes.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
    for (const outcome of outcomes)
      expect(outcome.status === "rejected" && outcome.reason).toBeInstanceOf(StorageError);
    await storage.commit(put("c"));
    expect(await storage.read([...get("a"), ...get("b"), ...get("c")])).toEqual([
      undefined,
      undefined,
      Uint8Array.of(1),
    ]);
  });

  // Paper: D37.
  test("one strict commit makes its own transaction strict, and no other", async () => {
    const { memory, storage } = await opened();
    await Promise.all([storage.commit(put("a")), storage.commit(put("b"), "strict"), storage.commit(put("c"))]);
    expect(memory.counts).toMatchObject({ commits: 1, strict: 1 });
    await storage.commit(put("d"));
    expect(memory.counts).toMatchObject({ commits: 2, strict: 1 });
  });

  test("a transaction is limited in writes and bytes, but never splits a commit", async () => {
    const { memory, storage } = await opened();
    const many = (count: number): StorageWrite[] => Array.from({ length: count }, (_, i) => put(`k${i}`)[0]!);
    await Promise.all([storage.commit(many(2_400)), storage.commit(many(2_400)), storage.commit(many(8_000))]);
    expect(memory.counts.commits).toBe(3);
    const large = (): StorageWrite[] => [{ store: "records", key: "l", value: new Uint8Array(3 * 1_048_576) }];
    await Promise.all([storage.commit(large()), storage.commit(large()), storage.commit(large())]);
    expect(memory.counts.commits).toBe(5);
  });

  // Paper: D38.
  test("the commit queue is bounded, and excess commits are rejected without affecting others", async () => {
    const { failing, storage } = await opened();
    failing.holdCommits();
    const value = new Uint8Array(1_048_576);
    const calls = Array.from({ length: 70 }, (_, i) =>
      storage.commit([{ store: "records", key: String(i), value }]).then(
        () => "written",
        (error: unknown) => (error instanceof StorageError ? "refused" : error),
      ),
    );
    await turn();
    failing.releaseCommits();
    const outcomes = await Promise.all(calls);
    expect(outcomes.filter((outcome) => outcome === "written").length).toBe(63);
    expect(outcomes.slice(63)).toEqual(Array.from({ length: 7 }, () => "refused"));
    await storage.commit(put("later"));
  });

  test("all reads of one turn are one transaction, and each caller gets its own values", async () => {
    const { memory, failing, storage } = await opened();
    await storage.commit([...put("a", 1), ...put("b", 2)]);
    const [a, both, none] = await Promise.all([
      storage.read(get("a")),
      storage.read([...get("b"), ...get("a")]),
      storage.read(get("c")),
    ]);
    expect([a, both, none]).toEqual([[Uint8Array.of(1)], [Uint8Array.of(2), Uint8Array.of(1)], [undefined]]);
    expect(memory.counts.reads).toBe(1);
    failing.failNextRead();
    const failed = await Promise.allSettled([storage.read(get("a")), storage.read(get("b"))]);
    expect(failed.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
    expect(await storage.read(get("a"))).toEqual([Uint8Array.of(1)]);
  });

  test("closing rejects new commits and waits for the pending commits", async () => {
    const { memory, failing, storage } = await opened();
    failing.holdCommits();
    const calls: Promise<void>[] = [];
    for (let i = 0; i < 5; i++) {
      calls.push(storage.commit(put(`k${i}`)));
      await turn();
    }
    const closed = storage.close();
    await expect(storage.commit(put("late"))).rejects.toBeInstanceOf(StorageError);
    failing.releaseCommits();
    await closed;
    await Promise.all(calls);
    expect([...memory.disk.stores.records.keys()]).toEqual(["k0", "k1", "k2", "k3", "k4"]);
  });
});

describe("Merkle leaf sums", () => {
  const add = (leaf: number, digest: number): LeafChange => ({ leaf, change: "add", digest });
  const set = (leaf: number, digest: number): LeafChange => ({ leaf, change: "set", digest });
  const rows = (memory: MemoryStorage): number => memory.disk.stores.leaves.size;
  async function loaded(disk: MemoryDisk) {
    const storage = new GroupCommit(new MemoryStorage({ disk }));
    await storage.open();
    const sums = await storage.loadLeaves();
    await storage.close();
    return sums.sort((a, b) => a.leaf - b.leaf);
  }

  test("use one journal entry per transaction, however many commits it has", async () => {
    const { memory, storage } = await opened();
    await Promise.all(Array.from({ length: 100 }, (_, i) => storage.commit(put(`k${i}`), "relaxed", [add(i % 3, 1)])));
    expect([memory.counts.commits, rows(memory)]).toEqual([1, 1]);
    await storage.commit(put("a"), "relaxed", [add(0, 1), set(7, 70)]);
    expect([memory.counts.commits, rows(memory)]).toEqual([2, 2]);
    expect(await loaded(memory.disk)).toEqual([
      { leaf: 0, digest: 35 },
      { leaf: 1, digest: 33 },
      { leaf: 2, digest: 33 },
      { leaf: 7, digest: 70 },
    ]);
  });

  test("use no journal entry for a commit that changes no sums", async () => {
    const { memory, storage } = await opened();
    await storage.commit(put("a"));
    await storage.commit([{ store: "meta", key: "node", value: Uint8Array.of(1) }], "strict");
    expect(rows(memory)).toBe(0);
  });

  test("keep the order of the commits, within a transaction and across several", async () => {
    const { memory, failing, storage } = await opened();
    const commits = [add(1, 5), set(1, 100), add(1, 1)].map((change, i) =>
      storage.commit(put(`${i}`), "relaxed", [change]),
    );
    await Promise.all(commits);
    expect(await loaded(memory.disk)).toEqual([{ leaf: 1, digest: 101 }]);
    failing.holdCommits();
    const calls: Promise<void>[] = [];
    for (const change of [add(1, 1), add(1, 1), set(1, 7), add(1, 2)]) {
      calls.push(storage.commit(put("same"), "relaxed", [change]));
      await turn();
    }
    failing.releaseCommits();
    await Promise.all(calls);
    expect(await loaded(memory.disk)).toEqual([{ leaf: 1, digest: 9 }]);
  });

  test("change atomically with the records", async () => {
    for (const applied of [true, false]) {
      const { memory, failing, storage } = await opened();
      await storage.commit(put("before"), "relaxed", [add(1, 1)]);
      failing.failNextCommit("asked for", applied);
      await expect(storage.commit(put("a"), "relaxed", [add(1, 10)])).rejects.toBeInstanceOf(StorageError);
      await storage.commit(put("b"), "relaxed", [add(1, 100)]);
      expect(memory.disk.stores.records.get("a") !== undefined).toBe(applied);
      expect(await loaded(memory.disk)).toEqual([{ leaf: 1, digest: applied ? 111 : 101 }]);
    }
  });

  test("are checkpointed after 1,024 transactions, and closing waits for the checkpoint", async () => {
    const { memory, storage } = await opened();
    for (let i = 0; i < 1_023; i++) await storage.commit([], "relaxed", [add(i % 5, 1)]);
    expect(rows(memory)).toBe(1_023);
    await storage.commit([], "relaxed", [add(9_999, 9)]);
    await storage.close();
    expect(memory.disk.stores.leaves.keys().map((key) => key.split(" ")[0])).toEqual(["stretch", "stretch"]);
    expect((await loaded(memory.disk)).map(({ leaf, digest }) => [leaf, digest])).toEqual([
      [0, 205],
      [1, 205],
      [2, 205],
      [3, 204],
      [4, 204],
      [9_999, 9],
    ]);
  });

  test("match a simple model after any commits, failures and restarts", async () => {
    const commit = fc.record({
      leaf: fc.nat(5),
      change: fc.constantFrom("add", "set"),
      digest: fc.nat(2 ** 40),
      fate: fc.constantFrom("stored", "stored", "lost", "kept", "restart"),
    });
    await fc.assert(
      fc.property(fc.array(commit, { maxLength: 40, size: "max" }), async (list) => {
        const disk = new MemoryDisk();
        const table = new Map<number, number>();
        let failing = new FailingStorage(new MemoryStorage({ disk }));
        let storage = new GroupCommit(failing);
        await storage.open();
        for (const { leaf, change, digest, fate } of list) {
          if (fate === "restart") {
            await storage.close();
            failing = new FailingStorage(new MemoryStorage({ disk }));
            storage = new GroupCommit(failing);
            await storage.open();
            expect(Object.fromEntries((await storage.loadLeaves()).map((sum) => [sum.leaf, sum.digest]))).toEqual(
              Object.fromEntries(table),
            );
            continue;
          }
          if (fate !== "stored") failing.failNextCommit("asked for", fate === "kept");
          await storage.commit(put("k"), "relaxed", [{ leaf, change, digest }]).catch(() => undefined);
          if (fate === "lost") continue;
          const sum = change === "set" ? digest : (table.get(leaf) ?? 0) + digest;
          if (sum === 0) table.delete(leaf);
          else table.set(leaf, sum);
        }
        await storage.close();
        expect(await loaded(disk)).toEqual(
          [...table].map(([leaf, digest]) => ({ leaf, digest })).sort((a, b) => a.leaf - b.leaf),
        );
      }),
      { numRuns: 100 },
    );
  });

  test("cannot be loaded from a closed storage", async () => {
    const { storage } = await opened();
    await storage.close();
    await expect(storage.loadLeaves()).rejects.toBeInstanceOf(StorageError);
  });
});
