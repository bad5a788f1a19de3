/**
 * The steps of docs/moving.md, with the real command and with devices that keep writing.
 * A device that opens another address gets a new store with an empty disk, as a browser gives it to another origin.
 */

import { cp } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { type TestContext, test } from "vitest";
import { WebSocket } from "ws";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import type { Invite, Store } from "../../src/client/api.ts";
import { MemoryDevice } from "../../src/host/driver/device-disk.ts";
import { parseInvite } from "../../src/client/open/invite.ts";
import { holdsAll, notes, until, world } from "../support/server-world.ts";

const PATIENT = { timeoutMs: 60_000 };
const SOON = { timeout: 60_000 };
const WRITE_EVERY_MS = 100;
/** A server leaves only after the closed tabs are dormant, which takes 45 seconds by default. */
const FLAGS = ["--port", "0", "--keep", "--dormant-after", "1s"];

async function site(onTestFinished: TestContext["onTestFinished"]) {
  const hosts = await world(onTestFinished);
  return {
    ...hosts,
    command: async (name: string, ...flags: string[]) => {
      const server = await ChildServer.launch([...FLAGS, "--data", join(hosts.folder, name), ...flags]);
      onTestFinished(async () => void (await server.ended("SIGKILL")));
      return server;
    },
    device: (invite: Invite, kind: 1 | "light" = 1) =>
      hosts.tab(invite, {}, kind, { invite, device: new MemoryDevice().disk() }),
  };
}

/** Each writer alternates between a bucket and a table, on whichever store is at its place in `stores`. */
function startWriters(stores: readonly Store[]) {
  const acknowledged = { keys: [] as string[], items: [] as string[] };
  const turns = stores.map(() => ({ done: 0, current: Promise.resolve() }));
  let isOver = false;
  const write = async (store: Store, key: string) => {
    await notes(store).put(key, key);
    acknowledged.keys.push(key);
    // A request may fail while the vote moves. It is then not acknowledged, and nothing is promised.
    const result = await store
      .table("items")
      .put({ key }, { if: "absent" })
      .catch(() => undefined);
    if (result?.written === true) acknowledged.items.push(key);
  };
  const loops = turns.map(async (turn, i) => {
    for (; !isOver; turn.done++)
      await Promise.all([(turn.current = write(stores[i]!, `${i}-${turn.done}`)), setTimeout(WRITE_EVERY_MS)]);
  });
  return {
    acknowledged,
    /** Resolves when the writer's current writes have ended. */
    turnOf: (i: number) => turns[i]!.current,
    /** Resolves when every writer has made further writes, and the table has accepted some. */
    progress: () => {
      const [done, items] = [turns.map((turn) => turn.done), acknowledged.items.length];
      return until(() => acknowledged.items.length > items && turns.every((turn, i) => turn.done > done[i]! + 1));
    },
    stop: async () => {
      isOver = true;
      await Promise.all(loops);
    },
  };
}

test.concurrent.for(["servers", "shared"])(
  'a move with three writers online and one offline loses no write and needs no recovery, under "%s"',
  async (rule, { annotate, expect, onTestFinished }) => {
    const { command, device, guest, tab } = await site(onTestFinished);
    const old = await command("old", "--table-votes", rule);
    const oldInvite = parseInvite(await old.invite())!;
    const stores = await Promise.all([device(oldInvite), device(oldInvite), device(oldInvite)]);
    const traveller = await device(oldInvite, "light");
    await Promise.all([...stores, traveller].map((store) => store.ready()));
    await stores[0].setTable("items", { partition: "key" }, PATIENT);
    await until(() => stores[0].status.tables?.reached.length === (rule === "shared" ? 4 : 1));
    await stores[0].setRole("reader", { read: ["notes/"] });
    const grant = await stores[0].grant({ role: "reader", expiresMs: 3_600_000 });
    traveller.faults.cutOff();
    expect(await notes(traveller).put("offline", "offline")).toMatchObject({ local: true });
    const writers = startWriters(stores);
    onTestFinished(writers.stop);
    await writers.progress();

    // Step 1: the new server joins.
    const next = await command("new", "--table-votes", "servers", "--invite", await old.invite());
    await next.printed(/(This server has all data now)/);
    await until(() => stores[0].status.tables?.tableVotes === "servers");
    const newInvite = parseInvite(await next.invite())!;
    const onlyNew = { ...newInvite, seeds: newInvite.seeds.slice(0, 1) };

    // Step 2: all devices switch to the new address at once, and their old tabs vanish without a goodbye.
    const replacements = await Promise.all(stores.map(() => device(onlyNew)));
    await Promise.all(replacements.map((store) => store.ready()));
    await Promise.all(
      replacements.map(async (store, i) => {
        const before = stores[i]!;
        stores[i] = store;
        await writers.turnOf(i);
        before.faults.cutOff();
        await before.close();
      }),
    );
    await writers.progress();

    // Step 3: the device that was offline returns, at the old address.
    traveller.faults.heal();
    await until(() => traveller.unspread.current === 0);

    // Step 4: the old server leaves.
    expect(await old.ended("SIGTERM")).toBe(0);
    const leaving = await command("old", "--leave");
    expect(await leaving.ended()).toBe(0);
    expect(leaving.output).toContain("no longer a member, and has handed its data over");
    expect(leaving.output).not.toMatch(/not handed over|has not left/);
    await writers.progress();
    await writers.stop();

    // The new server alone, after a restart, has everything, and no longer names the old address.
    await Promise.all([...stores, traveller].map((store) => store.close()));
    expect(await next.ended("SIGTERM")).toBe(0);
    const invite = parseInvite(await (await command("new")).invite())!;
    expect(invite.seeds).toHaveLength(1);
    const [reader, visitor] = await Promise.all([tab(invite, {}, "light"), guest({ ...grant, seeds: invite.seeds })]);
    await Promise.all([reader.ready(), visitor.ready()]);
    const { keys, items } = writers.acknowledged;
    const listed = (await notes(reader).list()).map(({ value }) => value);
    expect(listed.sort()).toEqual([...keys, "offline"].sort());
    const found = await Promise.all(items.map((key) => reader.table("items").get({ key }, PATIENT)));
    expect(found.map(({ item }) => item?.["key"])).toEqual(items);
    expect(await reader.leftBehind(PATIENT)).toEqual([]);
    expect((await notes(visitor).get("offline")).value).toBe("offline");
    await annotate(`${keys.length + 1} bucket writes and ${items.length} table writes, all readable`);
  },
);

