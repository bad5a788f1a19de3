/**
 * The storage contract on an in-memory IndexedDB in Node, plus connection failures. The same contract also runs in a
 * real browser.
 */

import "fake-indexeddb/auto";
import { openDB } from "idb";
import { describe, expect, test, vi } from "vitest";
import { StorageError } from "../../base/errors.ts";
import { GroupCommit } from "../driver/group-commit.ts";
import { JOURNAL_LIMITS, Journal } from "../driver/journal.ts";
import { STORE_NAMES } from "../driver/memory-storage.ts";
import type { StorageWrite } from "../driver/ports.ts";
import { describeStorageContract } from "../driver/testing/storage-contract.ts";
import { LATE_AFTER_MS } from "../wire/link.ts";
import { IndexedDbStorage, openNodeDatabase, type ClosedReason } from "./indexeddb-storage.ts";
import { SCHEMA_VERSION } from "./node-database-upgrade.ts";
import { pageClock } from "./page-clock.ts";

let disks = 0;
const freshName = () => `tabring/test/${disks++}`;

function whole<Result>(request: IDBRequest<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error ?? new Error("failed"));
  });
}

const EAGER = { ...JOURNAL_LIMITS, foldAboveBytes: 10_000, bytesMax: 30_000, foldWrites: 4 };

for (const [name, wrap] of [
  ["IndexedDB in memory", (storage: IndexedDbStorage) => storage],
  ["a journal over it", (storage: IndexedDbStorage) => new Journal(storage, pageClock)],
  ["a journal that checkpoints constantly", (storage: IndexedDbStorage) => new Journal(storage, pageClock, EAGER)],
] as const)
  describeStorageContract(name, {
    persistent: true,
    makeDisk: () => {
      const databaseName = freshName();
      return {
        storage: () => wrap(new IndexedDbStorage({ databaseName })),
        remove: async () => void (await whole(indexedDB.deleteDatabase(databaseName))),
      };
    },
  });

const put = (key: string, byte: number): StorageWrite[] => [{ store: "records", key, value: Uint8Array.of(byte) }];
const get = (key: string) => [{ store: "records", key }] as const;

/** Runs `body` and returns every connection that it opened, so that a test can drop them as a browser would. */
async function connectionsOf(body: () => Promise<unknown>): Promise<IDBDatabase[]> {
  const opened: IDBDatabase[] = [];
  const open = indexedDB.open.bind(indexedDB);
  indexedDB.open = (name, version) => {
    const request = open(name, version);
    request.addEventListener("success", () => opened.push(request.result));
    return request;
  };
  try {
    await body();
  } finally {
    indexedDB.open = open;
  }
  return opened;
}

