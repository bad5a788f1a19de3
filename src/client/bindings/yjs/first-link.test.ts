/** A provider does not take what its own device has for the whole document. */

import { expect, onTestFinished, test } from "vitest";
import * as Y from "yjs";
import { IncompleteListError } from "../../../base/errors.ts";
import { testCluster } from "../../../testing.ts";
import { TabringProvider, deleteDocument } from "../../../yjs.ts";
import { opened, textOf, twoMembers, type } from "./testing/editors.ts";

const DORMANT_MS = 60_000;

/** The second device writes the document while the first one is closed. The first then returns without a link. */
async function returning(how: "has one tab" | "has two tabs" | "was last alone") {
  const { cluster, b } = await twoMembers();
  const tabs = how === "has two tabs" ? [0, 2] : [0];
  if (how === "has two tabs") await cluster.add({ sameBrowserAs: 0 });
  if (how === "was last alone") await b.close().then(() => cluster.pass(DORMANT_MS));
  for (const tab of tabs) await cluster.stores[tab]!.close();
  const author = await opened(how === "was last alone" ? await cluster.restart(1) : b);
  type(author, "Agenda;");
  await author.flush();
  cluster.cut(tabs);
  await Promise.all(tabs.map((tab) => cluster.restart(tab)));
  return { cluster, store: cluster.stores[0]! };
}

const SETUPS = ["has one tab", "has two tabs", "was last alone"] as const;

test.each(SETUPS)("a device that %s loads the document over a slow line before it says so", async (how) => {
  const { cluster, store } = await returning(how);
  cluster.throttle(0, { latencyMs: 2_000 });
  cluster.heal();
  const provider = new TabringProvider(store, "notes", new Y.Doc());
  const texts: string[] = [];
  provider.on("sync", () => texts.push(textOf(provider)));
  await provider.synced;
  expect([textOf(provider), ...texts]).not.toContain("");
});

test.each(SETUPS)("an offline device that %s is not synced, and has no complete list", async (how) => {
  const { cluster, store } = await returning(how);
  const provider = await opened(store);
  const things = store.bucket("things");
  const lives = [things.live(), things.live("key")];
  for (const live of lives) live.subscribe(() => undefined);
  await cluster.pass(DORMANT_MS);
  expect([provider.status, provider.isSynced, (await things.list()).complete]).toEqual(["connecting", false, false]);
  expect(lives.map(({ state }) => state)).toEqual(["offline", "offline"]);
  await expect(deleteDocument(store, "notes")).rejects.toThrow(IncompleteListError);
  cluster.heal();
  await cluster.pass(20_000);
  expect([textOf(provider), provider.isSynced, (await things.list()).complete]).toEqual(["Agenda;", true, true]);
  expect(lives.map(({ state }) => state)).toEqual(["live", "live"]);
});

test("two tabs that have lost their keeping server are a quorum, but have no complete list", async () => {
  const cluster = await testCluster(2, { servers: 1 });
  onTestFinished(() => cluster.close());
  const second = await cluster.add({ sameBrowserAs: 1 });
  cluster.cut([1, 2]);
  await cluster.pass(DORMANT_MS);
  const lives = [second.bucket("things").live(), second.bucket("things").live("key")];
  for (const live of lives) live.subscribe(() => undefined);
  await cluster.pass(DORMANT_MS);
  expect(lives.map(({ state }) => state)).toEqual(["offline", "offline"]);
});

test("a tab that opens while all other devices are closed and dormant is synced without a delay", async () => {
  const { cluster, b } = await twoMembers();
  await b.close();
  await cluster.pass(DORMANT_MS);
  const provider = new TabringProvider(await cluster.restart(0), "notes", new Y.Doc());
  await cluster.pass(200);
  expect([provider.status, provider.isSynced]).toEqual(["connected", true]);
});

test("a document that was empty offline is not called deleted because its name was deleted earlier", async () => {
  const { cluster, a: other } = await twoMembers();
  const light = await cluster.add({ light: true, cache: true });
  await deleteDocument(other, "notes");
  const author = await opened(other);
  type(author, "New");
  await author.flush();
  cluster.cut([2]);
  const provider = await opened(light);
  cluster.heal();
  await cluster.pass(20_000);
  expect([textOf(provider), provider.isSynced]).toEqual(["New", true]);
});
