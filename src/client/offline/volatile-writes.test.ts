/** Tests how writes without an outbox share requests. Times are those of the test cluster's virtual clock. */

import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { check } from "../bindings/checks/check.ts";
import { add, counter } from "../../crdt.ts";
import { append, lists, sharedList } from "./testing/shared-list.ts";

async function slowList(setup: Parameters<typeof sharedList>[0] = {}) {
  const room = await sharedList({ role: "guest without a cache", ...setup });
  let writes = 0;
  room.server.on("trace", ({ note }) => void (note.what === "minted" && writes++));
  room.cluster.throttle(1, { latencyMs: 100 });
  return { ...room, hers: lists(room.ada), writes: () => writes };
}

const statusesOf = async (calls: Promise<unknown>[]) => (await Promise.allSettled(calls)).map(({ status }) => status);

test.each([{ offline: "fail" }, { r: 1, w: 1 }] as const)(
  "updates with %o share a write, and return their own values",
  async (options) => {
    const { ada, writes } = await slowList({ role: "guest" });
    const calls = [1, 2, 3, 4].map(() => ada.bucket<number>("cards", options).update("a", (n = 0) => n + 1));
    expect([(await Promise.all(calls)).map(({ value }) => value), writes()]).toEqual([[1, 2, 3, 4], 1]);
  },
);

test("the racing updates of two stores each count once", async () => {
  const { ada, bob, server, cluster, stored } = await slowList();
  cluster.throttle(2, { latencyMs: 70 });
  const calls = [];
  for (let n = 0; n < 40; n++) {
    const store = n % 2 === 0 ? ada : bob;
    calls.push(append(store, `${n}`), store.bucket("votes", counter()).update("a", add(1)));
    await cluster.pass(15);
  }
  await Promise.all(calls);
  expect((await stored()).values.map((items) => [items.length, new Set(items).size])).toEqual([[41, 41]]);
  expect((await server.bucket("votes", counter()).get("a")).value?.total).toBe(40);
});

test("puts, updates and deletes share a write, which keeps a value from after their calls", async () => {
  const { ada, bob, hers, cluster, stored, writes } = await slowList();
  const calls = [hers.put("a", ["1"]), hers.put("a", ["2"]), append(ada, "3"), hers.delete("a"), append(ada, "4")];
  calls.push(hers.put("a", ["5"]));
  await cluster.pass(10);
  const results = await Promise.all([...calls, lists(bob).put("a", ["bob"])]);
  expect([results[2], results[4]]).toMatchObject([{ value: ["2", "3"] }, { value: ["4"] }]);
  expect([(await stored()).values.flat().sort(), writes()]).toEqual([["5", "bob"], 2]);
});

test("the context that a put returns does not cover a later put of the same request", async () => {
  const { hers, stored } = await slowList();
  const [, second] = await Promise.all(["1", "2", "3"].map((item) => hers.put("a", [item])));
  await hers.put("a", ["4"], { context: second!.context });
  expect((await stored()).values.flat().sort()).toEqual(["3", "4"]);
});

test("a read, another quorum or an operation id separates two puts", async () => {
  const { hers, writes } = await slowList();
  const put = (options = {}) => hers.put("a", [], options);
  const calls = [put(), put(), hers.get("a"), put(), put({ w: 1 }), put(), put()];
  await Promise.all([...calls, put({ operation: "1".repeat(32) }), put()]);
  expect(writes()).toBe(6);
});

test.each(["throws", "is refused"])("an update that %s fails alone", async (how) => {
  const steps = check<string[]>({ allow: ({ value, previous }) => value!.length === previous!.length + 1 });
  const { ada, hers, stored } = await slowList(how === "throws" ? {} : { checks: { lists: steps } });
  const bad = (items: string[] = []) => (how === "throws" ? items.with(9, "") : items);
  const calls = [append(ada, "1"), hers.update("a", bad), append(ada, "2"), append(ada, "3")];
  expect(await statusesOf(calls)).toEqual(["fulfilled", "rejected", "fulfilled", "fulfilled"]);
  expect((await stored()).values).toEqual([["bread", ..."123"]]);
});

test("each call times out by itself, and says whether it may take effect", async () => {
  const { ada, cluster, stored } = await slowList();
  const hers = ada.bucket<string[]>("lists", { offline: "fail" });
  const calls: Promise<unknown>[] = [append(ada, "0")];
  // The first call ends after 200 ms, and the shared request after 400 ms.
  for (const [item, timeoutMs, pauseMs] of [
    ["1", 50, 0],
    ["2", 350, 150],
    ["3", 350, 0],
  ] as const) {
    calls.push(hers.update("a", (items) => [...items!, item], { timeoutMs }).catch((error: unknown) => error));
    await cluster.pass(pauseMs);
  }
  const value = ["bread", ..."023"];
  expect(await Promise.all(calls)).toMatchObject([{}, { mayTakeEffect: false }, { mayTakeEffect: true }, { value }]);
  expect((await stored()).values).toEqual([value]);
});

test.each([false, true])("a put behind an update replaces its result unless that has news (%s)", async (hasNews) => {
  const { ada, bob, hers, stored } = await slowList();
  await Promise.all([append(ada, "ada"), hers.put("a", ["fresh"]), hasNews && append(bob, "bob")]);
  expect((await stored()).values.toSorted()).toEqual([...(hasNews ? [["bread", "bob", "ada"]] : []), ["fresh"]]);
});

test.each([false, true])("a delete behind an update removes its result unless that has news (%s)", async (hasNews) => {
  const { ada, bob, hers, stored } = await slowList();
  await Promise.all([append(ada, "ada"), hers.delete("a"), hasNews && append(bob, "bob")]);
  expect((await stored()).values).toEqual(hasNews ? [["bread", "bob", "ada"]] : []);
});

