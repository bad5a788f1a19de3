import { expect, test } from "vitest";
import type { NodeInfo, PreferenceEntry } from "../../../src/client/api.ts";
import { shownNodes } from "./shown-nodes.ts";

const nodesOf = (names: string, self: string): NodeInfo[] =>
  names.split("").map((node) => ({ node, self: node === self }) as NodeInfo);
const listOf = (names: string): PreferenceEntry[] =>
  names.split("").map((node, i) => ({ node, role: i < 3 ? "owner" : "fallback" }) as PreferenceEntry);

test("a large cluster still shows the owners, this tab and the holder of a hint", () => {
  const shown = shownNodes(nodesOf("abcdefghijkl", "l"), listOf("abcdefghijkl"), ["j"]);
  expect(shown.map(({ info }) => info.node).join("")).toBe("abcdejl");
});
