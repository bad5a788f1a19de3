/** Tests corrupt, incomplete and older data folders. `e2e/node/server-disk.test.ts` tests repair from other nodes. */

import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { StorageError } from "../../src/base/errors.ts";
import { LeafJournal } from "../../src/driver/leaf-journal.ts";
import { STORE_NAMES } from "../../src/driver/memory-storage.ts";
import { decodeTableRow } from "../../src/driver/table-row.ts";
import { type DataFolderOptions, openDataFolder, renewIdentity } from "./data-folder.ts";
import { LogReader } from "./log-format.ts";
import { replayLog } from "./log-replay.ts";
import type { WriteCheck } from "./log-salvage.ts";
import { type Watermark, readWatermark } from "./log-watermark.ts";
import { checkWrite } from "./lost-writes.ts";
import { startServer } from "../store-server.ts";

type Files = Readonly<Record<string, Buffer | undefined>>;

const LOG = "tabring.log";
const IDENTITY = "tabring.identity";
const EVERYTHING = { after: "", before: "\uffff", countMax: Infinity, bytesMax: Infinity };
const PATIENT = { timeoutMs: 60_000 };
const VERSION_3: Files = {
  [LOG]: readFileSync(new URL("../../src/sim/older-builds/version-3-server/tabring.log", import.meta.url)),
};

const folder = mkdtempSync(join(tmpdir(), "tabring-folder-"));
let watermark: Watermark | undefined;
let handles: FileHandle;
/** A small folder with an identity, two records and a table. Its last entry is the put of the second record. */
let small: Files;

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= 1 << (at % 8);
  return copy;
}

const filesNow = (): Files => Object.fromEntries(readdirSync(folder).map((name) => [name, read(name)]));
const read = (name: string) => readFileSync(join(folder, name));
const copies = () => readdirSync(folder).filter((name) => name.includes(".damaged-"));

function lay(files: Files): void {
  for (const name of readdirSync(folder)) rmSync(join(folder, name));
  for (const [name, bytes] of Object.entries(files))
    if (bytes !== undefined) writeFileSync(join(folder, name), bytes, { mode: 0o644 });
}

/** Opens and closes the folder, and returns what it held. */
async function look(options: Partial<DataFolderOptions> = {}) {
  const { storage, node, cluster, secret, servers } = await openDataFolder({ dataFolder: folder, ...options });
  const records = (await storage.scan("records", EVERYTHING)).entries.map(
    ([key, value]) => `${key} ${Buffer.from(value).toString("hex")}`,
  );
  const [state, tableState] = await storage.read(["node", "table/0/state"].map((key) => ({ store: "meta", key })));
  await storage.close();
  const text = tableState && decodeTableRow(tableState);
  const tables = text === undefined ? "none" : text.includes('"isDoubtful":false') ? "trusted" : "distrusted";
  return { identity: { node, cluster, secret }, records, tables, mayFound: servers === undefined && !state };
}

async function contentsOf(files: Files) {
  lay(files);
  return look();
}

async function expectRefusal(text: string | RegExp, options: Partial<DataFolderOptions> = {}): Promise<void> {
  const contents = () => Object.entries(filesNow()).map(([name, bytes]) => [name, bytes?.toString("latin1")]);
  const before = contents();
  const error: unknown = await look(options).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(StorageError);
  expect((error as Error).message).toMatch(text);
  expect(contents()).toEqual(before);
}

/** Opening a folder takes dozens of system calls, so only the replay is tried at every position. */
const somePositions = (): number[] => [...small[LOG]!.keys()].filter((at) => at % 23 === 0);

/** Replays these bytes against the watermark of the small folder. */
async function replayed(log: Buffer, salvage?: WriteCheck) {
  const read = async (to: Buffer, at: number, length: number, from: number) => ({
    bytesRead: log.copy(to, at, from, from + length),
  });
  const reader = new LogReader({ read } as unknown as FileHandle, log.length);
  const { condition, hasLost, contents } = await replayLog(LOG, reader, watermark, salvage);
  const rows = STORE_NAMES.flatMap((store) => contents.stores[store].scan(EVERYTHING).entries);
  return { condition, hasLost, rows: rows.map(([key, value]) => `${key} ${Buffer.from(value).toString("hex")}`) };
}

