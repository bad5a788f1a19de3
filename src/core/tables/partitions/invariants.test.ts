import { expect, test } from "vitest";
import { END, addressOf, hashIn } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { Rows } from "../rows/rows.ts";
import type { Descriptor } from "./descriptor.ts";
import { type GroupState, checkEntry, checkPartitions, checkShares, checkSplit } from "./invariants.ts";
import { DECISIONS, INTENTS, operationOf } from "./transaction-rows.ts";

const ID = "a".repeat(32);
const ITEM = addressOf("bank", ["ada"]);
const HASH = hashIn(ITEM);
const whole = { table: "bank", from: "", to: END } as Descriptor;
const calm: GroupState = { descriptor: whole, locks: new Set(), frozenFrom: undefined, hasOperation: () => false };

const put: Row = [ITEM, "{}", 7, 0];
const items = [{ address: ITEM, action: "put", expiresAt: 0 }];
const intent: Row = [INTENTS + ID, JSON.stringify({ home: 0, since: 0, items }), 7, 0];
const decision: Row = [DECISIONS + ID, "[1]", 7, 0];
const has = (step: "finish" | "resolve") => ({ hasOperation: (id: string) => id === operationOf(ID, step) });
const partition = (group: number, from: string, bornAt = 0) => ({ group, from, parent: 0, bornAt, slot: 0 });

test.each<[string, Row, Partial<GroupState>]>([
  ["write only within its range", put, { descriptor: { ...whole, to: HASH } }],
  ["write a locked item", put, { locks: new Set([ITEM]) }],
  ["being copied must not change", put, { frozenFrom: HASH }],
  ["group 0 must hold no locks", intent, { descriptor: undefined }],
  ["no locks during a split", intent, { frozenFrom: END }],
  ["that it has finished", intent, has("finish")],
  ["lock only within its range", intent, { descriptor: { ...whole, to: HASH } }],
  ["locked by two transactions", intent, { locks: new Set([ITEM]) }],
  ["declared aborted", decision, has("resolve")],
])("an entry that breaks the rule '%s' is a bug", (message, row, state) => {
  expect(() => checkEntry([row], 7, calm)).not.toThrow();
  expect(() => checkEntry([row], 7, { ...calm, ...state })).toThrow(message);
});

test("a locked item may be written by the entry that finishes its transaction, and reported by any entry", () => {
  const locked = { ...calm, locks: new Set([ITEM]), frozenFrom: HASH };
  expect(() => checkEntry([put, [INTENTS + ID, null, 7, 0]], 7, locked)).not.toThrow();
  expect(() => checkEntry([put], 8, locked)).not.toThrow();
});

test("a split must move unlocked items that have not changed since they were copied", () => {
  const rows = new Rows(0, [{ rows: [put], outcomes: [], entries: [] }]);
  expect(() => checkSplit(whole, partition(2, HASH, 7), rows, 0)).not.toThrow();
  expect(() => checkSplit(whole, partition(2, HASH, 6), rows, 0)).toThrow("latest version");
  expect(() => checkSplit(whole, partition(2, HASH, 7), rows, 1)).toThrow("locked items");
  expect(() => checkSplit(whole, partition(2, "", 7), rows, 0)).toThrow("both partitions a range");
});

test("the shares of a transaction have each item once, and group 0 last", () => {
  const shares = (...groups: number[]) => groups.map((group, position) => ({ group, positions: [position] }));
  expect(() => checkShares(shares(5, 0), 2)).not.toThrow();
  expect(() => checkShares(shares(0, 5), 2)).toThrow("must be the home");
  expect(() => checkShares(shares(5, 5), 2)).toThrow("one share of");
  expect(() => checkShares(shares(5, 0), 3)).toThrow("exactly one share");
});

test("the catalog gives each group one range, in order", () => {
  expect(() => checkPartitions([partition(1, ""), partition(2, "8")])).not.toThrow();
  expect(() => checkPartitions([partition(1, "8"), partition(2, "8")])).toThrow("must not overlap");
  expect(() => checkPartitions([partition(1, ""), partition(1, "8")])).toThrow("one range");
});
