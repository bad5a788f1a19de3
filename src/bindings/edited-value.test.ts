/** Tests the value behind `useValue` on a link that has gone silent. */

import { expect, test } from "vitest";
import { guestRoom, notes, subscribed } from "../store/buckets/testing/guest-room.ts";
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
  const { shown, edit } = new EditedValue<string>(ada, "notes", "a", new Set(), undefined);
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
  const { shown, edit } = new EditedValue<string>(ada, "notes", "a", new Set(), undefined);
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
