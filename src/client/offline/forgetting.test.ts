/** Tests outboxes, caches and live values in a cluster that forgets: nothing is lost, and nothing comes back. */

import { describe, expect, onTestFinished, test } from "vitest";
import type { Live } from "../api.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { PIECE_BYTES } from "../bindings/yjs/pieces.ts";
import { opened, storedKeys, storedText, type } from "../bindings/yjs/testing/editors.ts";
import { horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import { marked } from "../../core/dynamo/horizon/markers.ts";
import type { Actor, Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import { add, counter } from "../../crdt.ts";
import { files } from "../../files.ts";
import { blobOf, keysOf } from "../files/testing/file-world.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { archiveOf } from "../store/backup/testing/archives.ts";
import { INTERNALS } from "../store/internals.ts";
import { ROW, type Row, nameOf } from "./outbox-row.ts";
import type { SavedRow } from "./saved-row.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";
import { savedKeys } from "./testing/saved-records.ts";

const notes = ({ store }: Tab) => store.bucket<string>("notes");
const cachedKeys = ({ device }: Tab) => savedKeys(device);
const backlog = ({ store }: Tab) => [store.unspread.current, store.refusedWrites.current.length];

function subscribed<Source extends Live<unknown>>(live: Source): Source {
  onTestFinished(live.subscribe(() => undefined));
  return live;
}

async function serverAnd(kind: "light client" | "member") {
  const cluster = await OfflineCluster.withServers(1, kind === "member" ? 1 : 0);
  const server = cluster.tabs[0]!;
  const tab = cluster.tabs[1] ?? (await cluster.light());
  const { during, pass } = cluster;
  const loseNextAcknowledgement = (after = "minted", key = ""): void => {
    const stop = server.store.on("trace", ({ note }) => {
      if (note.what !== after || !JSON.stringify(note).includes(key)) return;
      stop();
      tab.isOffline = true;
      cluster.memory.hub.cut(nodeId(server.node), nodeId(tab.node));
    });
  };
  return {
    cluster,
    server,
    tab,
    during,
    valuesOf: async (key: string) => (await during(notes(server).get(key))).values,
    forget: async (...keys: string[]): Promise<void> => {
      for (const key of keys) await during(notes(server).delete(key));
      await during(server.store.purge());
      await pass(2_000);
    },
    loseNextAcknowledgement,
    putUnconfirmed: async (key: string, value: string): Promise<void> => {
      loseNextAcknowledgement();
      expect(await during(notes(tab).put(key, value))).toMatchObject({ local: true });
      await pass(20_000);
    },
  };
}

describe("a write whose acknowledgement was lost", () => {
  test.each(["online", "offline", "by 0.3.0"])(
    "is refused once its delete is forgotten, and can be retried (made %s)",
    async (made) => {
      const world = await serverAnd("light client");
      const { cluster, tab, during, valuesOf, forget, putUnconfirmed, loseNextAcknowledgement } = world;
      if (made === "offline") {
        await cluster.setOffline(tab, true);
        await during(notes(tab).put("a", "mine"));
        loseNextAcknowledgement();
        await cluster.setOffline(tab, false, 40_000);
      } else await putUnconfirmed("a", "mine");
      expect(await valuesOf("a")).toEqual(["mine"]);
      for (const [name, row] of tab.device!.values)
        if (made === "by 0.3.0" && name.startsWith(ROW)) delete (row as Row).since;
      await cluster.crash(tab);
      await forget("a");
      const reported: string[] = [];
      tab.store.on("undeliverable", ({ error }) => reported.push(error.name));
      await cluster.setOffline(tab, false);
      expect(await valuesOf("a")).toEqual([]);
      expect([backlog(tab), reported]).toEqual([[0, 1], ["WriteTooOldError"]]);
      await cluster.reload(tab);
      const [refused] = tab.store.refusedWrites.current;
      expect(refused).toMatchObject({ key: "notes/a", value: "mine", error: { code: "write-too-old" } });
      await during(refused!.retry());
      await cluster.pass(5_000);
      expect([await valuesOf("a"), backlog(tab)]).toEqual([["mine"], [0, 0]]);
    },
  );

  test("is confirmed however old it is if the key still has it", async () => {
    const { cluster, tab, valuesOf, forget, putUnconfirmed } = await serverAnd("light client");
    await putUnconfirmed("a", "mine");
    await forget();
    await cluster.setOffline(tab, false);
    expect([await valuesOf("a"), backlog(tab)]).toEqual([["mine"], [0, 0]]);
  });

  test("is not shown by a list that lacks its tombstone", async () => {
    const { cluster, server, tab, during, putUnconfirmed } = await serverAnd("light client");
    const live = subscribed(notes(tab).live());
    await putUnconfirmed("a", "mine");
    await during(notes(server).delete("a"));
    await cluster.setOffline(tab, false);
    expect([live.current, live.state, backlog(tab)]).toEqual([[], "live", [0, 0]]);
  });
});

test("a retry of a file that is too old sends its chunks again", async () => {
  const { cluster, server, tab, during, forget, loseNextAcknowledgement } = await serverAnd("light client");
  const photos = ({ store }: Tab) => files(store, "photos", { autoCollect: false });
  loseNextAcknowledgement("minted", "photos/files/a");
  await during(photos(tab).put("a", blobOf(10, 1)));
  await cluster.crash(tab);
  await during(photos(server).delete("a"));
  await forget();
  await cluster.setOffline(tab, false, 40_000);
  await during(photos(server).collect({ retainMs: 0, abandonedAfterMs: 0, force: true }));
  expect([await during(keysOf(server.store, "")), backlog(tab)]).toEqual([[], [0, 1]]);
  await during(tab.store.refusedWrites.current[0]!.retry());
  await cluster.pass(5_000);
  await during(photos(server).collect({ retainMs: 0, abandonedAfterMs: 0 }));
  expect([(await during(photos(server).get("a")))?.size, backlog(tab)]).toEqual([10, [0, 0]]);
});

test("an edit that was sent into a dead link is applied if the value that it replaces is still there", async () => {
  const { cluster, tab, during, valuesOf, forget } = await serverAnd("light client");
  await during(notes(tab).put("a", "first"));
  await cluster.setOffline(tab, true, 0);
  await during(notes(tab).put("a", "second"));
  await cluster.pass(20_000);
  await forget();
  await cluster.setOffline(tab, false);
  expect([await valuesOf("a"), backlog(tab)]).toEqual([["second"], [0, 0]]);
});

test("a new write succeeds just after a purge that the writer has not heard of", async () => {
  const { cluster, server, during, valuesOf } = await serverAnd("light client");
  const tabs = [cluster.tabs[1]!, await cluster.light(null)];
  await during(server.store.purge());
  await during(Promise.all(tabs.map((tab, i) => notes(tab).put(`${i}`, "new", i === 0 ? {} : { w: 1 }))));
  expect([await valuesOf("0"), await valuesOf("1")]).toEqual([["new"], ["new"]]);
});

describe.each(["light client", "member"] as const)("a %s that was away while the cluster forgot", (kind) => {
  test("delivers the writes that it has made offline", async () => {
    const { cluster, tab, during, valuesOf, forget } = await serverAnd(kind);
    await cluster.setOffline(tab, true);
    await during(notes(tab).put("a", "offline"));
    await cluster.reload(tab);
    await forget();
    await cluster.setOffline(tab, false, 40_000);
    expect([await valuesOf("a"), backlog(tab)]).toEqual([["offline"], [0, 0]]);
  });

  test.each([false, true])("neither shows nor writes back what was deleted (reload: %s)", async (reloads) => {
    const { cluster, server, tab, during, forget } = await serverAnd(kind);
    const likes = ({ store }: Tab) => store.bucket("likes", counter());
    for (const key of "abc") await during(notes(server).put(key, "old"));
    await during(likes(server).update("n", add(5)));
    const follow = () => [subscribed(notes(tab).live()), subscribed(likes(tab).live("n"))] as const;
    let [list, count] = follow();
    await cluster.pass(2_000);
    expect([list.current.length, count.current?.total]).toEqual([3, 5]);
    await cluster.setOffline(tab, true);
    await during(likes(server).delete("n"));
    await forget("a", "b");
    await during(notes(server).put("b", "new"));
    if (reloads) await cluster.reload(tab);
    if (reloads) [list, count] = follow();
    await cluster.setOffline(tab, false, 40_000);
    expect(list.current).toMatchObject([
      { key: "b", value: "new", conflict: false },
      { key: "c", value: "old" },
    ]);
    expect([count.current, cachedKeys(tab).length]).toEqual([undefined, 2]);
    await during(likes(tab).update("n", add(1)));
    expect((await during(likes(server).get("n"))).value?.total).toBe(1);
  });
});

test("a member's write that its own node has spread is refused once its delete is forgotten", async () => {
  const { cluster, tab, during, valuesOf, forget, loseNextAcknowledgement } = await serverAnd("member");
  await cluster.setOffline(tab, true);
  await during(notes(tab).put("a", "mine"));
  loseNextAcknowledgement("merged");
  await cluster.setOffline(tab, false, 40_000);
  expect([await valuesOf("a"), backlog(tab)]).toEqual([["mine"], [1, 0]]);
  await cluster.crash(tab);
  await forget("a");
  await cluster.setOffline(tab, false, 40_000);
  expect([await valuesOf("a"), backlog(tab)]).toEqual([[], [0, 1]]);
});

test("a guest drops a forgotten value, lists its old write as refused, and delivers its unsent one", async () => {
  const { cluster, server, during, valuesOf, forget } = await serverAnd("light client");
  const { hub } = cluster.memory;
  await during(server.store.setRole("pupil", { write: ["notes/"] }));
  const { grant } = await during(server.store.grant({ role: "pupil", expiresMs: 3_600_000 }));
  const guest = { store: await cluster.memory.guest(50, grant) } as Tab;
  const live = subscribed(notes(guest).live());
  await during(notes(guest).put("seen", "old"));
  hub.cut(nodeId(server.node), guest.store.status.node);
  await during(notes(guest).put("sent", "mine"));
  await cluster.pass(20_000);
  await during(notes(guest).put("unsent", "mine"));
  await forget("seen");
  hub.heal();
  hub.transports.get(guest.store.status.node)!.connect(nodeId(server.node));
  await cluster.pass(40_000);
  expect(guest.store.refusedWrites.current).toMatchObject([{ key: "notes/sent", error: { reason: "too-old" } }]);
  expect([live.current.map(({ key }) => key), await valuesOf("unsent")]).toEqual([["unsent"], ["mine"]]);
});

test("a Yjs provider does not save pieces again whose deletes were forgotten while it was away", async () => {
  const { cluster, server, tab, during, forget } = await serverAnd("light client");
  const provider = await during(opened(tab.store));
  onTestFinished(() => provider.destroy());
  type(provider, "removed");
  await cluster.pass(5_000);
  await cluster.setOffline(tab, true);
  const keys = await during(storedKeys(server.store));
  expect(keys).toHaveLength(1);
  const { context } = await during(server.store.get(`$yjs/${keys[0]}`));
  await during(server.store.delete(`$yjs/${keys[0]}`, { context }));
  await forget();
  await cluster.setOffline(tab, false, 40_000);
  expect(await during(storedKeys(server.store))).toEqual([]);
});

test("a Yjs edit that is too old is sent again, because later edits depend on it", async () => {
  const { cluster, server, tab, during, forget } = await serverAnd("light client");
  const provider = await during(opened(tab.store));
  tab.isOffline = true;
  cluster.memory.hub.cut(nodeId(server.node), nodeId(tab.node));
  // This fills a piece, so the next edit starts another one.
  const first = "x".repeat(PIECE_BYTES);
  type(provider, first);
  await cluster.pass(30_000);
  type(provider, "later");
  await cluster.pass(5_000);
  provider.destroy();
  await during(notes(server).put("a", "deleted"));
  await forget("a");
  await cluster.setOffline(tab, false, 40_000);
  expect([await during(storedText(server.store)), backlog(tab)]).toEqual([`${first}later`, [0, 0]]);
});

test("a restore writes versions that are dated before the floor", async () => {
  const { server, during, valuesOf, forget } = await serverAnd("light client");
  await during(notes(server).put("a", "archived"));
  const archive = await during(archiveOf(server.store));
  await forget("a");
  await during(server.store.restore(archive));
  expect(await valuesOf("a")).toEqual(["archived"]);
});

test.each([false, true])("a member's cache adds no forgotten value to a read (offline: %s)", async (isOffline) => {
  const cluster = await OfflineCluster.withServers(1, 2);
  const [server, tab, visitor] = cluster.tabs as [Tab, Tab, Tab];
  const { during } = cluster;
  await during(notes(tab).put("a", "old"));
  // While a member is dormant, an absent key may be one that only that member has.
  await during(visitor.store.close());
  await cluster.pass(120_000);
  expect(tab.store.status.dormant).toBe(1);
  await during(notes(server).delete("a"));
  await during(server.store.purge());
  await cluster.pass(2_000);
  if (isOffline) await cluster.setOffline(tab, true, 0);
  expect((await during(notes(tab).get("a"))).values).toEqual([]);
});

test.each(["light client", "member"] as const)("an open %s drops forgotten tombstones unnoticed", async (kind) => {
  const { cluster, server, tab, during, forget } = await serverAnd(kind);
  for (const key of "ab") await during(notes(server).put(key, "old"));
  const live = notes(tab).live();
  let changes = 0;
  onTestFinished(live.subscribe(() => void changes++));
  await cluster.pass(1_000);
  await during(notes(server).delete("a"));
  await cluster.pass(1_000);
  expect(cachedKeys(tab)).toHaveLength(2);
  changes = 0;
  await forget();
  await cluster.pass(30_000);
  expect([changes, cachedKeys(tab).length]).toEqual([0, 1]);
  await during(notes(server).put("a", "again"));
  await cluster.pass(1_000);
  expect(live.current.map(({ value }) => value)).toEqual(["again", "old"]);
});

test.each(["light client", "member"] as const)("a %s's live value ignores a shortened clock", async (kind) => {
  const { cluster, server, tab, during, forget } = await serverAnd(kind);
  const key = "lists/a" as Key;
  const driver = server.store[INTERNALS][0].driver();
  for (let i = 10; i < 30; i++) {
    const [actor, operation] = [`${i}`.repeat(24) as Actor, `${i}`.repeat(16) as OperationId];
    const write = { value: utf8Encode("[1]"), context: (await during(driver.get(key))).set.clock, at: i, w: 1 };
    await during(driver.put(key, { ...write, actor, operation }, undefined, undefined));
  }
  const live = subscribed(tab.store.bucket<number[]>("lists").live("a"));
  await cluster.pass(1_000);
  const before = live.current;
  await forget();
  expect((await during(driver.get(key))).set.clock).toHaveLength(1);
  expect(before).toEqual([1]);
  expect(live.current).toBe(before);
});

describe("a list with many deleted keys", () => {
  async function inbox(kind: "light client" | "member") {
    const world = await serverAnd(kind);
    const keys = Array.from({ length: 300 }, (_, i) => `${1_000 + i}`);
    await world.during(notes(world.server).putMany(keys.map((key) => [key, "mail"] as const)));
    await world.during(notes(world.server).deleteMany(keys.filter((_, i) => i % 100 !== 50)));
    return world;
  }

  test("costs a light client only its live keys, also when it returns", async () => {
    const { cluster, tab, during } = await inbox("light client");
    const bytesOfList = async (): Promise<number> => {
      const line = cluster.memory.hub.throttle(nodeId(tab.node), null, cluster.memory.clock);
      const before = line.down.bytes;
      expect((await during(notes(tab).list())).map(({ key }) => key)).toEqual(["1050", "1150", "1250"]);
      return line.down.bytes - before;
    };
    expect(await bytesOfList()).toBeLessThan(1_500);
    await cluster.reload(tab);
    await cluster.pass(1_000);
    expect(await bytesOfList()).toBeLessThan(500);
    expect(cachedKeys(tab)).toHaveLength(3);
    await cluster.pass(5_000);
    expect((await during(notes(tab).list({ limit: 1, after: "1050" }))).map(({ key }) => key)).toEqual(["1150"]);
  });

  test.each(["light client", "member"] as const)("keeps the meaning of a %s's writes", async (kind) => {
    const { cluster, server, tab, during } = await inbox(kind);
    subscribed(notes(tab).live());
    await cluster.pass(2_000);
    expect(cachedKeys(tab)).toHaveLength(3);
    expect(await during(notes(tab).create("1000", "again"))).toMatchObject({ created: false });
    await cluster.setOffline(tab, true);
    await during(notes(server).delete("1050"));
    await cluster.setOffline(tab, false);
    for (const key of ["1001", "1050"]) expect(await during(notes(tab).put(key, "new"))).toMatchObject({ siblings: 1 });
  });
});

test("a stored write is confirmed although its clock has entries that were forgotten since", async () => {
  const { cluster, server, tab, during, forget } = await serverAnd("member");
  await during(notes(tab).put("a", "mine"));
  const { clock, siblings } = await during(server.store.get("notes/a"));
  await during(notes(server).update("a", () => "later"));
  await forget();
  const { generation } = horizonOf(server.store.inspector.view?.view)!;
  const spare = { actor: `${nodeId(9)}${"0".repeat(16)}` as Actor, counter: 1 };
  const row: SavedRow = {
    key: "notes/a" as Key,
    operation: siblings[0]!.operation,
    at: cluster.memory.clock.wall(),
    order: cluster.memory.clock.wall(),
    w: undefined,
    clock: joinClocks(clock, marked({ clock: [spare], siblings: [{ dots: clock, value: [] } as never] }, 1, 0).clock),
    isStored: true,
    since: generation,
  };
  tab.device!.values.set(nameOf(row), row);
  await cluster.crash(tab);
  expect(backlog(tab)).toEqual([1, 0]);
  await cluster.pass(40_000);
  expect(backlog(tab)).toEqual([0, 0]);
});
