/** Tests a server whose disk is corrupt or full, and the options that it must share with its tabs. */

import { readFile, stat, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, vi } from "vitest";
import type { TabringServer } from "../../src/server/store-server.ts";
import type { Store } from "../../src/client/api.ts";
import { holdsAll, linked, notes, until, world } from "../support/server-world.ts";

const PATIENT = { timeoutMs: 60_000 };
const SOON = { timeout: 90_000, interval: 50 };
const QUORUM = { partitions: 4 };

const portOf = ({ address }: TabringServer) => Number(address.port);
const recordAt = async (store: Store, key: string) => (await store.inspector.recordsOf(key)).record?.set;

async function healthOf({ address }: TabringServer): Promise<string> {
  const response = await fetch(new URL("health", address));
  return `${response.status} ${(await response.text()).trim()}`;
}

test.concurrent("after a salvage the server fetches lost records from a tab, and reuses no dot", async ({
  expect,
  onTestFinished,
}) => {
  const { folder, server, tab } = await world(onTestFinished);
  const first = await server("data", { quorum: QUORUM });
  const ada = await tab(first.invite, {}, 1);
  await holdsAll(ada);
  for (const key of ["notes/lost", "notes/kept"]) await first.store.put(key, Buffer.from(`value of ${key}`), { w: 2 });
  const lost = await recordAt(first.store, "notes/lost");
  await first.close();
  // The Merkle sum of the record is in another row, and survives.
  const file = join(folder, "data/tabring.db");
  const bytes = await readFile(file, "latin1");
  await writeFile(file, bytes.replaceAll("value of notes/lost", "x".repeat(19)), "latin1");

  await expect(server("data")).rejects.toMatchObject({ name: "StorageError" });
  const again = await server("data", { port: portOf(first), salvage: true });
  expect(again.invite.secret).toBe(first.invite.secret);
  expect(await recordAt(again.store, "notes/kept")).toBeDefined();
  // Nothing reads the key, so only anti-entropy can bring it back.
  await expect.poll(() => recordAt(again.store, "notes/lost"), SOON).toEqual(lost);
  await again.store.put("notes/lost", Buffer.from("concurrent"), { w: 2, ...PATIENT });
  expect((await recordAt(ada, "notes/lost"))?.clock).toHaveLength(2);
});

test.concurrent.for(["its last sale", "all rows of tables"])(
  "a server that has lost %s does not sell the seat again, and a recovery takes the tab's copy",
  async (loss, { expect, onTestFinished }) => {
    const { folder, server, tab } = await world(onTestFinished);
    const file = join(folder, "data/tabring.db");
    const first = await server("data", { quorum: QUORUM });
    const ada = await tab(first.invite, {}, 1);
    await holdsAll(ada);
    await first.store.setTable("seats", { partition: "seat" }, PATIENT);
    await first.store.table("seats").put({ seat: "A1", by: "the first buyer" }, { if: "absent", ...PATIENT });
    const hasCopy = async () => {
      const { item, report } = await ada.table("seats").get({ seat: "A1" }, { reads: "eventual", ...PATIENT });
      return item !== undefined && report.by === ada.status.node;
    };
    await vi.waitUntil(hasCopy, SOON);
    // Simulate a crash by partitioning the server first, so that it hands nothing over.
    first.store.faults.cut([ada.status.node]);
    await first.close();
    const bytes = await readFile(file, "latin1");
    // The text must not be able to occur in a hexadecimal id, or the server would lose its membership too.
    const lost = loss === "its last sale" ? "the first buyer" : "table/";
    await writeFile(file, bytes.replaceAll(lost, "?".repeat(lost.length)), "latin1");

    const again = await server("data", { port: portOf(first), salvage: true });
    const sell = (timeoutMs: number) =>
      again.store.table("seats").put({ seat: "A1", by: "bob" }, { if: "absent", timeoutMs });
    await expect(sell(300)).rejects.toMatchObject({ name: "NoMajorityError" });
    await linked(again.store, ada);
    await until(() => again.store.status.tables?.doubtful === true);
    await expect(sell(300)).rejects.toMatchObject({ name: "NoMajorityError" });
    const plan = await again.store.plan({ kind: "recover" }, PATIENT);
    expect(plan).toMatchObject({ isNeeded: true, source: ada.status.node });
    await again.store.commit(plan, { accept: "loss", ...PATIENT });
    expect(await sell(60_000)).toMatchObject({ written: false, item: { by: "the first buyer" } });
  },
);

