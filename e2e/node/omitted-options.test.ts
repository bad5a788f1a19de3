/** What a data folder holds survives a start that omits an option. */

import { readFile, rm, truncate } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { world } from "../support/server-world.ts";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { saveSnapshot } from "../../src/server/storage/snapshot.ts";
import { project } from "../../src/server/testing/vite-project.ts";
import { type ServerOptions, type TabringServer, startServer } from "../../src/server/store-server.ts";
import { bucketsIn } from "../../src/core/dynamo/replica/coverage-row.ts";
import { hashOfNames } from "../../src/host/driver/earlier-coverage.ts";
import { decodeRecord, encodeRecord } from "../../src/host/wire/record.ts";
import { openDataFolder } from "../../src/server/storage/data-folder.ts";

const DAY = { keepMs: 86_400_000 };
const own = ({ store }: TabringServer) => store.nodes().find(({ self }) => self)!;

test("a start without `keep` hands nothing to a visiting tab, and the server still has all values", async () => {
  const { start } = await project();
  const first = await start("data");
  await first.store.bucket("notes").putMany(Array.from({ length: 40 }, (_, i) => [`${i}`, i]));
  await first.close();
  const second = await start("data", { keep: undefined });
  expect(own(second).capacity).toBe(1);
  const tab = await (await world(onTestFinished)).tab(second.invite, {}, 1);
  await expect.poll(() => tab.status.partitionsHeld, { timeout: 60_000 }).toBe(16);
  await tab.close();
  await second.close();
  expect(await (await start("data")).store.bucket("notes").list()).toHaveLength(40);
});

test("a weight and a label stay until another is given, and `keep: false` ends the keeping", async () => {
  const { start } = await project();
  const seen = [];
  for (const options of [
    { capacity: 3, label: "Oslo" },
    {},
    { keep: undefined },
    { keep: false },
    { keep: undefined },
  ]) {
    const server = await start("data", options);
    seen.push([own(server).capacity, own(server).label]);
    await server.close();
  }
  expect(seen).toEqual([3, 3, 3, 0, 0].map((capacity) => [capacity, "Oslo"]));
});

test("the command keeps the data without --keep, until it gets --no-keep", async () => {
  const { at, create } = await project();
  await create("data");
  for (const [flags, line] of [
    [[], "The server keeps the data"],
    [["--keep", "--no-keep"], "The tabs keep the data"],
  ] as const) {
    const server = await ChildServer.launch(["--port", "0", "--data", at("data"), ...flags]);
    onTestFinished(async () => void (await server.ended("SIGKILL")));
    expect(await server.printed(/(The \w+ keeps? the data)/)).toBe(line);
    await server.ended("SIGTERM");
  }
});

/** A folder and a snapshot of it, whose databases have both lost all rows. */
async function withLostRows() {
  const { at, start } = await project();
  const server = await start("data", { capacity: 3, label: "Oslo", history: { prices: DAY } });
  await saveSnapshot(at("data"), at("snapshot"));
  await server.close();
  for (const name of ["data", "snapshot"]) await truncate(at(name, "tabring.db"), 5_000);
  const notices: string[] = [];
  /** Founds the cluster anew, because no other member could tell the server its view. */
  const salvage = async (name: string, options: ServerOptions = {}) => {
    const invite = { ...server.invite, seeds: [], found: true };
    const onNotice = (text: string) => notices.push(text);
    const again = await startServer({ port: 0, dataFolder: at(name), salvage: true, invite, onNotice, ...options });
    onTestFinished(() => again.close());
    await again.store.ready();
    return again;
  };
  return { at, salvage, notices };
}

test.each(["data", "snapshot"])("a salvage of the %s that has lost all rows keeps the options", async (name) => {
  const server = await (await withLostRows()).salvage(name);
  expect(own(server)).toMatchObject({ capacity: 3, label: "Oslo" });
  await expect(server.store.previewRewind("prices", Date.now())).resolves.toMatchObject({ keys: 0 });
});

test("a salvaged server that still waits for its cluster says that it keeps the data", async () => {
  const { at } = await withLostRows();
  const server = await ChildServer.launch(["--port", "0", "--data", at("snapshot"), "--salvage"]);
  onTestFinished(async () => void (await server.ended("SIGKILL")));
  expect(await server.printed(/(The \w+ keeps? the data)/)).toBe("The server keeps the data");
});

