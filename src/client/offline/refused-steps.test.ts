/** Tests what becomes of a key's other waiting edits when one of them is refused or does not fit. */

import { describe, expect, test } from "vitest";
import type { Store } from "../api.ts";
import { check } from "../bindings/checks/check.ts";
import { add, counter, record } from "../../crdt.ts";
import { append, lists, sharedList } from "./testing/shared-list.ts";

const checks = {
  cards: check({ ...record(), allow: ({ value }) => !("bad" in value!) }),
  votes: check({ ...counter(), allow: ({ value, previous }) => value!.total - (previous?.total ?? 0) < 100 }),
};
const cards = (store: Store) => store.bucket<Record<string, number>>("cards", record());
const votes = (store: Store) => store.bucket("votes", counter());

describe.each(["online", "on a silent link", "offline", "offline without the key"])("an edit made %s", (when) => {
  async function setUp() {
    const world = await sharedList({ checks });
    const { cluster, server, ada, enterTunnel } = world;
    await Promise.all([cards(server).put("a", { old: 1 }), votes(server).update("a", add(10))]);
    if (when !== "offline without the key") await Promise.all([cards(ada).get("a"), votes(ada).get("a")]);
    if (when === "on a silent link") cluster.cut([1]);
    else if (when !== "online") await enterTunnel();
    return world;
  }

  // Online, the later puts are rejected too, because their callers have passed the refused field.
  test.each(when === "online" ? ["update"] : ["update", "put"])(
    "reaches a record after a refused one (%s)",
    async (call) => {
      const { server, ada, heal } = await setUp();
      ada.refusedWrites.subscribe((writes) => writes.forEach((write) => void write.discard()));
      let form = { old: 1 };
      const edit = (name: string) =>
        call === "put"
          ? cards(ada).put("a", (form = { ...form, [name]: 1 }))
          : cards(ada).update("a", (card) => ({ ...card, [name]: 1 }));
      await Promise.allSettled(["first", "bad", "second", "third"].map(edit));
      await heal();
      expect((await cards(server).get("a")).value).toEqual({ old: 1, first: 1, second: 1, third: 1 });
    },
  );

  test("counts once after a refused one", async () => {
    const { server, ada, heal } = await setUp();
    await Promise.allSettled([1, 100, 2, 4].map((amount) => votes(ada).update("a", add(amount))));
    await heal();
    expect((await votes(server).get("a")).value?.total).toBe(17);
    expect(ada.refusedWrites.current).toHaveLength(when === "online" ? 0 : 1);
  });
});

test("updates of a key that the guest may no longer read become a refused write with all their items", async () => {
  const { server, ada, enterTunnel, heal } = await sharedList({ follows: false });
  await enterTunnel();
  for (const item of ["milk", "eggs"]) await append(ada, item);
  await server.setRole("user", { write: ["cards/"] });
  await heal();
  expect(ada.refusedWrites.current.map(({ value }) => value)).toEqual([["bread", "milk", "eggs"]]);
  expect(ada.unspread.current).toBe(0);
});

test("steps that would overfill the outbox are merged instead of refused", async () => {
  const { cluster, server, ada, stored, enterTunnel, heal } = await sharedList();
  await server.setRole("user", { write: ["lists/"], limits: { valueBytes: 1_000_000 } });
  await cluster.pass(1_000);
  await enterTunnel();
  for (let step = 1; step <= 40; step++) await lists(ada).put("a", [`${step}`, "x".repeat(900_000)]);
  await heal();
  expect((await stored()).values.map(([step]) => step)).toEqual(["40"]);
});

test("if the right is lost while a request is under way, none of its calls claims that nothing changed", async () => {
  const { cluster, server, ada } = await sharedList();
  cluster.throttle(1, { latencyMs: 300 });
  const calls = Promise.allSettled([lists(ada).put("a", ["1"]), lists(ada).put("a", ["2"])]);
  await server.setRole("user", { write: ["cards/"] });
  const rejection = { reason: { code: "access", mayTakeEffect: true } };
  expect(await calls).toMatchObject([rejection, rejection]);
});
