/** Tests that later calls of a key do not overtake those that wait for a device's first meeting with its cluster. */

import { expect, test } from "vitest";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { INTERNALS } from "../store/internals.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

const lists = ({ store }: Tab) => store.bucket<string[]>("lists");
const CALLS = {
  put: (tab: Tab, item: string) => lists(tab).put("a", [item]),
  putMany: (tab: Tab, item: string) => lists(tab).putMany([["a", [item]]]),
  update: (tab: Tab, item: string) => lists(tab).update("a", (items = []) => [...items, item]),
  delete: (tab: Tab) => lists(tab).delete("a"),
};
type Call = keyof typeof CALLS;

const cases = (["light client", "member"] as const).flatMap((role) =>
  (["put", "putMany", "update"] as const).flatMap((first) =>
    (Object.keys(CALLS) as Call[]).map((last) => [role, last, first] as const),
  ),
);

test.each(cases)("a %s's %s after the first meeting follows its %s and update", async (role, last, first) => {
  const cluster = await (role === "member" ? OfflineCluster.of(2) : OfflineCluster.withServers(1));
  const phone = await (role === "member" ? cluster.member(true) : cluster.light(new MemoryDevice(), true));
  const early = [CALLS[first](phone, "milk"), CALLS.update(phone, "eggs")];
  await cluster.setOffline(phone, false, 0);
  while (!phone.store[INTERNALS][1].isUsable) await cluster.pass(1);
  await cluster.during(Promise.all([...early, CALLS[last](phone, "tea")]));
  const expected = { put: [["tea"]], putMany: [["tea"]], update: [["milk", "eggs", "tea"]], delete: [] }[last];
  expect((await cluster.during(lists(cluster.tabs[0]!).get("a"))).values).toEqual(expected);
});
