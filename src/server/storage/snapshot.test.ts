/** Snapshots of data folders whose servers are running, and servers that start from them. */

import { mkdtemp, readFile, readdir, rm, stat, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { type ServerOptions, type TabringServer, startServer } from "../store-server.ts";
import { saveSnapshot } from "./snapshot.ts";

const PATIENT = { timeoutMs: 60_000 };
const SOON = { timeout: 60_000 };

let root: string;
let notices: string[];
const at = (...names: string[]) => join(root, ...names);
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tabring-snapshot-"));
  notices = [];
  onTestFinished(() => rm(root, { recursive: true }));
});

async function start(name: string, options: ServerOptions = {}): Promise<TabringServer> {
  const onNotice = (text: string) => void notices.push(text);
  const server = await startServer({ port: 0, dataFolder: at(name), capacity: 1, onNotice, ...options });
  onTestFinished(() => server.close());
  await server.store.ready();
  return server;
}

test("snapshots taken during writes start cleanly, with every write acknowledged before", async () => {
  const live = await start("live");
  await live.store.setTable("counts", { partition: "id" }, PATIENT);
  await live.store.setRole("reader", { read: ["notes/"] });
  let acknowledged = 0;
  const stop = new AbortController();
  const writing = (async () => {
    // Overwriting a large value starts a checkpoint every few dozen writes.
    for (let count = 1; !stop.signal.aborted; acknowledged = count++) {
      await live.store.bucket("notes").put("count", { count, padding: "x".repeat(50_000) }, PATIENT);
      await live.store.table("counts").put({ id: "a", count }, PATIENT);
    }
  })();
  const floors: number[] = [];
  while (floors.length < 8) {
    await expect.poll(() => acknowledged, { ...SOON, interval: 5 }).toBeGreaterThan(floors.at(-1) ?? 0);
    floors.push(acknowledged);
    expect(await saveSnapshot(at("live"), at(`${floors.length}`))).toMatchObject({ keys: 1, hasTables: true });
  }
  stop.abort();
  await writing;
  await live.close();
  for (const [i, floor] of floors.entries()) {
    const { store, invite } = await start(`${i + 1}`);
    const { value } = await store.bucket<{ count: number }>("notes").get("count");
    const { item } = await store.table("counts").get({ id: "a" }, PATIENT);
    expect(Math.min(value!.count, item!["count"] as number)).toBeGreaterThanOrEqual(floor);
    expect([invite.secret, await store.roles()]).toMatchObject([live.invite.secret, [{ name: "reader" }]]);
  }
  expect(notices.filter((text) => !text.startsWith("Guests are refused"))).toEqual([]);
  expect((await stat(at("1", "tabring.db"))).mode & 0o077).toBe(0);
});

test("a server that is restored from a snapshot gets the later writes from a node that has them", async () => {
  const first = await start("first");
  await first.store.setTable("seats", { partition: "seat" }, PATIENT);
  const second = await start("second", { invite: first.invite });
  await saveSnapshot(at("first"), at("restored"));
  await first.store.bucket("notes").put("later", 1, { w: 2, ...PATIENT });
  const { version } = await first.store.table("seats").put({ seat: "A1" }, PATIENT);
  await expect.poll(() => second.store.inspector.view?.tables?.committed, SOON).toBeGreaterThanOrEqual(version);
  first.store.faults.cutOff();
  await first.close();
  const { store } = await start("restored", { invite: second.invite });
  await expect.poll(async () => (await store.table("seats").get({ seat: "A1" }, PATIENT)).item, SOON).toBeDefined();
  await expect.poll(async () => (await store.inspector.recordsOf("notes/later")).record, SOON).toBeDefined();
});

test("a corrupt or truncated database gives no snapshot", async () => {
  const server = await start("live");
  await server.store.bucket("notes").put("a", "x".repeat(1_000));
  await server.close();
  const file = at("live", "tabring.db");
  const intact = await readFile(file);
  expect(await saveSnapshot(at("live"), at("good"))).toMatchObject({ keys: 1, hasTables: false });
  await truncate(file, intact.length - 4_096);
  await expect(saveSnapshot(at("live"), at("bad"))).rejects.toThrow("is corrupt");
  await writeFile(file, Buffer.from(intact).fill("y", intact.indexOf("xxxx"), intact.indexOf("xxxx") + 1));
  await expect(saveSnapshot(at("live"), at("bad"))).rejects.toThrow(/is corrupt.* No snapshot was saved/);
  expect(await readdir(root)).not.toContain("bad");
});

test("a snapshot overwrites nothing, and needs a server with all data unless it may be partial", async () => {
  const first = await start("first");
  await start("plain", { capacity: 0, invite: first.invite });
  await expect(saveSnapshot(at("first"), at("plain"))).rejects.toThrow("is not empty");
  await expect(saveSnapshot(at("none"), at("copy"))).rejects.toThrow("has no tabring.db");
  await expect(saveSnapshot(at("first", "tabring.db"), at("copy"))).rejects.toThrow("is not a folder");
  await expect(saveSnapshot(at("first"), at("copy"), { signal: AbortSignal.abort() })).rejects.toThrow("No snapshot");
  await expect(saveSnapshot(at("plain"), at("copy"))).rejects.toThrow("does not hold all data");
  expect(await saveSnapshot(at("plain"), at("copy"), { isPartialOk: true })).toMatchObject({ isComplete: false });
});
