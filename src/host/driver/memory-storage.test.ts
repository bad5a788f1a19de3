import { expect, test } from "vitest";
import * as fc from "fast-check";
import { MemoryDisk, MemoryStorage, SortedBytes } from "./memory-storage.ts";
import { describeStorageContract } from "./testing/storage-contract.ts";

describeStorageContract("memory", {
  persistent: true,
  makeDisk: () => {
    const disk = new MemoryDisk();
    return { storage: () => new MemoryStorage({ disk }), remove: async () => {} };
  },
});

test("a full disk rejects commits that add data, and accepts them once there is space", async () => {
  const storage = new MemoryStorage({ bytesMax: 100 });
  await storage.open();
  const put = (key: string, length: number) =>
    storage.commit([{ store: "records", key, value: new Uint8Array(length) }], "relaxed");
  await put("a", 90);
  await expect(put("b", 50)).rejects.toThrow(/full/);
  await storage.commit([{ store: "records", key: "a", value: null }], "relaxed");
  await put("b", 50);
  expect(storage.disk.bytes).toBe(52);
});

test("SortedBytes keeps its order through any sets, deletes and scans", async () => {
  const step = fc.record({ key: fc.string({ maxLength: 3 }), kind: fc.constantFrom("set", "set", "delete", "keys") });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const map = new SortedBytes();
      const model = new Set<string>();
      for (const { key, kind } of steps) {
        if (kind === "set") {
          map.set(key, new Uint8Array(0));
          model.add(key);
        } else if (kind === "delete") {
          map.delete(key);
          model.delete(key);
        } else expect(map.keys()).toEqual([...model].sort());
      }
      expect(map.keys()).toEqual([...model].sort());
    }),
  );
});

test("thousands of keys stay in order while whole ranges are removed and filled again", () => {
  const map = new SortedBytes();
  const keys = new Set<string>();
  for (const [from, to] of [
    ["2", "7"],
    ["", "3"],
    ["5", "~"],
    ["", "~"],
    ["", ""],
  ] as const) {
    for (let i = 0; i < 3_000; i++) keys.add(String((i * 7_919) % 10_000));
    for (const key of keys) map.set(key, Uint8Array.of(1));
    for (const key of keys) if (key > from && key < to && keys.delete(key)) map.delete(key);
    const sorted = [...keys].sort();
    expect(map.keys()).toEqual(sorted);
    const { entries } = map.scan({ after: "15", before: "85", countMax: Infinity, bytesMax: Infinity });
    expect(entries.map(([key]) => key)).toEqual(sorted.filter((key) => key > "15" && key < "85"));
  }
});
