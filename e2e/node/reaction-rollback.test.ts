/** Reactions on data folders that 0.4.0 has written to. That release stored records without marking their keys. */

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { expect, test } from "vitest";
import { TabringStore } from "../../src/client/store/store.ts";
import * as keeperCode from "../../src/core/keeper-parts.ts";
import { record } from "../../src/crdt.ts";
import { pageClock } from "../../src/host/browser/page-clock.ts";
import * as memberCode from "../../src/host/driver/member-start.ts";
import { MemoryHub, MemoryTransport } from "../../src/host/driver/memory-transport.ts";
import { FileStorage } from "../../src/server/storage/file-storage.ts";
import type { TabringServer } from "../../src/server/store-server.ts";
import { numbers, order, shop } from "../support/reaction-shop.ts";

const random = (count: number) => new Uint8Array(randomBytes(count));

/** Stops the server, and runs a bare node on its folder to add five orders and delete one. */
async function writeUnmarked(folder: string, server: TabringServer): Promise<void> {
  const { node } = server.store.status;
  const common = { cluster: server.invite.cluster, random, clock: pageClock };
  await server.close();
  const links = new MemoryTransport(new MemoryHub(), { ...common, self: node, secret: new Uint8Array(32) });
  const extras = { setCut: () => undefined, setServerCut: () => undefined, seedState: "none" as const };
  const storage = new FileStorage({ folder: join(folder, "a") });
  const parts = { ...common, memberCode, keeperCode, node, storage, zone: `keeper:${node}`, capacity: 1 };
  const store = new TabringStore({ ...parts, isServer: true, transport: Object.assign(links, extras) });
  try {
    await store.open(undefined);
    await store.ready();
    const bucket = store.bucket("orders", record<{ item: string }>());
    for (const key of numbers(10).slice(5)) await bucket.put(key, { item: key });
    await bucket.delete("100");
  } finally {
    await store.close();
  }
}

test("a reaction gets just what was written without marks", async () => {
  const { hosts, calls, start, keys, settled } = await shop();
  const before = await start("a");
  await order(before, numbers(5));
  await settled(before);
  await writeUnmarked(hosts.folder, before);
  calls.length = 0;
  await settled(await start("a"));
  expect(keys()).toEqual(["100", ...numbers(10).slice(5)]);
});

test("keys from before a reaction stay skipped if 0.4.0 runs before the reaction has looked at them", async () => {
  const { hosts, start, keys, settled } = await shop();
  const without = await start("a", {}, { reactions: undefined });
  await order(without, numbers(300).slice(10));
  await without.close();
  const since = new Date(Date.now() + 1);
  await writeUnmarked(hosts.folder, await start("a", { since }));
  await settled(await start("a", { since }));
  expect(keys()).toEqual(["100", ...numbers(10).slice(5)]);
});
