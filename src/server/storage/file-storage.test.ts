import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, readdirSync, statSync } from "node:fs";
import { appendFile, mkdtemp, readdir, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { StorageError } from "../../base/errors.ts";
import { keysIn } from "../../core/dynamo/ring/key-range.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import { describeStorageContract } from "../../host/driver/testing/storage-contract.ts";
import { Database } from "./database.ts";
import { FileStorage, type FileStorageOptions } from "./file-storage.ts";
import { decodeKey, encodeKey } from "./row-key.ts";
import { fillDisk } from "./testing/full-disk.ts";

describeStorageContract("a SQLite database", {
  persistent: true,
  makeDisk: async () => {
    const folder = await mkdtemp(join(tmpdir(), "tabring-"));
    return { storage: () => new FileStorage({ folder }), remove: () => rm(folder, { recursive: true }) };
  },
});

let folder: string;
let file: string;
let lock: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-"));
  file = join(folder, "tabring.db");
  lock = join(folder, "tabring.lock");
});
afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  await rm(folder, { recursive: true });
});

const put = (key: string, value: Uint8Array | string): StorageWrite[] => [
  { store: "records", key, value: typeof value === "string" ? new TextEncoder().encode(value) : value },
];
async function opened(options: Partial<FileStorageOptions> = {}): Promise<FileStorage> {
  const storage = new FileStorage({ folder, ...options });
  await storage.open();
  return storage;
}
async function valueOf(storage: FileStorage, key: string): Promise<string | undefined> {
  const [value] = await storage.read([{ store: "records", key }]);
  return value === undefined ? undefined : new TextDecoder().decode(value);
}
const remove = (key: string): StorageWrite[] => [{ store: "records", key, value: null }];
const inFiles = (text: string) => readdirSync(folder).some((name) => readFileSync(join(folder, name)).includes(text));
const bytesOnDisk = () => statSync(file).size + statSync(`${file}-wal`).size;
const leftovers = async () => (await readdir(folder)).filter((name) => !/^tabring\.(log|db|db\.end)$/.test(name));

describe("FileStorage, keys", () => {
  const units = ["\0", "\x01", "\x02", "a", "\ud7ff", "\ud800", "\udbff", "\udc00", "\udfff", "\ue000", "\uffff"];
  const keys = fc.string({ unit: fc.constantFrom(...units), maxLength: 4 });

  test("the encoding is reversible, and its UTF-8 has the order of the UTF-16 units", async () => {
    await fc.assert(
      fc.property(keys, keys, (a, b) => {
        const [left, right] = [Buffer.from(encodeKey(a)), Buffer.from(encodeKey(b))];
        expect([decodeKey(left.toString()), left.compare(right)]).toEqual([a, a < b ? -1 : Number(a > b)]);
      }),
    );
  });

  test("records are listed by key, without their position", async () => {
    const storage = await opened();
    const names = units.flatMap((first) => units.map((second) => first + second));
    const writes = names.flatMap((name) => put(randomBytes(4).toString("hex") + name, ""));
    await storage.commit([...writes, { store: "hints", key: "00000000a hint", value: new Uint8Array(1) }], "strict");
    const ranges = fc.record({
      from: keys,
      before: keys,
      reverse: fc.boolean(),
      countMax: fc.constantFrom(3, Infinity),
    });
    await fc.assert(
      fc.property(ranges, async (range) => {
        expect(await storage.listKeys(range)).toEqual(keysIn(range, names));
      }),
    );
    await storage.close();
  });
});

