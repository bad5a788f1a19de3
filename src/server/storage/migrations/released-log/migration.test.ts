/** Migrates folders of earlier releases that are intact, damaged or interrupted. See also `e2e/node/kills.test.ts`. */

import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { StorageError } from "../../../../base/errors.ts";
import type { StorageWrite } from "../../../../host/driver/ports.ts";
import { decodeTableRow } from "../../../../host/driver/table-row.ts";
import { type Files, LOG, WATERMARK, encodeEntry, entryStarts } from "../../../testing/released-folder.ts";
import { recordedFiles, withCommits } from "../../../testing/released-folder.ts";
import { type DataFolderOptions, openDataFolder } from "../../data-folder.ts";
import { Database } from "../../database.ts";
import { flipped } from "../../flipped-bit.ts";
import type { WriteCheck } from "../../lost-writes.ts";
import { saveSnapshot } from "../../snapshot.ts";
import { LogReader } from "./format.ts";
import { replayLog } from "./replay.ts";

const IDENTITY = "tabring.identity";
const EVERYTHING = { after: "", before: "\uffff", countMax: Infinity, bytesMax: Infinity };
const [VERSION_3, VERSION_4] = [recordedFiles(3), recordedFiles(4)];
const LOG_4 = VERSION_4[LOG]!;

const folder = mkdtempSync(join(tmpdir(), "tabring-migration-"));
let handles: FileHandle;
let intact: Awaited<ReturnType<typeof look>>;

const read = (name: string) => readFileSync(join(folder, name));
const filesNow = (): Files => Object.fromEntries(readdirSync(folder).map((name) => [name, read(name)]));
const digests = (files: Files) => Object.entries(files).flatMap(([name, bytes]) => bytes && `${name} ${crc32(bytes)}`);
const copies = (label: string) =>
  readdirSync(folder).flatMap((name) => (name.includes(`.${label}-`) ? [read(name)] : []));
const put = (key: string, value: string | null): StorageWrite[] => [
  { store: "meta", key, value: value === null ? null : Buffer.from(value) },
];

function lay(files: Files): void {
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
  for (const [name, bytes] of Object.entries(files))
    if (bytes !== undefined) writeFileSync(join(folder, name), bytes, { mode: 0o644 });
}

/** Opens and closes the folder, and returns what it held. */
async function look(options: Partial<DataFolderOptions> = {}) {
  const { storage, node, cluster, secret, servers } = await openDataFolder({ dataFolder: folder, ...options });
  const records = (await storage.scan("records", EVERYTHING)).entries.map(([key, value]) => `${key} ${crc32(value)}`);
  const keys = ["node", "table/0/state", "late"];
  const [state, tableState, late] = await storage.read(keys.map((key) => ({ store: "meta", key })));
  await storage.close();
  const text = tableState && decodeTableRow(tableState);
  const tables = text === undefined ? "none" : text.includes('"isDoubtful":false') ? "trusted" : "distrusted";
  const mayFound = servers === undefined && !state;
  return { identity: { node, cluster, secret }, records, tables, mayFound, hasLateWrite: late !== undefined };
}

function contentsOf(files: Files, options: Partial<DataFolderOptions> = {}) {
  lay(files);
  return look(options);
}

async function expectRefusal(text: string | RegExp, options: Partial<DataFolderOptions> = {}): Promise<void> {
  const before = digests(filesNow());
  const error: unknown = await look(options).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(StorageError);
  expect((error as Error).message).toMatch(text);
  expect(digests(filesNow())).toEqual(before);
}

/** `replayLog` is the code of 0.3.0, and 0.1.0 and 0.2.0 refuse any log that does not begin with `TABRING1`. */
async function replayed(log: Buffer, watermark?: Buffer, salvage?: WriteCheck) {
  const read = async (to: Buffer, at: number, length: number, from: number) => ({
    bytesRead: log.copy(to, at, from, from + length),
  });
  const reader = new LogReader({ read } as unknown as FileHandle, log.length);
  const mark = watermark && { lastStart: watermark.readDoubleLE(0), end: watermark.readDoubleLE(8), hasTables: false };
  const rows: string[] = [];
  const apply = async (writes: readonly StorageWrite[]) =>
    void rows.push(...writes.map(({ key, value }) => `${key} ${value && crc32(value)}`));
  const { condition, hasLost } = await replayLog(LOG, reader, mark, salvage, apply);
  return { condition, hasLost, rows };
}

