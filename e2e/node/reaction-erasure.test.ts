/** What reactions do to an erasure and a purge, on real servers. */

import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { ServerOptions } from "../../src/server/store-server.ts";
import { numbers, order, orders, shop } from "../support/reaction-shop.ts";
import { until } from "../support/server-world.ts";

const ADA = { user: "ada", owns: (name: string) => name.includes("/ada") };
const KEY = "ada/friend@example.org";
/** An erasure that waited for this time limit would outlast the test. */
const PATIENT = { timeoutMs: 3_600_000 };

async function filesWith(text: string, folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  const contents = await Promise.all(paths.map((path) => readFile(path)));
  return paths.filter((_, i) => contents[i]!.includes(text)).map((path) => path.slice(folder.length + 1));
}

test.each([1, 3])("an erasure waits for a call on any of %i servers, and deletes the copy it stores", async (count) => {
  let finish!: () => void;
  const finishing = new Promise<void>((resolve) => (finish = resolve));
  const { calls, cluster } = await shop(async ({ key, value, store }) => {
    if (value === undefined) throw new Error("The mail server is down.");
    await finishing;
    await store.bucket("mails").put(key, value);
  });
  const servers = await cluster(count, PATIENT);
  await order(servers[0]!, ["ada"]);
  await until(() => calls.length === 1);
  const { store } = servers.find((each) => each.store !== calls[0]!.store) ?? servers[0]!;
  const erasing = store.eraseUser(ADA);
  // Without the wait, the first erasure would have ended before two later ones.
  for (const user of ["bob", "eve"]) await store.eraseUser({ user });
  finish();
  expect(await erasing).toMatchObject({ deleted: ["mails/ada", "orders/ada"], complete: true });
});

test("a reaction can erase the user whose key it is handling", async () => {
  const reports: unknown[] = [];
  const { start } = await shop(
    async ({ value, store, signal }) => value && reports.push(await store.eraseUser({ ...ADA, signal })),
  );
  await order(await start("a", PATIENT), ["ada"]);
  await until(() => reports.length > 0);
  expect(reports).toMatchObject([{ deleted: ["orders/ada"], complete: true }]);
});

test("an erasure waits neither for calls that hang on other keys, nor for one that hangs on its delete", async () => {
  const { calls, start } = await shop(({ key, value }) => (key === KEY && value ? undefined : hang));
  const server = await start("a", PATIENT);
  const hang = new Promise<void>((resolve) => onTestFinished(() => resolve()));
  await order(server, [KEY, ...numbers(8)]);
  await until(() => calls.length === 9);
  expect(await server.store.eraseUser(ADA)).toMatchObject({ deleted: [`orders/${KEY}`], complete: true });
});

/** The reaction has handled the key, and has been failing since before the erasure. */
async function erasedDuringOutage(count: number) {
  const mailServer = { isDown: false, got: [] as string[] };
  const world = await shop(({ key, value }) => {
    if (mailServer.isDown) throw new Error("The mail server is down.");
    if (key !== "~") mailServer.got.push(`${key}: ${value?.item ?? "deleted"}`);
  });
  const servers = await world.cluster(count, PATIENT);
  await orders(servers[0]!).put(KEY, { item: "tea" });
  await until(() => mailServer.got.length === 1);
  for (const server of servers) await world.settled(server);
  mailServer.isDown = true;
  expect(await servers[0]!.store.eraseUser(ADA)).toMatchObject({ deleted: [`orders/${KEY}`], complete: true });
  return { ...world, servers, mailServer };
}

test.each([
  ["one disk", 1],
  ["three disks @long", 3],
])("a purge takes a failing delete's key off %s, and the delete still arrives", async (_, count) => {
  const { hosts, notices, servers, mailServer, settled } = await erasedDuringOutage(count);
  await servers[0]!.store.purge();
  expect(await filesWith("friend@", hosts.folder)).toEqual([]);
  expect(notices.join("\n")).toContain('"mail" failed for a deleted key');
  expect(notices.join("\n")).not.toContain("friend@");
  mailServer.isDown = false;
  await until(() => mailServer.got.length > 1);
  for (const server of servers) await settled(server);
  expect(mailServer.got).toEqual([`${KEY}: tea`, `${KEY}: deleted`]);
  expect(await filesWith("friend@", hosts.folder)).toEqual([]);
});

test("a purge takes the key off a server that was down during the erasure", async () => {
  const { hosts, calls, cluster, start } = await shop(() => Promise.reject(new Error("The mail server is down.")));
  const [first, , third] = await cluster(3, PATIENT);
  await orders(first!).put(KEY, { item: "tea" }, { w: 3, dw: 3 });
  await until(() => calls.length > 0);
  await third!.close();
  expect(await first!.store.eraseUser(ADA)).toMatchObject({ deleted: [`orders/${KEY}`] });
  const purging = first!.store.purge();
  await start("c", PATIENT, { port: Number(third!.address.port) });
  await purging;
  expect(await filesWith("friend@", hosts.folder)).toEqual([]);
});

test("a purged delete reaches its reaction after restarts, and its key is not readable on the disk", async () => {
  const { hosts, servers, start, mailServer, settled } = await erasedDuringOutage(1);
  await servers[0]!.store.purge();
  await servers[0]!.close();
  await (await start()).close();
  expect(await filesWith("friend@", hosts.folder)).toEqual([]);
  mailServer.isDown = false;
  await settled(await start());
  expect(mailServer.got).toEqual([`${KEY}: tea`, `${KEY}: deleted`]);
});

test("a server leaves only when its reaction has handled a purged delete that its successor never saw", async () => {
  const { servers, start, mailServer, notices } = await erasedDuringOutage(1);
  await servers[0]!.store.purge();
  await servers[0]!.close();
  const old = await start("a", {}, { leave: true });
  await start("b", {}, { invite: old.invite });
  await until(() => notices.some((text) => /purged deletes|handing over/.test(text)));
  expect(notices.join()).toContain('waits for the reaction "mail" to handle purged deletes');
  mailServer.isDown = false;
  await until(() => old.store.status.state === "closed");
  expect(mailServer.got).toEqual([`${KEY}: tea`, `${KEY}: deleted`]);
});

/** The reaction has handled the key, which is then deleted and purged in a run with these reactions. */
async function purgedWith(reactions: ServerOptions["reactions"]) {
  const world = await shop();
  const first = await world.start();
  await order(first, [KEY]);
  await world.settled(first);
  await first.close();
  const second = await world.start("a", {}, { reactions });
  await orders(second).delete(KEY);
  await second.store.purge();
  await second.close();
  expect(await filesWith("friend@", world.hosts.folder)).toEqual([]);
  await world.settled(await world.start());
  return world;
}

test("a reaction that a start has omitted gets the deletes that were purged meanwhile", async () => {
  const { keys, notices } = await purgedWith(undefined);
  expect(keys()).toEqual([KEY, KEY]);
  expect(notices).toEqual([expect.stringMatching(/"mail" is not running.*"removed"/)]);
});

test('a server keeps no deleted keys for a reaction that is "removed"', async () => {
  const { keys, notices } = await purgedWith({ mail: "removed" });
  expect(keys()).toEqual([KEY]);
  expect(notices).toEqual([]);
});