beforeAll(async () => {
  const server = await startServer({ port: 0, dataFolder: folder, capacity: 1, quorum: { partitions: 1 } });
  await server.store.setTable("t", { partition: "id" }, PATIENT);
  for (const key of ["a", "b"]) await server.store.put(`n/${key}`, new Uint8Array([1]));
  await server.close();
  const { storage } = await openDataFolder({ dataFolder: folder });
  const [key, value] = (await storage.scan("records", EVERYTHING)).entries[1]!;
  const rows = (await storage.scan("meta", { ...EVERYTHING, after: "table/", before: "table/0/state" })).entries;
  // Only the state of the tables matters here, and each byte of the log is a test case.
  await storage.commit(
    rows.map(([row]) => ({ store: "meta", key: row, value: null })),
    "strict",
  );
  await storage.compact();
  await storage.commit([{ store: "records", key, value: null }], "strict");
  await storage.compact();
  await storage.commit([{ store: "records", key, value }], "strict");
  await storage.close();
  small = filesNow();
  watermark = await readWatermark(join(folder, "tabring.log.end"));
  const handle = await open(join(folder, LOG));
  handles = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
});
beforeEach(() => {
  // These tests open hundreds of folders, and none of them simulates a power failure.
  for (const flush of ["sync", "datasync"] as const) vi.spyOn(handles, flush).mockResolvedValue();
});
afterAll(() => rmSync(folder, { recursive: true }));

describe("the replay of a small log with corruption at every position", () => {
  const check: WriteCheck = (write) => (write.key === "seed" ? "unverifiable" : checkWrite(write));

  test("a flipped bit is corruption, and a salvage loses nothing", async () => {
    const { rows } = await replayed(small[LOG]!);
    for (const at of small[LOG]!.keys()) {
      const damaged = flipped(small[LOG]!, at);
      expect([at, (await replayed(damaged)).condition]).toEqual([at, "corrupt"]);
      expect([at, await replayed(damaged, check)]).toEqual([at, { condition: "corrupt", hasLost: false, rows }]);
    }
  });

  test("a truncation is never taken for a torn tail, and a salvage loads only what was written", async () => {
    const { rows } = await replayed(small[LOG]!);
    for (const size of small[LOG]!.keys()) {
      const damaged = small[LOG]!.subarray(0, size);
      expect([size, (await replayed(damaged)).condition]).toEqual([
        size,
        size < watermark!.lastStart ? "corrupt" : "cut",
      ]);
      const salvaged = await replayed(damaged, check);
      expect([size, salvaged.hasLost, salvaged.rows.filter((row) => !rows.includes(row))]).toEqual([size, true, []]);
    }
  });
});

describe("a folder with a corrupt log", () => {
  test("a flipped bit is refused without a change, and a salvage corrects it and keeps a copy", async () => {
    const intact = await contentsOf(small);
    expect(intact).toMatchObject({ records: { length: 2 }, tables: "trusted" });
    for (const at of somePositions()) {
      const damaged = flipped(small[LOG]!, at);
      lay({ ...small, [LOG]: damaged });
      await expectRefusal(/is corrupt .*--salvage/);
      expect([at, await look({ salvage: true })]).toEqual([at, intact]);
      expect(read(copies()[0]!).equals(damaged)).toBe(true);
    }
  });

  test("a truncation keeps the cluster and a copy, and the tables are distrusted", async () => {
    const intact = await contentsOf(small);
    const lastStart = small[LOG]!.lastIndexOf("TBR1");
    for (const size of somePositions()) {
      const damaged = small[LOG]!.subarray(0, size);
      lay({ ...small, [LOG]: damaged });
      const needsSalvage = size < lastStart;
      if (needsSalvage) await expectRefusal("--salvage");
      const onNotice = vi.fn();
      const found = await look({ salvage: needsSalvage, onNotice });
      expect([size, found]).toMatchObject([size, { identity: intact.identity, tables: "distrusted", mayFound: false }]);
      expect(intact.records).toEqual(expect.arrayContaining(found.records));
      if (!needsSalvage) expect(found.records).toHaveLength(1);
      expect(onNotice).toHaveBeenCalledWith(expect.stringContaining("Acknowledged writes may be missing"));
      expect(read(copies()[0]!).equals(damaged)).toBe(true);
    }
  });
});

