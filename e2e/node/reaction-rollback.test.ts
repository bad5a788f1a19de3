/** Reactions after the recorded build of an earlier release has run on the servers' data folders. */

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FileStorage } from "../../src/server/storage/file-storage.ts";
import type { TabringServer } from "../../src/server/store-server.ts";
import { pageClock } from "../../src/host/browser/page-clock.ts";
import type * as crdt from "../../src/crdt.ts";
import { MemoryHub } from "../../src/host/driver/memory-transport.ts";
import * as version5 from "../../src/sim/older-builds/version-5.js";
import type { version3 } from "../../src/client/testing/recorded-store.ts";
import { numbers, order, shop } from "../support/reaction-shop.ts";

const RELEASE_0_4 = version5 as unknown as typeof version3 & { readonly crdt: typeof crdt };
const RELEASE_0_4_ORDERS = RELEASE_0_4.crdt.record<{ item: string }>();
const random = (count: number) => new Uint8Array(randomBytes(count));

/** Stops the servers, and runs the nodes of 0.4.0 on their folders to add five orders and delete one. */
async function rollBack(folder: string, servers: readonly TabringServer[]): Promise<void> {
  const { cluster } = servers[0]!.invite;
  const nodes = servers.map(({ store }) => store.status.node);
  for (const server of servers) await server.close();
  const [hub, common] = [new MemoryHub(), { cluster, random, clock: pageClock }];
  const old = nodes.map((node, i) => {
    const link = { ...common, self: node, secret: new Uint8Array(32), protocol: RELEASE_0_4.LINK_PROTOCOL };
    const extras = { setCut: () => undefined, setServerCut: () => undefined, seedState: "none" as const };
    const transport = Object.assign(new RELEASE_0_4.MemoryTransport(hub, link), extras);
    const storage = new FileStorage({ folder: join(folder, "abc"[i]!) });
    const parts = { ...common, node, transport, storage, zone: `keeper:${node}`, isServer: true, capacity: 1 };
    return { transport, store: new RELEASE_0_4.TabringStore(parts) };
  });
  try {
    for (const { store } of old) await store.open(undefined);
    for (const [i, { transport }] of old.entries()) for (const node of nodes.slice(0, i)) transport.connect(node);
    await Promise.all(old.map(({ store }) => store.ready()));
    const bucket = old[0]!.store.bucket("orders", RELEASE_0_4_ORDERS);
    for (const key of numbers(10).slice(5)) await bucket.put(key, { item: key });
    await bucket.delete("100");
  } finally {
    await Promise.all(old.map(({ store }) => store.close()));
  }
}

test.each([1, 3])("a reaction gets just what 0.4.0 has written to the folders of %i servers", async (count) => {
  const { hosts, calls, cluster, keys, settled } = await shop();
  const before = await cluster(count);
  await order(before[0]!, numbers(5));
  for (const server of before) await settled(server);
  await rollBack(hosts.folder, before);
  calls.length = 0;
  const after = await cluster(count);
  for (const server of after) await settled(server);
  // Two servers that are still finding each other may both run a change, but then with the same id.
  expect([...new Set(keys())]).toEqual(["100", ...numbers(10).slice(5)]);
  expect(new Set(calls.flatMap(({ key, id }) => (key === "~" ? [] : id))).size).toBe(6);
});

test("keys from before a reaction stay skipped if 0.4.0 runs before the reaction has looked at them", async () => {
  const { hosts, start, keys, settled } = await shop();
  const without = await start("a", {}, { reactions: undefined });
  await order(without, numbers(300).slice(10));
  await without.close();
  const since = new Date(Date.now() + 1);
  await rollBack(hosts.folder, [await start("a", { since })]);
  await settled(await start("a", { since }));
  expect(keys()).toEqual(["100", ...numbers(10).slice(5)]);
});
