/** Tests that concurrent updates of a collection's row merge or conflict, and that none disappears. */

import { createCollection, createTransaction } from "@tanstack/db";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Store } from "../../api.ts";
import { conflictsOf, record } from "../../../crdt.ts";
import { guestRoom } from "../../store/buckets/testing/guest-room.ts";
import { tabringCollectionOptions } from "../../../tanstack-db.ts";
import { saved } from "./testing/expense-collections.ts";

type Card = { id: string; title: string; tags: string[] };
const card = (id: string): Card => ({ id, title: "", tags: [] });
const ROUND_TRIP_MS = 200;

describe.each(["plain values", "records"])("in %s", (kind) => {
  async function open(store: Store) {
    const [options, getKey] = [kind === "records" ? record<Card>() : {}, ({ id }: Card) => id];
    const cards = createCollection(tabringCollectionOptions({ store, bucket: "cards", options, getKey }));
    onTestFinished(() => cards.cleanup());
    await cards.preload();
    return cards;
  }

  async function twoUsers(cache = true) {
    const room = await guestRoom({ write: ["cards/"], limits: { valueBytes: 2_000 } });
    const bob = await open(room.member);
    await saved(bob.insert([card("a"), card("b")]));
    const ada = await open(
      await room.cluster.add({ grant: room.grant, cache, throttle: { latencyMs: ROUND_TRIP_MS } }),
    );
    await room.cluster.pass(1_000);
    async function valuesOf(name: "title" | "tags") {
      const { value, values } = await bob.utils.bucket().get("a");
      const all = kind === "records" ? (conflictsOf(value)[name] ?? [value![name]]) : values.map((one) => one[name]);
      return all.map(String).toSorted();
    }
    const type = (text = "x") => saved(ada.update("a", (row) => void (row.title += text)));
    return { ...room, ada, bob, valuesOf, type };
  }

  const sign = (name: string) => (row: Card) => void row.tags.push((row.title = name));

  test.each(["online", "offline", "without an outbox", "in an open transaction", "in an open transaction of two rows"])(
    "two edits of one field %s are a conflict, which outlasts other edits until the user ends it",
    async (how) => {
      const { ada, bob, cluster, disconnect, reconnect, valuesOf } = await twoUsers(how !== "without an outbox");
      if (how === "offline") await disconnect();
      const form = createTransaction({
        autoCommit: false,
        mutationFn: ({ transaction }) => ada.utils.acceptMutations(transaction),
      });
      form.mutate(() => (how.endsWith("rows") ? ["b", "a"] : ["a"]).forEach((id) => ada.update(id, sign("ada"))));
      await saved(bob.update("a", sign("bob")));
      if (how.includes("open")) await cluster.pass(1_000);
      await form.commit();
      await reconnect(how === "offline" ? 20_000 : 2_000);
      expect([await valuesOf("tags"), await valuesOf("title")]).toEqual([
        ["ada", "bob"],
        ["ada", "bob"],
      ]);
      expect(bob.get("b")!.title).toBe(how.endsWith("rows") ? "ada" : "");
      await saved(ada.update("a", (row) => void (row.title = "both")));
      expect([ada.get("a")!.$conflict, await valuesOf("tags")]).toEqual([true, ["ada", "bob"]]);

      const { value, values } = await ada.utils.bucket().get("a");
      expect(values).not.toEqual([]);
      await ada.utils.bucket().put("a", { ...value!, tags: ["ada", "bob"] });
      await cluster.pass(1_000);
      for (const each of [ada, bob]) expect(each.get("a")).toMatchObject({ tags: ["ada", "bob"], $conflict: false });
    },
  );

  test("a text that is typed offline leaves one conflicting value, not one for each keystroke", async () => {
    const { ada, bob, disconnect, reconnect, valuesOf, type } = await twoUsers();
    await disconnect();
    for (let i = 0; i < 20; i++) await type();
    await saved(bob.update("a", sign("bob")));
    await reconnect();
    expect([await valuesOf("title"), ada.utils.refusedWrites.current]).toEqual([["bob", "x".repeat(20)], []]);
  });

  test("a user who keeps typing gets others' rows, and does not erase their text in the same field", async () => {
    const { ada, bob, cluster, valuesOf, type } = await twoUsers();
    const saves: Promise<unknown>[] = [];
    for (const letter of "ABCDEFGHIJKLMNOPQRST") {
      saves.push(type(letter));
      if (letter === "F") saves.push(saved(bob.insert(card("c"))), saved(bob.update("a", sign("bob"))));
      await cluster.pass(ROUND_TRIP_MS / 4);
      if (letter === "I") expect([ada.has("c"), ada.get("a")!.tags]).toEqual([true, ["bob"]]);
    }
    await Promise.all([...saves, cluster.pass(2_000)]);
    const titles = await valuesOf("title");
    for (const text of ["bob", ..."ABCDEFGHIJKLMNOPQRST"]) expect(titles.join()).toContain(text);
    expect(titles).toHaveLength(2);
  });

  test("an edit behind the user's own refused edit is no conflict", async () => {
    const { ada, cluster, valuesOf, type } = await twoUsers();
    const refused = type("x".repeat(3_000)).catch((error: Error) => error.name);
    await cluster.pass(10);
    await saved(ada.update("a", (row) => void (row.title = "short")));
    expect([await refused, await valuesOf("title")]).toEqual(["AccessError", ["short"]]);
  });

  test("an update that is not optimistic shows only when it has settled", async () => {
    const { ada, cluster } = await twoUsers();
    const saving = saved(ada.update("a", { optimistic: false }, sign("ada")));
    await cluster.pass(10);
    expect(ada.get("a")!.title).toBe("");
    await saving;
    expect(ada.get("a")!.title).toBe("ada");
  });
});