test("a salvage that cannot know whether to keep the data changes nothing, and asks for the options", async () => {
  const { at, salvage, notices } = await withLostRows();
  await rm(at("data", "tabring.options"), { force: true });
  const before = await readFile(at("data", "tabring.db"));
  await expect(salvage("data")).rejects.toMatchObject({
    name: "StorageError",
    message: expect.stringMatching(/Nothing was changed.*--keep or --no-keep.*--history/) as unknown,
  });
  expect(await readFile(at("data", "tabring.db"))).toEqual(before);
  expect(own(await salvage("data", { keep: true })).capacity).toBe(1);
  expect(notices.join()).toMatch(/lost the options.*--history and --label/);
});

/** A stopped server whose buckets "prices" and "notes" had the value 1 at `moment`, and have 2 now. */
async function withHistory() {
  const made = await project();
  const server = await made.start("data", { history: { prices: DAY, notes: DAY } });
  const putAll = (value: number) =>
    Promise.all(["prices", "notes"].map((name) => server.store.bucket(name).put("a", value, { dw: 1 })));
  await putAll(1);
  const moment = Date.now() + 1;
  await expect.poll(Date.now).toBeGreaterThan(moment + 1);
  await putAll(2);
  await server.close();
  return { ...made, moment };
}

test.each([
  ["without `history`", undefined],
  ["with the history of another bucket only", { notes: DAY }],
])("a bucket can be rewound after a start %s", async (_, history) => {
  const { start, moment } = await withHistory();
  await (await start("data", { history })).close();
  const { store } = await start("data", { history: { prices: DAY, notes: DAY } });
  await store.rewind("prices", moment);
  expect((await store.bucket("prices").get("a")).value).toBe(1);
});

test("a folder that does not record its `history` option, as in 0.6.0, keeps its history without it", async () => {
  const { at, start, moment, notices } = await withHistory();
  const { storage } = await openDataFolder({ dataFolder: at("data") });
  const coverage = { store: "history", key: "0" } as const;
  const row = decodeRecord((await storage.read([coverage]))[0]!);
  const stored = {
    operation: hashOfNames(["prices", "notes"]),
    at: bucketsIn(row)[0]!.from,
    value: null,
    checksum: 0,
  };
  const siblings = row.set.siblings.map((sibling) => ({ ...sibling, ...stored }));
  const unnamed = encodeRecord({ set: { ...row.set, siblings }, minted: undefined });
  await storage.commit(
    [
      { store: "meta", key: "server-options", value: null },
      { ...coverage, value: unnamed },
    ],
    "strict",
  );
  await storage.close();
  await rm(at("data", "tabring.options"));
  const { store } = await start("data");
  await store.rewind("prices", moment);
  expect((await store.bucket("prices").get("a")).value).toBe(1);
  expect(notices).toEqual([expect.stringMatching(/history of .*"prices".* --history/)]);
});

test("a `keepMs` of 0 deletes a bucket's history for good", async () => {
  const { at, start, moment } = await withHistory();
  await (await start("data", { history: { prices: { keepMs: 0 } } })).close();
  const { storage } = await openDataFolder({ dataFolder: at("data") });
  const { entries } = await storage.scan("history", { after: "0", before: "g", countMax: 9, bytesMax: 1e6 });
  await storage.close();
  expect(entries.map(([address]) => /notes|prices/.exec(address)?.[0])).toEqual(["notes"]);
  await expect((await start("data")).store.rewind("prices", moment)).rejects.toThrow(/history/);
});

test("adding a bucket to `history`, or ending one, leaves the other buckets' coverage as it is", async () => {
  const { start, moment } = await withHistory();
  await (await start("data", { history: { notes: { keepMs: 0 } } })).close();
  const { store } = await start("data", { history: { carts: { keepMs: 3_600_000 } } });
  await store.rewind("prices", moment);
  expect((await store.bucket("prices").get("a")).value).toBe(1);
  await expect(store.rewind("carts", moment)).rejects.toThrow("the earliest moment");
});

test("a server's first tables count as being as old as its keeping, unless it has been restored", async () => {
  const { at, create, start } = await project();
  await create("data");
  await saveSnapshot(at("data"), at("backup"));
  const restartedAt = Date.now();
  const datedAt = async (name: string) => {
    const { store } = await start(name);
    await store.setTable("stock", { partition: "isbn" });
    return 10 ** 14 - 1 - Number(store.status.tables!.era.split(".")[1]!.slice(0, 14));
  };
  expect(await datedAt("data")).toBeLessThan(restartedAt);
  expect(await datedAt("backup")).toBeGreaterThanOrEqual(restartedAt);
});