test('with offline: "fail", a waiting delete keeps a value that was put after its call', async () => {
  const { cluster, ada, bob, stored } = await slowList();
  const strict = ada.bucket<string[]>("lists", { offline: "fail" });
  const first = strict.put("a", ["ada"]);
  await cluster.pass(1);
  await Promise.all([first, strict.delete("a"), cluster.pass(10).then(() => lists(bob).put("a", ["bob"]))]);
  expect((await stored()).values).toEqual([["bob"]]);
});

test("an update with a quorum runs although the call before it is aborted during its turn", async () => {
  const { cluster, ada, stored } = await sharedList({ role: "member", follows: false });
  const stop = new AbortController();
  cluster.throttle(1, { latencyMs: 100 });
  const aborted = lists(ada).update("a", (items) => [...items!, "aborted"], { signal: stop.signal });
  const next = lists(ada).update("a", (items) => [...items!, "next"], { w: 2 });
  await cluster.pass(10);
  stop.abort();
  expect(await statusesOf([aborted, next])).toEqual(["rejected", "fulfilled"]);
  expect((await stored()).values).toEqual([["bread", "next"]]);
});

test("a live list shows the writes of a store without a cache at once, and never goes back", async () => {
  const { hers, cluster } = await slowList();
  const shown: unknown[] = [];
  hers.live("a").subscribe((items) => shown.push(items?.[0]));
  for (const item of "123") {
    const writing = hers.put("a", [item]);
    expect(hers.live("a").current).toEqual([item]);
    await writing;
  }
  await cluster.pass(20_000);
  expect(shown.filter((item, at) => item !== shown[at - 1])).toEqual(["bread", ..."123"]);
});

test.each(["guest without a cache", "member"] as const)(
  "any mix of the waiting calls of a %s takes effect in order, and leaves no conflict",
  async (role) => {
    const { ada, server, cluster } = await slowList({ role });
    const random = Prng.fromNumber(1);
    for (let round = 0; round < 40; round++) {
      const key = `${round % 20}`;
      const options = () =>
        role === "member" ? random.pick([{}, { w: 2 }, { w: 2 }]) : random.pick([{}, {}, { w: 1 }]);
      const calls: Promise<unknown>[] = [];
      let expected = (await lists(server).get(key)).value;
      for (let call = 0; call < 8; call++) {
        const [kind, item] = [random.below(8), `${round}.${call}`];
        if (kind < 4) calls.push(lists(ada).update(key, (items = []) => [...items, item], options()));
        else if (kind === 4) calls.push(lists(ada).put(key, [item], options()));
        else if (kind === 5) calls.push(lists(ada).putMany([[key, [item]]], options()));
        else calls.push(kind === 6 ? lists(ada).delete(key, options()) : lists(ada).get(key));
        expected = kind < 4 ? [...(expected ?? []), item] : kind < 6 ? [item] : kind === 6 ? undefined : expected;
        if (random.below(3) === 0) await cluster.pass(random.below(250));
      }
      await Promise.all(calls);
      await cluster.pass(1_000);
      const { siblings, value } = await lists(server).get(key);
      expect({ round, value, siblings: siblings.length }).toEqual({ round, value: expected, siblings: 1 });
    }
  },
);

test("a put replaces the updates between it and an earlier put", async () => {
  const { ada, hers, stored, writes } = await slowList();
  await Promise.all([hers.put("a", ["1"]), append(ada, "2"), append(ada, "3"), hers.put("a", ["4"])]);
  expect([(await stored()).values, writes()]).toEqual([[["4"]], 1]);
});

test.each(["guest without a cache", "guest", "member"] as const)(
  "under faults, an append of a %s is stored once if it resolves, and not at all if its error says so",
  async (role) => {
    const { ada, bob, server, cluster } = await slowList({ role });
    const random = Prng.fromNumber(2);
    for (let round = 0; round < 6; round++) {
      const key = `${round}`;
      const calls: Promise<readonly [string, number[]]>[] = [];
      await lists(server).put(key, []);
      for (let call = 0; call < 16; call++) {
        const options = { ...random.pick([{}, {}, { w: 1 }]), ...random.pick([{}, {}, { timeoutMs: 900 }]) };
        const item = `${call}`;
        const updating = lists(random.below(3) === 0 ? bob : ada).update(
          key,
          (items = []) => [...items, item],
          options,
        );
        const countsAfter = ({ mayTakeEffect }: { mayTakeEffect?: boolean }) =>
          mayTakeEffect === false ? [0] : [0, 1];
        calls.push(updating.then(() => [1], countsAfter).then((counts) => [item, counts]));
        const fault = random.below(12);
        if (fault === 0) cluster.cut([1]);
        else if (fault === 1) cluster.heal();
        if (random.below(2) === 0) await cluster.pass(random.below(1_500));
      }
      cluster.heal();
      const [outcomes] = await Promise.all([Promise.all(calls), cluster.pass(40_000)]);
      const { values } = await lists(server).get(key);
      const countOf = (item: string) => Math.max(...values.map((items) => items.filter((it) => it === item).length));
      expect([round, outcomes.filter(([item, counts]) => !counts.includes(countOf(item)))]).toEqual([round, []]);
    }
  },
);

test("a put under last-write-wins does not lose its policy to a later put", async () => {
  const { hers, server, stored } = await slowList();
  await hers.get("a");
  const calls = [hers.put("a", ["1"], { policy: "last-write-wins" }), hers.put("a", ["2"])];
  await Promise.all([lists(server).put("a", ["bob"]), ...calls]);
  expect((await stored()).values).toEqual([["2"]]);
});
