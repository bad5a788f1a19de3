/** What a page can do and learn about data that only its browser has. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { knownClusters } from "./known-clusters.ts";
import { newCluster } from "../store/access/secret.ts";
import { forgetCluster } from "./forget-cluster.ts";
import { openStore } from "./open-store.ts";

let cluster: string;
beforeEach(() => void ({ cluster } = newCluster()));
afterEach(() => forgetCluster(cluster, { discardUnsent: true }));

test("forgetCluster keeps a cluster's only replica, unless the user confirms", async () => {
  const first = await openStore({ cluster });
  await first.bucket("notes").put("today", "jam");
  await first.close();
  await expect(forgetCluster(cluster)).rejects.toMatchObject({ name: "UnsentWritesError", replicas: 1 });
  expect(await forgetCluster(cluster, { confirm: () => false })).toMatchObject({ deleted: [], declined: true });

  const second = await openStore({ cluster });
  expect((await second.bucket("notes").get("today")).value).toBe("jam");
  await second.close();
  expect(await forgetCluster(cluster, { confirm: () => true })).toEqual({
    deleted: [0],
    held: [],
    handedOver: false,
    otherDevices: 0,
  });
  expect(await knownClusters()).not.toContain(cluster);
});

test("forgetCluster asks nothing about a node that has never met its cluster", async () => {
  await (await openStore({ ...newCluster(), cluster, seeds: [] })).close();
  expect(await forgetCluster(cluster)).toEqual({ deleted: [0], held: [], handedOver: true });
});

test.each([
  ["a member", {}],
  ["a light client", { light: true, cache: true }],
])("the status of %s has the browser's answer to the request for persistent storage", async (_, options) => {
  let answer!: (isGranted: boolean) => void;
  vi.spyOn(navigator.storage, "persisted").mockResolvedValue(false);
  vi.spyOn(navigator.storage, "persist").mockReturnValue(new Promise((resolve) => (answer = resolve)));
  const store = await openStore({ ...newCluster(), cluster, seeds: [], ...options });
  await expect.poll(() => store.status.persistent).toBe(false);
  const told = new Promise((resolve) => store.on("status", ({ persistent }) => persistent && resolve(persistent)));
  answer(true);
  expect(await told).toBe(true);
  await store.close();
});