const expectMarker = (log: Buffer = read(LOG)) =>
  expect(replayed(log, undefined, () => "sound")).rejects.toThrow("is not a log that this version can read");

beforeAll(async () => {
  intact = await contentsOf(VERSION_4);
  const handle = await open(join(folder, LOG));
  handles = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
});
afterEach(() => void vi.restoreAllMocks());
afterAll(() => rmSync(folder, { recursive: true }));

describe("the replay of a small log", () => {
  const commits = [[], put("a", "one"), put("b", "two"), put("a", null), put("c", "three")];
  const small = withCommits({ [LOG]: Buffer.from("TABRING1") }, commits);
  const [log, watermark] = [small[LOG]!, small[WATERMARK]!];
  const starts = entryStarts(log);
  const entry = () => encodeEntry(5, put("d", "x".repeat(2_000)));
  const conditionOf = async (...parts: Buffer[]) => (await replayed(Buffer.concat(parts), watermark)).condition;

  // Paper: E11.
  test("any flipped bit is corruption, and a salvage loses nothing", async () => {
    const { rows } = await replayed(log, watermark);
    for (const at of log.keys()) {
      const damaged = flipped(log, 8 * at + (at % 8));
      expect([at, await conditionOf(damaged)]).toEqual([at, "corrupt"]);
      const salvaged = await replayed(damaged, watermark, () => "unverifiable");
      expect([at, salvaged]).toEqual([at, { condition: "corrupt", hasLost: false, rows }]);
    }
  });

  test("a truncation is never taken for a torn tail", async () => {
    for (const size of log.keys())
      expect([size, await conditionOf(log.subarray(0, size))]).toEqual([
        size,
        size < starts.at(-1)! ? "corrupt" : "cut",
      ]);
  });

  test("a missing, repeated or zeroed entry is corruption", async () => {
    expect(await conditionOf(log.subarray(0, starts[1]), log.subarray(starts[2]))).toBe("corrupt");
    expect(await conditionOf(log.subarray(0, starts[2]), log.subarray(starts[1]))).toBe("corrupt");
    expect(await conditionOf(Buffer.from(log).fill(0, starts.at(-1)))).toBe("corrupt");
  });

  test("beyond the watermark, an incomplete entry is torn, but a flipped bit is corruption", async () => {
    const nested = encodeEntry(5, [{ store: "meta", key: "d", value: Buffer.concat([entry(), entry()]) }]);
    const tails = [Buffer.alloc(5_000), entry().fill(0, 512, 1_024), entry().fill(0, 0, 512), nested.subarray(0, -1)];
    for (let size = 1; size < 40; size++) tails.push(entry().subarray(0, size));
    for (const tail of tails) expect(await conditionOf(log, tail)).toBe("torn");
    for (const at of [0, 9, 500]) expect(await conditionOf(log, flipped(entry(), 8 * at))).toBe("corrupt");
  });
});

