import { expect, test } from "vitest";
import { hash52 } from "../../../base/hash52.ts";
import { EMPTY_LIST } from "./access-list.ts";
import { personsFrom } from "./person-sources.ts";
import { parseStoredList } from "./stored-list.ts";

const REVOCATIONS = { persons: ["a".repeat(20)], grants: ["b".repeat(20)], closedGrants: [], expiredUpTo: 7 };
const reader = { name: "reader", version: 5, role: { presence: ["lobby"] } };
const parse = (stored: object) => parseStoredList(JSON.stringify(stored))!;

test("a role that 0.6.0 stored in `quotaRoles` replaces its placeholder", () => {
  const user = { name: "user", version: 9, role: { limits: { storedBytes: 100_000 } } };
  const stored = { roles: [reader, { name: "user", version: 8, role: {} }], ...REVOCATIONS, quotaRoles: [user] };
  expect(parse(stored)).toEqual({ roles: [reader, user], sources: [], ...REVOCATIONS });
});

test("the sources of persons that 0.6.0 stored among the roles become sources", () => {
  const sources = [
    { cluster: "first", version: 0 },
    { cluster: "lost", version: 12 },
  ];
  const entries = sources.map(({ cluster, version }) => ({
    name: `persons.${hash52(cluster).toString(16)}`,
    version,
    role: { presence: [cluster] },
  }));
  const list = parse({ roles: [...entries, reader], ...REVOCATIONS });
  expect(list).toEqual({ roles: [reader], sources, ...REVOCATIONS });
  expect(personsFrom(list)).toBe("lost");
  expect(JSON.stringify(parse(list))).toBe(JSON.stringify(list));
});

test("a list with an invalid role is unreadable", () => {
  expect(parse({ ...EMPTY_LIST, roles: [{ name: "reader" }] })).toBeUndefined();
});
