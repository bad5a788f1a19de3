import { expect, test } from "vitest";
import { StorageError } from "../../../base/errors.ts";
import { FailingStorage } from "./failing-storage.ts";
import { MemoryDisk, MemoryStorage } from "../memory-storage.ts";
import { describeStorageContract } from "./storage-contract.ts";

describeStorageContract("in front of memory, without failures", {
  persistent: true,
  makeDisk: () => {
    const disk = new MemoryDisk();
    return { storage: () => new FailingStorage(new MemoryStorage({ disk })), remove: async () => {} };
  },
});

const one = (key: string, byte: number) => [{ store: "records", key, value: Uint8Array.of(byte) }] as const;

test("held commits are neither applied nor acknowledged until they are released, in their order", async () => {
  const memory = new MemoryStorage();
  const storage = new FailingStorage(memory);
  await storage.open();
  storage.holdCommits();
  const settled: string[] = [];
  const first = storage.commit(one("a", 1), "relaxed").then(() => settled.push("first"));
  const second = storage.commit(one("a", 2), "strict").then(() => settled.push("second"));
  expect(await storage.read([{ store: "records", key: "a" }])).toEqual([undefined]);
  expect(storage.commitsHeld).toBe(2);
  expect(settled).toEqual([]);
  storage.releaseCommits();
  await Promise.all([first, second]);
  expect(settled).toEqual(["first", "second"]);
  expect(await storage.read([{ store: "records", key: "a" }])).toEqual([Uint8Array.of(2)]);
  expect(memory.counts).toMatchObject({ commits: 2, strict: 1 });
});

test("closing loses held commits, as a crash would", async () => {
  const disk = new MemoryDisk();
  const storage = new FailingStorage(new MemoryStorage({ disk }));
  await storage.open();
  await storage.commit(one("a", 1), "relaxed");
  storage.holdCommits();
  const lost = storage.commit(one("a", 2), "relaxed");
  const refused = expect(lost).rejects.toBeInstanceOf(StorageError);
  await storage.close();
  await refused;
  const next = new MemoryStorage({ disk });
  await next.open();
  expect(await next.read([{ store: "records", key: "a" }])).toEqual([Uint8Array.of(1)]);
});

test("a failed commit may have been applied or not, and the next one succeeds", async () => {
  const memory = new MemoryStorage();
  const storage = new FailingStorage(memory);
  await storage.open();
  storage.failNextCommit("the disk is on fire");
  await expect(storage.commit(one("a", 1), "relaxed")).rejects.toThrow(/on fire.*unknown/);
  storage.failNextCommit("power lost", true);
  await expect(storage.commit(one("b", 1), "relaxed")).rejects.toBeInstanceOf(StorageError);
  await storage.commit(one("c", 1), "relaxed");
  const values = await storage.read(["a", "b", "c"].map((key) => ({ store: "records", key }) as const));
  expect(values).toEqual([undefined, Uint8Array.of(1), Uint8Array.of(1)]);
  storage.failNextRead();
  await expect(storage.read([{ store: "records", key: "c" }])).rejects.toBeInstanceOf(StorageError);
  expect(await storage.read([{ store: "records", key: "c" }])).toEqual([Uint8Array.of(1)]);
});
