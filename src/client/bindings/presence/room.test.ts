/** Presence in pages whose timers are late. `client/store/channels.test.ts` has the ordinary cases. */

import { expect, test, vi } from "vitest";
import type { Store } from "../../api.ts";
import { LeapingClock } from "../../../host/driver/leaping-clock.ts";
import { presence } from "../../../presence.ts";
import { classroom } from "../../store/access/testing/classroom.ts";
import { throttleTimers } from "../testing/hidden-tabs.ts";
import { throttle } from "../throttle.ts";
import { Peers } from "./peers.ts";

async function guests(count: number, requestsPerSecond = 50) {
  const { cluster, teacher, issue } = await classroom();
  await teacher.setRole("pupil", { presence: [""], limits: { requestsPerSecond } });
  const stores: Store[] = [];
  while (stores.length < count) stores.push(await cluster.add({ grant: await issue() }));
  return { cluster, stores };
}

/** Enters the room, and records each list of the others. */
function enter(store: Store, name: string) {
  const here = presence(store, { name });
  const lists: string[] = [];
  here.others.subscribe((others) => lists.push(others.map(({ state }) => state.name).join("")));
  return { here, lists };
}

test.each([50, 2])("hidden guests stay listed, and list each other (%i requests a second)", async (rate) => {
  const { cluster, stores } = await guests(3, rate);
  for (const store of stores.slice(1)) throttleTimers(store);
  const pages = stores.map((store, i) => enter(store, "ABC"[i]!));
  await cluster.pass(8_000);
  const first = pages.map(({ lists }) => lists.splice(0).at(-1));
  await cluster.pass(180_000);
  expect(first).toEqual(["BC", "AC", "AB"]);
  expect(pages.flatMap(({ lists }) => lists)).toEqual([]);
});

test("a change of a hidden page whose timer is late goes out with the next message from another page", async () => {
  const { cluster, stores } = await guests(2);
  throttleTimers(stores[1]!);
  const [visible, hidden] = [enter(stores[0]!, "A"), enter(stores[1]!, "B")];
  await cluster.pass(1_000);
  for (const name of ["1", "2"]) await Promise.resolve(hidden.here.set({ name }));
  await cluster.pass(9_000);
  expect(visible.lists.at(-1)).toBe("2");
});

test("if all pages are hidden, the open ones stay listed and a closed one leaves", async () => {
  const { cluster, stores } = await guests(3);
  for (const store of stores) throttleTimers(store);
  const [ada] = stores.map((store, i) => enter(store, "ABC"[i]!));
  await cluster.pass(130_000);
  expect(ada!.lists.splice(0).at(-1)).toBe("BC");
  await stores[2]!.close();
  await cluster.pass(185_000);
  expect(ada!.lists).toEqual(["B"]);
});

test.each(["stays", "leaves too"])(
  "a page is listed until its last presence leaves: an unheard one %s",
  async (how) => {
    const { cluster, stores } = await guests(2);
    const [ada, old] = [enter(stores[0]!, "A"), enter(stores[1]!, "old")];
    await cluster.pass(1_000);
    stores[1]!.faults.lose(1_000);
    const next = enter(stores[1]!, "new");
    await cluster.pass(10);
    stores[1]!.faults.lose(0);
    expect(ada.lists.splice(0).at(-1)).toBe("old");
    old.here.leave();
    if (how === "leaves too") next.here.leave();
    await cluster.pass(300);
    expect(ada.lists).toEqual([how === "stays" ? "new" : ""]);
  },
);

test("the entry of a presence that has left waits for its successor only as long as for any reply", () => {
  const peers = new Peers();
  peers.hear("old", { node: "node", device: "laptop", state: {} }, 0);
  peers.remove("node", "old", { id: "new", now: 0 });
  expect([peers.all.length, peers.probed]).toEqual([1, ["new"]]);
  peers.review(3_500, false);
  expect(peers.all).toEqual([]);
});

test("a page that was frozen gives a probed peer time to reply, but only once", () => {
  const peers = new Peers();
  peers.hear("id", { node: "node", device: "laptop", state: {} }, 0);
  peers.review(60_000, true);
  expect(peers.probed).toEqual(["id"]);
  peers.review(120_000, true);
  expect(peers.all).toHaveLength(1);
  peers.review(180_000, true);
  expect(peers.all).toEqual([]);
});

test("throttled work waits for one interval at most, even if the clock has gone back", async () => {
  const [clock, work] = [new LeapingClock(), vi.fn()];
  const soon = throttle(clock, () => 50, work);
  soon();
  await clock.pass(0);
  clock.time -= 60_000;
  soon();
  await clock.pass(50);
  expect(work).toHaveBeenCalledTimes(2);
});
