/** Reads say so while an absent member may have data that the present ones lack. */

import { expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { INTERNALS } from "./internals.ts";
import { guessedAt } from "../values/version-order.ts";
import { files } from "../../files.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { TabringProvider } from "../../yjs.ts";
import type { Store } from "../api.ts";
import { readKey } from "../bindings/adapted-bucket.ts";
import { LEFT_MS } from "../offline/device-links.ts";
import { DORMANT_MS, closingDevices } from "../testing/closing-devices.ts";

async function nextMorning(size = 3) {
  const devices = await closingDevices(size);
  const { at, run, afterLoneVisit } = devices;
  await run(at(1).bucket("cards").put("old", 1));
  const store = await afterLoneVisit(() => at(2).bucket("cards").put("new", 2));
  return { ...devices, store, cards: store.bucket<number>("cards") };
}

test("every kind of read says that a member which was online alone may have more, until it returns", async () => {
  const { run, pass, open, store, cards } = await nextMorning();
  const [list, value] = [cards.live({}), cards.live("new")];
  for (const live of [list, value]) onTestFinished(live.subscribe(() => {}));
  const provider = new TabringProvider(store, "notes", new Y.Doc());
  await pass(1_000);
  const doubtful = { complete: false, unreached: [nodeId(2)] };
  const verdictOf = ({ complete, unreached }: Partial<Record<keyof typeof doubtful, unknown>>) => ({
    complete,
    unreached,
  });
  expect(store.status.awaited).toEqual([nodeId(2)]);
  expect(await run(cards.get("new"))).toMatchObject({ value: undefined, reached: false });
  expect(await run(cards.get("old"))).toMatchObject({ value: 1, reached: false });
  expect(verdictOf(await run(cards.list()))).toEqual(doubtful);
  expect(verdictOf(await run(store.listBuckets()))).toEqual(doubtful);
  expect(verdictOf(await run(files(store, "files").list()))).toEqual(doubtful);
  await expect(run(files(store, "files").get("photo"))).rejects.toMatchObject({ mayNotExist: true });
  await expect(run(readKey(cards, "new"))).rejects.toMatchObject({ code: "incomplete-list" });
  await expect(run(cards.clear())).rejects.toMatchObject({ code: "incomplete-list", unreached: [nodeId(2)] });
  await run(cards.update("old", (old) => old! + 1));
  expect([list.state, value.state, provider.isSynced]).toEqual(["offline", "offline", false]);
  expect(list.current.map((entry) => entry.value)).toEqual([2]);

  await open(2, { passMs: 20_000 });
  expect(store.status.awaited).toBeUndefined();
  expect([list.state, value.state, provider.isSynced, value.current]).toEqual(["live", "live", true, 2]);
  expect(await run(cards.get("none"))).toMatchObject({ value: undefined, reached: true });
});

test("the member that has closed last has no doubt, and neither has one that it has met since", async () => {
  const { run, close, open, at } = await nextMorning(6);
  await close(1);
  // Member 1 has been online alone too.
  expect((await open(2)).status.awaited).toEqual([nodeId(1)]);
  await open(1, { passMs: 20_000 });
  await close(1, 2);
  expect((await open(2)).status.awaited).toBeUndefined();
  await open(5, { passMs: 20_000 });
  await close(2);
  expect(at(5).status.awaited).toBeUndefined();
  expect(await run(at(5).bucket("cards").get("new"))).toMatchObject({ value: 2 });
});

test("members that come and go cause no doubt among those that stay", async () => {
  const { at, close, open } = await closingDevices(3, { copyBytesMax: 1 });
  const awaited: unknown[] = [];
  at(1).on("status", (status) => awaited.push(...(status.awaited ?? [])));
  await open(4, { passMs: 30_000 });
  await close(4);
  await open(4, { passMs: 30_000 });
  expect(awaited).toEqual([]);
});

test("a light client has the same doubt", async () => {
  const { run, open } = await nextMorning();
  const light = await open(100, { light: true, passMs: 5_000 });
  expect(light.status.awaited).toEqual([nodeId(2)]);
  expect((await run(light.bucket("cards").list())).complete).toBe(false);
});

test.each(["a week", "goOnWithout"])("%s ends the doubt", async (how) => {
  const { cluster, run, pass, close, open, store } = await nextMorning();
  if (how === "goOnWithout") await run(store.goOnWithout(store.status.awaited!));
  await close(1);
  if (how === "a week") cluster.clock.time += LEFT_MS - 3 * DORMANT_MS;
  const later = await open(1);
  const list = later.bucket("cards").live({});
  onTestFinished(list.subscribe(() => {}));
  await pass(1_000);
  expect(list.state).toBe(how === "a week" ? "offline" : "live");
  await pass(2 * DORMANT_MS);
  expect(list.state).toBe("live");
});

test("a page that founds the cluster anew while all members are away does not call it empty", async () => {
  const { cluster, run, close, open, pass } = await closingDevices(2);
  await close(1, 2);
  const store = await open(3, { passMs: 0 });
  await run(store.goOnWithout([]));
  await pass(10_000);
  expect(store.status.awaited).toEqual([nodeId(1), nodeId(2)]);
  expect((await run(store.bucket("cards").list())).complete).toBe(false);
  await run(store.goOnWithout(store.status.awaited!));
  await cluster.clock.pass(1_000);
  expect((await run(store.bucket("cards").list())).complete).toBe(true);
});

test.each([
  [10_000, undefined],
  [600_000, [nodeId(3)]],
])("after an outage of the signaling server of %i ms, a later page awaits %s", async (ms, awaited) => {
  const { cluster, at, pass, close, open } = await closingDevices(3);
  await close(3);
  await pass(DORMANT_MS);
  cluster.room.stop();
  await pass(ms);
  expect(at(1).status.awaited).toBeUndefined();
  cluster.room.start();
  await pass(5_000);
  expect(at(1).status.awaited).toEqual(awaited);
  await close(1);
  expect((await open(1, { passMs: 20_000 })).status.awaited).toEqual(awaited);
});

test("a member that is online but unreachable is awaited as soon as its silence is noticed", async () => {
  const { cluster, at, run, pass } = await closingDevices(3);
  await pass(5_000);
  for (const n of [1, 2]) cluster.hub.cut(nodeId(n), nodeId(3));
  await pass(15_000);
  expect([at(1).status.awaited, (await run(at(1).bucket("cards").list())).complete]).toEqual([[nodeId(3)], false]);
  cluster.hub.heal();
  await pass(15_000);
  expect(at(1).status.awaited).toBeUndefined();
});

test("a default that a quorum has acknowledged beside a newly silent member is no guess", async () => {
  const { cluster, at, run, pass } = await closingDevices(3);
  await pass(5_000);
  for (const n of [1, 2]) cluster.hub.cut(nodeId(n), nodeId(3));
  await pass(15_000);
  const write = (n: number, key: string) =>
    run(
      at(n)
        .bucket("cards")
        .update(key, () => `by ${n}`),
    );
  await write(1, "soon");
  await pass(60_000);
  await write(1, "late");
  const ranks = ["soon", "late"].map(async (key) => {
    const { set } = await at(1)
      [INTERNALS][0].driver()
      .get(`cards/${key}` as Key, {});
    return guessedAt(set.siblings[0]!) > 0;
  });
  expect(await run(Promise.all(ranks))).toEqual([false, true]);
});

test.each([0, 500, 2_500])("a member that writes behind a dead link and closes %i ms later is awaited", async (ms) => {
  const { cluster, at, run, pass } = await closingDevices(2);
  await pass(30_000);
  cluster.hub.cut(nodeId(1), nodeId(2));
  at(2)
    .bucket("cards")
    .put("late", 1)
    .catch(() => undefined);
  await pass(ms);
  await run(at(2).close());
  for (const passMs of [5_000, 90_000]) {
    await pass(passMs);
    expect(at(1).status.awaited).toEqual([nodeId(2)]);
  }
  expect((await run(at(1).bucket("cards").list())).complete).toBe(false);
});

test.each([
  ["its replica", (store: Store) => store.put("cards/late", new Uint8Array(1), { w: 1 })],
  ["its outbox", (store: Store) => store.bucket("cards").put("late", 1)],
])("a member whose last messages arrive is awaited if it has a write only in %s", async (where, write) => {
  const { cluster, at, run, pass } = await closingDevices(2);
  await pass(30_000);
  const transport = cluster.hub.transports.get(nodeId(2))!;
  const send = vi.spyOn(transport, "send").mockImplementation(() => undefined);
  if (where === "its outbox") at(2).faults.fillDisk(true);
  write(at(2)).catch(() => undefined);
  await pass(20);
  send.mockRestore();
  await run(at(2).close());
  await pass(DORMANT_MS);
  expect(at(1).status.awaited).toEqual([nodeId(2)]);
});

test("a short visit right after an ordinary close is awaited", async () => {
  const { cluster, at, run, pass, open } = await closingDevices(2);
  await pass(30_000);
  await run(at(2).close());
  await pass(100);
  expect(at(1).status.awaited).toBeUndefined();
  cluster.hub.cut(nodeId(1), nodeId(2));
  await run((await open(2, { passMs: 200 })).close());
  await pass(DORMANT_MS);
  expect(at(1).status.awaited).toEqual([nodeId(2)]);
});

test("a member that closes while another one keeps writing is not awaited", async () => {
  const { at, run, pass } = await closingDevices(5);
  await pass(30_000);
  await run(at(2).bucket("cards").put("last", 0));
  await pass(100);
  const writes = at(1)
    .bucket("cards")
    .putMany(Array.from({ length: 20 }, (_, i) => [`k${i}`, i] as const));
  await run(Promise.all([at(2).close(), writes]));
  await pass(DORMANT_MS);
  expect(at(1).status.awaited).toBeUndefined();
});

test("the device that has closed last is live soon after it opens alone", async () => {
  const { run, pass, close, open } = await closingDevices(3);
  await pass(30_000);
  await close(3, 2, 1);
  await pass(DORMANT_MS);
  const cards = (await open(1, { passMs: 2_000 })).bucket("cards");
  expect((await run(cards.list())).complete).toBe(true);
});

test("a whole member serves a key soon after all its holders have closed, but not after one has", async () => {
  const { at, run, pass, close } = await closingDevices(6);
  await pass(30_000);
  const ownersOf = (key: string) =>
    at(1)
      .preferenceList(`cards/${key}`)
      .flatMap(({ node, role }) => (role === "owner" ? Number.parseInt(node, 16) : []));
  const key = Array.from({ length: 50 }, (_, i) => `k${i}`).find((each) => !ownersOf(each).includes(1))!;
  const [first, ...others] = ownersOf(key);
  await run(at(1).bucket("cards").put(key, 1));
  await pass(5_000);
  await close(first!);
  await pass(20_000);
  expect(at(1).status.dormant).toBe(0);
  await close(...others);
  await pass(6_000);
  expect(await run(at(1).bucket("cards").get(key))).toMatchObject({ value: 1, reached: true });
});
