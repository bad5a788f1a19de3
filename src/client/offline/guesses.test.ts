/** Tests writes that a device computes without knowing their key: they must never replace or hide the real value. */

import { describe, expect, test } from "vitest";
import { z } from "zod";
import type { Store } from "../api.ts";
import type { TabringError } from "../../base/errors.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { add, conflictsOf, counter, edited, excluding, including, record, setOf } from "../../crdt.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { INTERNALS } from "../store/internals.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";
import { dropSaved } from "./testing/saved-records.ts";

const LIST = ["milk", "eggs", "tea"];
const CARD = { title: "Tent", column: "done" };
const DEFAULTS = { title: "Untitled", column: "todo" };
const lists = ({ store }: Tab) => store.bucket<string[]>("lists");
const cards = ({ store }: Tab) => store.bucket("cards", record<typeof CARD>());
const append = (tab: Tab, item: string) => lists(tab).update("a", (items = []) => [...items, item]);

/** The phone is offline while the server's store runs `write`, so that not even a member's replica has the key. */
async function offlinePhone(role: string, write: (server: Tab) => Promise<unknown>) {
  const cluster = await OfflineCluster.withServers(1, role === "member" ? 1 : 0);
  const [server, phone] = [cluster.tabs[0]!, role === "member" ? cluster.tabs[1]! : await cluster.light()];
  await cluster.setOffline(phone, true);
  await cluster.during(write(server));
  await cluster.pass(1_000);
  const reconnect = async (reloads = false) => {
    if (reloads) await cluster.reload(phone);
    await cluster.setOffline(phone, false, 60_000);
    expect(phone.store.unspread.current).toBe(0);
  };
  return { cluster, during: cluster.during, server, phone, reconnect };
}

describe.each(["light client", "member"])("on a %s, an update of a key that it never read", (role) => {
  test.each([0, 120_000])("runs again on the real value after %i ms if its page is still open", async (awayMs) => {
    const { cluster, during, server, phone, reconnect } = await offlinePhone(role, (tab) => lists(tab).put("a", LIST));
    await cluster.pass(awayMs);
    expect(await during(append(phone, "jam"))).toMatchObject({ value: ["jam"], result: { local: true } });
    await during(append(phone, "honey"));
    await reconnect();
    expect((await during(lists(server).get("a"))).values).toEqual([[...LIST, "jam", "honey"]]);
  });

  test.each(["put", "create"] as const)("is merged into the value of a %s after a reload", async (call) => {
    const { during, server, phone, reconnect } = await offlinePhone(role, (tab) => lists(tab)[call]("a", LIST));
    for (const item of ["jam", "honey"]) await during(append(phone, item));
    await reconnect(true);
    expect((await during(lists(server).get("a"))).values).toEqual([[...LIST, "jam", "honey"]]);
  });

  test.each(["put", "create"] as const)("is a conflict below the value of a %s if it collides", async (call) => {
    const { during, server, phone, reconnect } = await offlinePhone(role, (tab) => lists(tab)[call]("a", LIST));
    await during(append(phone, "tea"));
    await reconnect(true);
    expect(await during(lists(server).list())).toMatchObject([{ value: LIST, conflict: true }]);
    expect((await during(lists(server).get("a"))).values).toContainEqual(["tea"]);
  });

  test.each(["new", "deleted"])("is the key's only value if the key is %s", async (state) => {
    const { during, server, phone, reconnect } = await offlinePhone(role, async (tab) => {
      if (state === "deleted") await Promise.all([lists(tab).put("a", LIST), lists(tab).delete("a")]);
    });
    await during(append(phone, "jam"));
    await reconnect(true);
    expect(await during(lists(server).get("a"))).toMatchObject({ value: ["jam"], siblings: [{}] });
  });
});

const lightPhone = (write: (server: Tab) => Promise<unknown>) => offlinePhone("light client", write);

