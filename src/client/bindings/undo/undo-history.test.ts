/** Ada undoes her changes while Bob edits the same keys, in a bucket of records and in a plain one. */

import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { add, conflictsOf, counter, edited, record, undoHistory } from "../../../crdt.ts";
import { testCluster } from "../../../testing.ts";

type Card = { title: string; place?: { column: string; position: string }; tags?: string[] };
const TODO = { column: "todo", position: "a0" };
const DONE = { column: "done", position: "a0" };
const TENT = { title: "Tent", place: TODO };
const setting = (fields: Partial<Card>) => (card: Card | undefined) => ({ ...card!, ...fields });

async function team(kind: string) {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  const [hers, bob] = cluster.stores.map((store) =>
    kind === "records" ? store.bucket("cards", record<Card>()) : store.bucket<Card>("cards"),
  );
  await bob!.put("tent", TENT);
  const history = undoHistory();
  async function apart(run: () => Promise<unknown>) {
    cluster.cut([0], [1]);
    await run();
    cluster.heal();
    await cluster.pass(30_000);
  }
  const stored = async (key = "tent") => (await bob!.get(key)).value;
  return { cluster, history, ada: history.track(hers!), bob: bob!, apart, stored };
}

describe.each(["records", "plain values"])("with %s", (kind) => {
  test("undo and redo walk through a create, an update, a put and a delete", async () => {
    const { history, ada, stored } = await team(kind);
    const states = [undefined, { title: "Map" }, { title: "Map", tags: ["new"] }, { title: "Atlas" }, undefined];
    await ada.put("map", states[1]!);
    await ada.update("map", setting({ tags: ["new"] }));
    await ada.put("map", states[3]!);
    await ada.delete("map");
    for (const state of states.slice(0, -1).reverse())
      expect([await history.undo(), await stored("map")]).toEqual(["reverted", state]);
    expect([await history.undo(), history.steps.current]).toEqual(["empty", { undo: 0, redo: 4 }]);
    for (const state of states.slice(1))
      expect([await history.redo(), await stored("map")]).toEqual(["reverted", state]);
    expect(await history.redo()).toBe("empty");
  });

  test("undo keeps a colleague's change of another field, whether it came before or after", async () => {
    const { history, ada, bob, stored } = await team(kind);
    await ada.get("tent");
    await bob.update("tent", setting({ tags: ["before"] }));
    await ada.update("tent", setting({ place: DONE }));
    await bob.update("tent", setting({ title: "After" }));
    expect([await history.undo(), await stored()]).toEqual(["reverted", { ...TENT, title: "After", tags: ["before"] }]);
  });

  test("undo keeps a colleague's change of the same field, and says how much was left to revert", async () => {
    const { history, ada, bob, stored } = await team(kind);
    await ada.update("tent", setting({ title: "First" }));
    await ada.update("tent", setting({ title: "Second", place: DONE }));
    await bob.update("tent", setting({ title: "Bob's" }));
    expect([await history.undo(), await history.undo()]).toEqual(["partly", "superseded"]);
    expect([await stored(), history.steps.current]).toEqual([
      { ...TENT, title: "Bob's" },
      { undo: 0, redo: 1 },
    ]);
  });

  test("undo neither deletes a card that a colleague has edited, nor restores one that he has deleted", async () => {
    const { history, ada, bob, stored } = await team(kind);
    await ada.put("map", { title: "Map" });
    await ada.update("tent", setting({ title: "Mine" }));
    await bob.update("map", setting({ tags: ["his"] }));
    await bob.delete("tent");
    expect([await history.undo(), await history.undo()]).toEqual(["superseded", "superseded"]);
    expect([await stored("map"), await stored()]).toEqual([{ title: "Map", tags: ["his"] }, undefined]);
  });

  test("undo of a delete does not replace a value that a colleague has stored since", async () => {
    const { history, ada, bob, stored } = await team(kind);
    await ada.delete("tent");
    await bob.update("tent", () => ({ title: "New" }));
    expect([await history.undo(), await stored()]).toEqual(["superseded", { title: "New" }]);
  });

  test("an offline undo does not hide the colleague's edit that it could not see", async () => {
    const { cluster, history, ada, bob, apart, stored } = await team(kind);
    await ada.update("tent", setting({ title: "Mine", place: DONE }));
    await apart(async () => {
      await bob.update("tent", setting({ title: "Bob's" }));
      await cluster.pass(1_000);
      expect(await history.undo()).toBe("reverted");
    });
    expect((await stored())!.title).toBe("Bob's");
  });

  test("calls that are not awaited take effect in their order", async () => {
    const { history, ada, stored } = await team(kind);
    const writes = ["1", "2", "3"].map((title) => ada.update("tent", setting({ title })));
    await Promise.all([...writes, history.undo(), history.undo(), history.redo()]);
    expect([(await stored())!.title, history.steps.current]).toEqual(["2", { undo: 2, redo: 1 }]);
  });
});