describe("IndexedDbStorage, when its connection dies", () => {
  test("resumes all waiting calls in order if the database is unchanged", async () => {
    const databaseName = freshName();
    const storage = new IndexedDbStorage({ databaseName });
    const [connection] = await connectionsOf(() => storage.open());
    await storage.commit(put("a", 1), "relaxed");
    connection!.close();
    const calls = [
      storage.commit(put("a", 2), "relaxed"),
      storage.commit(put("a", 3), "strict"),
      storage.read(get("a")),
    ] as const;
    const late = storage.commit(put("a", 4), "relaxed");
    expect((await Promise.all(calls))[2]).toEqual([Uint8Array.of(3)]);
    await late;
    expect(await storage.read(get("a"))).toEqual([Uint8Array.of(4)]);
    await storage.close();
  });

  test("reports once that the data is gone, and refuses all further calls", async () => {
    const databaseName = freshName();
    let wiped = 0;
    const storage = new IndexedDbStorage({ databaseName, onWiped: () => wiped++ });
    const [connection] = await connectionsOf(() => storage.open());
    await storage.commit(put("a", 1), "relaxed");
    connection!.close();
    await whole(indexedDB.deleteDatabase(databaseName));
    const outcomes = await Promise.allSettled([storage.read(get("a")), storage.commit(put("a", 2), "relaxed")]);
    for (const outcome of outcomes)
      expect(outcome.status === "rejected" && outcome.reason).toBeInstanceOf(StorageError);
    await expect(storage.read(get("a"))).rejects.toThrow(/start as a new node/);
    expect(wiped).toBe(1);
    expect((await indexedDB.databases()).map(({ name }) => name)).not.toContain(databaseName);
    await storage.close();
  });

  test("refuses calls if the data belongs to another identity", async () => {
    const databaseName = freshName();
    let wiped = 0;
    const storage = new IndexedDbStorage({ databaseName, onWiped: () => wiped++ });
    const [connection] = await connectionsOf(() => storage.open());
    connection!.close();
    await whole(indexedDB.deleteDatabase(databaseName));
    const other = new IndexedDbStorage({ databaseName });
    await other.open();
    await expect(storage.commit(put("a", 1), "relaxed")).rejects.toBeInstanceOf(StorageError);
    expect(wiped).toBe(1);
    expect(await other.read(get("a"))).toEqual([undefined]);
    await other.close();
  });

  test("refuses to open if the expected store id is not found", async () => {
    const databaseName = freshName();
    const { database } = await openNodeDatabase(databaseName);
    database.close();
    let wiped = 0;
    const storage = new IndexedDbStorage({ databaseName, storeId: "another", onWiped: () => wiped++ });
    await expect(storage.open()).rejects.toBeInstanceOf(StorageError);
    await expect(storage.commit(put("a", 1), "relaxed")).rejects.toBeInstanceOf(StorageError);
    expect(wiped).toBe(1);
    await whole(indexedDB.deleteDatabase(databaseName));
  });

  test("rejects waiting calls if reopening fails, and retries on the next call", async () => {
    const databaseName = freshName();
    const storage = new IndexedDbStorage({ databaseName });
    const [connection] = await connectionsOf(() => storage.open());
    connection!.close();
    const open = indexedDB.open.bind(indexedDB);
    indexedDB.open = () => {
      throw new DOMException("the disk is on fire", "UnknownError");
    };
    try {
      await expect(storage.commit(put("a", 1), "relaxed")).rejects.toThrow(/on fire/);
      await expect(storage.read(get("a"))).rejects.toBeInstanceOf(StorageError);
    } finally {
      indexedDB.open = open;
    }
    await storage.commit(put("a", 2), "relaxed");
    expect(await storage.read(get("a"))).toEqual([Uint8Array.of(2)]);
    await storage.close();
  });

  test("refuses waiting calls and leaves nothing open if it is closed meanwhile", async () => {
    const databaseName = freshName();
    const storage = new IndexedDbStorage({ databaseName });
    const [connection] = await connectionsOf(() => storage.open());
    connection!.close();
    const waiting = storage.commit(put("a", 1), "relaxed");
    const refused = expect(waiting).rejects.toBeInstanceOf(StorageError);
    await storage.close();
    await refused;
    await whole(indexedDB.deleteDatabase(databaseName));
  });
});

describe("IndexedDbStorage, a transaction that never ends", () => {
  /** A transaction of another tab that blocks all later ones until it is released. */
  async function stall(databaseName: string): Promise<() => Promise<void>> {
    const { database } = await openNodeDatabase(databaseName);
    const transaction = database.transaction(["records", "hints", "meta"], "readwrite");
    let free = false;
    const spin = async (): Promise<void> => {
      while (!free) await transaction.objectStore("records").get("x");
    };
    const spinning = spin();
    return async () => {
      free = true;
      await spinning;
      await transaction.done;
      database.close();
    };
  }

  test("fails as soon as the browser drops the connection, and the next call uses a new one", async () => {
    const databaseName = freshName();
    const storage = new IndexedDbStorage({ databaseName });
    const [connection] = await connectionsOf(() => storage.open());
    const free = await stall(databaseName);
    const hanging = storage.commit(put("a", 1), "relaxed");
    const refused = expect(hanging).rejects.toThrow(/not known/);
    // Simulate the browser's event directly, because the in-memory IndexedDB's forced close would wait for transactions
    // to end.
    const phases = { CAPTURING_PHASE: 1, AT_TARGET: 2, BUBBLING_PHASE: 3 };
    connection!.dispatchEvent({ type: "close", initialized: true, eventPath: [], ...phases } as unknown as Event);
    await refused;
    await free();
    await storage.commit(put("b", 2), "relaxed");
    expect(await storage.read(get("b"))).toEqual([Uint8Array.of(2)]);
    await storage.close();
  });

  test("fails after its time limit if the browser reports nothing", async () => {
    const databaseName = freshName();
    const storage = new IndexedDbStorage({ databaseName, transactionTimeoutMs: 20 });
    await storage.open();
    const free = await stall(databaseName);
    await expect(storage.commit(put("a", 1), "relaxed")).rejects.toBeInstanceOf(StorageError);
    await free();
    await storage.close();
  });
});

