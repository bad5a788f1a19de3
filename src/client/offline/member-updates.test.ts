/** Tests that an isolated member tab does not accept updates in place of the only server. */

import { expect, onTestFinished, test, vi } from "vitest";
import { TooManySiblingsError } from "../../base/errors.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import type { Store } from "../api.ts";
import { RowRequests } from "./row-requests.ts";
import { OfflineCluster } from "./testing/offline-cluster.ts";
import { append, lists, sharedList } from "./testing/shared-list.ts";

test.each([0, 20_000])("the update of a tab that reaches only an isolated member counts (after %i ms)", async (ms) => {
  const { cluster, bob, stored, heal } = await sharedList({ role: "member" });
  const second = await cluster.add({ light: true, cache: true, sameBrowserAs: 1 });
  await lists(second).get("a");
  cluster.cut([1, 4], [0, 2, 3]);
  await cluster.pass(ms);
  await Promise.all([append(second, "ada"), append(bob, "bob"), cluster.pass(20_000)]);
  await heal();
  expect((await stored()).values).toEqual([["bread", "bob", "ada"]]);
});

test("a light client without a link to the server still sends its update through a member that has one", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const [server, light] = [cluster.tabs[0]!, await cluster.light()];
  await cluster.during(append(light.store, "bread"));
  cluster.memory.hub.cut(nodeId(server.node), nodeId(light.node));
  await cluster.pass(20_000);
  await cluster.during(append(light.store, "ada"));
  expect((await cluster.during(lists(server.store).get("a"))).values).toEqual([["bread", "ada"]]);
});

test("a member whose links break just before it sends an update does not accept the update itself", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const [server, member] = [cluster.tabs[0]!, cluster.tabs[1]!];
  await cluster.during(append(member.store, "bread"));
  // Preparing a request waits for the disk.
  let onSaved = (): void => undefined;
  const saving = new Promise<void>((resolve) => (onSaved = resolve));
  const prepare = vi.spyOn(RowRequests.prototype, "prepare").mockReturnValueOnce(saving);
  onTestFinished(() => prepare.mockRestore());
  const appending = append(member.store, "ada");
  await cluster.pass(100);
  await cluster.setOffline(member, true, 5_000);
  onSaved();
  await cluster.during(Promise.all([appending, append(server.store, "bob")]));
  await cluster.setOffline(member, false);
  expect((await cluster.during(lists(server.store).get("a"))).values).toEqual([["bread", "bob", "ada"]]);
});

test("an update that goes through a member takes turns with those at the server", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const [server, light] = [cluster.tabs[0]!, await cluster.light()];
  cluster.memory.hub.cut(nodeId(server.node), nodeId(light.node));
  cluster.tabs[1]!.store.faults.addLatency(20);
  await cluster.pass(20_000);
  for (let ms = 0; ms < 200; ms += 20) {
    const appending = append(light.store, `ada ${ms}`);
    await cluster.pass(ms);
    await cluster.during(Promise.all([appending, append(server.store, `bob ${ms}`)]));
  }
  expect((await cluster.during(lists(server.store).get("a"))).values.map(({ length }) => length)).toEqual([20]);
});

test("an update of a key with a conflict outlasts a replica that rejects it many times", async () => {
  const cluster = await OfflineCluster.of(3);
  const [ada, bob] = [cluster.tabs[0]!.store, cluster.tabs[1]!.store];
  await cluster.during(Promise.all([lists(ada).put("a", ["bread"]), lists(bob).put("a", ["bread", "milk"])]));
  const { value, values } = await cluster.during(lists(ada).get("a"));
  expect(values).toHaveLength(2);
  const send = vi.spyOn(RowRequests.prototype, "send");
  onTestFinished(() => send.mockRestore());
  for (let i = 0; i < 14; i++) send.mockRejectedValueOnce(new TooManySiblingsError(1));
  await cluster.during(append(ada, "eggs"));
  await cluster.pass(60_000);
  expect((await cluster.during(lists(bob).get("a"))).value).toEqual([...value!, "eggs"]);
});

test("without an outbox, an update does not run again after a silent node may have stored it", async () => {
  const cluster = await OfflineCluster.of(3);
  const { store: ada } = await cluster.light(null);
  await cluster.during(append(ada, "bread"));
  const isOrderer = ({ status }: Store) => status.node === ada.preferenceList("lists/a")[0]!.node;
  const members = cluster.tabs.slice(0, 3).map(({ store }) => store);
  const [orderer, others] = [members.find(isOrderer)!, members.filter((store) => !isOrderer(store))];
  await cluster.during(lists(others[0]!).get("a"));
  const updating = lists(ada).update("a", (items = []) => {
    if (items.includes("bread")) orderer.faults.mute([ada, ...others].map(({ status }) => status.node));
    return [...items, "ada"];
  });
  const outcome = updating.catch((error: unknown) => error);
  await cluster.pass(200);
  await cluster.during(lists(others[0]!).put("a", ["bob"]));
  expect(await cluster.during(outcome)).toMatchObject({ code: "quorum", mayTakeEffect: true });
  orderer.faults.heal();
  await cluster.pass(60_000);
  expect((await cluster.during(lists(ada).get("a"))).values.flat().sort()).toEqual(["ada", "bob", "bread"]);
});