test("a key that the cache has evicted is unknown again", async () => {
  const { cluster, during, server, phone, reconnect } = await lightPhone((tab) => lists(tab).put("a", LIST));
  await reconnect();
  await during(lists(phone).get("a"));
  await cluster.setOffline(phone, true);
  dropSaved(phone.device!, "lists/a");
  await cluster.reload(phone);
  await during(append(phone, "jam"));
  await reconnect();
  expect((await during(lists(server).get("a"))).values).toEqual([[...LIST, "jam"]]);
});

test.each<[string, (items?: string[]) => string[]]>([
  ["ignores", () => ["jam"]],
  ["throws on", (items) => (items === undefined ? ["jam"] : (null as unknown as string[]).slice())],
])("a change that %s the real value stays a conflict", async (_, change) => {
  const { during, server, phone, reconnect } = await lightPhone((tab) => lists(tab).put("a", LIST));
  await during(lists(phone).update("a", change));
  await reconnect();
  expect(await during(lists(server).list())).toMatchObject([{ value: LIST, conflict: true }]);
});

test("an update that is made as the link returns does not swallow an earlier guess", async () => {
  const { cluster, during, server, phone, reconnect } = await lightPhone((tab) => lists(tab).put("a", LIST));
  await during(append(phone, "jam"));
  await cluster.reload(phone);
  await cluster.setOffline(phone, false, 0);
  await during(append(phone, "honey"));
  await reconnect();
  expect((await during(lists(server).get("a"))).values).toEqual([[...LIST, "jam", "honey"]]);
});

test("a guess that was delivered as a conflict does not pass for the known value", async () => {
  const { cluster, during, server, phone, reconnect } = await lightPhone((tab) => lists(tab).put("a", LIST));
  await during(lists(phone).create("a", ["jam"]));
  const device = phone.store[INTERNALS][1];
  // The real value is evicted between the read that settles the guess and its acknowledgement.
  device.watch(
    (keys) => keys.some((key) => device.outbox.rowsOf(key)[0]?.guess === "conflict") && device.cache.clear(),
  );
  await reconnect();
  await cluster.setOffline(phone, true);
  await during(append(phone, "honey"));
  await reconnect(true);
  expect((await during(lists(server).get("a"))).value).toEqual([...LIST, "honey"]);
});

test("another tab leaves a guess to the tab that can run it again", async () => {
  const { cluster, during, server, phone, reconnect } = await lightPhone((tab) => lists(tab).put("a", LIST));
  await during(append(phone, "jam"));
  await cluster.light(phone.device);
  await cluster.pass(20_000);
  await reconnect();
  expect((await during(lists(server).get("a"))).values).toEqual([[...LIST, "jam"]]);
});

test("a retry of an update with an operation id finds its guess after a reload", async () => {
  const { cluster, during, server, phone, reconnect } = await lightPhone(async () => undefined);
  const retry = () =>
    during(lists(phone).update("a", (items = []) => [...items, "jam"], { operation: "1".repeat(32) }));
  await retry();
  await cluster.reload(phone);
  await retry();
  await reconnect();
  await retry();
  expect((await during(lists(server).get("a"))).values).toEqual([["jam"]]);
});

test("an offline create does not hide the value of an earlier create", async () => {
  const { during, server, phone, reconnect } = await lightPhone((tab) => lists(tab).create("a", LIST));
  await during(lists(phone).create("a", ["jam"]));
  await reconnect();
  expect(await during(lists(server).list())).toMatchObject([{ value: LIST, conflict: true }]);
});

test.each([false, true])(
  "additions and removals merge with unknown counters and sets (reload: %s)",
  async (reloads) => {
    const votes = ({ store }: Tab) => store.bucket("votes", counter());
    const tags = ({ store }: Tab) => store.bucket("tags", setOf<string>());
    const { cluster, during, server, phone, reconnect } = await lightPhone((tab) =>
      Promise.all([votes(tab).update("a", add(10)), tags(tab).update("a", including("sea", "sun"))]),
    );
    await during(
      Promise.all([add(1), (count: never) => add(2)(count)].map((change) => votes(phone).update("a", change as never))),
    );
    await during(Promise.all([tags(phone).update("a", excluding("sea")), tags(phone).update("a", including("sand"))]));
    if (reloads) await cluster.reload(phone);
    const reported: unknown[] = [];
    phone.store.on("undeliverable", (event) => reported.push(event));
    await reconnect();
    expect(reported).toMatchObject(reloads ? [{ key: "tags/a", error: { code: "unseen-value" } }] : []);
    expect((await during(votes(server).get("a"))).value).toEqual({ total: 13 });
    // A removal affects only what it has seen, and after a reload it cannot look again.
    expect((await during(tags(server).get("a"))).value).toEqual(new Set(["sand", "sun", ...(reloads ? ["sea"] : [])]));
  },
);

