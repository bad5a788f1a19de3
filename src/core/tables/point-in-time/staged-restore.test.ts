/** The steps of a restore, applied directly to rows. */

import { expect, test } from "vitest";
import { viewOf } from "../rows/row-view.ts";
import { Rows } from "../rows/rows.ts";
import { tableNames } from "../plain/table-list.ts";
import { stage } from "./staged-restore.ts";

test("a restore can only be aborted once a recovery has lost one of its steps", () => {
  const rows = new Rows(16);
  const target = { name: "copy", typed: false, settings: '{"partition":"id"}' };
  const isApplied = (step: Parameters<typeof stage>[0]["step"], number: number, job = "own"): boolean => {
    const request = { kind: "stage", step, number, job, target, items: [`{"id":${number}}`], operation: "" } as const;
    const decision = stage(request, number + 1, viewOf(rows), undefined);
    rows.apply(number + 1, { ...decision, term: 1, wall: 1 });
    return decision.failed === undefined;
  };
  expect([isApplied("begin", 0), isApplied("items", 1)]).toEqual([true, true]);
  expect([isApplied("items", 3), isApplied("finish", 3), isApplied("abort", 2, "other")]).not.toContain(true);
  expect(tableNames(viewOf(rows))).toEqual([]);
  expect(isApplied("abort", 4)).toBe(true);
});
