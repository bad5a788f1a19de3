/** What works, and what clients are told, when a server's disk is full or it has reached its data limit. */

import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { fillDisk } from "../../src/server/storage/testing/full-disk.ts";
import type { Store } from "../../src/client/api.ts";
import { COUNTERS, addOne, keyOf } from "../../src/client/dynamodb/testing/requests.ts";
import { files } from "../../src/files.ts";
import { holdsAll, notes, world } from "../support/server-world.ts";

const PATIENT = { timeoutMs: 60_000 };
const QUORUM = { partitions: 4 };
const FULL = /disk of the server \w{6} is full.*Free disk space/;
const LIMIT = /server \w{6} has reached its data limit.*Delete keys.*--data-limit/;

afterEach(() => vi.restoreAllMocks());

const seat = async (store: Store, seat: string) => (await store.table("seats").get({ seat }, PATIENT)).item;
const exported = async (store: Store) => (await buffer(store.export())).length;

test.each([
  ["plain", {}],
  ["partitioned", { partitions: "auto" as const }],
])(
  "on a full disk, a %s table is read and exported, also after a restart, and writes name the disk",
  async (_, more) => {
    const { server, tab } = await world(onTestFinished);
    let running = await server("data", { quorum: QUORUM });
    await running.store.setTable("seats", { partition: "seat", ...more }, PATIENT);
    await running.store.table("seats").put({ seat: "A1" }, PATIENT);
    await notes(running.store).put("a", "kept");
    const free = fillDisk();
    for (const isRestarted of [false, true]) {
      if (isRestarted) running = await running.close().then(() => server("data"));
      const phone = await tab(running.invite, {}, "light");
      await phone.ready();
      for (const store of [phone, running.store]) {
        // Applications declare their tables at every start.
        await store.setTable("seats", { partition: "seat", ...more }, PATIENT);
        const large = { seat: "A1", by: "x".repeat(10_000) };
        await expect(store.table("seats").put(large, { timeoutMs: 8_000 })).rejects.toThrow(FULL);
        await expect(notes(store).put("b", large.by)).rejects.toThrow(FULL);
        expect(await seat(store, "A1")).toEqual({ seat: "A1" });
        expect((await notes(store).get("a")).value).toBe("kept");
        expect(await exported(store)).toBeGreaterThan(0);
      }
    }
    free();
    const put = () => running.store.table("seats").put({ seat: "B2" }, PATIENT);
    await vi.waitFor(put, { timeout: 60_000 });
    await running.close();
    expect(await seat((await server("data")).store, "B2")).toEqual({ seat: "B2" });
  },
);

test("on a full disk, the DynamoDB API serves consistent reads, and names the disk for a write", async () => {
  const { server } = await world(onTestFinished);
  const { dynamodb } = await server("data", { dynamodb: true, quorum: QUORUM });
  const client = new DynamoDB({ ...dynamodb!, maxAttempts: 1 });
  onTestFinished(() => client.destroy());
  await client.createTable(COUNTERS);
  await client.updateItem(addOne("a"));
  fillDisk();
  await expect(client.updateItem(addOne("a"))).rejects.toThrow(FULL);
  expect((await client.getItem({ ...keyOf("a"), ConsistentRead: true })).Item).toMatchObject({ n: { N: "1" } });
});

test("at the data limit, every kind of client is told of the limit and what to do", async () => {
  const { folder, server, tab, guest } = await world(onTestFinished);
  const { store, invite } = await server("data", { dataBytesMax: 5_000, quorum: QUORUM });
  await store.setRole("writer", { read: ["notes/"], write: ["notes/"] });
  const visitor = await guest(await store.grant({ role: "writer", expiresMs: 600_000 }));
  const phone = await tab(invite, {}, "light");
  await Promise.all([visitor.ready(), phone.ready()]);
  const value = "x".repeat(10_000);
  for (const each of [store, phone, visitor]) await expect(notes(each).put("a", value)).rejects.toThrow(LIMIT);
  await expect(files(phone, "photos").put("a", new Blob([value]))).rejects.toThrow(LIMIT);
  const command = await new CommandRun(["put", "notes/a", "--text", value, "--data", join(folder, "data")]).ended;
  expect([command.code, command.errors]).toEqual([1, expect.stringMatching(LIMIT)]);
  const member = await tab(invite, {}, 1);
  await holdsAll(member);
  await expect(member.put("notes/b", Buffer.from(value), { pw: 2 })).rejects.toMatchObject({
    message: expect.stringMatching(LIMIT) as string,
    atDataLimit: [store.status.node],
  });
});

test.each(["on a full disk", "at the data limit"])("%s, an application restarts and takes access away", async (how) => {
  const { server } = await world(onTestFinished);
  const start = async (dataBytesMax = 1e6) => {
    const running = await server("data", { quorum: QUORUM, dataBytesMax });
    const { store } = running;
    await store.ready();
    await store.setRole("user", { write: ["notes/{scope}/"], limits: { storedBytes: 1e6 } });
    await store.setBucket("notes", { policy: "last-write-wins" });
    await store.setTable("accounts", { partition: "name", partitionType: "string" }, PATIENT);
    await store.setScopes("admin", ["all"]);
    return running;
  };
  const first = await start();
  await first.store.addScopes("ada", ["club", "flat"]);
  await first.close();
  if (how === "on a full disk") fillDisk();
  const restart = () => start(how === "on a full disk" ? undefined : 1);
  const full = await restart();
  // The writes that must pass share a transaction with one that must not.
  await Promise.all([
    expect(full.store.addScopes("eve", ["flat"])).rejects.toThrow(how === "on a full disk" ? FULL : LIMIT),
    full.store.removeScopes("ada", ["flat"]),
    full.store.endSessions("bob"),
  ]);
  await full.store.revoke({ user: "eve" });
  await full.store.setRole("user", {});
  await full.close();
  const { store } = await restart();
  expect(await store.scopes("ada")).toEqual(["club"]);
  await expect(store.grant({ role: "user", user: "eve", expiresMs: 60_000 })).rejects.toThrow("revoked");
});

test("a revocation is stored although it shares the transaction that first finds the disk full", async () => {
  const { server } = await world(onTestFinished);
  const { store } = await server("data", { quorum: QUORUM });
  await store.revoke({ user: "bob" });
  await store.put("notes/a", Buffer.from("tea"));
  fillDisk();
  await Promise.all([
    store.revoke({ user: "eve" }),
    expect(store.put("notes/a", Buffer.from("jam"))).rejects.toThrow(FULL),
  ]);
});