describe("a record that the device does not know", () => {
  const rename = (tab: Tab) => cards(tab).update("a", (card = DEFAULTS) => ({ ...card, title: "Stove" }));

  test("gets only the changed field if the page is still open", async () => {
    const { during, server, phone, reconnect } = await lightPhone((tab) => cards(tab).put("a", CARD));
    await during(rename(phone));
    await reconnect();
    const { value } = await during(cards(server).get("a"));
    expect([value, conflictsOf(value)]).toEqual([{ ...CARD, title: "Stove" }, {}]);
  });

  test.each(["put", "create"] as const)("keeps the fields of a %s above the defaults after a reload", async (call) => {
    const { during, server, phone, reconnect } = await lightPhone((tab) => cards(tab)[call]("a", CARD));
    await during(rename(phone));
    await reconnect(true);
    const { value } = await during(cards(server).get("a"));
    expect([value, conflictsOf(value)]).toEqual([CARD, { title: ["Tent", "Stove"], column: ["done", "todo"] }]);
  });

  test.each(["A", "B", "C", "D"])("keeps its created fields above those of a guessed create (%s)", async (title) => {
    const { during, server, phone, reconnect } = await lightPhone((tab) => cards(tab).create("a", CARD));
    await during(cards(phone).create("a", { title, column: title }));
    await during(cards(phone).update("a", (card) => ({ ...card!, urgent: true })));
    await reconnect(true);
    expect((await during(cards(server).get("a"))).value).toEqual({ ...CARD, urgent: true });
  });

  test("keeps its fields if a reloaded page puts the guess that it shows just as the link returns", async () => {
    const { cluster, during, server, phone, reconnect } = await lightPhone((tab) => cards(tab).put("a", CARD));
    await during(rename(phone));
    await cluster.reload(phone);
    const shown = (await during(cards(phone).get("a"))).value!;
    await cluster.setOffline(phone, false, 0);
    await during(cards(phone).put("a", { ...shown, title: "Lamp" }));
    await reconnect();
    const { value } = await during(cards(server).get("a"));
    expect(value).toEqual({ ...CARD, title: "Lamp" });
    expect(conflictsOf(value).title).toContain("Tent");
  });

  test.each(["has resolved", "is in flight"])(
    "a put replaces one that a slow get missed, and that %s",
    async (state) => {
      const { cluster, during, server, phone, reconnect } = await lightPhone((tab) => cards(tab).put("a", CARD));
      await reconnect();
      const reading = cards(phone).get("a");
      const first = cards(phone).put("a", { ...CARD, title: "Stove", urgent: true } as typeof CARD);
      const second = (state === "has resolved" ? Promise.all([reading, first]) : reading).then(() =>
        cards(phone).put("a", { ...CARD, title: "Lamp" }),
      );
      expect((await during(reading)).value).toEqual(CARD);
      await during(Promise.all([first, second]));
      await cluster.pass(5_000);
      const { value } = await during(cards(server).get("a"));
      expect([value, conflictsOf(value)]).toEqual([{ ...CARD, title: "Lamp" }, {}]);
    },
  );

  test("keeps the fields that a put on top of a guess had not seen", async () => {
    const { during, server, phone, reconnect } = await lightPhone((tab) => cards(tab).put("a", CARD));
    await during(cards(phone).create("a", { title: "Untitled" } as typeof CARD));
    await during(cards(phone).put("a", { title: "Stove" } as typeof CARD));
    await reconnect();
    expect((await during(cards(server).get("a"))).value).toEqual({ ...CARD, title: "Stove" });
  });

  test("shows what a form or a put has chosen, but not the form's other fields or a schema's defaults", async () => {
    const schema = z.object({ title: z.string(), column: z.string().default("todo") });
    const typed = (store: Store) => store.bucket("cards", { ...record(), schema });
    const { during, server, phone, reconnect } = await lightPhone((tab) =>
      Promise.all(["a", "b"].map((key) => cards(tab).create(key, CARD))),
    );
    await during(cards(phone).update("a", edited(DEFAULTS, { ...DEFAULTS, title: "Stove" })));
    await during(typed(phone.store).put("b", { title: "Stove" }));
    await reconnect(true);
    expect((await during(cards(server).list())).map(({ value }) => value)).toEqual(
      [1, 2].map(() => ({ ...CARD, title: "Stove" })),
    );
  });

  test("is left as it is by a create, which is reported", async () => {
    const { during, server, phone, reconnect } = await lightPhone((tab) => cards(tab).create("a", CARD));
    const reported: unknown[] = [];
    phone.store.on("undeliverable", (event) => reported.push(event));
    await during(cards(phone).create("a", DEFAULTS));
    await reconnect();
    expect((await during(cards(server).get("a"))).values).toEqual([CARD]);
    expect(reported).toMatchObject([{ key: "cards/a", error: { code: "key-exists" } }]);
  });

  const reportsOf = (tab: Tab) => {
    const reported: string[] = [];
    tab.store.on("undeliverable", ({ key, error }) => reported.push(`${key} ${(error as TabringError).code}`));
    return reported;
  };

  test.each([
    ["deletes it", (tab: Tab) => cards(tab).deleteMany(["a", "new"])],
    [
      "deletes and puts it",
      (tab: Tab) => Promise.all([cards(tab).delete("a"), cards(tab).put("a", {} as typeof CARD)]),
    ],
  ])("survives, with a report, if a device whose clock is ahead %s first", async (_, remove) => {
    const { cluster, during, server, phone, reconnect } = await lightPhone(async () => undefined);
    phone.store.faults.skewClock(3_600_000);
    const reported = reportsOf(phone);
    await during<unknown>(remove(phone));
    await cluster.pass(1_000);
    await during(cards(server).put("a", CARD));
    await reconnect();
    expect((await during(cards(server).get("a"))).value).toEqual(CARD);
    expect(reported).toEqual(["cards/a unseen-value"]);
  });

  test.each([
    [0, ["b"]],
    [120_000, ["a", "b"]],
  ])("is removed by a delete that a reload interrupts, unless it is newer or %i ms is late", async (awayMs, kept) => {
    const { cluster, during, server, phone, reconnect } = await lightPhone((tab) =>
      cards(tab).putMany(["a", "b"].map((key) => [key, CARD] as const)),
    );
    await reconnect();
    await cluster.setOffline(phone, true, 0);
    cards(phone)
      .deleteMany(["a", "b"])
      .catch(() => undefined);
    await cluster.pass(200);
    await during(cards(server).update("b", (card) => ({ ...card!, title: "Stove" })));
    await cluster.reload(phone);
    const reported = reportsOf(phone);
    await cluster.pass(awayMs);
    await reconnect();
    expect((await during(cards(server).list())).map(({ key }) => key)).toEqual(kept);
    expect(reported.sort()).toEqual(kept.map((key) => `cards/${key} unseen-value`));
  });
});

