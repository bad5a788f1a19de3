/** Counters, sets and records on whole stores, while the cluster drops their old writers. */

import { describe, expect, onTestFinished, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { actors } from "../bindings/page-actors.ts";
import { add, conflictsOf, edited, including, record } from "../../crdt.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { birthOf } from "../../reconcile/actor-ages.ts";
import { writersIn } from "../../reconcile/stored-writers.ts";
import { VISITS, aged, backlog, bucketsOf, change, world } from "./testing/aging-values.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

test("old writers are dropped, and the values stay", async () => {
  const { age, shown, writers } = await world();
  await age();
  expect(await shown()).toEqual(aged(0));
  for (const seen of await writers()) expect(seen.size).toBeLessThan(6);
});

test("a page that follows a key, and so needs no read, drops old writers too", async () => {
  const { cluster, tab, during, purge, writers } = await world();
  const { likes } = bucketsOf(tab);
  const stop = likes.live("a").subscribe(() => undefined);
  for (let round = 0; round < 2; round++) {
    await purge().then(purge);
    await cluster.pass(10_000);
    await during(likes.update("a", add(1)));
  }
  stop();
  expect((await writers())[0]!.size).toBeLessThan(6);
});

describe.each(["light client", "member"] as const)(
  "a %s that returns after its base's writers were dropped",
  (kind) => {
    test.each(["the same page", "a new page", "several pages"])("counts once what it changed in %s", async (pages) => {
      const { cluster, tab, during, age, shown } = await world(kind);
      await during(change(tab, "sent"));
      await cluster.setOffline(tab, true);
      const reload = () => (actors.forget(), cluster.reload(tab));
      if (pages !== "the same page") await reload();
      await during(change(tab, "unsent"));
      if (pages === "several pages") await reload();
      await during(change(tab, "unsent too"));
      await age();
      await cluster.setOffline(tab, false, 40_000);
      const wanted = aged(3, "sent", "unsent", "unsent too");
      expect([await shown(), await shown(tab), backlog(tab)]).toEqual([wanted, wanted, [0, 0]]);
    });

    test("builds on its unsent changes when it writes at once", async () => {
      const { cluster, tab, during, age, shown } = await world(kind);
      await cluster.setOffline(tab, true);
      await during(change(tab, "unsent"));
      await age();
      await cluster.setOffline(tab, false, 0);
      await cluster.reload(tab);
      await during(Promise.all([change(tab, "new"), change(tab, "newer")]));
      await cluster.pass(40_000);
      expect([await shown(), backlog(tab)]).toEqual([aged(3, "unsent", "new", "newer"), [0, 0]]);
    });
  },
);

test("drafts that a crash has left count once", async () => {
  const { cluster, tab, age, shown, writers } = await world();
  await cluster.setOffline(tab, true);
  await cluster.reload(tab);
  for (const name of ["first", "second"]) change(tab, name).catch(() => undefined);
  await cluster.pass(300);
  await cluster.crash(tab);
  await age();
  await cluster.setOffline(tab, false, 40_000);
  expect([await shown(), backlog(tab)]).toEqual([aged(2, "first", "second"), [0, 0]]);
  await cluster.during(change(tab, "first"));
  for (const seen of await writers()) expect([...seen.keys()].map(birthOf)).not.toContain(0);
});

test.each([false, true])("a change that may have arrived is not counted again (another on top: %s)", async (more) => {
  const { cluster, tab, during, age, shown, loseNextAcknowledgement } = await world();
  loseNextAcknowledgement();
  await during(bucketsOf(tab).likes.update("a", add(1)));
  await cluster.pass(20_000);
  if (more) await during(bucketsOf(tab).likes.update("a", add(10)));
  await age();
  await cluster.setOffline(tab, false, 40_000);
  expect([await shown(), backlog(tab)]).toEqual([aged(more ? 11 : 1), [0, 0]]);
});

test("a change sent into a dead link is refused, survives a later update, and counts when retried", async () => {
  const { cluster, tab, during, age, shown } = await world();
  // A followed key is written without a read.
  onTestFinished(
    bucketsOf(tab)
      .likes.live("a")
      .subscribe(() => undefined),
  );
  await cluster.pass(2_000);
  await cluster.setOffline(tab, true, 0);
  await during(bucketsOf(tab).likes.update("a", add(1)));
  await cluster.pass(20_000);
  await age();
  await cluster.setOffline(tab, false, 0);
  await cluster.reload(tab);
  await during(bucketsOf(tab).likes.update("a", add(10)));
  await cluster.pass(40_000);
  expect([await shown(), backlog(tab)]).toEqual([aged(10), [0, 1]]);
  await during(tab.store.refusedWrites.current[0]!.retry());
  await cluster.pass(5_000);
  expect([await shown(), backlog(tab)]).toEqual([aged(11), [0, 0]]);
});

test("an update succeeds just after a purge that its page has not heard of", async () => {
  const { cluster, server, tab, during, shown } = await world();
  await during(server.store.purge());
  await during(bucketsOf(tab).likes.update("a", add(1)));
  await cluster.pass(5_000);
  expect([(await shown())[0], backlog(tab)]).toEqual([VISITS + 1, [0, 0]]);
});

test("a profile that is restored with a change that has arrived since does not count it again", async () => {
  const { cluster, tab, during, shown, purge } = await world();
  await cluster.setOffline(tab, true);
  await cluster.reload(tab);
  await during(bucketsOf(tab).likes.update("a", add(1)));
  const backup = new MemoryDevice();
  for (const [name, value] of tab.device!.values) backup.values.set(name, structuredClone(value));
  await cluster.setOffline(tab, false, 40_000);
  await purge();
  tab.device = backup;
  await cluster.reload(tab);
  await cluster.pass(40_000);
  expect([(await shown())[0], (await shown(tab))[0], backlog(tab)]).toEqual([VISITS + 1, VISITS + 1, [0, 0]]);
});

test.each([true, false])("changes before the first link add one writer (forgetting: %s)", async (forgets) => {
  const cluster = await (forgets ? OfflineCluster.withServers(1) : OfflineCluster.of(1));
  const tab = await cluster.light();
  await cluster.reload(tab);
  const { likes } = bucketsOf(tab);
  await cluster.during(Promise.all([1, 2, 3].map((by) => likes.update("a", add(by)))));
  await cluster.pass(5_000);
  const { values } = await cluster.during(cluster.tabs[0]!.store.get("likes/a"));
  const births = values.flatMap((value) => [...writersIn(value)!.keys()].map(birthOf));
  expect([(await cluster.during(likes.get("a"))).value?.total, births.length]).toEqual([6, 1]);
  expect([births[0]! > 0, Number.isFinite(births[0])]).toEqual([true, forgets]);
});

test("a lone member's counter that is older than the key's line is set aside, and not restored silently", async () => {
  const { cluster, server, tab, during, age, shown } = await world("member");
  await cluster.setOffline(tab, true);
  // With a quorum of its own, the write bypasses the outbox, and only the member's replica has it.
  await during(bucketsOf(tab).likes.update("a", add(1), { r: 1, w: 1 }));
  await age();
  await cluster.setOffline(tab, false, 40_000);
  const entry = (await during(server.store.setAside())).find(({ key }) => key === "likes/a")!;
  await expect(during(entry.restore())).rejects.toThrow(/cannot be merged. Nothing was restored/);
  expect(await shown()).toEqual(aged(0));
});

test("a counter from a cluster whose clock was ahead goes on counting, online and offline", async () => {
  const { cluster, server, tab, during, shown } = await world();
  const { context } = await during(server.store.get("likes/a"));
  await during(server.store.put("likes/a", utf8Encode('["counter/1",[["~",[4000000000,100]]]]'), { context }));
  await during(bucketsOf(tab).likes.update("a", add(1)));
  await cluster.setOffline(tab, true);
  await cluster.reload(tab);
  await during(bucketsOf(tab).likes.update("a", add(10)));
  await cluster.setOffline(tab, false, 40_000);
  expect([(await shown())[0], backlog(tab)]).toEqual([111, [0, 0]]);
});

describe.each([true, false])("a record shown before the first link (forgetting: %s)", (forgets) => {
  async function shownOffline() {
    const cluster = await (forgets ? OfflineCluster.withServers(1) : OfflineCluster.of(1));
    const tab = await cluster.light();
    await cluster.setOffline(tab, true);
    await cluster.reload(tab);
    const [{ cards }, others] = [bucketsOf(tab), bucketsOf(cluster.tabs[0]!).cards];
    await cluster.during(cards.put("a", { title: "first", note: "first" }));
    const shown = (await cluster.during(cards.get("a"))).value!;
    await cluster.setOffline(tab, false, 40_000);
    return { during: cluster.during, cards, others, shown };
  }

  test("is replaced by its form", async () => {
    const { during, cards, shown } = await shownOffline();
    const { value } = await during(cards.update("a", edited(shown, { title: "second" })));
    expect([value, conflictsOf(value)]).toEqual([{ title: "second" }, {}]);
  });

  test("is put without undoing a change that the page has not seen", async () => {
    const { during, cards, others, shown } = await shownOffline();
    await during(others.update("a", (card) => ({ ...card, note: "theirs" })));
    await during(cards.put("a", { ...shown, title: "second" }));
    const { value } = await during(others.get("a"));
    expect([value, conflictsOf(value)]).toEqual([{ title: "second", note: "theirs" }, {}]);
  });
});

test("a change that has arrived is not sent as new after a purge, however soon", async () => {
  const { cluster, server, tab, during, purge, loseNextAcknowledgement } = await world();
  await cluster.setOffline(tab, true);
  await during(bucketsOf(tab).tags.update("a", including("late")));
  loseNextAcknowledgement();
  await cluster.setOffline(tab, false, 0);
  while (!tab.isOffline) await cluster.pass(100);
  await cluster.pass(15_000);
  await during(bucketsOf(server).tags.delete("a"));
  await purge().then(purge);
  await cluster.setOffline(tab, false, 40_000);
  expect([(await during(bucketsOf(server).tags.get("a"))).value, backlog(tab)]).toEqual([undefined, [0, 1]]);
});

test("a change that only a member's own replica has is not lost under a later one", async () => {
  const { cluster, tab, during, age, shown } = await world("member");
  await cluster.setOffline(tab, true, 0);
  // The member has not noticed yet that its link is dead, so this change counts as sent.
  await during(bucketsOf(tab).likes.update("a", add(1)));
  await cluster.pass(20_000);
  await during(bucketsOf(tab).likes.update("a", add(10)));
  await age();
  await cluster.setOffline(tab, false, 40_000);
  for (const refused of tab.store.refusedWrites.current) await during(refused.retry());
  await cluster.pass(5_000);
  expect([await shown(), backlog(tab)]).toEqual([aged(11), [0, 0]]);
});

test.each(["provisional", "old"])("a crashed draft counts once the change below it (%s actor)", async (kind) => {
  const { cluster, server, tab, during, age, shown } = await world();
  await cluster.setOffline(tab, true);
  if (kind === "provisional") await cluster.reload(tab);
  await during(bucketsOf(tab).likes.update("a", add(1)));
  await age();
  actors.forget();
  await cluster.reload(tab);
  const { likes } = bucketsOf(tab);
  likes.update("a", add(10)).catch(() => undefined);
  await cluster.pass(300);
  await cluster.crash(tab);
  // The link is up before the crashed page is taken for gone.
  await cluster.setOffline(tab, false, 0);
  while ((await shown())[0] === aged(0)[0]) await cluster.pass(100);
  // The draft must merge with the first change in one case, and replace it in the other.
  const others = kind === "provisional" ? 100 : 0;
  if (others > 0) await during(bucketsOf(server).likes.update("a", add(others)));
  await cluster.pass(40_000);
  expect([await shown(), backlog(tab)]).toEqual([aged(11 + others), [0, 0]]);
});

test("a change that only absent members had counts, although one of them has replaced it", async () => {
  const { cluster, server, tab, during, age, shown } = await world("member", 2);
  const other = cluster.tabs[2]!;
  const { hub } = cluster.memory;
  for (const member of [tab, other])
    for (const rest of cluster.tabs)
      if (rest !== tab && rest !== other) hub.cut(nodeId(member.node), nodeId(rest.node));
  await cluster.pass(600_000);
  await during(bucketsOf(other).likes.update("a", add(1)));
  await cluster.pass(5_000);
  other.isOffline = true;
  await cluster.setOffline(tab, true);
  actors.forget();
  await during(bucketsOf(tab).likes.update("a", add(10)));
  await age();
  await cluster.setOffline(tab, false, 40_000);
  expect(await shown(server)).toEqual(aged(11));
});

test.each(["crashes", "is closed"])(
  "a page that %s before its first read counts an earlier change once",
  async (how) => {
    const { cluster, server, tab, during, shown, purge } = await world();
    await cluster.setOffline(tab, true);
    await cluster.reload(tab);
    await during(bucketsOf(tab).likes.update("a", add(1)));
    actors.forget();
    await cluster.reload(tab);
    bucketsOf(tab)
      .likes.update("a", add(10))
      .catch(() => undefined);
    await cluster.pass(300);
    await (how === "crashes" ? cluster.crash(tab) : cluster.reload(tab));
    // This visit ends before the crashed page is taken for gone.
    await cluster.setOffline(tab, false, 2_000);
    await cluster.setOffline(tab, true, 0);
    await during(bucketsOf(server).likes.update("a", add(100)));
    await purge();
    await cluster.reload(tab);
    await cluster.setOffline(tab, false, 40_000);
    for (const refused of tab.store.refusedWrites.current) await during(refused.retry());
    await cluster.pass(5_000);
    expect([(await shown())[0], backlog(tab)]).toEqual([VISITS + 111, [0, 0]]);
  },
);

test("a crashed draft takes the place of a change below it that has got new actors already", async () => {
  const { cluster, server, tab, during, shown } = await world();
  await cluster.setOffline(tab, true);
  await cluster.reload(tab);
  await during(bucketsOf(tab).likes.update("a", add(1)));
  actors.forget();
  await cluster.reload(tab);
  bucketsOf(tab)
    .likes.update("a", add(10))
    .catch(() => undefined);
  await cluster.pass(300);
  await cluster.crash(tab);
  await cluster.setOffline(tab, false, 1_000);
  await during(bucketsOf(tab).likes.get("a"));
  // Two writes could have got their actors in different generations, and a merge would then count the first twice.
  let writes = 0;
  onTestFinished(server.store.on("trace", ({ note }) => void (writes += Number(note.what === "minted"))));
  await cluster.pass(40_000);
  expect([(await shown())[0], writes, backlog(tab)]).toEqual([VISITS + 11, 1, [0, 0]]);
});

test("an edit on top of a crashed page's guess gets new actors while a live list watches", async () => {
  const { cluster, server, tab, during } = await world();
  const cards = ({ store }: Tab) => store.bucket("unread", record<{ title: string; column?: string }>());
  await cluster.setOffline(tab, true);
  await during(cards(server).put("a", { title: "Tent" }));
  await cluster.reload(tab);
  const { value: guess } = await during(cards(tab).update("a", () => ({ title: "Stove" })));
  actors.forget();
  await cluster.crash(tab);
  cards(tab)
    .update("a", edited(guess, { ...guess, column: "done" }))
    .catch(() => undefined);
  await cluster.reload(tab);
  onTestFinished(
    cards(tab)
      .live()
      .subscribe(() => undefined),
  );
  // A read settles the edit before the crashed page is taken for gone.
  await cluster.setOffline(tab, false, 1_000);
  await during(cards(tab).get("a"));
  await cluster.pass(40_000);
  const { value } = await during(cards(server).get("a"));
  expect([value, backlog(tab)]).toEqual([{ title: "Tent", column: "done" }, [0, 0]]);
});
