import { expect, test } from "vitest";
import type { NodeInfo, PreferenceEntry } from "../../src/api.ts";
import { placeNodes } from "./ring-layout.ts";

const nodesOf = (names: string, self: string): NodeInfo[] =>
  names.split("").map((node) => ({ node, self: node === self }) as NodeInfo);
const listOf = (names: string): PreferenceEntry[] =>
  names.split("").map((node, i) => ({ node, role: i < 3 ? "owner" : "fallback" }) as PreferenceEntry);

test("nodes follow the key clockwise in the order of its preference list, and nodes without data come last", () => {
  const placed = placeNodes(nodesOf("abc", "a"), listOf("cb"), []);
  expect(placed.map(({ info, share }) => [info.node, share])).toEqual([
    ["c", 0.25],
    ["b", 0.5],
    ["a", 0.75],
  ]);
  expect(placed[0]!.x).toBeGreaterThan(0);
});

test("a large cluster still shows the owners, this tab and the holder of a hint", () => {
  const placed = placeNodes(nodesOf("abcdefghijkl", "l"), listOf("abcdefghijkl"), ["j"]);
  expect(placed.map(({ info }) => info.node).join("")).toBe("abcdejl");
});
