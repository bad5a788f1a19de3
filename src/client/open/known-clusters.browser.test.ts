/** The browser's list of clusters, on one device. `e2e/stores/boards.e2e.ts` has several. */

import { afterEach, expect, test, vi } from "vitest";
import { changeEntries } from "../../host/browser/remembered.ts";
import { newSealKey } from "../store/access/secret.ts";
import { forgetCluster } from "./forget-cluster.ts";
import { inviteLink } from "./invite.ts";
import { knownClusters, renameCluster } from "./known-clusters.ts";
import { newCluster, openStore } from "./open-store.ts";

const seeds = ["same-browser"];
const list = () => knownClusters({ remembered: true });
const names = async () => (await list()).map(({ name }) => name);
const databasesOf = async (id: string) => (await indexedDB.databases()).filter(({ name }) => name!.includes(id));

afterEach(async () => {
  for (const { cluster } of await list()) await forgetCluster(cluster, { discardUnsent: true });
});

test("created clusters are listed with the latest first, and an entry opens its data", async () => {
  const seal = newSealKey();
  const first = await openStore(newCluster({ name: "Launch", seeds, seal }));
  await first.bucket("cards").put("a", "print flyers");
  await first.close();
  await (await openStore(newCluster({ name: "Hiring", seeds }))).close();
  const [, launch] = await list();
  expect(launch).toMatchObject({ name: "Launch", isFounder: true, invite: { ...first.invite, seal } });
  expect(inviteLink(launch!.invite, location.href).hash).not.toContain("found");

  await using again = await openStore(launch!.invite);
  expect((await again.bucket("cards").get("a")).value).toBe("print flyers");
  expect(await names()).toEqual(["Launch", "Hiring"]);
});

test("a cluster that is opened without `remember` is not listed, and cannot be renamed", async () => {
  const { cluster, secret } = newCluster();
  await openStore({ cluster, secret, seeds, found: true });
  expect(await list()).toEqual([]);
  await expect(renameCluster(cluster, "Mine")).rejects.toThrow("does not remember");
  await forgetCluster(cluster, { discardUnsent: true });
});

test("a link with the same id and another secret does not replace the entry", async () => {
  const own = newCluster({ name: "Ours", seeds });
  await (await openStore(own)).close();
  await (await openStore({ ...own, secret: newCluster().secret, name: "Theirs" })).close();
  expect((await list()).find(({ name }) => name === "Ours")?.invite.secret).toBe(own.secret);
});

test("a rename of a closed cluster is stored in it at the next opening, and the latest name wins", async () => {
  const options = newCluster({ name: "Launch", seeds });
  await (await openStore(options)).close();
  const live = knownClusters({ remembered: true, live: true });
  const stop = live.subscribe(() => undefined);
  await renameCluster(options.cluster, "Launch party");
  await expect.poll(() => live.current[0]?.name).toBe("Launch party");

  const store = await openStore(options);
  const stored = store.bucket<{ text: string; at: number }>("$cluster");
  await expect.poll(async () => (await stored.get("name")).value?.text).toBe("Launch party");
  // This is what another device writes, here with a clock that is a day ahead.
  await stored.put("name", { text: "From Bob", at: Date.now() + 86_400_000 });
  await expect.poll(() => live.current[0]?.name).toBe("From Bob");
  await renameCluster(options.cluster, "From Ada");
  await expect.poll(async () => (await stored.get("name")).value?.text).toBe("From Ada");

  await forgetCluster(options.cluster, { discardUnsent: true });
  await expect.poll(() => live.current).toEqual([]);
  stop();
});

test("an entry creates its cluster only if its founder's page closed before it had done so", async () => {
  const invite = { ...newCluster(), seeds: [], remember: true };
  const joiner = await openStore(invite);
  await joiner.close();
  const waiting = await openStore((await list())[0]!.invite);
  await expect.poll(() => waiting.status.state).toBe("waiting");
  await waiting.close();

  await changeEntries(invite.cluster, undefined, (entry) => entry && { ...entry, isUnfounded: true });
  await (await openStore((await list())[0]!.invite)).ready();
});

test("forgetCluster leaves the page's store open if the user declines, and otherwise closes it", async () => {
  const store = await openStore(newCluster({ name: "Launch", seeds }));
  const { cluster } = store.invite;
  await store.bucket("cards").put("a", "print flyers");
  const confirm = vi.fn(() => false);
  expect(await forgetCluster(cluster, { confirm })).toMatchObject({ declined: true, otherDevices: 0 });
  expect(confirm).toHaveBeenCalledWith(expect.objectContaining({ replicas: 1, otherDevices: 0 }));
  await store.bucket("cards").put("b", "book a room");
  expect(await names()).toEqual(["Launch"]);

  expect(await forgetCluster(cluster, { confirm: () => true })).toMatchObject({ deleted: [0], held: [] });
  expect([store.status.state, await list(), await databasesOf(cluster)]).toEqual(["closed", [], []]);
});

test("forgetCluster waits for a store that the page is closing", async () => {
  const store = await openStore(newCluster({ name: "Launch", seeds }));
  void store.close();
  expect(await forgetCluster(store.invite.cluster, { discardUnsent: true })).toMatchObject({ deleted: [0], held: [] });
});

test("signOut removes the entry of a light client", async () => {
  const { cluster, secret } = newCluster();
  await openStore({ cluster, secret, seeds, found: true });
  const light = await openStore({ cluster, secret, seeds, light: true, cache: true, remember: true });
  expect(await list()).toMatchObject([{ isFounder: false, invite: { light: true, cache: true } }]);
  await light.signOut();
  expect(await list()).toEqual([]);
  await forgetCluster(cluster, { discardUnsent: true });
});

test("invalid names and a guest's link are refused", async () => {
  expect(() => newCluster({ name: " " })).toThrow("not blank");
  await expect(openStore({ cluster: "a", name: "Launch" })).rejects.toThrow("remember: true");
  await expect(openStore({ cluster: "a", seeds, grant: "x", remember: true } as never)).rejects.toThrow("guest's link");
});