test("a put that replaces a guess just as the link returns is not hidden by a second run of that guess", async () => {
  const { cluster, during, server, phone } = await offlinePhone("light client", (tab) => lists(tab).put("a", LIST));
  await during(append(phone, "jam"));
  await cluster.setOffline(phone, false, 0);
  while (phone.store.status.reachable === 0) await cluster.pass(1);
  const reading = lists(phone).get("a");
  await during(Promise.all([reading, lists(phone).put("a", ["fresh"])]));
  await cluster.pass(20_000);
  const { value, values } = await during(lists(server).get("a"));
  expect([value, new Set(values)]).toEqual([["fresh"], new Set([["fresh"], LIST])]);
});

test.each(
  ["light client", "new member"].flatMap((role) => [
    [role, "delete", "a value"],
    [role, "delete", "a record"],
    [role, "put", "a value"],
  ]),
)("a %s's %s behind an unfinished update replaces %s that the device did not know", async (role, call, kind) => {
  const cluster = await (role === "new member" ? OfflineCluster.of(3) : OfflineCluster.withServers(1));
  const bucketOf = (tab: Tab) => (kind === "a record" ? cards(tab) : tab.store.bucket<typeof CARD>("cards"));
  const first = bucketOf(cluster.tabs[0]!);
  await cluster.during(first.put("a", CARD));
  const phone = bucketOf(await (role === "new member" ? cluster.member() : cluster.light()));
  const rename = phone.update("a", (card = DEFAULTS) => ({ ...card, title: "Stove" }));
  await cluster.during(Promise.all([rename, call === "put" ? phone.put("a", DEFAULTS) : phone.delete("a")]));
  expect((await cluster.during(first.get("a"))).values).toEqual(call === "put" ? [DEFAULTS] : []);
});