test("a commit that completed while the page was busy does not fail", async () => {
  const storage = new IndexedDbStorage({ databaseName: freshName(), transactionTimeoutMs: 20 });
  await storage.open();
  const commit = storage.commit(put("a", 1), "relaxed");
  // Block the page, so that its timers are due before it handles the browser's result.
  for (const until = performance.now() + 20 + 2 * LATE_AFTER_MS; performance.now() < until;);
  await commit;
  await storage.close();
});

describe("IndexedDbStorage, with other tabs", () => {
  test("closes when another tab upgrades the database, reports it, and rejects further calls", async () => {
    const databaseName = freshName();
    const reasons: ClosedReason[] = [];
    const old = new IndexedDbStorage({ databaseName, onClosed: (reason) => reasons.push(reason) });
    await old.open();
    const last = old.commit(put("a", 1), "relaxed");
    const upgraded = await openDB(databaseName, SCHEMA_VERSION + 1);
    await last;
    expect(reasons).toEqual(["upgraded"]);
    await expect(old.commit(put("a", 2), "relaxed")).rejects.toThrow(/[Rr]eload this page/);
    expect(await upgraded.get("records", "a")).toEqual(Uint8Array.of(1));
    upgraded.close();
    await old.close();
    const late = new IndexedDbStorage({ databaseName });
    await expect(late.open()).rejects.toThrow(/newer version of this page/);
  });

  test("closes when another tab deletes the database, and reports it", async () => {
    const databaseName = freshName();
    const reasons: ClosedReason[] = [];
    const storage = new IndexedDbStorage({ databaseName, onClosed: (reason) => reasons.push(reason) });
    await storage.open();
    await whole(indexedDB.deleteDatabase(databaseName));
    expect(reasons).toEqual(["deleted"]);
    await expect(storage.read(get("a"))).rejects.toBeInstanceOf(StorageError);
    await storage.close();
  });

  test("does not block other tabs while a claim has the database open", async () => {
    const databaseName = freshName();
    await openNodeDatabase(databaseName);
    await whole(indexedDB.deleteDatabase(databaseName));
  });

  test("reports an upgrade that another tab blocks, and does not hang", async () => {
    const databaseName = freshName();
    const stubborn = await whole(indexedDB.open(databaseName));
    const storage = new IndexedDbStorage({ databaseName });
    await expect(storage.open()).rejects.toThrow(/Close or reload the other tabs/);
    stubborn.close();
    // The rejected open request succeeded later and closed its connection, so it blocks nothing.
    await whole(indexedDB.deleteDatabase(databaseName));
  });

  test("times out an open that is queued behind a blocked deletion", async () => {
    const databaseName = freshName();
    const stubborn = await whole(indexedDB.open(databaseName));
    const deleted = whole(indexedDB.deleteDatabase(databaseName));
    const storage = new IndexedDbStorage({ databaseName, openTimeoutMs: 20 });
    await expect(storage.open()).rejects.toThrow(/could not be opened in time/);
    stubborn.close();
    await deleted;
  });

  test("does not touch a database of another application", async () => {
    const databaseName = freshName();
    (await whole(indexedDB.open(databaseName, 1))).close();
    await expect(new IndexedDbStorage({ databaseName }).open()).rejects.toThrow(/not created by Tabring/);
    await whole(indexedDB.deleteDatabase(databaseName));
  });
});

test("a failed write rejects its whole commit with the cause, and later commits still work", async () => {
  const databaseName = freshName();
  const storage = new IndexedDbStorage({ databaseName });
  await storage.open();
  const bad = { toString: () => "no key" } as unknown as string;
  const commit = storage.commit([...put("a", 1), { store: "records", key: bad, value: Uint8Array.of(1) }], "relaxed");
  await expect(commit).rejects.toThrow(/DataError/);
  await storage.commit(put("b", 1), "relaxed");
  expect(await storage.read([...get("a"), ...get("b")])).toEqual([undefined, Uint8Array.of(1)]);
  await storage.close();
});

