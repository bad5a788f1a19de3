/**
 * A change to a counter, set or record reaches tabs but no server, and the tabs stay away until the value has dropped
 * the change's writer. A merge would ignore the change then, so it must be set aside instead.
 */

import { describe, expect, test } from "vitest";
import { utf8Decode } from "../../base/bytes.ts";
import { actors } from "../bindings/page-actors.ts";
import { add, excluding, including } from "../../crdt.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { VISITS, backlog, bucketsOf, world } from "./testing/aging-values.ts";
import type { Tab } from "./testing/offline-cluster.ts";

/** Two members have added "early" to the set, before they noticed that their links to the server are dead. */
async function island(writer: "member" | "light client" = "member") {
  const whole = await world("member", 2);
  const { cluster, server, during } = whole;
  const [first, second, light] = [cluster.tabs[1]!, cluster.tabs[2]!, await cluster.light()];
  const tabs = [first, second, light];
  for (const tab of tabs) await whole.shown(tab);
  for (const tab of tabs) cluster.memory.hub.cut(nodeId(tab.node), nodeId(server.node));
  const { tags } = bucketsOf(writer === "member" ? first : light);
  await during(tags.update("a", including("early")));
  for (const tab of tabs) expect([...(await during(bucketsOf(tab).tags.get("a"))).value!]).toContain("early");
  for (const tab of tabs) tab.isOffline = true;
  await cluster.setOffline(first, true);
  const setAside = async () => {
    const entries = await during(server.store.setAside());
    return (await during(Promise.all(entries.map((entry) => entry.read())))).map((bytes) => utf8Decode(bytes!));
  };
  /** Ages the values, and brings the tabs back in this order. */
  const returning = async (...order: Tab[]) => {
    await whole.age();
    for (const tab of order) await cluster.setOffline(tab, false, 40_000);
  };
  return { ...whole, first, second, light, setAside, returning };
}

const EARLY = [expect.stringContaining("early")];

describe.each([
  ["an addition", including("late"), ["kept", "late", "one", "two"]],
  ["a removal", excluding("kept"), ["one", "two"]],
])("%s that is made offline on top of such a change is delivered, and the change is set aside", (_, edit, items) => {
  test.each(["first", "second"] as const)("if only the %s member returns", async (who) => {
    const { during, shown, setAside, returning, ...tabs } = await island();
    // The first member continues its own dots and steps.
    if (who === "second") actors.forget();
    await during(bucketsOf(tabs[who]).tags.update("a", edit));
    await returning(tabs[who]);
    expect([(await shown())[1], await setAside(), backlog(tabs[who])]).toEqual([items, EARLY, [0, 0]]);
  });

  test.each(["member", "light client"] as const)("if a light client had the change from a %s", async (writer) => {
    const { first, light, during, shown, setAside, returning } = await island(writer);
    await during(bucketsOf(light).tags.update("a", edit));
    await returning(light, first);
    expect([(await shown())[1], await setAside(), backlog(light)]).toEqual([items, EARLY, [0, 0]]);
  });
});

test("if the members return in time, both changes count and nothing is set aside", async () => {
  const { cluster, first, second, during, shown, setAside } = await island();
  await during(bucketsOf(second).tags.update("a", including("late")));
  for (const tab of [second, first]) await cluster.setOffline(tab, false, 40_000);
  expect((await shown())[1]).toEqual(["early", "gone", "kept", "late"]);
  expect([backlog(second), await setAside()]).toEqual([[0, 0], []]);
});

test("an offline change on top of what the server had leaves no sibling, and sets nothing aside", async () => {
  const { cluster, server, tab, during, shown, purge } = await world("member");
  await cluster.setOffline(tab, true);
  for (const by of [1, 10]) await during(bucketsOf(tab).likes.update("a", add(by)));
  await purge().then(purge);
  await cluster.setOffline(tab, false, 40_000);
  expect([(await shown())[0], backlog(tab), await during(server.store.setAside())]).toEqual([VISITS + 11, [0, 0], []]);
  expect((await during(server.store.get("likes/a"))).values).toHaveLength(1);
});

test("a page that writes as soon as it is back does not replace the change either", async () => {
  const { cluster, first, light, during, shown, setAside, age } = await island();
  await age();
  await cluster.setOffline(light, false, 0);
  await cluster.reload(light);
  await during(bucketsOf(light).tags.update("a", excluding("kept")));
  await cluster.setOffline(first, false, 40_000);
  expect([(await shown())[1], await setAside(), backlog(light)]).toEqual([["one", "two"], EARLY, [0, 0]]);
});

describe.each([
  ["through the outbox", {}],
  ["with its own quorum", { w: 1 }],
])("a put %s", (_, quorum) => {
  test("of the value that a page read before it left does not replace the change", async () => {
    const { cluster, first, light, during, setAside, age } = await island();
    const { tags } = bucketsOf(light);
    const { value, context } = await during(tags.get("a"));
    await age();
    await cluster.setOffline(light, false, 40_000);
    await during(tags.put("a", value!, { context, ...quorum }));
    await cluster.setOffline(first, false, 40_000);
    expect([await setAside(), backlog(light)]).toEqual([EARLY, [0, 0]]);
  });

  test("of a value with old writers that the page has just read is acknowledged, and replaces it", async () => {
    const { cluster, tab, during, purge } = await world();
    await purge().then(purge);
    // A page takes this long to learn of a purge. Until then the put resolves as local, and is delivered afterwards.
    await cluster.pass(10_000);
    const { tags } = bucketsOf(tab);
    const { value } = await during(tags.get("a"));
    for (let n = 0; n < 2; n++)
      expect(await during(tags.put("a", value!, quorum))).toMatchObject({ reached: true, siblings: 1 });
  });
});
