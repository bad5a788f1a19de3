/** A delete, and a put of an unread key, replace what existed at their call, although a device's clock is wrong. */

import { describe, expect, test } from "vitest";
import { add, counter } from "../../crdt.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";
import { lists, sharedList } from "./testing/shared-list.ts";

const HOUR_MS = 3_600_000;
const SKEWS_MS = [200, 1_000, 3_000, 8_000, HOUR_MS].flatMap((ms) => [ms, -ms]);
const SKEWS = [[0, 0] as const, ...SKEWS_MS.flatMap((ms) => [[ms, 0] as const, [0, ms] as const])];

describe.each(["guest", "guest without a cache", "member"] as const)("a %s", (role) => {
  test.each(["put", "delete"] as const)("replaces only the writes from before its %s", async (call) => {
    const { cluster, server, ada, bob } = await sharedList({ role, follows: false });
    const write = (key: string) => (call === "put" ? lists(ada).put(key, ["ada"]) : lists(ada).delete(key));
    const stored = async (key: string) => (await lists(server).get(key)).values.flat().sort();
    const own = call === "put" ? ["ada"] : [];
    cluster.throttle(1, { latencyMs: 150 });
    for (const [adaMs, bobMs] of SKEWS) {
      ada.faults.skewClock(adaMs);
      bob.faults.skewClock(bobMs);
      for (const follows of [false, true]) {
        const [before, after] = [`before ${adaMs} ${bobMs} ${follows}`, `after ${adaMs} ${bobMs} ${follows}`];
        const follow = (key: string) => (follows ? lists(ada).live(key) : undefined)?.subscribe(() => undefined);
        await lists(bob).put(before, ["bob"]);
        await cluster.pass(500);
        follow(before);
        await write(before);
        expect(await stored(before), before).toEqual(own);

        follow(after);
        await Promise.all([write(after), cluster.pass(20).then(() => lists(bob).put(after, ["bob"]))]);
        expect(await stored(after), after).toEqual([...own, "bob"]);
      }
    }
  });

  test("replaces a slow write that was acknowledged a round trip before its call", async () => {
    const { cluster, server, ada, bob } = await sharedList({ role, follows: false });
    // Bob's request is slow and its reply fast. For Ada it is the other way round.
    bob.faults.addLatency(300);
    await Promise.all([lists(bob).put("b", ["bob"]), cluster.pass(100).then(() => bob.faults.addLatency(0))]);
    await cluster.pass(700);
    ada.faults.addLatency(20);
    await Promise.all([lists(ada).delete("b"), cluster.pass(10).then(() => ada.faults.addLatency(300))]);
    expect((await lists(server).get("b")).values).toEqual([]);
  });

  test("keeps a later write from a slow clock when a delete waits behind an update", async () => {
    const { cluster, server, ada, bob } = await sharedList({ role, follows: false });
    cluster.throttle(1, { latencyMs: 150 });
    bob.faults.skewClock(-3_000);
    await Promise.all([
      lists(ada).update("b", (items = []) => [...items, "ada"]),
      cluster.pass(10).then(() => lists(ada).delete("b")),
      cluster.pass(30).then(() => lists(bob).put("b", ["bob"])),
    ]);
    expect((await lists(server).get("b")).values.flat()).toContain("bob");
  });
});

test.each([1_000, HOUR_MS])("a delete that a crash interrupts keeps a later write dated %i ms early", async (ms) => {
  const cluster = await OfflineCluster.withServers(1);
  const [server, phone] = [cluster.tabs[0]!, await cluster.light()];
  const votes = ({ store }: Tab) => store.bucket("votes", counter());
  server.store.faults.skewClock(-ms);
  await cluster.setOffline(phone, true, 0);
  void Promise.allSettled([votes(phone).delete("a")]);
  await cluster.pass(100);
  await cluster.during(votes(server).update("a", add(1)));
  await cluster.crash(phone);
  await cluster.setOffline(phone, false);
  expect([phone.store.unspread.current, (await cluster.during(votes(server).get("a"))).value?.total]).toEqual([0, 1]);
});

test.each([1_000, HOUR_MS])("a put keeps a later write dated %i ms early that another tab has cached", async (ms) => {
  const cluster = await OfflineCluster.withServers(1);
  const [server, linked] = [cluster.tabs[0]!, await cluster.light()];
  const silent = await cluster.light(linked.device);
  server.store.faults.skewClock(-ms);
  await cluster.setOffline(silent, true, 0);
  // A page that has just opened waits for its first link, and then looks into the shared cache.
  await cluster.reload(silent);
  const writing = lists(silent.store).put("a", ["ada"]);
  await cluster.pass(100);
  await cluster.during(lists(server.store).put("a", ["bob"]));
  await cluster.during(lists(linked.store).get("a"));
  await cluster.during(writing);
  await cluster.setOffline(silent, false);
  expect((await cluster.during(lists(server.store).get("a"))).values.flat().sort()).toEqual(["ada", "bob"]);
});
