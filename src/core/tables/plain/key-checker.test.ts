import { expect, test, vi } from "vitest";
import { addressOf } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { KeyChecker } from "./key-checker.ts";
import { Refused } from "../rows/refused.ts";
import { viewOf } from "../rows/row-view.ts";
import { Rows } from "../rows/rows.ts";
import type { KeyPart } from "../table-request.ts";

const rowOf = (seat: KeyPart, text: string | null = "{}"): Row => [addressOf("seats", ["hamlet", seat]), text, 1, 0];

test("a key's type is checked without reading the table, against committed and uncommitted items", () => {
  const rows = new Rows(1);
  const commit = (...written: Row[]) => rows.apply(1, { term: 1, wall: 1, rows: written });
  commit(...Array.from({ length: 100 }, (_, seat) => rowOf(seat)));
  const between = vi.spyOn(rows, "between");
  const check =
    (...pending: Row[]) =>
    () =>
      new KeyChecker(viewOf(rows, new Map(pending.map((row) => [row[0], row])))).assertKnownTypes(
        "seats",
        { partition: "show", sort: "seat" },
        ["hamlet", "99"],
      );
  expect(check()).toThrow(Refused);
  expect(check(rowOf("box"))).not.toThrow();
  commit(rowOf("box"));
  commit(rowOf("box", '{"sold":true}'));
  expect(check()).not.toThrow();
  expect(check(rowOf("box", null))).toThrow(Refused);
  commit(rowOf("box", null));
  expect(check()).toThrow(Refused);
  expect(between).not.toHaveBeenCalled();
});
