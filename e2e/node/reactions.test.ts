/** What a consumer of a bucket's changes gets from real servers. */

import { cp } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { FileStorage } from "../../src/server/storage/file-storage.ts";
import { reaction } from "../../src/server/store-server.ts";
import { ORDERS, numbers, order, orders, shop } from "../support/reaction-shop.ts";
import { holdsAll, until } from "../support/server-world.ts";

test("a reaction gets a guest's order, its own change of it, and the delete", async () => {
  const { hosts, calls, start } = await shop(({ key, isFirst, store }) =>
    isFirst ? store.bucket("orders", ORDERS).update(key, () => ({ item: "confirmed" })) : undefined,
  );
  const server = await start();
  await server.store.setRole("user", { write: ["orders/", "orders2/"] });
  const grant = await server.store.grant({ role: "user", user: "ada", expiresMs: 600_000 });
  const ada = await hosts.guest(grant);
  await ada.bucket("orders2").put("1", "another bucket");
  await ada.bucket("orders", ORDERS).put("a/1", { item: "tea" });
  await until(() => calls.length === 2);
  await orders(server).delete("a/1");
  await until(() => calls.length === 3);
  expect(calls.map(({ key, value, isFirst, author }) => [key, value, isFirst, author])).toEqual([
    ["a/1", { item: "tea" }, true, grant.person],
    ["a/1", { item: "confirmed" }, false, undefined],
    ["a/1", undefined, false, undefined],
  ]);
  expect(new Set(calls.map(({ id }) => id)).size).toBe(3);
});

