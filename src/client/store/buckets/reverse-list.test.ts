/** Lists in descending order: pages, and live lists while keys come and go. */

import { expect, onTestFinished, test } from "vitest";
import type { Entry } from "../../api.ts";
import { Prng } from "../../../base/prng.ts";
import { testCluster } from "../../../testing.ts";

const keysOf = (entries: readonly Entry<unknown>[]) => entries.map(({ key }) => key);

async function open() {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  return { cluster, notes: cluster.stores[0]!.bucket<number>("notes") };
}

test("a reversed list starts at the last key, and `after` continues in that order", async () => {
  const { notes } = await open();
  for (const key of ["", "a", "b1", "b2", "b3", "c"]) await notes.put(key, 1);
  expect(keysOf(await notes.list({ reverse: true }))).toEqual(["c", "b3", "b2", "b1", "a", ""]);
  expect(keysOf(await notes.list({ reverse: true, prefix: "b", limit: 2 }))).toEqual(["b3", "b2"]);
  expect(keysOf(await notes.list({ reverse: true, prefix: "b", limit: 2, after: "b2" }))).toEqual(["b1"]);
  expect(keysOf(await notes.list({ reverse: true, after: "a" }))).toEqual([""]);
  expect(await notes.list({ reverse: true, after: "" })).toEqual([]);
  expect(keysOf(await notes.list({ reverse: false, limit: 2 }))).toEqual(["", "a"]);
  await expect(notes.list({ reverse: "yes" as never })).rejects.toThrow(/`reverse`.*true or false/);
});

test("live pages in both orders follow random puts and deletes", async () => {
  const { cluster, notes } = await open();
  const pages = [{ limit: 3 }, { limit: 3, reverse: true }, { limit: 3, reverse: true, after: "6" }].map((options) =>
    notes.live(options),
  );
  for (const page of pages) page.subscribe(() => undefined);
  const random = Prng.fromNumber(1);
  const present = new Set<string>();
  for (let step = 0; step < 60; step++) {
    const key = String(random.below(10));
    if (random.below(3) > 0) await notes.put(key, step).then(() => present.add(key));
    else await notes.delete(key).then(() => present.delete(key));
    await cluster.pass(100);
    const descending = [...present].sort().reverse();
    const wanted = [descending.toReversed(), descending, descending.filter((each) => each < "6")];
    expect(pages.map(({ current }) => keysOf(current))).toEqual(wanted.map((keys) => keys.slice(0, 3)));
  }
});