describe("FileStorage, groups, limits and compaction", () => {
  test("waiting commits are written and flushed together", async () => {
    const storage = await opened();
    await Promise.all(Array.from({ length: 100 }, (_, i) => storage.commit(put(`k${i}`, "x"), "strict")));
    expect(storage.counts).toMatchObject({ commits: 100, flushes: 1 });
    await storage.close();
  });

  test("a full store refuses a write with an error and still accepts what fits", async () => {
    const storage = await opened({ dataBytesMax: 1_000 });
    await storage.commit(put("a", new Uint8Array(900)), "relaxed");
    await expect(storage.commit(put("b", new Uint8Array(900)), "relaxed")).rejects.toThrow(
      /full: the limit is 1000 bytes/,
    );
    await storage.commit([{ store: "records", key: "a", value: null }], "relaxed");
    await storage.commit(put("b", new Uint8Array(900)), "relaxed");
    await storage.close();
    const smaller = await opened({ dataBytesMax: 500 });
    expect(smaller.trouble).toBe("full");
    await smaller.commit(put("b", new Uint8Array(100)), "relaxed");
    expect(smaller.trouble).toBeUndefined();
    await smaller.close();
  });

  test("commits that share a group are refused one by one", async () => {
    const storage = await opened({ dataBytesMax: 1_000 });
    const commits = [600, 600, 100].map((bytes, i) => storage.commit(put(`k${i}`, new Uint8Array(bytes)), "relaxed"));
    expect((await Promise.allSettled(commits)).map(({ status }) => status)).toEqual([
      "fulfilled",
      "rejected",
      "fulfilled",
    ]);
    await storage.close();
  });

  test("a full store accepts a commit that shrinks it, even if its first write adds a key", async () => {
    const first = await opened();
    await first.commit(put("a", new Uint8Array(900)), "relaxed");
    await first.close();
    const storage = await opened({ dataBytesMax: 100 });
    await storage.commit([...put("b", new Uint8Array(500)), ...remove("a")], "relaxed");
    expect(storage.sizes.bucketBytes).toBe(502);
    await storage.close();
  });

  test("overwriting reuses the space, and deleting gives it back", async () => {
    const storage = await opened();
    const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);
    for (let round = 0; round < 30; round++)
      await storage.commit(
        keys.flatMap((key) => put(key, new Uint8Array(30_000).fill(round))),
        "relaxed",
      );
    // The data is 3 MB, and the write-ahead log is reused once it exceeds 4 MB.
    expect(bytesOnDisk()).toBeLessThan(12_000_000);
    await storage.commit(keys.slice(1).flatMap(remove), "relaxed");
    await storage.compact();
    expect([bytesOnDisk() < 100_000, storage.sizes.fileBytes]).toEqual([true, bytesOnDisk()]);
    await storage.close();
    const next = await opened();
    expect(await next.read([{ store: "records", key: "k0" }])).toEqual([new Uint8Array(30_000).fill(29)]);
    await next.close();
    expect(await leftovers()).toEqual([]);
  });

  test.each(["a timer", "a restart"])("a deleted value leaves the files after %s", async (trigger) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    let storage = await opened();
    await storage.compact();
    await storage.commit([...put("a", "my password"), ...put("b", "my password".repeat(2_000))], "strict");
    await storage.commit([...remove("a"), ...put("b", "other")], "strict");
    expect(inFiles("my password")).toBe(true);
    if (trigger === "a timer") vi.advanceTimersByTime(5_000);
    else storage = await storage.close().then(() => opened());
    vi.useRealTimers();
    await expect.poll(() => inFiles("my password"), { timeout: 60_000 }).toBe(false);
    await storage.close();
  });

  test("no copy of a replaced value stays behind in a page that SQLite has rebuilt", async () => {
    const storage = await opened();
    const live = new Map<string, string>();
    const steps = await fc.sample(fc.noBias(fc.tuple(fc.nat(1_999), fc.nat(600))), { numRuns: 10_000, seed: 1 });
    const writes = steps.flatMap(([key, length], i) => {
      live.set(`k${key}`, `<${i}>`);
      return put(`k${key}`, `<${i}>`.padEnd(length, "."));
    });
    await storage.commit(writes, "strict");
    await storage.compact();
    await storage.close();
    const found = new Set(readFileSync(file, "latin1").match(/<\d+>(?=\.{20})/g));
    for (const mark of live.values()) found.delete(mark);
    expect([...found]).toEqual([]);
    await (await opened()).close();
  });

  test("commits and purges do not wait for a reader, which keeps its moment", async () => {
    const storage = await opened();
    await storage.commit(put("a", "old"), "strict");
    const reader = await Database.open(file, "read");
    await storage.commit(put("a", "new"), "strict");
    await storage.compact();
    expect(await reader.read([{ store: "records", key: "a" }])).toEqual([new TextEncoder().encode("old")]);
    await reader.close();
    expect(await valueOf(storage, "a")).toBe("new");
    await storage.close();
  });

  test("only the owner can read the files", async () => {
    const storage = await opened();
    await storage.commit(put("a", "1"), "strict");
    const modes = readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777);
    if (process.platform !== "win32") expect(new Set(modes)).toEqual(new Set([0o600]));
    await storage.close();
  });
});

