import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import {
  appendFile,
  mkdir,
  mkdtemp,
  open,
  readdir,
  readFile,
  rm,
  rmdir,
  stat,
  writeFile,
  type FileHandle,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { StorageError } from "../../src/base/errors.ts";
import type { StorageWrite } from "../../src/driver/ports.ts";
import { describeStorageContract } from "../../src/driver/testing/storage-contract.ts";
import { FileStorage, type FileStorageOptions } from "./file-storage.ts";
import { encodeEntry } from "./log-format.ts";

describeStorageContract("a log file", {
  persistent: true,
  makeDisk: async () => {
    const folder = await mkdtemp(join(tmpdir(), "tabring-"));
    return { storage: () => new FileStorage({ folder }), remove: () => rm(folder, { recursive: true }) };
  },
});

let folder: string;
let log: string;
let lock: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-"));
  log = join(folder, "tabring.log");
  lock = join(folder, "tabring.lock");
});
afterEach(async () => {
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
/** The prototype of all file handles, so that a test can make one of its methods fail once. */
async function handles(): Promise<FileHandle> {
  const handle = await open(join(folder, "probe"), "w");
  await handle.close();
  return Object.getPrototypeOf(handle) as FileHandle;
}
/** Writes a log of three commits. Returns the size of the file after each. */
async function threeCommits(): Promise<number[]> {
  const storage = await opened();
  const ends: number[] = [];
  for (const key of ["a", "b", "c"]) {
    await storage.commit(put(key, `value of ${key}`), "strict");
    ends.push(storage.sizes.logBytes);
  }
  await storage.close();
  return ends;
}

/** The contents of the copies with this label. */
async function copies(label: string): Promise<Buffer[]> {
  const names = (await readdir(folder)).filter((name) => name.startsWith(`tabring.log.${label}-`));
  return Promise.all(names.map((name) => readFile(join(folder, name))));
}

describe("FileStorage, the end of the log", () => {
  // Paper: E15.
  test("a log truncated at any byte keeps its complete entries, and can be written again", async () => {
    await threeCommits();
    const [whole, watermark] = [await readFile(log), await readFile(`${log}.end`)];
    const interrupted = encodeEntry(5, put("d", "value of d"));
    for (let size = 1; size < interrupted.length; size++) {
      await writeFile(log, Buffer.concat([whole, interrupted.subarray(0, size)]));
      await writeFile(`${log}.end`, watermark);
      const notices: string[] = [];
      const storage = await opened({ onNotice: (text) => notices.push(text) });
      expect(notices).toEqual([expect.stringContaining(`Moved ${size} bytes of an interrupted write`)]);
      expect(await copies("torn")).toContainEqual(Buffer.from(interrupted.subarray(0, size)));
      expect([await valueOf(storage, "c"), await valueOf(storage, "d")]).toEqual(["value of c", undefined]);
      await storage.commit(put("d", "again"), "relaxed");
      await storage.close();
      const next = await opened();
      expect([await valueOf(next, "c"), await valueOf(next, "d")]).toEqual(["value of c", "again"]);
      await next.close();
    }
  });

  const entry = () => Buffer.from(encodeEntry(5, put("d", "x".repeat(2_000))));
  test.each([
    ["only zeros", () => Buffer.alloc(5_000)],
    ["an unwritten sector", () => entry().fill(0, 512, 1_024)],
    ["an unwritten header", () => entry().fill(0, 0, 512)],
    [
      "the image of a later entry in its value",
      () => encodeEntry(5, put("d", Buffer.concat([entry(), entry()]))).slice(0, -1),
    ],
  ])("an unacknowledged tail with %s is truncated", async (_, tail) => {
    const [, , third] = await threeCommits();
    await appendFile(log, tail());
    const storage = await opened();
    expect([await valueOf(storage, "c"), await valueOf(storage, "d")]).toEqual(["value of c", undefined]);
    await storage.close();
    expect((await stat(log)).size).toBe(third);
    expect(await copies("torn")).toEqual([Buffer.from(tail())]);
  });

  test.each([0, 9, 500])(
    "a flip in byte %i of the last entry is corruption even if the watermark is behind",
    async (at) => {
      await threeCommits();
      const flipped = entry();
      flipped[at]! ^= 0x10;
      await appendFile(log, flipped);
      await expect(opened()).rejects.toThrow("is corrupt at byte");
    },
  );

  test("an acknowledged entry that has turned into zeros is corruption", async () => {
    const [, second] = await threeCommits();
    await writeFile(log, (await readFile(log)).fill(0, second));
    await expect(opened()).rejects.toThrow(`is corrupt at byte ${second}`);
  });
});

describe("FileStorage, corruption in the middle", () => {
  // Paper: E11.
  test("a flipped bit before an intact entry is refused with its offset, and the file is unchanged", async () => {
    const [first, second] = (await threeCommits()) as [number, number];
    const whole = await readFile(log);
    for (let at = first; at < second; at++) {
      const damaged = Buffer.from(whole);
      damaged[at]! ^= 0x10;
      await writeFile(log, damaged);
      await expect(opened()).rejects.toThrow(`is corrupt at byte ${first} of ${whole.length}. Nothing was changed.`);
      expect((await readFile(log)).equals(damaged)).toBe(true);
    }
    await writeFile(log, whole);
    const storage = await opened();
    expect(await valueOf(storage, "b")).toBe("value of b");
    await storage.close();
  });

  test("a log with a missing or repeated entry is refused", async () => {
    const [first, second] = (await threeCommits()) as [number, number];
    const whole = await readFile(log);
    await writeFile(log, Buffer.concat([whole.subarray(0, first), whole.subarray(second)]));
    await expect(opened()).rejects.toBeInstanceOf(StorageError);
    await writeFile(log, Buffer.concat([whole.subarray(0, second), whole.subarray(first)]));
    await expect(opened()).rejects.toBeInstanceOf(StorageError);
  });

  test("a file of another kind or version is refused and unchanged", async () => {
    await writeFile(log, "TABRING2 and whatever comes then");
    await expect(opened()).rejects.toThrow(/not a log that this version can read/);
    expect(await readFile(log, "utf8")).toBe("TABRING2 and whatever comes then");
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

  test("under constant overwriting the log stays within twice the data", async () => {
    const storage = await opened();
    const batch = (round: number) =>
      Array.from({ length: 20 }, (_, i) =>
        put(`k${(20 * round + i) % 2_000}`, new Uint8Array(2_000).fill(round)),
      ).flat();
    let largest = 0;
    for (let round = 0; round < 250; round++) {
      await storage.commit(batch(round), "relaxed");
      largest = Math.max(largest, storage.sizes.logBytes / storage.sizes.liveBytes);
    }
    expect(largest).toBeLessThan(2);
    await storage.close();
    const next = await opened();
    for (let round = 150; round < 250; round++)
      for (const { key } of batch(round)) expect((await next.read([{ store: "records", key }]))[0]?.[0]).toBe(round);
    await next.close();
  });

  test("commits are acknowledged while a compaction is stuck, and are part of the new log", async () => {
    const storage = await opened();
    for (const key of ["kept", "changed", "removed"]) await storage.commit(put(key, "old"), "strict");
    const resumed = new EventEmitter();
    const flush = vi
      .spyOn(await handles(), "datasync")
      .mockImplementationOnce(async () => void (await once(resumed, "go")));
    const compacted = storage.compact();
    await vi.waitUntil(() => flush.mock.calls.length > 0, { timeout: 60_000 });
    await storage.commit([...put("changed", "new"), ...put("added", "new")], "strict");
    await storage.commit([{ store: "records", key: "removed", value: null }], "strict");
    expect(storage.counts.compactions).toBe(0);
    resumed.emit("go");
    await compacted;
    expect(storage.counts.compactions).toBe(1);
    await storage.close();
    const next = await opened();
    const values = await Promise.all(["kept", "changed", "removed", "added"].map((key) => valueOf(next, key)));
    expect(values).toEqual(["old", "new", undefined, "new"]);
    await next.close();
  });

  test.each(["a timer", "a restart"])("a deleted value leaves an idle log after %s", async (trigger) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    let storage = await opened();
    await storage.commit(put("a", "my password"), "strict");
    await storage.commit([{ store: "records", key: "a", value: null }], "strict");
    expect(await readFile(log, "latin1")).toContain("my password");
    if (trigger === "a timer") vi.runOnlyPendingTimers();
    else storage = await storage.close().then(() => opened());
    vi.useRealTimers();
    await expect.poll(() => readFile(log, "latin1"), { timeout: 60_000 }).not.toContain("my password");
    await storage.close();
  });

  test("compaction removes garbage and keeps all current data, also after a restart", async () => {
    const storage = await opened();
    for (let i = 0; i < 30; i++) {
      await storage.commit([...put("hot", new Uint8Array(100_000).fill(i)), ...put(`k${i}`, String(i))], "relaxed");
    }
    await storage.commit([{ store: "records", key: "k3", value: null }], "relaxed");
    await vi.waitUntil(() => storage.sizes.logBytes < 2 * storage.sizes.liveBytes, { timeout: 60_000 });
    expect((await stat(log)).size).toBe(storage.sizes.logBytes);
    await storage.close();
    const next = await opened();
    expect((await next.read([{ store: "records", key: "hot" }]))[0]).toEqual(new Uint8Array(100_000).fill(29));
    for (let i = 0; i < 30; i++) expect(await valueOf(next, `k${i}`)).toBe(i === 3 ? undefined : String(i));
    await next.close();
    expect(await readdir(folder)).toEqual(["tabring.log", "tabring.log.end"]);
  });

  test("after a crash during compaction the old log is used", async () => {
    await threeCommits();
    await writeFile(join(folder, "tabring.log.next"), "TABRING1 half a log");
    const storage = await opened();
    expect(await valueOf(storage, "c")).toBe("value of c");
    await storage.close();
    expect(await readdir(folder)).toEqual(["tabring.log", "tabring.log.end"]);
  });
});

describe("FileStorage, a disk that fails", () => {
  const failure = (code: string) => Object.assign(new Error(`${code}: the disk is on fire`), { code });

  test("a write that fails half-way leaves no trace, and later ones succeed", async () => {
    const storage = await opened();
    await storage.commit(put("a", "1"), "strict");
    const { logBytes } = storage.sizes;
    const file = await handles();
    vi.spyOn(file, "write").mockImplementationOnce(async function (this: FileHandle) {
      await this.truncate(logBytes + 30);
      throw failure("ENOSPC");
    });
    await expect(storage.commit(put("b", "2"), "strict")).rejects.toThrow(/disk is full/);
    expect((await stat(log)).size).toBe(logBytes);
    expect(await valueOf(storage, "b")).toBe(undefined);
    await storage.commit(put("c", "3"), "strict");
    await storage.close();
    const next = await opened();
    expect([await valueOf(next, "a"), await valueOf(next, "b"), await valueOf(next, "c")]).toEqual([
      "1",
      undefined,
      "3",
    ]);
    await next.close();
  });

  test("after a failed flush nothing is acknowledged or written until the folder is reopened", async () => {
    const storage = await opened();
    await storage.commit(put("a", "1"), "strict");
    vi.spyOn(await handles(), "datasync").mockRejectedValueOnce(failure("EIO"));
    const behind = storage.commit(put("b", "2"), "relaxed");
    await expect(behind).rejects.toBeInstanceOf(StorageError);
    expect(storage.sizes.liveBytes).toBe(3);
    await expect(storage.commit(put("c", "3"), "relaxed")).rejects.toThrow(/writing has stopped/);
    await expect(storage.read([{ store: "records", key: "a" }])).rejects.toBeInstanceOf(StorageError);
    await storage.close();
    const next = await opened();
    expect([await valueOf(next, "a"), await valueOf(next, "c")]).toEqual(["1", undefined]);
    await next.close();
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
      const file = await handles();
      const writing = vi.spyOn(file, "write").mockRejectedValue(failure(code));
      const cutting = vi.spyOn(file, "truncate").mockRejectedValue(failure(code));
      for (const key of ["b", "c"]) await expect(storage.commit(put(key, "2"), "strict")).rejects.toThrow(text);
      expect(await valueOf(storage, "a")).toBe("1");
      writing.mockRestore();
      cutting.mockRestore();
      await storage.commit(put("d", "4"), "strict");
      expect(notices).toEqual([expect.stringMatching(text), expect.stringContaining("can be written again")]);
      await storage.close();
      const next = await opened();
      expect([await valueOf(next, "b"), await valueOf(next, "d")]).toEqual([undefined, "4"]);
      await next.close();
    },
  );

  test.each([
    ["deleted", () => rm(log), /deleted or replaced/],
    ["written by another program", () => appendFile(log, "more"), /written by another program/],
  ])("a log that is %s while it is open takes no further write", async (_, change, text) => {
    const storage = await opened();
    await storage.commit(put("a", "1"), "strict");
    await change();
    await expect(storage.commit(put("b", "2"), "strict")).rejects.toThrow(text);
    await expect(storage.commit(put("c", "3"), "strict")).rejects.toThrow(/writing has stopped/);
    await storage.close();
  });

  test.each([
    ["ENOSPC", /cannot be used: the disk is full\. No data was lost\./],
    ["EDQUOT", /the disk is full/],
    ["EIO", /the disk is on fire/],
  ])("%s while the log is created is reported, and no partial file is left", async (code, text) => {
    const file = await handles();
    await rm(join(folder, "probe"));
    vi.spyOn(file, "write").mockRejectedValue(failure(code));
    await expect(opened()).rejects.toThrow(text);
    expect(await readdir(folder)).toEqual([]);
    vi.restoreAllMocks();
    await (await opened()).close();
  });

  test("a write is neither acknowledged nor readable before it is flushed", async () => {
    const storage = await opened();
    const file = await handles();
    let seen: string | undefined = "not looked";
    vi.spyOn(file, "datasync").mockImplementationOnce(async function (this: FileHandle) {
      seen = await valueOf(storage, "a");
      await this.sync();
      settled.push("flushed");
    });
    const settled: string[] = [];
    await storage.commit(put("a", "1"), "relaxed").then(() => settled.push("acknowledged"));
    expect(settled).toEqual(["flushed", "acknowledged"]);
    expect(seen).toBe(undefined);
    await storage.close();
  });

  test("a disk that fills up during a compaction keeps the old log, and the unfinished one is removed", async () => {
    await threeCommits();
    const notices: string[] = [];
    const storage = await opened({ onNotice: (text) => notices.push(text) });
    const before = await readFile(log);
    vi.spyOn(await handles(), "datasync").mockRejectedValueOnce(failure("ENOSPC"));
    await storage.compact();
    expect(notices).toEqual([expect.stringContaining("failed: the disk is full")]);
    expect(await readFile(log)).toEqual(before);
    expect(await readdir(folder)).not.toContain("tabring.log.next");
    await storage.commit(put("d", "4"), "strict");
    await storage.close();
  });

  test("a torn tail stays in the log if there is no room for its copy", async () => {
    await threeCommits();
    await appendFile(log, "TBR1");
    const before = await readFile(log);
    vi.spyOn(await handles(), "write").mockRejectedValue(failure("ENOSPC"));
    await expect(opened()).rejects.toThrow("the disk is full");
    expect(await readFile(log)).toEqual(before);
    expect(await copies("torn")).toEqual([]);
  });

  test("a failed compaction costs only disk space", async () => {
    const notices: string[] = [];
    const storage = await opened({ onNotice: (text) => notices.push(text) });
    await mkdir(join(folder, "tabring.log.next"));
    for (let i = 0; i < 16; i++) await storage.commit(put("hot", new Uint8Array(100_000).fill(i)), "relaxed");
    expect(storage.counts.compactions).toBe(0);
    expect(notices).toEqual([expect.stringMatching(/Compacting .* failed/)]);
    await rmdir(join(folder, "tabring.log.next"));
    await storage.close();
    const next = await opened();
    expect((await next.read([{ store: "records", key: "hot" }]))[0]).toEqual(new Uint8Array(100_000).fill(15));
    await next.close();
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
    expect(await readdir(folder)).toEqual(["tabring.log", "tabring.log.end"]);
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
    expect(await readdir(folder)).toEqual(["tabring.log", "tabring.log.end"]);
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