test("a scan reads at most one small page beyond its limit", async () => {
  const databaseName = freshName();
  const storage = new IndexedDbStorage({ databaseName });
  await storage.open();
  await storage.commit(
    Array.from({ length: 200 }, (_, i) => ({
      store: "records",
      key: String(i).padStart(3, "0"),
      value: new Uint8Array(1_000),
    })),
    "relaxed",
  );
  const getAll = vi.spyOn(IDBObjectStore.prototype, "getAll");
  const page = await storage.scan("records", { after: "", before: "x", countMax: 10_000, bytesMax: 50_000 });
  expect([page.entries.length, page.done]).toEqual([50, false]);
  const asked = getAll.mock.calls.map((call) => Number((call as unknown[])[1] ?? Infinity));
  expect(asked.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(51);
  getAll.mockRestore();
  await storage.close();
});

describe("the sentinels", () => {
  async function folded(databaseName: string): Promise<IndexedDbStorage> {
    const storage = new IndexedDbStorage({ databaseName });
    await storage.open();
    await storage.append(put("a", 1), "relaxed", [2, Uint8Array.of(1), Uint8Array.of(2)]);
    await storage.listKeys({ from: "", before: "", reverse: false, countMax: 1 });
    await storage.removeRows(0, 2);
    return storage;
  }

  test("sort first in every store after a checkpoint, survive journal removal, and are hidden from reads", async () => {
    const databaseName = freshName();
    const storage = await folded(databaseName);
    const puts = vi.spyOn(IDBObjectStore.prototype, "put");
    await storage.removeRows(0, Infinity);
    expect(puts).not.toHaveBeenCalled();
    puts.mockRestore();
    const { database } = await openNodeDatabase(databaseName);
    // The record has an entry in the key index.
    const others: Record<string, unknown[]> = { records: ["a"], meta: [[""]] };
    for (const store of [...STORE_NAMES, "journal", "bodies"] as const)
      expect(await database.getAllKeys(store), store).toEqual([-1, ...(others[store] ?? [])]);
    database.close();
    const { entries } = await storage.scan("records", { after: "", before: "~", countMax: 9, bytesMax: 99 });
    expect([entries, await storage.readRows(0, Infinity)]).toEqual([[["a", Uint8Array.of(1)]], []]);
    await storage.close();
  });

  test("may fail on a full disk without preventing the removal of journal entries", async () => {
    const { put: original } = Object.getOwnPropertyDescriptors(IDBObjectStore.prototype);
    const puts = vi.spyOn(IDBObjectStore.prototype, "put").mockImplementation(function (this: unknown, value, key) {
      if (key === -1) throw new DOMException("No room.", "QuotaExceededError");
      return original.value!.call(this, value, key);
    });
    const storage = await folded(freshName());
    expect(puts.mock.results.at(-1)!.type).toBe("throw");
    puts.mockRestore();
    expect(await storage.readRows(0, Infinity)).toEqual([]);
    await storage.close();
  });
});

test.each(["close", "abandon"] as const)("%s flushes relaxed writes, and only those", async (end) => {
  const flushes = [];
  for (const commits of [[], ["relaxed"], ["relaxed", "strict"], ["strict", "relaxed"]] as const) {
    const storage = new IndexedDbStorage({ databaseName: freshName() });
    await storage.open();
    for (const durability of commits) await storage.append(put("a", 1), durability);
    const transactions = vi.spyOn(IDBDatabase.prototype, "transaction");
    void storage[end]();
    flushes.push(transactions.mock.calls.map(([, , options]) => options?.durability));
    await storage.close();
    vi.restoreAllMocks();
  }
  expect(flushes).toEqual([[], ["strict"], [], ["strict"]]);
});

test("a record and its leaf sum take one put in one store, and an empty flush writes a dummy value", async () => {
  const journal = new Journal(new IndexedDbStorage({ databaseName: freshName() }), pageClock);
  const storage = new GroupCommit(journal);
  await storage.open();
  // A new database builds its index in the background, and a listing waits for that.
  await journal.listKeys({ from: "", before: "z", reverse: false, countMax: 1 });
  const transactions = vi.spyOn(IDBDatabase.prototype, "transaction");
  const puts = vi.spyOn(IDBObjectStore.prototype, "put");
  await storage.commit(put("a", 1), "relaxed", [{ leaf: 1, change: "add", digest: 1 }]);
  expect(puts).toHaveBeenCalledTimes(1);
  await storage.commit([], "strict");
  expect(puts).toHaveBeenCalledTimes(2);
  expect(transactions.mock.calls).toEqual([
    [["journal"], "readwrite", { durability: "relaxed" }],
    [["journal", "identity"], "readwrite", { durability: "strict" }],
  ]);
  vi.restoreAllMocks();
  await storage.close();
});