test("a salvage keeps the sound records of an entry whose header and first write are destroyed", async () => {
  const intact = await contentsOf(small);
  lay({ ...small, [LOG]: Buffer.from(small[LOG]!).fill(0x55, 20, 90) });
  expect(await look({ salvage: true })).toEqual({ ...intact, tables: "distrusted" });
  expect(await look()).toEqual({ ...intact, tables: "distrusted" });
});

test("a salvage drops a record whose key is corrupt, although the checksum of its value matches", async () => {
  const intact = await contentsOf(small);
  const log = Buffer.from(small[LOG]!);
  log.write("x/y", log.indexOf(Buffer.from(intact.records[0]!.slice(8, 11), "utf16le")), "utf16le");
  lay({ ...small, [LOG]: log });
  expect((await look({ salvage: true })).records).toEqual(intact.records.slice(1));
});

test("after a salvage the Merkle sums count only the records that were loaded", async () => {
  const leavesOf = async (log: Buffer) => {
    lay({ ...small, [LOG]: log });
    const { storage } = await openDataFolder({ dataFolder: folder, salvage: true });
    return new LeafJournal(storage).load().finally(() => storage.close());
  };
  const log = small[LOG]!;
  const both = await leavesOf(log);
  expect(both).toHaveLength(2);
  // The compacted part has the sums of both records, and the last entry has the second record.
  expect(await leavesOf(log.subarray(0, -1))).toEqual([both[0]]);
});

test("a salvage changes nothing in an intact folder, and does not distrust tables that never existed", async () => {
  expect(await contentsOf(small)).toEqual(await look({ salvage: true }));
  expect(copies()).toEqual([]);
  lay({});
  await look();
  lay({ ...filesNow(), [LOG]: undefined });
  expect((await look({ salvage: true })).tables).toBe("none");
});

describe("incomplete folders", () => {
  test.each([IDENTITY, "tabring.log.end", "tabring.log.next"])("%s without a log starts no cluster", async (name) => {
    lay({ [name]: small[name] ?? small[LOG] });
    await expectRefusal("tabring.log is missing");
  });

  test("a salvage without a log keeps the identity, and the leftover of a compaction", async () => {
    const { identity } = await contentsOf(small);
    lay({ ...small, [LOG]: undefined, "tabring.log.next": small[LOG] });
    expect(await look({ salvage: true })).toEqual({ identity, records: [], tables: "distrusted", mayFound: false });
    expect(copies().map(read)).toEqual([small[LOG]]);
  });

  test("a missing, empty or corrupt identity file is restored from the log", async () => {
    const intact = await contentsOf(small);
    const file = small[IDENTITY]!;
    for (const damaged of [undefined, Buffer.alloc(0), flipped(file, file.indexOf(intact.identity.secret))]) {
      expect(await contentsOf({ ...small, [IDENTITY]: damaged })).toEqual(intact);
      expect(read(IDENTITY)).toEqual(file);
      expect(copies().map(read)).toEqual(damaged === undefined ? [] : [damaged]);
    }
  });

  test("an identity file of another cluster is refused", async () => {
    await contentsOf({});
    lay({ ...small, [IDENTITY]: read(IDENTITY) });
    await expectRefusal("has another id or secret", { salvage: true });
  });

  test("after an interrupted renewal the identity in the log wins", async () => {
    const { identity } = await contentsOf(small);
    await renewIdentity(folder);
    expect(read(LOG).includes(Buffer.from("n/a", "utf16le"))).toBe(false);
    const renewed = await look();
    expect(renewed.identity.node).not.toBe(identity.node);
    expect(await contentsOf({ ...filesNow(), [IDENTITY]: small[IDENTITY] })).toEqual(renewed);
  });

  test("a server that has lost all but its identity waits for its cluster, unless told to bootstrap it", async () => {
    const { cluster, secret } = (await contentsOf(small)).identity;
    for (const found of [false, true]) {
      lay({ [IDENTITY]: small[IDENTITY] });
      const invite = found ? { cluster, secret, seeds: ["same-browser"], found } : undefined;
      const server = await startServer({ port: 0, dataFolder: folder, capacity: 1, salvage: true, invite });
      const health = await (await fetch(new URL("health", server.address))).text();
      await server.close();
      expect(health).toMatch(found ? /^ok/ : /^waiting/);
    }
  });
});

