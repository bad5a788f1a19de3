/** A default that a page stores while an absent member may have the key never hides the real value. */

import { expect, onTestFinished, test } from "vitest";
import type { Bucket } from "../../api.ts";
import { record } from "../../bindings/records/record.ts";
import { DORMANT_MS, closingDevices } from "../../testing/closing-devices.ts";

type Store = (bucket: Bucket<string>) => Promise<unknown>;

const DEFAULTS: Readonly<Record<string, Store>> = {
  create: (bucket) => bucket.create("title", "default"),
  update: (bucket) => bucket.update("title", (title) => title ?? "default"),
  "a put after a get": async (bucket) => {
    await bucket.get("title");
    await bucket.put("title", "default");
  },
  "a put after a list": async (bucket) => {
    await bucket.list();
    await bucket.put("title", "default");
  },
};

const cases = Object.keys(DEFAULTS).flatMap((how) => ["create", "update"].map((real) => [how, real] as const));

test.each(cases)("a default from %s hides no value from %s, however it is edited", async (how, real) => {
  const { at, run, pass, open, close, afterLoneVisit } = await closingDevices(3);
  const board = (n: number) => at(n).bucket<string>("board");
  const edit = (n: number) => run(board(n).update("title", (title) => `${title}!`));
  await afterLoneVisit(async () => {
    await board(2).create("title", "real");
    if (real === "update") await board(2).update("title", (title) => title!);
  });
  await run(DEFAULTS[how]!(board(1)));
  await edit(1);
  await edit(1);
  await run(board(1).put("title", "renamed"));
  await open(3, { passMs: 20_000 });
  await close(1);
  await pass(DORMANT_MS);
  // This device has only the guess, and its first write does not even read it.
  await run(board(3).put("title", "blind"));
  await edit(3);
  await open(2, { passMs: 20_000 });
  for (const n of [2, 3]) {
    const { value, values } = await run(board(n).get("title"));
    expect([value, values.toSorted()]).toEqual(["real", ["blind!", "real"]]);
  }
  await edit(3);
  await pass(1_000);
  expect((await run(board(2).get("title"))).value).toBe("real!");
});

test("a deleted default hides nothing, an equal one is no conflict, and one may follow a real delete", async () => {
  const { at, run, open, afterLoneVisit } = await closingDevices(3);
  const board = (n: number) => at(n).bucket<string>("board");
  const keys = ["deleted", "equal", "again", "blind"];
  await afterLoneVisit(async () => {
    await board(2).putMany(keys.map((key) => [key, "real"]));
    await board(2).delete("again");
  });
  for (const key of keys.slice(0, 3)) await run(board(1).create(key, key === "equal" ? "real" : "default"));
  await run(board(1).delete("deleted"));
  await run(board(1).put("blind", "chosen"));
  await open(2, { passMs: 20_000 });
  expect((await run(board(1).list())).map(({ key, value, conflict }) => [key, value, conflict])).toEqual([
    ["again", "default", false],
    ["blind", "chosen", true],
    ["deleted", "real", false],
    ["equal", "real", false],
  ]);
});

test("of two guesses the earlier is shown, although the later has been edited since", async () => {
  const { at, run, open, close, afterLoneVisit } = await closingDevices(3);
  const board = (n: number) => at(n).bucket<string>("board");
  await afterLoneVisit(async () => {});
  await run(board(1).create("title", "first"));
  await close(1);
  await open(3);
  for (const title of ["second", "second!"]) await run(board(3).update("title", () => title));
  const live = board(3).live("title");
  onTestFinished(live.subscribe(() => {}));
  await open(1, { passMs: 20_000 });
  expect([live.current, live.values!.length]).toEqual(["first", 2]);
});

test.each(["update", "put"])("the fields of a default record from %s hide no real ones", async (how) => {
  const { at, run, open, afterLoneVisit } = await closingDevices(3);
  const cards = (n: number) => at(n).bucket("cards", record<{ title: string; votes?: number }>());
  await afterLoneVisit(() => cards(2).put("a", { title: "real" }));
  const own = cards(1);
  await run(own.get("a"));
  for (const title of ["default", "edited", "edited again"])
    await run<unknown>(
      how === "put" ? own.put("a", { title, votes: 1 }) : own.update("a", () => ({ title, votes: 1 })),
    );
  await open(2, { passMs: 20_000 });
  expect((await run(cards(2).get("a"))).value).toEqual({ title: "real", votes: 1 });
});

test("a guest's edit of one of two defaults shows, and hides no real value", async () => {
  const { cluster, at, run, pass, open, close, afterLoneVisit } = await closingDevices(3);
  await run(at(1).setRole("pupil", { read: ["board/"], write: ["board/"] }));
  const grant = await run(at(1).grant({ role: "pupil", expiresMs: 3_600_000 }));
  const title = async (n: number) => (await run(at(n).bucket("board").get("title"))).value;
  await afterLoneVisit(() => at(2).bucket("board").put("title", "real"));
  await close(1);
  await run((await open(3)).bucket("board").create("title", "member's default"));
  await close(3);
  await open(1);
  const board = (await cluster.guest(100, grant)).bucket<string>("board");
  await pass(5_000);
  await run(board.create("title", "guest's default"));
  await open(3, { passMs: 20_000 });
  for (let i = 0; i < 2; i++) await run(board.update("title", (old) => `${old}!`));
  expect(await title(1)).toBe("member's default!!");
  await open(2, { passMs: 20_000 });
  expect(await title(1)).toBe("real");
});

test("an update of a deleted key does not bring back the value that the delete hides", async () => {
  const { at, run, pass, afterLoneVisit } = await closingDevices(3);
  const board = (n: number) => at(n).bucket<string>("board");
  await run(board(1).put("title", "first"));
  const { context } = await run(board(1).get("title"));
  await run(board(2).put("title", "hidden", { context }));
  await pass(10);
  await run(board(1).delete("title", { context }));
  await afterLoneVisit(async () => undefined);
  expect((await run(board(1).get("title"))).value).toBeUndefined();
  await run(board(1).update("title", (title = "new") => title));
  expect((await run(board(1).get("title"))).value).toBe("new");
});
