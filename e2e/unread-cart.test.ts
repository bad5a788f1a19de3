/** The cart as the page uses it, on real nodes in memory, while most of them are closed. */

import { afterEach, expect, test } from "vitest";
import { MemoryCluster } from "../src/memory-cluster.ts";
import type { TabringStore } from "../src/store.ts";
import { CartState } from "../app/state/cart.svelte.ts";

let cluster: MemoryCluster | undefined;
const stop = new AbortController();
afterEach(async () => {
  stop.abort();
  await cluster?.close();
});

/** A cart that the node owns, or one that it does not. With three copies among four nodes, one node has none. */
function cartThatIs(owned: boolean, store: TabringStore): string {
  const ids = Array.from({ length: 200 }, (_, i) => `c${i}`);
  return ids.find((id) => {
    const list = store.preferenceList(`carts/${id}`);
    return list.some(({ node, role }) => role === "owner" && node === store.status.node) === owned;
  })!;
}

test("a cart that only closed nodes keep is unread, not empty; books can be added, but not bought", async () => {
  cluster = await MemoryCluster.of(4);
  const { clock, stores } = cluster;
  const [left, ...others] = stores as [TabringStore, ...TabringStore[]];
  const open = (id: string): CartState => new CartState(left, id, () => "ada", stop.signal);
  const [mine, theirs] = [cartThatIs(true, left), cartThatIs(false, left)];
  for (const id of [mine, theirs]) {
    const before = open(id);
    await clock.during(before.add("emma"));
    expect([before.known, before.kept]).toEqual([true, "confirmed"]);
  }
  for (const store of others) await store.close();
  await clock.pass(30_000);

  const cart = open(mine);
  await clock.during(cart.switchTo(theirs));
  expect([cart.known, cart.opened, cart.items.size]).toEqual([false, true, 0]);
  expect(cart.readFault).toMatchObject({ name: "QuorumError" });
  await clock.during(cart.add("walden"));
  expect([cart.known, [...cart.items.keys()]]).toEqual([false, ["walden"]]);
  expect(await clock.during(cart.checkOut())).toBeUndefined();
  await clock.during(cart.switchTo(mine));
  expect([cart.known, [...cart.items.keys()]]).toEqual([true, ["emma"]]);

  for (const n of [2, 3, 4]) await cluster.open(n);
  await clock.pass(30_000);
  await clock.during(cart.switchTo(theirs));
  // The book that was added meanwhile is a sibling of the old cart.
  expect([cart.known, cart.versions.length, [...cart.items.keys()].sort()]).toEqual([true, 2, ["emma", "walden"]]);
});