test("keys that fail or hang block no others, and are retried with their ids after a restart", async () => {
  let isBroken = true;
  const { calls, notices, start, keys, settled } = await shop(({ key }) => {
    if (isBroken && key < "120") throw new Error("no such mailbox");
    return isBroken && key === "120" && new Promise(() => undefined);
  });
  const server = await start("a", { timeoutMs: 50 });
  await order(server, numbers(40));
  await settled(server, 21);
  await until(() => keys().filter((key) => key === "120").length > 1);
  expect(notices.filter((text) => /"mail" failed for "orders\/1/.test(text))).toHaveLength(1);
  await server.close();
  const ids = new Map(calls.splice(0).map(({ key, id }) => [key, id]));
  expect(ids.size).toBe(41);
  isBroken = false;
  const listed = vi.spyOn(FileStorage.prototype, "listKeys");
  onTestFinished(() => listed.mockRestore());
  await settled(await start());
  expect(keys()).toEqual(numbers(21));
  expect(calls.filter(({ key, id }) => id !== ids.get(key)).map(({ key }) => key)).toEqual(["~"]);
  expect(listed.mock.calls.filter(([{ from }]) => from.startsWith("orders"))).toEqual([]);
});

test("a new reaction must say which old keys it wants, and catches up after a run without it", async () => {
  const { start, keys, settled } = await shop();
  const without = async (key: string) => {
    const server = await start("a", {}, { reactions: undefined });
    await order(server, [key]);
    await server.close();
  };
  await without("old");
  await expect(start()).rejects.toThrow("Set its `since`");
  // Later writes count whatever their date, because a device may have made them offline.
  const since = new Date(Date.now() + 3_600_000);
  const server = await start("a", { since });
  await order(server, ["new"]);
  await settled(server);
  await server.close();
  await without("missed");
  await settled(await start("a", { since }));
  expect(keys()).toEqual(["missed", "new"]);
});

test("a new server that brings the reaction along skips the old keys that it copies", async () => {
  const { start, keys, settled } = await shop();
  const first = await start("a", {}, { reactions: undefined });
  await order(first, numbers(5));
  const second = await start("b", { since: new Date(Date.now() + 100) }, { invite: first.invite });
  await holdsAll(second.store);
  await settled(second);
  expect(keys()).toEqual([]);
});

test("a restore repeats nothing that its backup had handled, and reports what it brings back", async () => {
  const { hosts, calls, start, keys, settled } = await shop();
  const server = await start();
  await order(server, numbers(30));
  await settled(server);
  const parts: Uint8Array[] = [];
  for await (const part of server.store.export()) parts.push(part);
  const fresh = await start("fresh");
  await fresh.store.restore(Buffer.concat(parts));
  await settled(fresh);
  await server.close();
  await cp(join(hosts.folder, "a"), join(hosts.folder, "copy"), { recursive: true });
  const copy = await start("copy");
  await settled(copy);
  expect(keys()).toEqual(numbers(30));
  await orders(copy).delete("100");
  await settled(copy);
  await copy.store.restore(Buffer.concat(parts));
  await settled(copy);
  expect(calls.filter(({ key }) => key === "100").map(({ value }) => value?.item)).toEqual(["100", undefined, "100"]);
});

test("three servers run each change once, and two take over from the third", async () => {
  let broken: unknown = undefined;
  const { calls, start, keys, settled } = await shop(({ store }) => {
    if (store === broken) throw new Error("no mail from here");
  });
  const first = await start();
  await order(first, numbers(10));
  await settled(first);
  const { invite } = first;
  const servers = [first, await start("b", {}, { invite }), await start("c", {}, { invite })];
  await Promise.all(servers.map(({ store }) => holdsAll(store)));
  await until(() => servers.every((each) => each.health().mayFail === 1 && each.health().missing.length === 0));
  await order(first, numbers(60).slice(10));
  for (const server of servers) await settled(server);
  expect(keys()).toEqual(numbers(60));
  broken = calls.splice(0).at(-1)!.store;
  await order(first, numbers(120).slice(60));
  await until(() => new Set(keys()).size === 60);
  await servers.find(({ store }) => store === broken)!.close();
  await until(() => new Set(calls.flatMap(({ key, store }) => (store === broken ? [] : key))).size === 60);
  expect(calls.length).toBeGreaterThan(60);
  expect(new Set(calls.map(({ id }) => id)).size).toBe(60);
});

test("invalid reactions are named errors", async () => {
  const { start } = await shop();
  const run = () => undefined;
  for (const options of [{ run }, { bucket: "a" }, { bucket: "a/b", run }, { bucket: "a", run, prefix: "b" }])
    expect(() => reaction(options as never)).toThrow("No reaction was made");
  await expect(start("a", {}, { capacity: 0 })).rejects.toThrow("`keep: true`");
  await expect(start("a", {}, { reactions: { mail: run as never } })).rejects.toThrow("results of `reaction`");
});

/** A reaction's result that hangs until the test ends, so that the server need not wait for it when it closes. */
function hanging(): Promise<void> {
  return new Promise((resolve) => onTestFinished(() => resolve()));
}

test.each(["first attempts", "retries"])("a new key starts while 96 %s hang, before any times out", async (kind) => {
  let hang: Promise<void> | undefined;
  const hung: AbortSignal[] = [];
  const { calls, start, keys } = await shop(({ key, signal }) => {
    if (key === "healthy") return undefined;
    if (hang === undefined) throw new Error("The webhook is down.");
    hung.push(signal);
    return hang;
  });
  const server = await start();
  if (kind === "first attempts") hang = hanging();
  await order(server, numbers(96));
  if (kind === "retries") await until(() => new Set(keys()).size === 96);
  hang ??= hanging();
  await until(() => hung.length >= 16);
  await order(server, ["healthy"]);
  await until(() => calls.some(({ key }) => key === "healthy"));
  expect(hung.filter(({ aborted }) => aborted)).toEqual([]);
  if (kind === "retries") expect(hung).toHaveLength(16);
});

test("a new key does not wait for the keys that a reaction is catching up on", async () => {
  const { calls, start, keys, settled } = await shop(({ key, store }) =>
    key === "100" ? store.bucket("orders", ORDERS).put("new", { item: "tea" }) : undefined,
  );
  const without = await start("a", {}, { reactions: undefined });
  await order(without, numbers(500));
  await without.close();
  const server = await start("a", { since: new Date(0) });
  await until(() => calls.length > 500);
  await settled(server);
  expect(calls.findIndex(({ key }) => key === "new")).toBeLessThan(250);
  expect(keys()).toEqual([...numbers(500), "new"]);
});

test("a reaction that has failed for a minute is stuck until it succeeds, and /health still answers 200", async () => {
  let isBroken = true;
  const { calls, start, settled } = await shop(() => isBroken && Promise.reject(new Error("The mail server is down.")));
  const server = await start();
  const shown = async () => {
    const response = await fetch(new URL("health", server.address));
    const metric = /^tabring_reactions_stuck.*/m.exec(server.metrics())?.[0];
    return [response.status, await response.text(), server.health().stuckReactions, metric];
  };
  const healthy = [200, "ok\n", [], 'tabring_reactions_stuck{reaction="mail"} 0'];
  await order(server, ["private"]);
  await until(() => calls.length > 1);
  expect(await shown()).toEqual(healthy);
  const now = performance.now.bind(performance);
  vi.spyOn(performance, "now").mockImplementation(() => now() + 61_000);
  expect(await shown()).toEqual([
    200,
    "ok but degraded\n0 more servers may fail (buckets: 0).\nA reaction is stuck. The servers' notices say why.\n",
    ["mail"],
    'tabring_reactions_stuck{reaction="mail"} 1',
  ]);
  isBroken = false;
  await settled(server);
  expect(await shown()).toEqual(healthy);
});