describe("an intact folder", () => {
  test.each([2, 3, 4] as const)("of protocol %i is migrated once, and its files become private", async (version) => {
    const onNotice = vi.fn<(text: string) => void>();
    const first = await contentsOf(recordedFiles(version), { onNotice });
    expect(first).toMatchObject({ mayFound: false, tables: version === 2 ? "none" : "trusted" });
    expect(recordedFiles(version)[LOG]!.includes(first.identity.secret)).toBe(true);
    expect(await look({ onNotice })).toEqual(first);
    expect(onNotice.mock.calls.join("\n")).toMatch(/^Migrating .*\nMigrated .* can no longer use this folder.$/);
    await expectMarker();
    const names = ["tabring.db", "tabring.db.end", IDENTITY, LOG];
    expect(readdirSync(folder)).toEqual([".gitignore", ...names]);
    if (process.platform !== "win32")
      expect(names.map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual(names.map(() => 0o600));
  });

  test("keeps no deleted or replaced value in any file", async () => {
    const keys = Array.from({ length: 2_000 }, (_, i) => `key ${(i * 7_919) % 2_000}`);
    const files = withCommits(VERSION_4, [
      keys.flatMap((key, i) => put(key, "forget me ".repeat(i % 100 === 0 ? 2_000 : 1 + (i % 30)))),
      keys.flatMap((key, i) => put(key, i % 2 === 0 ? null : "kept")),
    ]);
    await contentsOf({ ...files, [`${LOG}.next`]: files[LOG], [`${LOG}.new`]: files[LOG] });
    expect(readdirSync(folder).filter((name) => read(name).includes("forget me"))).toEqual([]);
  });

  test("opens after 0.2.0 has compacted it, although the watermark of 0.3.0 is then out of date", async () => {
    const expected = await contentsOf(VERSION_3);
    expect(await contentsOf({ ...VERSION_3, [WATERMARK]: VERSION_4[WATERMARK] })).toEqual(expected);
  });

  test("is not migrated by a start that is refused", async () => {
    lay(VERSION_4);
    await expectRefusal("the invite has another id", { invite: { ...intact.identity, cluster: "other", seeds: [] } });
  });

  test("is unchanged if the disk fills up, and is migrated once there is room", async () => {
    const full = Object.assign(new Error("injected"), { code: "ENOSPC" });
    // The first failure hits the database, and the second one the marker.
    for (const fail of [() => vi.spyOn(Database.prototype, "commit"), () => vi.spyOn(handles, "write")]) {
      lay(VERSION_4);
      const spy = fail().mockRejectedValue(full);
      await expectRefusal(/the disk is full. Nothing was changed, and the earlier release .* Free about 3 MB/);
      spy.mockRestore();
      expect(await look()).toEqual(intact);
    }
  });

  test("is not migrated while a server that the lock missed writes to it", async () => {
    lay(VERSION_4);
    const later = withCommits(VERSION_4, [put("late", "yes")]);
    vi.spyOn(handles, "datasync").mockImplementation(async () => writeFileSync(join(folder, LOG), later[LOG]!));
    await expect(look()).rejects.toThrow("is being written by another server");
    expect(await look()).toEqual({ ...intact, hasLateWrite: true });
  });

  test("is unchanged by a snapshot, which has the new format", async () => {
    const to = mkdtempSync(join(tmpdir(), "tabring-migration-"));
    lay(VERSION_4);
    expect(await saveSnapshot(folder, to)).toMatchObject({ keys: intact.records.length, hasTables: true });
    expect(digests(filesNow()).toSorted()).toEqual(digests(VERSION_4).toSorted());
    await expectMarker(readFileSync(join(to, LOG)));
    expect(await look({ dataFolder: to })).toEqual(intact);
    rmSync(to, { recursive: true });
    lay({ ...VERSION_4, [LOG]: LOG_4.subarray(0, -1) });
    await expect(saveSnapshot(folder, to)).rejects.toThrow(/tabring.log ends at byte .* No snapshot was saved/);
    expect(readdirSync(to)).toEqual([]);
    rmSync(to, { recursive: true });
  });
});

describe("a damaged folder", () => {
  test("with a flipped bit is refused without a change, and a salvage corrects it and keeps a copy", async () => {
    for (const files of [VERSION_3, VERSION_4]) {
      const [expected, log] = [await contentsOf(files), files[LOG]!];
      for (const at of [log.indexOf(expected.identity.secret), log.length - 1]) {
        lay({ ...files, [LOG]: flipped(log, 8 * at) });
        await expectRefusal(/tabring.log is corrupt .*--salvage/);
        expect(await look({ salvage: true })).toEqual(expected);
        expect(copies("damaged").map((copy) => crc32(copy))).toEqual([crc32(flipped(log, 8 * at))]);
      }
    }
  });

  test("with a torn tail loses nothing, and keeps the tail", async () => {
    const tail = encodeEntry(entryStarts(LOG_4).length, put("late", "yes")).subarray(0, -1);
    expect(await contentsOf({ ...VERSION_4, [LOG]: Buffer.concat([LOG_4, tail]) })).toEqual(intact);
    expect(copies("torn")).toEqual([tail]);
  });

  test.each([
    ["cut within its last write", LOG_4.subarray(0, -1), false],
    ["rolled back", LOG_4.subarray(0, entryStarts(LOG_4).at(-3)), true],
    ["overwritten at its start", Buffer.from(LOG_4).fill(0x55, 20, 90), true],
  ])("whose log was %s keeps its cluster and a copy, and distrusts its tables", async (_, log, salvage) => {
    lay({ ...VERSION_4, [LOG]: log });
    if (salvage) await expectRefusal("--salvage");
    const onNotice = vi.fn();
    expect(await look({ salvage, onNotice })).toEqual({ ...intact, tables: "distrusted" });
    expect(onNotice).toHaveBeenCalledWith(expect.stringContaining("Acknowledged writes may be missing"));
    expect(copies("damaged").map((copy) => crc32(copy))).toEqual([crc32(log)]);
  });

  test("without its log starts no cluster, and a salvage keeps the identity and the rest of a compaction", async () => {
    for (const name of [WATERMARK, `${LOG}.next`]) {
      lay({ [name]: LOG_4 });
      await expectRefusal("tabring.log is missing");
    }
    const found = await contentsOf({ ...VERSION_4, [LOG]: undefined, [`${LOG}.next`]: LOG_4 }, { salvage: true });
    expect(found).toEqual({ ...intact, records: [], tables: "distrusted" });
    expect(copies("damaged").map((copy) => crc32(copy))).toEqual([crc32(LOG_4)]);
  });

  test.each([0, 60])(
    "of 0.2.0 that is truncated to %i bytes needs an invite, and joins as a new node",
    async (size) => {
      const { cluster, secret } = (await contentsOf(VERSION_3)).identity;
      lay({ [LOG]: VERSION_3[LOG]!.subarray(0, size) });
      await expectRefusal("--salvage");
      await expectRefusal(/neither in tabring.log .*--invite/, { salvage: true });
      const found = await look({ salvage: true, invite: { cluster, secret, seeds: [] } });
      expect(found).toMatchObject({ identity: { cluster, secret }, mayFound: false });
    },
  );
});

describe("the marker", () => {
  test("is in a new folder, and is restored if it was deleted or emptied", async () => {
    const created = await contentsOf({});
    await expectMarker();
    for (const remnant of [undefined, Buffer.alloc(0)]) {
      expect(await contentsOf({ ...filesNow(), [LOG]: remnant })).toEqual(created);
      await expectMarker();
    }
  });

  test("is not written over a log that was copied into a migrated folder", async () => {
    await contentsOf(VERSION_4);
    lay({ ...filesNow(), ...VERSION_4 });
    await expectRefusal("has data both in tabring.db and in tabring.log");
  });
});

test("after a crash at any flush of a migration, either release has all data, or the earlier one refuses", async () => {
  lay(VERSION_4);
  const moments = new Map<string, Files>();
  for (const flush of ["sync", "datasync"] as const)
    vi.spyOn(handles, flush).mockImplementation(async () => {
      const { "tabring.lock": _, ...files } = filesNow();
      moments.set(Object.keys(files).join() + files[LOG]!.length, files);
    });
  await look();
  vi.restoreAllMocks();
  const isCommitted = (files: Files) => !files[LOG]!.equals(LOG_4);
  expect([...moments.values()].map((files) => "tabring.db.next" in files && isCommitted(files))).toContain(true);
  for (const files of moments.values()) {
    if (isCommitted(files)) await expectMarker(files[LOG]);
    // The earlier release may run again and accept a write.
    const later = isCommitted(files) ? files : withCommits(files, [put("late", "yes")]);
    expect(await contentsOf(later)).toEqual({ ...intact, hasLateWrite: !isCommitted(files) });
    expect(readdirSync(folder).filter((name) => /\.(next|new)$|log\./.test(name))).toEqual([]);
  }
});
