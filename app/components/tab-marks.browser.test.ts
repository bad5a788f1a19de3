/** Tabs have different marks, which stay the same in every page of a browser. */

import { afterEach, expect, test, vi } from "vitest";
import { markTabsOf, tabMark, tabName } from "./tab-marks.ts";

/** All of these ids map to the same preferred letter and colour. */
const RIVALS = Array.from({ length: 8 }, (_, i) => (i * 23 * 8).toString(16).padStart(12, "0").padEnd(32, "f"));

const openBrowser = (): Promise<void> => markTabsOf(crypto.randomUUID());
afterEach(() => void vi.unstubAllGlobals());

test("eight tabs differ in name and colour, and a page that meets them in another order shows the same", async () => {
  const cluster = crypto.randomUUID();
  await markTabsOf(cluster);
  const first = RIVALS.map(tabMark);
  expect(first.map(({ name }) => name).join(" ")).toBe("a a2 a3 a4 a5 a6 a7 a8");
  expect(new Set(first.map(({ mark }) => mark)).size).toBe(8);
  await markTabsOf(cluster);
  expect(RIVALS.toReversed().map(tabMark)).toEqual(first.toReversed());
});

test("another device shows the same letters", async () => {
  const ids = ["1", "5", "c"].map((digit) => digit.repeat(32));
  await openBrowser();
  const names = ids.map(tabName);
  await openBrowser();
  expect(ids.toReversed().map(tabName)).toEqual(names.toReversed());
});

test("without storage, tabs still have different names", async () => {
  vi.stubGlobal("indexedDB", undefined);
  await openBrowser();
  expect(new Set(RIVALS.map(tabName)).size).toBe(8);
});
