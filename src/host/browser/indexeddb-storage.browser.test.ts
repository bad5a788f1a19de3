/** The storage contract on a real IndexedDB, both directly and as a node wraps it, plus quota and deletion cases. */

import { deleteDB } from "idb";
import { describe, expect, test } from "vitest";
import { cdp } from "vitest/browser";
import { crc32 } from "../../base/crc32.ts";
import { StorageError } from "../../base/errors.ts";
import { GroupCommit } from "../driver/group-commit.ts";
import { JOURNAL_LIMITS, Journal } from "../driver/journal.ts";
import type { StorageWrite } from "../driver/ports.ts";
import { describeStorageContract } from "../driver/testing/storage-contract.ts";
import { IndexedDbStorage } from "./indexeddb-storage.ts";
import { pageClock } from "./page-clock.ts";

const EAGER = { ...JOURNAL_LIMITS, foldAboveBytes: 10_000, foldWrites: 4, bodyFromBytes: 2, bodiesKeptBytes: 0 };

const crc32Of = (bytes: Uint8Array): number => crc32(bytes);
const freshName = () => `tabring/test-${crypto.randomUUID()}/0`;
const put = (key: string, value: Uint8Array): StorageWrite[] => [{ store: "records", key, value }];

for (const [name, wrap] of [
  ["IndexedDB", (storage: IndexedDbStorage) => storage],
  ["group commit over IndexedDB", (storage: IndexedDbStorage) => new GroupCommit(storage, pageClock)],
  ["a journal over IndexedDB", (storage: IndexedDbStorage) => new Journal(storage, pageClock, EAGER)],
] as const)
  describeStorageContract(name, {
    persistent: true,
    makeDisk: () => {
      const databaseName = freshName();
      return {
        storage: () => wrap(new IndexedDbStorage({ databaseName })),
        remove: () => deleteDB(databaseName),
      };
    },
  });

/** Random bytes, because browsers compress what they store. */
function incompressible(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at += 65_536) crypto.getRandomValues(bytes.subarray(at, at + 65_536));
  return bytes;
}

describe("in a real browser", () => {
  const session = (): { send(method: string, parameters: object): Promise<unknown> } => cdp();
  const clearSiteData = () =>
    session().send("Storage.clearDataForOrigin", { origin: location.origin, storageTypes: "indexeddb" });

  test("when site data is deleted, an open storage reports it and refuses all further calls", async () => {
    let tellWiped = (): void => {};
    const wiped = new Promise<void>((resolve) => (tellWiped = resolve));
    const storage = new IndexedDbStorage({ databaseName: freshName(), onWiped: () => tellWiped() });
    await storage.open();
    await storage.commit(put("a", Uint8Array.of(1)), "relaxed");
    await clearSiteData();
    await expect(storage.commit(put("a", Uint8Array.of(2)), "relaxed")).rejects.toBeInstanceOf(StorageError);
    await wiped;
    await expect(storage.read([{ store: "records", key: "a" }])).rejects.toThrow(/start as a new node/);
    await storage.close();
    expect(await indexedDB.databases()).toEqual([]);
  });

  test("a write over the quota fails with a quota error; acknowledged data stays, and small writes work", async () => {
    const databaseName = freshName();
    // The browser caches the available space for a while. Clearing the site's data resets that cache.
    await clearSiteData();
    await session().send("Storage.overrideQuotaForOrigin", { origin: location.origin, quotaSize: 3 * 1_048_576 });
    const storage = new Journal(new IndexedDbStorage({ databaseName }), pageClock);
    try {
      await storage.open();
      await storage.commit(put("kept", Uint8Array.of(7)), "strict");
      const failure = await storage.commit(put("large", incompressible(8 * 1_048_576)), "relaxed").then(
        () => undefined,
        (error: unknown) => error,
      );
      expect(failure).toBeInstanceOf(StorageError);
      expect((failure as StorageError).message).toMatch(/quota/);
      expect((failure as StorageError).code).toBe("storage");
      expect(await storage.read([{ store: "records", key: "kept" }])).toEqual([Uint8Array.of(7)]);
      await storage.commit(put("small", Uint8Array.of(8)), "relaxed");
    } finally {
      await session().send("Storage.overrideQuotaForOrigin", { origin: location.origin });
      await storage.close();
      await deleteDB(databaseName);
    }
  });

  test("a payload span is read across pieces, and missing bytes read as zeros", async () => {
    const databaseName = freshName();
    const storage = new IndexedDbStorage({ databaseName });
    await storage.open();
    const body = incompressible(200_000);
    await storage.append([], "relaxed", [2, Uint8Array.of(1), body]);
    const spans = [
      [0, 5],
      [63_990, 10],
      [63_999, 64_002],
      [199_000, 1_000],
    ] as const;
    const read = await storage.readBodies(spans.map(([at, length]) => ({ number: 2, at, length })));
    expect(read.map(crc32Of)).toEqual(spans.map(([at, length]) => crc32Of(body.subarray(at, at + length))));
    await storage.removeRows(2, 2);
    expect(await storage.readBodies([{ number: 2, at: 7, length: 3 }])).toEqual([new Uint8Array(3)]);
    await storage.close();
    await deleteDB(databaseName);
  });

  test("an abandoned storage aborts its reads and rejects new calls; its last write is preserved", async () => {
    const databaseName = freshName();
    const [left, next] = [new IndexedDbStorage({ databaseName }), new IndexedDbStorage({ databaseName })];
    await left.open();
    const calls = [left.commit(put("a", Uint8Array.of(1)), "relaxed"), left.read([{ store: "records", key: "a" }])];
    left.abandon();
    left.abandon();
    calls.push(left.commit(put("a", Uint8Array.of(2)), "relaxed"));
    const outcomes = Promise.allSettled(calls);
    await next.open();
    expect(await next.read([{ store: "records", key: "a" }])).toEqual([Uint8Array.of(1)]);
    expect((await outcomes).map(({ status }) => status)).toEqual(["fulfilled", "rejected", "rejected"]);
    await next.close();
    await deleteDB(databaseName);
  });

  test("the storage does not block another connection that deletes the database", async () => {
    const databaseName = freshName();
    const reasons: string[] = [];
    const storage = new IndexedDbStorage({ databaseName, onClosed: (reason) => reasons.push(reason) });
    await storage.open();
    await deleteDB(databaseName);
    expect(reasons).toEqual(["deleted"]);
    await expect(storage.read([{ store: "records", key: "a" }])).rejects.toBeInstanceOf(StorageError);
    await storage.close();
  });
});
