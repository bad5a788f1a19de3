/** A whole member shows the records of its device's replicas, and saves no cached records. */

import { expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { EMPTY } from "../../core/dynamo/replica/dvvset.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { keysInRange } from "../../host/driver/keys-in-range.ts";
import type { ReplicaView } from "../../host/driver/ports.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { INTERNALS } from "../store/internals.ts";
import { OfflineCluster } from "./testing/offline-cluster.ts";
import { savedKeys } from "./testing/saved-records.ts";

const KEYS = Array.from({ length: 100 }, (_, i) => `${100 + i}`);
const notes = (store: Store) => store.bucket<string>("notes");

async function filled(members: number) {
  const cluster = await OfflineCluster.of(members);
  await cluster.during(notes(cluster.tabs[0]!.store).putMany(KEYS.map((key) => [key, key])));
  await cluster.pass(5_000);
  return cluster;
}

test("a member that has saved no cached record has all values after an offline reload", async () => {
  const cluster = await filled(6);
  const tab = cluster.tabs[0]!;
  await cluster.during(notes(tab.store).list());
  await cluster.setOffline(tab, true);
  await cluster.reload(tab);
  const found = await cluster.during(notes(tab.store).getMany(KEYS));
  expect(found.map(({ value }) => value)).toEqual(KEYS);
  expect(await cluster.during(notes(tab.store).list())).toHaveLength(KEYS.length);
  expect(savedKeys(tab.device)).toEqual([]);
});

test("records that an earlier visit has cached leave the disk once the nodes have confirmed them", async () => {
  const cluster = await filled(3);
  const device = new MemoryDevice();
  const light = await cluster.light(device);
  await cluster.during(notes(light.store).list());
  await cluster.during(light.store.close());
  expect(savedKeys(device)).toHaveLength(KEYS.length);
  const tab = Object.assign(cluster.tabs[0]!, { device });
  await cluster.reload(tab);
  await cluster.pass(5_000);
  await cluster.during(notes(tab.store).get("100"));
  await cluster.pass(1_000);
  expect(savedKeys(device)).toHaveLength(KEYS.length - 1);
});

test("a get shows the member's own copy if the holders that reply have lost the key", async () => {
  const cluster = await filled(6);
  const { node } = cluster.tabs[0]!.store.preferenceList("notes/100")[5]!;
  const { store } = cluster.tabs.find((tab) => nodeId(tab.node) === node)!;
  const driver = store[INTERNALS][0].driver();
  const get = driver.get.bind(driver);
  vi.spyOn(driver, "get").mockImplementation(async (...asked) => ({ ...(await get(...asked)), set: EMPTY }));
  expect(await cluster.during(notes(store).get("100"))).toMatchObject({ value: "100", reached: true, local: true });
});

test("a new tab shows another tab's records before it has a link, and reads only as many as it lists", async () => {
  const cluster = await filled(1);
  const { memory } = cluster;
  const disk = memory.disks.get(1)!;
  const recordOf = (key: Key) => disk.stores.records.get(recordAddress(key, positionOf(key)));
  const neighbour = {
    listKeys: async (range) => keysInRange(disk.recordKeys, range) as Key[],
    recordsOf: vi.fn(async (keys: readonly Key[]) => keys.map(recordOf)),
    close: vi.fn(async () => undefined),
  } satisfies ReplicaView;
  const device = new MemoryDevice();
  memory.partsOf = () => ({ device: device.disk(), neighbour: async () => neighbour });
  memory.hub.cut(nodeId(1), nodeId(2));
  const store = await memory.start(2);
  const lists = [{ limit: 4, reverse: true }, {}].map((options) => notes(store).live(options));
  lists[0]!.subscribe(() => undefined);
  await cluster.pass(10);
  expect(lists[0]!.current.map(({ value }) => value)).toEqual(["199", "198", "197", "196"]);
  expect(neighbour.recordsOf.mock.calls.flatMap(([keys]) => keys)).toHaveLength(8);
  lists[1]!.subscribe(() => undefined);
  await cluster.pass(10);
  expect([lists[1]!.current.length, lists[1]!.state]).toEqual([KEYS.length, "loading"]);

  memory.hub.heal();
  memory.hub.transports.get(nodeId(2))!.connect(nodeId(1));
  await cluster.pass(20_000);
  expect([lists[1]!.state, lists[1]!.current.filter(({ local }) => !local).length]).toEqual(["live", KEYS.length]);
  expect([savedKeys(device), neighbour.close.mock.calls.length]).toEqual([[], 1]);
});