describe("FileStorage, a disk that fails", () => {
  const failure = (code: string) => Object.assign(new Error(`${code}: the disk is on fire`), { code });

  test("after a failed flush nothing is acknowledged or written until the folder is reopened", async () => {
    const storage = await opened();
    await storage.commit(put("a", "1"), "strict");
    vi.spyOn(Database.prototype, "commit").mockRejectedValueOnce(failure("EIO"));
    await expect(storage.commit(put("b", "2"), "relaxed")).rejects.toBeInstanceOf(StorageError);
    await expect(storage.commit(put("c", "3"), "relaxed")).rejects.toThrow(/writing has stopped/);
    await expect(storage.read([{ store: "records", key: "a" }])).rejects.toBeInstanceOf(StorageError);
    await storage.close();
    const next = await opened();
    expect([await valueOf(next, "a"), await valueOf(next, "c")]).toEqual(["1", undefined]);
    await next.close();
  });

  test("a transaction that fails half-way leaves no trace", async () => {
    await (await opened()).close();
    const database = await Database.open(file, "write");
    const unknown = { store: "unknown" as "records", key: "b", value: new Uint8Array(1) };
    await expect(database.commit([...put("a", "1"), unknown])).rejects.toThrow();
    await database.commit(put("c", "3"));
    await database.close();
    const storage = await opened();
    expect([await valueOf(storage, "a"), await valueOf(storage, "c")]).toEqual([undefined, "3"]);
    await storage.close();
  });

  test.each([
    ["full", "ENOSPC", /cannot be written: the disk is full/],
    ["read-only", "EROFS", /cannot be written: the disk is read-only/],
  ])(
    "a disk that becomes %s is told once, keeps reading, and is written again when it can be",
    async (_, code, text) => {
      const notices: string[] = [];
      const storage = await opened({ onNotice: (notice) => notices.push(notice) });
      await storage.commit(put("a", "1"), "strict");
      const writing = vi.spyOn(Database.prototype, "commit").mockRejectedValue(failure(code));
      for (const key of ["b", "c"]) await expect(storage.commit(put(key, "2"), "strict")).rejects.toThrow(text);
      expect(await valueOf(storage, "a")).toBe("1");
      writing.mockRestore();
      await storage.commit(put("d", "4"), "strict");
      expect(notices).toEqual([expect.stringMatching(text), expect.stringContaining("can be written again")]);
      await storage.close();
      const next = await opened();
      expect([await valueOf(next, "b"), await valueOf(next, "d")]).toEqual([undefined, "4"]);
      await next.close();
    },
  );

  test("on a full disk, a delete uses the reserve, even if it arrives together with a put", async () => {
    const storage = await opened();
    await storage.commit(put("a", "1"), "strict");
    fillDisk();
    await expect(storage.commit(put("b", "2"), "strict")).rejects.toThrow("the disk is full");
    const together = await Promise.allSettled(
      [put("b", "2"), remove("a")].map((each) => storage.commit(each, "strict")),
    );
    expect(together.map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
    await expect(storage.commit(put("b", "2"), "strict")).rejects.toThrow("the disk is full");
    await storage.close();
  });

  test.each([
    ["deleted", () => rm(file)],
    ["appended to", () => appendFile(file, "more")],
    ["robbed of its write-ahead log", () => truncate(`${file}-wal`, 100)],
    [
      "written by another server",
      async () => {
        const other = await Database.open(file, "write");
        await other.commit(put("x", "1")).finally(() => other.close());
      },
    ],
  ])("a database that is %s while it is open takes no further write", async (_, change) => {
    const storage = await opened();
    await storage.compact();
    await storage.commit(put("a", "1"), "strict");
    await change();
    await expect(storage.commit(put("b", "2"), "strict")).rejects.toThrow(/by another program/);
    await expect(storage.commit(put("c", "3"), "strict")).rejects.toThrow(/writing has stopped/);
    await storage.close();
  });

  test.each([
    ["ENOSPC", /cannot be used: the disk is full\. No data was lost\./],
    ["EDQUOT", /the disk is full/],
    ["EIO", /the disk is on fire/],
  ])("%s while the database is created is reported, and no partial file is left", async (code, text) => {
    vi.spyOn(Database.prototype, "commit").mockRejectedValueOnce(failure(code));
    await expect(opened()).rejects.toThrow(text);
    expect(await readdir(folder)).toEqual([]);
    await (await opened()).close();
  });

  test("a failed purge is reported once, and costs only disk space", async () => {
    const notices: string[] = [];
    vi.spyOn(Database.prototype, "purge").mockRejectedValue(failure("ENOSPC"));
    const storage = await opened({ onNotice: (text) => notices.push(text) });
    await storage.compact();
    await storage.commit(put("d", "4"), "strict");
    expect(notices).toEqual([expect.stringMatching(/Compacting .* failed: the disk is full/)]);
    await storage.close();
  });
});

describe("FileStorage, one server for each folder", () => {
  test("a second storage is refused until the first is closed", async () => {
    const first = await opened();
    await expect(opened()).rejects.toThrow(/used by another server.*choose another folder/s);
    await first.commit(put("a", "1"), "relaxed");
    await first.close();
    await (await opened()).close();
  });

  test("if several storages open a folder at once, exactly one gets it", async () => {
    await writeFile(lock, JSON.stringify({ pid: process.pid, started: "before", token: "an earlier life" }));
    const storages = Array.from({ length: 6 }, () => new FileStorage({ folder }));
    const outcomes = await Promise.allSettled(storages.map((storage) => storage.open()));
    expect(outcomes.filter(({ status }) => status === "fulfilled").length).toBe(1);
    for (const outcome of outcomes)
      if (outcome.status === "rejected") expect(outcome.reason).toBeInstanceOf(StorageError);
    for (const storage of storages) await storage.close();
    await (await opened()).close();
    expect(await leftovers()).toEqual([]);
  });

  test("a lock holds while its process lives, but not for a later process with the same id", async () => {
    const child = spawn(process.execPath, ["-e", "process.stdin.resume()"], { stdio: ["pipe", "ignore", "ignore"] });
    await once(child, "spawn");
    await writeFile(lock, JSON.stringify({ pid: child.pid, token: "x" }));
    await expect(opened()).rejects.toThrow(new RegExp(`process ${child.pid}`));
    if (process.platform === "linux") {
      await writeFile(lock, JSON.stringify({ pid: child.pid, started: "another start", token: "x" }));
      await (await opened()).close();
      await writeFile(lock, JSON.stringify({ pid: child.pid, token: "x" }));
    }
    child.stdin.end();
    await once(child, "exit");
    await (await opened()).close();
  });

  test("a lock file truncated by a power failure is stale", async () => {
    await writeFile(lock, "");
    await (await opened()).close();
  });

  test("after crashes during takeovers exactly one storage gets the folder", async () => {
    const dead = JSON.stringify({ pid: process.pid, started: "before", token: "an earlier life" });
    for (const path of [lock, `${lock}.takeover`, `${lock}.takeover.takeover`]) await writeFile(path, dead);
    const storages = Array.from({ length: 6 }, () => new FileStorage({ folder }));
    const outcomes = await Promise.allSettled(storages.map((storage) => storage.open()));
    expect(outcomes.filter(({ status }) => status === "fulfilled").length).toBe(1);
    for (const storage of storages) await storage.close();
    expect(await leftovers()).toEqual([]);
  });
});

test("a folder that cannot be created is refused, and the error names it", async () => {
  await writeFile(join(folder, "file"), "");
  for (const path of [join(folder, "file"), join(folder, "file", "inside")]) {
    const opening = new FileStorage({ folder: path }).open();
    await expect(opening).rejects.toBeInstanceOf(StorageError);
    await expect(opening).rejects.toThrow(`The data folder ${path} cannot be used: a file is in its place.`);
  }
});
