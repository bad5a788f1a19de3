/** Tests that a page can see every sibling that its next put replaces. */

import { expect, onTestFinished, test } from "vitest";
import { testCluster } from "../../../testing.ts";

/** Ada has put "tea" without a link, and Bob has then put "milk". */
async function apart() {
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close());
  const notes = (index: number) => cluster.stores[index]!.bucket<string>("notes");
  cluster.cut([0], [1, 2]);
  await notes(0).put("a", "tea");
  await notes(1).put("a", "milk");
  return { cluster, bob: notes(1), heal: () => (cluster.heal(), cluster.pass(30_000)) };
}

test("a live value notifies its listeners when only its siblings change", async () => {
  const { cluster, bob, heal } = await apart();
  const live = bob.live("a");
  let shown: unknown;
  live.subscribe((value) => (shown = [value, live.values!.toSorted()]));
  await heal();
  expect(shown).toEqual(["milk", ["milk", "tea"]]);
  await bob.put("a", "milk");
  await cluster.pass(1_000);
  expect(shown).toEqual(["milk", ["milk"]]);
});

test("a list entry with a conflict has the siblings, but does not serialize them", async () => {
  const { bob, heal } = await apart();
  await heal();
  const [entry] = await bob.list();
  expect(entry!.values!.toSorted()).toEqual(["milk", "tea"]);
  expect(JSON.stringify(entry)).not.toContain("tea");
});

test.each([true, false])("a put replaces a value behind a delete only if it was shown (%s)", async (isShown) => {
  const { bob, heal } = await apart();
  const [list, live] = [bob.live(), bob.live("a")];
  list.subscribe(() => undefined);
  if (isShown) live.subscribe(() => undefined);
  await bob.delete("a");
  await heal();
  expect([list.current, live.current, live.values]).toEqual([[], undefined, isShown ? ["tea"] : []]);
  await bob.put("a", "jam");
  expect((await bob.get("a")).values.toSorted()).toEqual(isShown ? ["jam"] : ["jam", "tea"]);
});
