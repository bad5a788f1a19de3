import { expect, test } from "vitest";
import { bumpRows } from "./item-versions.ts";

function bumpOf(self: string, wall: number): number {
  const log = { last: { index: 7 }, commitIndex: 7, rows: { between: () => [] } };
  const members = () => ["b", "a"].map((node) => ({ node, isServer: true }));
  const host = { self, wall, members, incarnation: 2 };
  return Number(bumpRows({ log, host } as unknown as Parameters<typeof bumpRows>[0])[0]![1]);
}

test("servers that begin to lead in the same millisecond issue different versions, below those of the next", () => {
  const wall = 1_700_000_000_000;
  const versions = [bumpOf("a", wall), bumpOf("b", wall), bumpOf("a", wall + 1)];
  expect(versions.map((version) => version - wall * 1_000)).toEqual([0, 500, 1_000]);
});
