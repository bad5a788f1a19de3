/** Tests corrupt and incomplete data folders. `e2e/node/server-disk.test.ts` tests repair from other nodes. */

import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { StorageError } from "../../base/errors.ts";
import { LeafJournal } from "../../host/driver/leaf-journal.ts";
import { decodeTableRow } from "../../host/driver/table-row.ts";
import { type DataFolderOptions, openDataFolder, renewIdentity } from "./data-folder.ts";
import { startServer } from "../store-server.ts";

type Files = Readonly<Record<string, Buffer | undefined>>;

const DB = "tabring.db";
const WAL = "tabring.db-wal";
const IDENTITY = "tabring.identity";
const EVERYTHING = { after: "", before: "\uffff", countMax: Infinity, bytesMax: Infinity };
const PATIENT = { timeoutMs: 60_000 };

const folder = mkdtempSync(join(tmpdir(), "tabring-folder-"));
let handles: FileHandle;
/** A small folder with an identity, two records and a table. */
let small: Files;
/** The same after a crash. Its write-ahead log has two commits, which delete the second record and put it again. */
let crashed: Files;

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
  // The `-shm` file is an index that SQLite rebuilds.
  const contents = () =>
    Object.entries(filesNow()).flatMap(([name, bytes]) =>
      name.endsWith("-shm") ? [] : [name, bytes?.toString("latin1")],
    );
  const before = contents();
  const error: unknown = await look(options).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(StorageError);
  expect((error as Error).message).toMatch(text);
  expect(contents()).toEqual(before);
}

beforeAll(async () => {
  const server = await startServer({ port: 0, dataFolder: folder, capacity: 1, quorum: { partitions: 1 } });
  await server.store.setTable("t", { partition: "id" }, PATIENT);
  for (const key of ["a", "b"]) await server.store.put(`n/${key}`, new Uint8Array([1]));
  await server.close();
  const { storage } = await openDataFolder({ dataFolder: folder });
  const [key, value] = (await storage.scan("records", EVERYTHING)).entries[1]!;
  await storage.compact();
  await storage.commit([{ store: "records", key, value: null }], "strict");
  await storage.commit([{ store: "records", key, value }], "strict");
  crashed = { ...filesNow(), "tabring.lock": undefined, "tabring.db-shm": undefined };
  await storage.close();
  small = filesNow();
  const handle = await open(join(folder, DB));
  handles = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
});
beforeEach(() => {
  // These tests open many folders, and none of them simulates a power failure.
  for (const flush of ["sync", "datasync"] as const) vi.spyOn(handles, flush).mockResolvedValue();
});
afterAll(() => rmSync(folder, { recursive: true }));

