import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type AccessList, EMPTY_LIST, REVOCATIONS_MAX, admission, mergeLists, withChange } from "./access-list.ts";
import type { ListChange } from "./guest-protocol.ts";

const DAY_MS = 86_400_000;
const hex = (n: number, digits = 20) => n.toString(16).padStart(digits, "0");
const changed = (list: AccessList, change: ListChange, wall = 0) => withChange(list, change, wall) as AccessList;

test("merging is commutative, associative and idempotent", async () => {
  const ids = fc.array(fc.nat(5).map((n) => hex(n)));
  const role = fc.constantFrom({}, { read: ["a"] }, { write: ["a"] });
  const roles = fc.array(fc.record({ name: fc.constantFrom("a", "b"), version: fc.nat(2), role }));
  const lists = fc
    .record({
      roles,
      sources: fc.array(fc.record({ cluster: fc.constantFrom("a", "b"), version: fc.nat(3) })),
      persons: ids,
      grants: ids,
      closedGrants: ids,
      expiredUpTo: fc.nat(4_000),
    })
    .map((list) => mergeLists(EMPTY_LIST, list));
  await fc.assert(
    fc.property(lists, lists, lists, (a, b, c) => {
      expect(mergeLists(a, b)).toEqual(mergeLists(b, a));
      expect(mergeLists(mergeLists(a, b), c)).toEqual(mergeLists(a, mergeLists(b, c)));
      expect(mergeLists(a, a)).toEqual(a);
    }),
  );
});

test("a later definition of a role wins, whether its member has missed changes or has a slow clock", () => {
  const set = (list: AccessList, key: string, wall: number) =>
    changed(list, { kind: "set-role", name: "pupil", role: { read: [key] } }, wall);
  const known = set(set(EMPTY_LIST, "y", 100), "z", 200);
  for (const later of [set(EMPTY_LIST, "a", 300), set(known, "a", 5)])
    expect(mergeLists(known, later).roles[0]!.role).toEqual({ read: ["a"] });
});

test("a full list drops long-expired grants, which stay refused even by a clock that is behind", () => {
  const grants = Array.from({ length: REVOCATIONS_MAX }, (_, n) => hex(n, 12) + hex(DAY_MS / 1_000, 8));
  const full = changed({ ...EMPTY_LIST, grants }, { kind: "set-role", name: "pupil", role: {} });
  expect(changed(full, { kind: "revoke-person", person: hex(1) }).persons).toEqual([hex(1)]);
  const change = { kind: "revoke-grant", grant: hex(1e9), keepGuests: false } as const;
  expect(withChange(full, change, 30 * DAY_MS)).toBe("full");
  const pruned = mergeLists(full, changed(full, change, 31 * DAY_MS));
  expect(pruned).toMatchObject({ grants: [hex(1e9)] });
  const pass = { person: hex(2), role: "pupil", scopes: [], grant: grants[0]!, personalGrant: undefined };
  expect(admission(pruned, pass, 0)).toBe("expired");
});
