import { expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import type { Row } from "./entry.ts";
import type { IndexDefinition } from "./row-index.ts";
import { Rows } from "./rows.ts";

const ROWS = 1_000;
const PADDING = "x".repeat(2_000);

function fullTable() {
  const rows = new Rows(16);
  const calls = { keyOf: 0 };
  let last = 0;
  const write = (address: string, text: string | null): void =>
    rows.apply(++last, { term: 1, wall: 1, rows: [[address, text && text + PADDING, last, 0]] });
  for (let i = 0; i < ROWS; i++) write(`t\0${i}`, `${i % 7}`);
  const definition: IndexDefinition = {
    prefix: "t\0",
    name: "first letter",
    definedBy: "settings",
    keyOf: ([, text]) => (calls.keyOf++, text![0]),
  };
  const read = (): Row[] => [...rows.index(definition).between("", "z")].map(([, row]) => row);
  const expected = (): Row[] => [...rows.between("t\0", "t\0z")].sort((a, b) => a[1]!.localeCompare(b[1]!));
  return { rows, calls, write, read, expected };
}

test("an index that is built in slices has the writes that came between the slices", () => {
  const { rows, write, read, expected } = fullTable();
  const random = Prng.fromNumber(1);
  let [now, result] = [0, rows.unlessBuilding(0, read)];
  while (result === "building") {
    for (let i = 0; i < 200; i++)
      write(`t\0${random.below(2 * ROWS)}`, random.chance(0.4) ? null : `${random.below(7)}`);
    result = rows.unlessBuilding(++now, read);
  }
  expect(now).toBeGreaterThan(4);
  expect(result.map(([address, , version]) => [address, version])).toEqual(
    expected().map(([address, , version]) => [address, version]),
  );
});

test("the reads of one moment share a slice, and a read without a limit finishes the index", () => {
  const { rows, calls, read } = fullTable();
  for (let i = 0; i < 32; i++) expect(rows.unlessBuilding(5, read)).toBe("building");
  expect(calls.keyOf).toBeLessThan(ROWS / 4);
  expect(read()).toHaveLength(ROWS);
  expect(calls.keyOf).toBe(ROWS);
  expect(rows.unlessBuilding(5, read)).toHaveLength(ROWS);
});