test.concurrent("a full server restarts, deletes keys and items, and says on /health that it is full", async ({
  expect,
  onTestFinished,
}) => {
  const { server } = await world(onTestFinished);
  const value = "x".repeat(10_000);
  const first = await server("data", { dataBytesMax: 100_000 });
  await first.store.setTable("seats", { partition: "seat" }, PATIENT);
  await first.store.table("seats").put({ seat: "A1" }, PATIENT);
  await first.store.put("notes/empty", new Uint8Array(0));
  for (let i = 0; i < 9; i++) await notes(first.store).put(`k${i}`, value);
  expect(await healthOf(first)).toBe("200 ok");
  await expect(notes(first.store).put("more", value)).rejects.toThrow();
  expect(first.store.status.diskRefusal).toContain("--data-limit");
  expect(await healthOf(first)).toMatch(/^503 full/);
  await first.close();

  const again = await server("data", { dataBytesMax: 50_000 });
  const { store } = again;
  expect(await healthOf(again)).toMatch(/^503 full/);
  expect((await store.table("seats").delete({ seat: "A1" }, PATIENT)).written).toBe(true);
  // These share a group commit. Both tombstones add bytes: one is concurrent with a value, and one can free nothing.
  const together = [store.put("notes/more", Buffer.from(value)), store.delete("notes/empty"), store.delete("notes/no")];
  expect((await Promise.allSettled(together)).map(({ status }) => status)).toEqual([
    "rejected",
    "fulfilled",
    "rejected",
  ]);
  for (let i = 0; i < 9; i++) await notes(store).delete(`k${i}`);
  expect(await healthOf(again)).toBe("200 ok");
  await notes(store).put("more", value);
});

test.concurrent("with a full server, tabs still store new values, and their deletes free its space", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab } = await world(onTestFinished);
  const onNotice = vi.fn();
  const full = await server("data", { dataBytesMax: 15_000, quorum: QUORUM, onNotice });
  const [ada, bob] = await Promise.all([tab(full.invite, {}, 1), tab(full.invite, {}, 1)]);
  await Promise.all([holdsAll(ada), holdsAll(bob), linked(ada, bob)]);
  const value = "x".repeat(10_000);
  await notes(full.store).put("first", value);
  await notes(ada).put("second", value);
  await expect.poll(() => healthOf(full), SOON).toMatch(/^503 full/);
  expect(onNotice).toHaveBeenCalledWith(expect.stringContaining("--data-limit"));
  await notes(bob).delete("first");
  await expect.poll(() => recordAt(full.store, "notes/second"), SOON).toBeDefined();
  expect(await healthOf(full)).toBe("200 ok");
});

test.concurrent("/health reports a disk that fails and a node that is closed", async ({ expect, onTestFinished }) => {
  const { folder, server } = await world(onTestFinished);
  const running = await server("data", { onFailure: () => {} });
  await notes(running.store).put("a", "1");
  const file = join(folder, "data/tabring.db");
  await truncate(file, (await stat(file)).size - 1);
  await expect(notes(running.store).put("b", "2")).rejects.toThrow();
  expect(await healthOf(running)).toMatch(/^503 failing/);
  await running.store.close();
  expect(await healthOf(running)).toMatch(/^503 closed/);
});

test.concurrent("with `history` on the server, a tab rewinds a bucket that only the server keeps", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab } = await world(onTestFinished);
  const history = { notes: { keepMs: 3_600_000 } };
  const { invite, store } = await server("data", { history, quorum: QUORUM });
  expect(store.status.parameters).toMatchObject(QUORUM);
  const ada = await tab(invite, {}, 0, { history });
  await linked(ada, store);
  await notes(ada).put("today", "tea");
  const moment = Date.now();
  await until(() => Date.now() > moment);
  await notes(ada).delete("today");
  await ada.rewind("notes", moment);
  expect((await notes(store).get("today")).value).toBe("tea");
});

test.concurrent("with `reapAfterMs` a deleted key and its value leave the server's file", async ({
  expect,
  onTestFinished,
}) => {
  const { folder, server } = await world(onTestFinished);
  const { store } = await server("data", { reapAfterMs: 0 });
  const traces = async () => {
    const names = ["data/tabring.db-wal", "data/tabring.db"];
    const bytes = Buffer.concat(await Promise.all(names.map((name) => readFile(join(folder, name)))));
    return [bytes.includes("notes/diary"), bytes.includes("my password")];
  };
  await notes(store).put("diary", "my password");
  expect(await traces()).toEqual([true, true]);
  await notes(store).delete("diary");
  await expect.poll(traces, SOON).toEqual([false, false]);
});
