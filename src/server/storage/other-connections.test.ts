/** What SQLite's own tools may do to the database of a running server, and what still stops it. */

import { copyFileSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync, backup } from "@photostructure/sqlite";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { openDataFolder } from "./data-folder.ts";
import { saveSnapshot } from "./snapshot.ts";

const SOON = { timeout: 60_000, interval: 20 };

afterEach(() => vi.useRealTimers());

async function opened(dataFolder: string) {
  const [onNotice, onFailure] = [vi.fn(), vi.fn()];
  const { storage } = await openDataFolder({ dataFolder, onNotice, onFailure });
  onTestFinished(() => storage.close());
  await storage.compact();
  const put = (key: string, length = 9_000) =>
    storage.commit([{ store: "records", key, value: new Uint8Array(length).fill(13) }], "strict");
  const lengthOf = async (key: string) => (await storage.read([{ store: "records", key }]))[0]?.length;
  return { storage, put, lengthOf, onNotice, onFailure };
}

async function running() {
  const root = mkdtempSync(join(tmpdir(), "tabring-tools-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [folder, file, copy] = [join(root, "data"), join(root, "data/tabring.db"), join(root, "copy")];
  const server = await opened(folder);
  await server.put("first");
  const tool = new DatabaseSync(file, { timeout: 60_000 });
  onTestFinished(() => void (tool.isOpen && tool.close()));
  return { ...server, folder, file, copy, tool };
}

test("maintenance by another connection disturbs neither writes, nor a snapshot, nor the next start", async () => {
  const { storage, put, onNotice, folder, copy, tool } = await running();
  const commands = [
    ...["PASSIVE", "FULL", "RESTART", "TRUNCATE"].map((mode) => `PRAGMA wal_checkpoint(${mode})`),
    "CREATE TABLE _litestream_seq (id INTEGER PRIMARY KEY, seq INTEGER); INSERT INTO _litestream_seq VALUES (1, 1)",
    "BEGIN; INSERT INTO _litestream_seq VALUES (2, zeroblob(3000000)); ROLLBACK",
    "ANALYZE",
    "REINDEX",
    "VACUUM",
    "PRAGMA auto_vacuum = NONE; VACUUM; PRAGMA wal_checkpoint(TRUNCATE)",
    "BEGIN; SELECT count(*) FROM entries",
  ];
  for (const command of commands) {
    await put(command, 50_000);
    tool.exec(command);
    await put(command);
    await storage.compact();
  }
  expect(await saveSnapshot(folder, copy, { isPartialOk: true })).toMatchObject({ keys: commands.length + 1 });
  await storage.close();
  const next = await opened(folder);
  expect(await Promise.all(commands.map(next.lengthOf))).toEqual(commands.map(() => 9_000));
  expect([onNotice.mock.calls, next.onNotice.mock.calls]).toEqual([[], []]);
});

test("a server starts on the result of VACUUM INTO, which has another journal mode", async () => {
  const { storage, folder, file, copy, tool } = await running();
  await storage.close();
  tool.exec(`VACUUM INTO '${copy}'`);
  tool.close();
  renameSync(copy, file);
  expect(await (await opened(folder)).lengthOf("first")).toBe(9_000);
});

test("a write waits for another connection's lock, while reads continue", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { storage, put, lengthOf, onNotice, tool } = await running();
  await put("first", 1);
  tool.exec("BEGIN IMMEDIATE");
  const waiting = put("second");
  await storage.compact();
  expect(await lengthOf("first")).toBe(1);
  tool.exec("COMMIT");
  await waiting;
  expect([await lengthOf("second"), onNotice.mock.calls]).toEqual([9_000, []]);
});

test("a lock that outlasts the callers' patience is reported, although the write then succeeds", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { put, onNotice, tool } = await running();
  tool.exec("BEGIN IMMEDIATE");
  const waiting = put("second");
  await vi.waitUntil(() => (vi.advanceTimersByTime(100), onNotice.mock.calls.length > 0), SOON);
  tool.exec("COMMIT");
  await waiting;
  expect(onNotice).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("Another program has locked"));
});

test("a lock that is held for long fails writes, and the storage then recovers without another write", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const { storage, put, onFailure, tool } = await running();
  const becomes = (trouble: string | undefined) =>
    vi.waitUntil(() => (vi.advanceTimersByTime(5_000), storage.trouble === trouble), SOON);
  tool.exec("BEGIN IMMEDIATE");
  await Promise.all([expect(put("second")).rejects.toThrow("another program has locked"), becomes("failing")]);
  tool.exec("COMMIT");
  await becomes(undefined);
  expect(onFailure).not.toHaveBeenCalled();
});

test.each(["restored", "copied over it", "moved over it"])("an older state that is %s is noticed", async (how) => {
  const { storage, put, lengthOf, onFailure, file, copy, tool } = await running();
  await backup(tool, copy);
  await put("second");
  await storage.compact();
  await put("third", 1);
  if (how === "restored") {
    const source = new DatabaseSync(copy);
    await backup(source, file).finally(() => source.close());
    await expect(lengthOf("second")).rejects.toThrow("by another program");
  } else (how === "copied over it" ? copyFileSync : renameSync)(copy, file);
  await expect(put("fourth")).rejects.toThrow("by another program");
  await expect.poll(() => onFailure.mock.calls, SOON).toMatchObject([[{ name: "StorageError" }]]);
});

test("a row that another connection has deleted is noticed without waiting for the daily check", async () => {
  const { storage, put, onFailure, tool } = await running();
  tool.exec("DELETE FROM entries WHERE key = '2first'");
  await put("second");
  await storage.compact();
  // The regular check begins after 30 seconds.
  await expect.poll(() => String(onFailure.mock.lastCall), { timeout: 25_000 }).toContain("rows are missing");
});