describe("a folder with a corrupt database", () => {
  const LOST = expect.stringContaining("Acknowledged writes may be missing") as string;

  test.each<[string, (db: Buffer, records: string[]) => number]>([
    ["the header", () => 3],
    ["the header's write version", () => 18],
    ["the type of an index page", () => 3 * 4_096],
    ["the schema", (db) => db.indexOf("CREATE TABLE") + 2],
    ["a key", (db, [record]) => db.lastIndexOf(record!.slice(0, 11)) + 9],
    ["a key of an index", (db, [record]) => db.indexOf(record!.slice(0, 11)) + 9],
    ["a value", (db, [record]) => db.indexOf(Buffer.from(record!.split(" ")[1]!, "hex")) + 7],
    ["the identity", (db) => db.indexOf("privateKey")],
    ["the totals", (db) => db.indexOf('"totals"')],
  ])("a flipped bit in %s is refused without a change, and a salvage corrects it and keeps a copy", async (_, at) => {
    const intact = await contentsOf(small);
    expect(intact).toMatchObject({ records: { length: 2 }, tables: "trusted" });
    const damaged = flipped(small[DB]!, at(small[DB]!, intact.records));
    lay({ ...small, [DB]: damaged });
    await expectRefusal(/is corrupt.*--salvage/);
    expect(await look({ salvage: true })).toEqual(intact);
    expect(read(copies()[0]!).equals(damaged)).toBe(true);
  });

  test.each([0, 100, 8_192, 11_000])("a truncation to %i bytes keeps the cluster and a copy", async (size) => {
    const intact = await contentsOf(small);
    const damaged = small[DB]!.subarray(0, size);
    lay({ ...small, [DB]: damaged });
    await expectRefusal("--salvage");
    const onNotice = vi.fn();
    const found = await look({ salvage: true, onNotice });
    expect(found).toMatchObject({ identity: intact.identity, tables: "distrusted", mayFound: false });
    expect(intact.records).toEqual(expect.arrayContaining(found.records));
    expect(onNotice).toHaveBeenCalledWith(LOST);
    expect(read(copies()[0]!).equals(damaged)).toBe(true);
  });

  // Paper: E15.
  test("after a crash, acknowledged commits are there, and an interrupted one is dropped", async () => {
    const intact = await contentsOf(small);
    const onNotice = vi.fn();
    for (const tail of [Buffer.alloc(0), Buffer.alloc(5_000), crashed[WAL]!.subarray(32, 6_000)]) {
      lay({ ...crashed, [WAL]: Buffer.concat([crashed[WAL]!, tail]) });
      expect(await look({ onNotice })).toEqual(intact);
    }
    expect(onNotice).not.toHaveBeenCalled();
  });

  // Paper: E11.
  test("a flipped bit in the write-ahead log is refused, and a salvage loses nothing", async () => {
    const intact = await contentsOf(small);
    for (const at of [2, 17, 45, 2_000]) {
      lay({ ...crashed, [WAL]: flipped(crashed[WAL]!, at) });
      await expectRefusal(/lacks the last 2 .*--salvage/);
      expect([at, await look({ salvage: true })]).toEqual([at, intact]);
    }
  });

  test("a lost write-ahead log is refused, and one that lacks only its last commit is salvaged", async () => {
    const intact = await contentsOf(small);
    for (const wal of [undefined, crashed[WAL]!.subarray(0, 1_000)]) {
      lay({ ...crashed, [WAL]: wal });
      await expectRefusal("lacks the last 2");
    }
    lay({ ...crashed, [WAL]: crashed[WAL]!.subarray(0, -1) });
    const onNotice = vi.fn();
    expect(await look({ onNotice })).toEqual({ ...intact, records: intact.records.slice(0, 1), tables: "distrusted" });
    expect([onNotice.mock.calls, copies().length]).toEqual([[[LOST]], 2]);
  });

  test("a database of a later format is refused, also by a salvage", async () => {
    lay({ ...small, [DB]: Buffer.from(small[DB]!).fill(2, 63, 64).fill(2, 71, 72) });
    await expectRefusal("which this version cannot read", { salvage: true });
  });
});

test("a salvage drops a record whose key is corrupt, and the Merkle sums count only the other", async () => {
  const intact = await contentsOf(small);
  const leaves = async () => {
    const { storage } = await openDataFolder({ dataFolder: folder });
    return new LeafJournal(storage).load().finally(() => storage.close());
  };
  const both = await leaves();
  const key = intact.records[1]!.slice(0, 11);
  lay({
    ...small,
    [DB]: Buffer.from(small[DB]!.toString("latin1").replaceAll(key, `${key.slice(0, 8)}x/y`), "latin1"),
  });
  const expected = { ...intact, records: intact.records.slice(0, 1), tables: "distrusted" };
  expect([await look({ salvage: true }), await look()]).toEqual([expected, expected]);
  expect([both.length, await leaves()]).toEqual([2, [both[0]]]);
});

test("a salvage changes nothing in an intact folder, and does not distrust tables that never existed", async () => {
  expect(await contentsOf(small)).toEqual(await look({ salvage: true }));
  expect(copies()).toEqual([]);
  lay({});
  await look();
  lay({ ...filesNow(), [DB]: undefined });
  expect((await look({ salvage: true })).tables).toBe("none");
});

describe("incomplete folders", () => {
  test.each([IDENTITY, "tabring.db.end", WAL])("%s without a database starts no cluster", async (name) => {
    lay({ [name]: small[name] ?? small[DB] });
    await expectRefusal("tabring.db is missing");
  });

  test("a salvage without a database keeps the identity", async () => {
    const { identity } = await contentsOf(small);
    lay({ ...small, [DB]: undefined });
    expect(await look({ salvage: true })).toEqual({ identity, records: [], tables: "distrusted", mayFound: false });
  });

  test("a missing, empty or corrupt identity file is restored from the database", async () => {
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

  test("after an interrupted renewal the identity in the database wins", async () => {
    const { identity } = await contentsOf(small);
    await renewIdentity(folder);
    expect(read(DB).includes("n/a")).toBe(false);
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

test.each<[string, () => Files]>([
  ["the first start", () => ({})],
  ["a salvage", () => ({ ...crashed, [WAL]: flipped(crashed[WAL]!, 2_000) })],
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
    // Until the first database has its name, no cluster exists.
    expect(await look({ salvage: isSalvage })).toEqual(
      moment[DB] ? expected : { ...expected, identity: expect.anything() as unknown },
    );
  }
});
