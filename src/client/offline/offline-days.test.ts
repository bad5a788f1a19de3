/**
 * Two members and two tabs of a phone edit shared sets during random network partitions, reloads and restores of the
 * phone's outbox. Each update adds an item, and concurrent versions are merged by union.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../base/testing/sample.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

const KEYS = ["a", "b", "c"];
const ACTS = ["add", "add", "add", "hurry", "cut", "heal", "reload", "back up", "wait"] as const;
type Step = readonly [tab: number, act: (typeof ACTS)[number], key: string];

const sets = ({ store }: Tab) =>
  store.bucket<number[]>("sets", { reconcile: (all) => [...new Set(all.flat())].sort((a, b) => a - b) });

async function play(steps: readonly Step[]): Promise<void> {
  const cluster = await OfflineCluster.of(4);
  const phone = await cluster.light();
  const tabs = [cluster.tabs[2]!, cluster.tabs[3]!, phone, await cluster.light(phone.device)];
  const backup = new MemoryDevice();
  const acknowledged: (readonly [Tab, string, number])[] = [];
  const expectOwnWrites = async (tab: Tab, key: string) => {
    const own = acknowledged.flatMap(([by, at, item]) => (by === tab && at === key ? [item] : []));
    expect((await cluster.during(sets(tab).get(key))).value ?? []).toEqual(expect.arrayContaining(own));
  };
  for (const [item, [at, act, key]] of steps.entries()) {
    const tab = tabs[at]!;
    const add = () => sets(tab).update(key, (items = []) => [...items, item]);
    if (act === "add") {
      await cluster.during(add());
      acknowledged.push([tab, key, item]);
    } else if (act === "hurry") {
      // The user leaves the page in the middle of a call, which may or may not take effect.
      add().catch(() => undefined);
      await cluster.pass(item * 100);
      await cluster.reload(tab);
    } else if (act === "cut" || act === "heal")
      await cluster.setOffline(tab, act === "cut", item % 2 === 0 ? 0 : 4_000);
    else if (act === "reload") await cluster.reload(tab);
    else if (act === "back up") for (const [name, value] of phone.device!.values) backup.values.set(name, value);
    else await cluster.pass(3_000);
    await expectOwnWrites(tab, key);
  }
  for (const tab of tabs) await cluster.setOffline(tab, false, 0);
  await cluster.pass(70_000);
  expect(tabs.map(({ store }) => store.unspread.current)).toEqual([0, 0, 0, 0]);
  const checker = cluster.tabs[0]!;
  for (const key of KEYS) {
    const items = (await cluster.during(sets(checker).get(key, { r: 3 }))).value ?? [];
    expect(items).toEqual(expect.arrayContaining(acknowledged.flatMap(([, at, item]) => (at === key ? [item] : []))));
    await cluster.during(sets(checker).delete(key, { w: 3 }));
  }
  // Resend every entry that the phone's outbox ever had, after the values were deleted.
  const restored = await cluster.light(backup);
  await cluster.pass(10_000);
  expect([restored.store.unspread.current, await cluster.during(sets(checker).list())]).toEqual([0, []]);
  await cluster.memory.close();
}

test("a tab reads its own writes, no acknowledged write is lost, and no deleted value returns", async () => {
  const step = fc.tuple(fc.nat(3), fc.constantFrom(...ACTS), fc.constantFrom(...KEYS));
  await fc.assert(fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), play), {
    numRuns: sample(3),
    endOnFailure: true,
  });
});
