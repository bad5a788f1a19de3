import { expect, test } from "vitest";
import type { Actor, OperationId } from "../protocol/identifiers.ts";
import { type DvvSet, EMPTY, update } from "../replica/dvvset.ts";
import { isTooOld } from "./old-writes.ts";

const FLOOR = 100;

function recordBy(actor: string, value: Uint8Array | null): DvvSet {
  return update(EMPTY, [], actor as Actor, { operation: actor as OperationId, at: 0, value, checksum: 0 }).set;
}

test("a delete from before the floor is refused only if its tombstone would lie beside a later value", () => {
  const [seen, later] = [recordBy("a", Uint8Array.of(1)), recordBy("b", Uint8Array.of(2))];
  const write = { value: null, context: seen.clock, operation: "delete" as OperationId, at: 0, w: undefined };
  const isRefused = (stored: DvvSet, since = FLOOR - 1) => isTooOld(stored, { ...write, since }, FLOOR);
  expect(isRefused(later)).toBe(true);
  expect(isRefused(later, FLOOR)).toBe(false);
  for (const stored of [seen, EMPTY, recordBy("b", null)]) expect(isRefused(stored)).toBe(false);
});
