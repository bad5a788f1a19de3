/** How plain requests treat typed tables and the remains of dropped ones. */

import { expect, test } from "vitest";
import { TYPED, addressOf } from "../rows/address.ts";
import { define } from "./define.ts";
import { drop, dropMarker, remainsOfDropped } from "./drop.ts";
import type { Row } from "../rows/entry.ts";
import { settingsAddress } from "./item.ts";
import { viewOf } from "../rows/row-view.ts";
import { Rows } from "../rows/rows.ts";
import { listTables } from "./table-list.ts";

test("typed tables are listed and marked, do not count toward the limit, and cannot be dropped as plain ones", () => {
  const typed = Array.from({ length: 64 }, (_, i): Row => [settingsAddress(`${TYPED}t${i}`), "{}", 1, 0]);
  const rows = new Rows(16, [{ rows: [...typed, dropMarker("gone", 1)], outcomes: [], entries: [] }]);
  const view = viewOf(rows);
  rows.apply(2, { term: 1, wall: 1, ...define("t0", { partition: "id" }, 2, view) });
  expect(listTables(view).slice(0, 2)).toEqual([
    { name: "t0", typed: false, settings: { partition: "id" } },
    { name: "t0", typed: true },
  ]);
  const failure = { code: "no-table", table: "t1", isTyped: true };
  expect(() => drop("t1", undefined, 3, view)).toThrow(expect.objectContaining({ failure }));
});

test("a drop and its remains cover every row of the table", () => {
  const rows = new Rows(16);
  const view = viewOf(rows);
  const settings = { partition: "id", partitionType: "number", indexes: { a: { partition: "a" } } } as const;
  const apply = (index: number, written: Row[]) => rows.apply(index, { term: 1, wall: 1, rows: written });
  apply(1, [...define("t", settings, 1, view).rows, [addressOf("t", [1]), '{"id":1}', 1, 0]]);
  expect(rows.size).toBe(4);
  apply(2, drop("t", undefined, 2, view).rows);
  apply(
    3,
    remainsOfDropped(view).map((address) => [address, null, 3, 0]),
  );
  expect([rows.size, rows.bytes]).toEqual([0, 0]);
});
