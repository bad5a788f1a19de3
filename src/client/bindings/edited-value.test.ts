/** Tests the value behind `useValue` on a link that has gone silent, and with callers that mutate it. */

import { describe, expect, onTestFinished, test } from "vitest";
import { record } from "../../crdt.ts";
import { READER, guestRoom, notes, subscribed } from "../store/buckets/testing/guest-room.ts";
import { type Edit, EditedValue } from "./edited-value.ts";

const EDITS: Record<string, Edit<string>[]> = {
  values: ["a", "ab", "abc"],
  functions: [..."abc"].map(
    (letter) =>
      (text = "") =>
        text + letter,
  ),
  both: ["x", "ab", (text = "") => `${text}c`],
};

test.each(Object.keys(EDITS))("%s typed behind a write in flight survive a reload", async (name) => {
  const { ada, member, cluster, reconnect } = await guestRoom();
  const { shown, edit } = new EditedValue<string>(ada, "notes", "a", new Set());
  subscribed(shown);
  await cluster.pass(500);
  ada.faults.addLatency(60_000);
  for (const each of EDITS[name]!) edit(each).catch(() => undefined);
  expect(shown.current).toBe("abc");
  await cluster.restart(1);
  await reconnect();
  expect((await notes(member).get("a")).values).toEqual(["abc"]);
});

test("typing on a slow link sends few writes, and every edit resolves", async () => {
  const { ada, member, cluster } = await guestRoom();
  const { shown, edit } = new EditedValue<string>(ada, "notes", "a", new Set());
  let [sent, text] = [0, ""];
  member.on("trace", ({ note }) => void (note.what === "minted" && sent++));
  const others: (string | undefined)[] = [];
  notes(ada)
    .live("a")
    .subscribe((value) => others.push(value ?? ""));
  subscribed(shown);
  ada.faults.addLatency(200);
  const saves: Promise<unknown>[] = [];
  while (text.length < 60) {
    saves.push(edit((text += "x")));
    await cluster.pass(20);
  }
  await cluster.pass(5_000);
  await Promise.all(saves);
  expect([(await notes(member).get("a")).values, ada.unspread.current]).toEqual([[text], 0]);
  expect(others).toEqual(others.toSorted());
  expect(sent).toBeLessThan(15);
});

test("without an outbox, functions share writes, keep others' fields, and fail one by one", async () => {
  const { member, cluster, grant } = await guestRoom();
  type Form = { mine: string; theirs?: string };
  const forms = member.bucket<Form>("notes");
  await forms.put("a", { mine: "" });
  const store = await cluster.add({ grant, cache: false, throttle: { latencyMs: 100 } });
  const { shown, edit } = new EditedValue<Form>(store, "notes", "a", new Set());
  subscribed(shown);
  await cluster.pass(2_000);
  const type = () => edit((form) => ({ ...form, mine: `${form!.mine}x` }));
  const saves: Promise<unknown>[] = [];
  while (saves.length < 40) {
    saves.push(type());
    if (saves.length === 10) await forms.update("a", (form) => ({ ...form!, theirs: "tea" }));
    await cluster.pass(20);
    expect(shown.current!.mine).toHaveLength(saves.length);
    if (saves.length > 25) expect(shown.current!.theirs).toBe("tea");
  }
  await cluster.pass(500);
  expect((await forms.get("a")).values).toEqual([{ mine: "x".repeat(40), theirs: "tea" }]);

  await forms.put("a", { mine: "" });
  const outcomes = await Promise.allSettled([
    type(),
    edit((form) => ({ ...form!, theirs: form!.theirs!.trim() })),
    type(),
  ]);
  expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled"]);
  expect(shown.current).toEqual({ mine: "xx" });
});

type List = { items: string[] };

async function shownList() {
  const room = await guestRoom();
  await room.member.bucket("notes").put("a", { items: ["tea"] });
  const edited = new EditedValue<List>(room.ada, "notes", "a", new Set());
  const rendered: string[] = [];
  onTestFinished(edited.shown.subscribe((list) => rendered.push(String(list?.items))));
  await room.cluster.pass(500);
  return { ...room, ...edited, rendered, list: edited.shown.current! };
}