describe("a folder of protocol version 3", () => {
  test("gets an identity file, and only its owner can read the files", async () => {
    await contentsOf({ ...VERSION_3, "tabring.pem": Buffer.from("key") });
    const names = [IDENTITY, LOG, "tabring.log.end", "tabring.pem"];
    if (process.platform !== "win32")
      expect(names.map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual(names.map(() => 0o600));
    expect(readdirSync(folder)).toEqual([".gitignore", ...names]);
  });

  test("with a flipped bit in its identity or its last entry is refused, and salvaged completely", async () => {
    const intact = await contentsOf(VERSION_3);
    const log = VERSION_3[LOG]!;
    for (const at of [log.indexOf(intact.identity.secret), log.length - 1, log.lastIndexOf("TBR1") + 10]) {
      lay({ [LOG]: flipped(log, at) });
      await expectRefusal("is corrupt");
      expect(await look({ salvage: true })).toEqual(intact);
    }
  });

  test("with an incomplete last entry opens, but cannot know whether that was acknowledged", async () => {
    const { identity } = await contentsOf(VERSION_3);
    expect(await contentsOf({ [LOG]: VERSION_3[LOG]!.subarray(0, -1) })).toMatchObject({
      identity,
      tables: "distrusted",
    });
  });

  test.each([0, 8, 60])("truncated to %i bytes needs an invite, and then joins as a new node", async (size) => {
    const { cluster, secret } = (await contentsOf(VERSION_3)).identity;
    lay({ [LOG]: VERSION_3[LOG]!.subarray(0, size) });
    await expectRefusal("--salvage");
    await expectRefusal("--invite", { salvage: true });
    const found = await look({ salvage: true, invite: { cluster, secret, seeds: [] } });
    expect(found).toMatchObject({ identity: { cluster, secret }, mayFound: false });
  });

  test("opens after the older release has compacted it, although the watermark is then out of date", async () => {
    const intact = await contentsOf(VERSION_3);
    const { storage } = await openDataFolder({ dataFolder: folder });
    await storage.commit([{ store: "hints", key: "large", value: new Uint8Array(100_000) }], "strict");
    await storage.close();
    expect(await contentsOf({ ...filesNow(), ...VERSION_3 })).toEqual(intact);
  });
});

test.each<[string, () => Files]>([
  ["the first start", () => ({})],
  ["a migration", () => VERSION_3],
  ["a salvage", () => ({ ...small, [LOG]: small[LOG]!.subarray(0, small[LOG]!.lastIndexOf("TBR1") - 20) })],
])("a crash at any flush of %s leaves a folder that opens with the same result", async (_, files) => {
  lay(files());
  const moments: Files[] = [];
  for (const flush of ["sync", "datasync"] as const)
    vi.spyOn(handles, flush).mockImplementation(async () => void moments.push(filesNow()));
  const expected = await look({ salvage: true });
  expect(moments.length).toBeGreaterThan(5);
  const isSalvage = copies().length > 0;
  for (const moment of [...moments]) {
    lay(moment);
    // Until the first log has its name, no cluster exists.
    expect(await look({ salvage: isSalvage })).toEqual(
      moment[LOG] ? expected : { ...expected, identity: expect.anything() as unknown },
    );
  }
});