test.concurrent("a killed server with the only vote leaves, but only after its successor is back", async ({
  expect,
  onTestFinished,
}) => {
  const { command, server } = await site(onTestFinished);
  const first = await server("old");
  await first.store.setTable("items", { partition: "key" }, PATIENT);
  await first.store.table("items").put({ key: "a" }, PATIENT);
  await notes(first.store).put("a", "kept");
  await first.close();
  const old = await command("old");
  const next = await command("new", "--table-votes", "servers", "--invite", await old.invite());
  await next.printed(/(This server has all data now)/);
  await Promise.all([old.ended("SIGKILL"), next.ended("SIGKILL")]);

  const interrupted = await command("old", "--leave");
  await interrupted.printed(/(Ctrl-C)/);
  expect(await interrupted.ended("SIGINT")).toBe(1);
  expect(interrupted.output).toContain("has not left its cluster: it was stopped");
  const leaving = await command("old", "--leave");
  await leaving.printed(/(waits for a link to another server)/);
  const { store } = await server("new", { invite: parseInvite(await leaving.invite()) });
  expect(await leaving.ended()).toBe(0);
  expect((await store.table("items").get({ key: "a" }, PATIENT)).item).toEqual({ key: "a" });
  expect((await notes(store).get("a")).value).toBe("kept");
  expect(store.status).toMatchObject({ state: "online", members: 1 });
  await expect.poll(() => store.invite.seeds, SOON).toHaveLength(1);
  for (const name of ["old", "empty"])
    await expect(server(name, { leave: true })).rejects.toThrow("belongs to no member of a cluster");
});

test.concurrent("a server with `leave` does not hand its data to tabs", async ({ expect, onTestFinished }) => {
  const { device, server } = await site(onTestFinished);
  await (await server("only")).close();
  const notices: string[] = [];
  const { invite, store } = await server("only", { leave: true, onNotice: (text) => notices.push(text) });
  const tab = await device(invite);
  await holdsAll(tab);
  await notes(tab).put("a", "kept", { w: 2, ...PATIENT });
  expect(store.status.state).not.toBe("leaving");
  expect(notices.join()).toContain("waits for a link to another server");
});

test.concurrent("a new server does not report all data while tabs still have the votes", async ({
  expect,
  onTestFinished,
}) => {
  const { device, server } = await site(onTestFinished);
  const old = await server("old", { tableVotes: "shared", dormantAfterMs: 1_000 });
  const tabs = await Promise.all([device(old.invite), device(old.invite), device(old.invite)]);
  await old.store.setTable("items", { partition: "key" }, PATIENT);
  await until(() => tabs.every(({ status }) => status.tables?.reached.length === 4));
  await old.store.table("items").put({ key: "a" }, PATIENT);
  for (const tab of tabs) tab.faults.cutOff();
  const notices: string[] = [];
  const onNotice = (text: string) => void notices.push(text);
  await server("new", { invite: old.invite, tableVotes: "servers", onNotice });
  await expect
    .poll(() => notices.findLast((text) => !text.includes("may fail")), SOON)
    .toContain("votes for the tables have not all moved");
  expect(notices).not.toContain("This server has all data now.");
  for (const tab of tabs) tab.faults.heal();
  await expect
    .poll(() => notices.findLast((text) => !text.includes("may fail")), SOON)
    .toBe("This server has all data now.");
});

test.concurrent("after a folder was copied, a server at the old address brings writes and votes back", async ({
  expect,
  onTestFinished,
}) => {
  const { folder, server, tab } = await site(onTestFinished);
  let atOldAddress = await server("old", { tableVotes: "shared" });
  const socket = class extends WebSocket {
    constructor() {
      super(atOldAddress.invite.seeds[0]!);
    }
  };
  const { invite, store } = atOldAddress;
  const tabs = await Promise.all([1, 2, 3].map(() => tab(invite, { socket }, 1)));
  await store.setTable("items", { partition: "key" }, PATIENT);
  await until(() => tabs.every(({ status }) => status.tables?.reached.length === 4));
  await store.table("items").put({ key: "a" }, PATIENT);
  for (const each of tabs) each.faults.cutOff();
  await atOldAddress.close();
  await notes(tabs[0]!).put("a", "stranded", { w: 1 });
  await cp(join(folder, "old"), join(folder, "new"), { recursive: true });
  const next = await server("new");
  expect((await notes(next.store).get("a", { r: 1 })).value).toBeUndefined();
  await expect.poll(() => next.store.status.tables?.available, SOON).toBe(false);

  atOldAddress = await server("bridge", { invite: next.invite, tableVotes: "servers" });
  for (const each of tabs) each.faults.heal();
  await expect.poll(async () => (await next.store.inspector.recordsOf("notes/a")).record, SOON).toBeDefined();
  expect((await next.store.table("items").get({ key: "a" }, PATIENT)).item).toEqual({ key: "a" });
});