test("undo of a move leaves a colleague's move within the new column whole", async () => {
  const { history, ada, bob, stored } = await team("records");
  await ada.update("tent", setting({ place: DONE }));
  await bob.update("tent", setting({ place: { column: "done", position: "a5" } }));
  expect([await history.undo(), (await stored())!.place]).toEqual(["superseded", { column: "done", position: "a5" }]);
});

test("undo of an edit that has hidden a colleague's concurrent edit shows his", async () => {
  const { history, ada, bob, stored } = await team("records");
  const shown = (await ada.get("tent")).value!;
  await bob.update("tent", setting({ title: "Bob's" }));
  await ada.update("tent", edited(shown, { ...shown, title: "Mine" }));
  expect([await history.undo(), (await stored())!.title, conflictsOf(await stored())]).toEqual([
    "reverted",
    "Bob's",
    {},
  ]);
});

test("an offline undo of a create loses none of the edits that it could not see", async () => {
  const { history, ada, bob, apart, stored } = await team("records");
  await ada.put("map", { title: "Map" });
  await apart(async () => {
    await bob.update("map", setting({ tags: ["his"] }));
    expect(await history.undo()).toBe("reverted");
  });
  expect(await stored("map")).toEqual({ title: "Map", tags: ["his"] });
});

test("undo removes only its own item from a plain array", async () => {
  const { history, ada, bob, stored } = await team("plain values");
  await bob.update("tent", setting({ tags: ["old"] }));
  await ada.update("tent", (card) => ({ ...card!, tags: [...card!.tags!, "hers"] }));
  await bob.update("tent", (card) => ({ ...card!, tags: [...card!.tags!, "his"] }));
  expect([await history.undo(), (await stored())!.tags]).toEqual(["reverted", ["old", "his"]]);
});

test("a guest can undo in a bucket of records whose schema converts a field", async () => {
  const { cluster, history } = await team("records");
  await cluster.stores[0]!.setRole("writer", { read: ["days/"], write: ["days/"] });
  const guest = await cluster.add({ grant: await cluster.stores[0]!.grant({ role: "writer", expiresMs: 3_600_000 }) });
  const schema = z.object({ due: z.coerce.date(), note: z.string().default("none") });
  const days = history.track(guest.bucket("days", { ...record<z.output<typeof schema>>(), schema }));
  await days.put("trip", { due: "2030-01-01T00:00:00.000Z" });
  await days.put("trip", { due: "2031-01-01T00:00:00.000Z" });
  expect(await history.undo()).toBe("reverted");
  expect((await days.get("trip")).value).toEqual({ due: new Date("2030-01-01"), note: "none" });
  expect([await history.undo(), (await days.get("trip")).value]).toEqual(["reverted", undefined]);
});

test("failed and idle writes add no step, a failed undo keeps its step, and 100 steps are kept", async () => {
  const { cluster, history, ada } = await team("plain values");
  await expect(ada.put("tent", { title: Number.NaN as never })).rejects.toThrow();
  await expect(history.track(cluster.stores[0]!.bucket("votes", counter())).update("tea", add(1))).rejects.toThrow(
    "counter",
  );
  await ada.update("tent", setting({}));
  await cluster.pass(1);
  expect(history.steps.current).toEqual({ undo: 0, redo: 0 });
  await Promise.all(Array.from({ length: 101 }, (_, at) => ada.put("tent", { title: `${at}` })));
  await cluster.stores[0]!.close();
  await expect(history.undo()).rejects.toThrow("closed");
  expect(history.steps.current).toEqual({ undo: 100, redo: 0 });
});
