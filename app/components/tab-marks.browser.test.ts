/** Tests the names and colours that follow from the browser's copy of the order of arrival. */

import { openDB } from "idb";
import { expect, test } from "vitest";
import { ARRIVALS_MAX } from "../state/arrivals.ts";
import { markTabsOf, syncTabMarks, tabMark, tabName } from "./tab-marks.ts";

const idOf = (number: number): string => number.toString(16).padStart(12, "0");

async function openWith(copy: unknown): Promise<void> {
  const cluster = crypto.randomUUID();
  markTabsOf(cluster);
  const database = await openDB("tabring-marks");
  await database.put("met", copy, `arrivals/${cluster}`);
  database.close();
  await syncTabMarks();
}

test("tabs get letters and colours in order, servers get none of the letters, and all names are short", async () => {
  const ids = Array.from({ length: ARRIVALS_MAX + 50 }, (_, i) => idOf(5_000 * (2_000 - i)));
  await openWith(ids.map((id, stamp) => ({ id, stamp, isServer: stamp === 0 || stamp === 2 })));
  const names = ids.map(tabName);
  expect(names.slice(0, 5)).toEqual(["s", "a", "s2", "b", "c"]);
  expect(names.slice(26, 28)).toEqual(["z", "a2"]);
  expect(ids.slice(0, 5).map((id) => tabMark(id).mark)).toEqual([7, 0, 7, 1, 2]);
  // The last 50 ids are not recorded, and all map to the same name.
  expect(new Set(names).size).toBe(ids.length);
  expect(names.filter((name) => name.length > 3)).toEqual([]);
  expect(ids.map((id) => tabName(id.padEnd(48, "f")))).toEqual(names);
});

test("with a corrupt copy, a node is named from its id", async () => {
  await openWith([null]);
  expect(tabName(idOf(211))).toBe("b5b");
});