test.each([
  ["a copy of it", (list: List) => ({ ...list })],
  ["the same object", (list: List) => list],
])("a shown value that is mutated and saved as %s is rendered", async (_, copy) => {
  const { shown, edit, rendered, list } = await shownList();
  list.items.push("milk");
  const saving = edit(copy(list));
  expect([rendered.at(-1), shown.current === list]).toEqual(["tea,milk", false]);
  await saving;
});

test("a mutation reaches neither other live values, nor an updater, nor the value shown after a refusal", async () => {
  const { ada, shown, edit, list, setRole } = await shownList();
  list.items.push("milk");
  expect(ada.bucket("notes").live("a").current).toEqual({ items: ["tea"] });
  const saving = edit((old) => ({ items: [...old!.items, "jam"] }));
  expect(shown.current).toEqual({ items: ["tea", "jam"] });
  await saving;
  await setRole(READER);
  shown.current!.items.push("milk");
  await expect(edit({ ...shown.current! })).rejects.toMatchObject({ name: "AccessError" });
  expect(shown.current).toEqual({ items: ["tea", "jam"] });
});

test("the live values and lists behind the other hooks render a mutated value that is saved", async () => {
  const { ada, cluster } = await shownList();
  for (const bucket of [ada.bucket<List>("notes"), ada.bucket("notes", record<List>())]) {
    const [value, all] = [subscribed(bucket.live("a")), subscribed(bucket.live())];
    await cluster.pass(500);
    const [list, entries] = [value.current!, all.current];
    for (const each of [list, entries[0]!.value]) each.items.push("milk");
    await bucket.put("a", { ...list });
    expect([value.current, all.current[0]!.value]).toEqual([list, list]);
    expect([value.current === list, all.current === entries, all.current[0] === entries[0]]).not.toContain(true);
  }
});

describe.each([true, false])("typing before the value has loaded (cache: %s)", (cache) => {
  async function typed(stored: string | undefined, edits: readonly Edit<string>[]) {
    const { member, cluster, grant } = await guestRoom();
    if (stored !== undefined) await notes(member).put("a", stored);
    const store = await cluster.add({ grant, cache, throttle: { latencyMs: 100 } });
    const { shown, edit } = new EditedValue<string>(store, "notes", "a", new Set());
    expect(subscribed(shown).state).toBe("loading");
    const saves: Promise<unknown>[] = [];
    for (const each of edits) {
      saves.push(
        edit(each).then(
          () => "saved",
          ({ name }: Error) => name,
        ),
      );
      await cluster.pass(30);
    }
    await cluster.pass(5_000);
    return {
      outcomes: await Promise.all(saves),
      shown,
      edit,
      values: async () => (await notes(member).get("a")).values,
    };
  }

  test("does not replace the stored text, which is then shown and can be edited", async () => {
    const { outcomes, shown, edit, values } = await typed("An essay", ["a", "ab", undefined]);
    // An edit whose call has resolved on the device alone stays as a sibling.
    const [outcome, siblings] = cache ? ["saved", ["ab"]] : ["NotReadyError", []];
    expect([outcomes, shown.current, await values()]).toEqual([
      [outcome, outcome, "NotReadyError"],
      "An essay",
      ["An essay", ...siblings],
    ]);
    await edit("An essay!");
    expect(await values()).toEqual(["An essay!", ...siblings]);
  });

  test("is saved if the key is empty", async () => {
    const texts = Array.from({ length: 20 }, (_, n) => "a".repeat(n + 1));
    const { outcomes, values } = await typed(undefined, texts);
    expect([new Set(outcomes), await values()]).toEqual([new Set(["saved"]), [texts.at(-1)]]);
  });
});

test("a text that is typed while loading on a dead link does not hide the stored one", async () => {
  const { ada, member, cluster, disconnect, reconnect } = await guestRoom();
  await notes(member).put("a", "An essay");
  ada.faults.addLatency(60_000);
  const { shown, edit } = new EditedValue<string>(ada, "notes", "a", new Set());
  subscribed(shown);
  const first = edit("a");
  await disconnect();
  await Promise.all([first, edit("ab")]);
  ada.faults.addLatency(0);
  await reconnect();
  await cluster.pass(120_000);
  const { value, values } = await notes(member).get("a");
  expect([value, shown.current, values.includes("ab")]).toEqual(["An essay", "An essay", true]);
});