test("a further guess does not take another device's guess off the page", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const [phone, tablet] = [await cluster.light(), await cluster.light()];
  for (const tab of [phone, tablet]) {
    await cluster.setOffline(tab, true);
    await cluster.during(append(tab, tab === phone ? "jam" : "tea"));
  }
  await cluster.reload(tablet);
  await cluster.setOffline(tablet, false);
  // The page learns the value from another tab's read, so its own guess has not run again yet.
  await cluster.during(lists(await cluster.light(phone.device)).get("a"));
  await cluster.pass(5_000);
  await cluster.during(phone.store[INTERNALS][1].refresh("lists/a" as Key));
  const shown: string[] = [];
  const live = lists(phone).live("a");
  live.subscribe((items) => items && shown.push(items.join()));
  await cluster.pass(1_000);
  await cluster.during(append(phone, "honey"));
  expect([...new Set(shown)]).toEqual(["tea", "tea,jam,honey"]);
});

test("a guess runs again together with the next one, which is being saved when the real value arrives", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const device = new MemoryDevice();
  const open = device.disk.bind(device);
  let saving = Promise.resolve();
  device.disk = () => {
    const disk = open();
    return { ...disk, write: (...given) => saving.then(() => disk.write(...given)) };
  };
  const [server, phone] = [cluster.tabs[0]!, await cluster.light(device)];
  await cluster.setOffline(phone, true);
  await cluster.during(lists(server).put("a", LIST));
  await cluster.during(append(phone, "jam"));
  let resume!: () => void;
  saving = new Promise((resolve) => (resume = resolve));
  const second = append(phone, "honey");
  await cluster.pass(5_000);
  await cluster.setOffline(phone, false, 0);
  while (phone.store.status.reachable === 0) await cluster.pass(1);
  await cluster.pass(200);
  resume();
  await cluster.during(second);
  await cluster.pass(20_000);
  expect((await cluster.during(lists(server).get("a"))).values).toEqual([[...LIST, "jam", "honey"]]);
});

test("the guesses of a page that has never had a link all run again", async () => {
  const { cluster, during, server, phone, reconnect } = await lightPhone((tab) => cards(tab).put("a", CARD));
  await cluster.reload(phone);
  const live = cards(phone).live();
  live.subscribe(() => undefined);
  const rename = cards(phone).update("a", (card = CARD) => ({ ...card, title: "Stove" }));
  await during(Promise.all([rename, cards(phone).put("a", { ...CARD, title: "Tarp" })]));
  await during(cards(phone).put("a", { ...CARD, title: "Lamp" }));
  expect(conflictsOf(live.current[0]!.value)).toEqual({});
  await reconnect();
  expect((await during(cards(server).get("a"))).value?.title).toBe("Lamp");
});
