/** Queries and scans, of tables and of indexes, compared with filtering and sorting the items. */

import { expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { define } from "./define.ts";
import { drop } from "./drop.ts";
import type { Row } from "../rows/entry.ts";
import { decide } from "./item.ts";
import { pageOf } from "./pages.ts";
import { Refused } from "../rows/refused.ts";
import { viewOf } from "../rows/row-view.ts";
import { Rows } from "../rows/rows.ts";
import type { Item, Json, KeyPart, TableSettings } from "../table-request.ts";

type PageRequest = Parameters<typeof pageOf>[0];

const BEST = { partition: "team", sort: "points" };
const SETTINGS: TableSettings = { partition: "id", indexes: { best: BEST, team: { partition: "team" } } };

function tableOf(settings = SETTINGS) {
  const rows = new Rows(16);
  let index = 0;
  const commit = (evaluate: (index: number) => { rows: Row[] }) =>
    rows.apply(++index, { term: 1, wall: 1, ...evaluate(index) });
  const view = viewOf(rows);
  const setTable = (table: string, given: TableSettings) => commit((at) => define(table, given, at, view));
  setTable("t", settings);
  const page = (given: object, isShown = (_: Row) => true) => {
    const request = { kind: "query", table: "t", limit: 1_000, isReverse: false, ...given } as PageRequest;
    const { items, next } = pageOf(request, rows, isShown);
    return { items: items.map(({ text }) => JSON.parse(text!) as Item), next };
  };
  return {
    page,
    setTable,
    write: (kind: "put" | "delete", item: Item) => commit((at) => decide([{ table: "t", kind, item }], at, view, 1)),
    dropIndex: (name: string) => commit((at) => drop("t", name, at, view)),
    all(given: object): Item[] {
      let last = page(given);
      const { items } = last;
      while (last.next !== undefined) items.push(...(last = page({ ...given, after: last.next })).items);
      return items;
    },
  };
}

function faultOf(call: () => unknown): string {
  try {
    call();
  } catch (error) {
    if (error instanceof Refused) return error.failure.code === "invalid" ? error.failure.fault : error.failure.code;
    throw error;
  }
  return "none";
}

const KEYS: KeyPart[] = [-1.5, 0, 12, "", "12", "a", "a\0", "a\0b", "a\u0001", "ab", "t", "\ud800", "\uffff"];
const VALUES: Json[] = [...KEYS, null, true, [1], { a: 1 }];
const isKey = (value: Json | undefined): value is KeyPart => typeof value === "number" || typeof value === "string";
const compare = (a: KeyPart, b: KeyPart): number =>
  typeof a === typeof b ? Number(a > b) - Number(a < b) : typeof a === "number" ? -1 : 1;

test("after random writes, the pages of an index equal the filtered and sorted table", () => {
  const prng = Prng.fromNumber(40);
  const pick = <T>(all: readonly T[]): T => all[prng.below(all.length)]!;
  const table = tableOf();
  const teams = [12, "12", "a", "a\0"];
  let found = 0;
  for (let round = 0; round < 150; round++) {
    for (let i = 0; i < 5; i++) {
      const item = { id: prng.below(60), team: pick([...teams, null]), points: pick(VALUES) };
      table.write(prng.chance(0.15) ? "delete" : "put", prng.chance(0.1) ? { id: item.id } : item);
    }
    const limit = prng.between(1, 4);
    const items = table.all({ kind: "scan", limit });
    const [partition, from, to] = [
      pick(teams),
      pick([...KEYS, ...KEYS.map(() => undefined)]),
      pick([...KEYS, undefined]),
    ];
    const indexed = items
      .filter((item): item is { team: KeyPart; points: KeyPart } => isKey(item["team"]) && isKey(item["points"]))
      .sort((a, b) => compare(a.team, b.team) || compare(a.points, b.points));
    const expected = indexed.filter(
      ({ team, points }) =>
        team === partition && compare(from ?? points, points) <= 0 && compare(points, to ?? points) <= 0,
    );
    const query = { index: "best", partition, from, to, limit };
    expect(table.all(query)).toEqual(expected);
    expect(table.all({ ...query, isReverse: true })).toEqual(expected.toReversed());
    expect(table.all({ kind: "scan", index: "best", limit })).toEqual(indexed);
    expect(table.all({ index: "team", partition, limit })).toEqual(items.filter(({ team }) => team === partition));
    found += expected.length;
  }
  expect(found).toBeGreaterThan(200);
});

test("a cursor is accepted only by the table, index and partition key that it came from", () => {
  const table = tableOf();
  table.setTable("other", SETTINGS);
  for (const id of [1, 2]) table.write("put", { id, team: "a", points: 1 });
  const asks = [
    { index: "best", partition: "a" },
    { index: "team", partition: "a" },
    { kind: "scan" },
    { kind: "scan", index: "best" },
  ];
  const strangers = [{ partition: 1 }, { index: "best", partition: "b" }, { kind: "scan", table: "other" }];
  for (const request of asks) {
    const { next } = table.page({ ...request, limit: 1 });
    expect(decodeURIComponent(encodeURIComponent(next!))).not.toContain("\0");
    for (const other of [...asks, ...strangers])
      expect(faultOf(() => table.page({ ...other, after: next }))).toMatch(
        other === request ? "none" : "`after` must be",
      );
    for (const after of ["", "s1", next!.slice(0, -1)])
      expect(faultOf(() => table.page({ ...request, after }))).toContain("`after` must be");
  }
});

test("an index that is dropped and added with other attributes has the new order, and rejects old cursors", () => {
  const table = tableOf();
  for (const id of [1, 2]) table.write("put", { id, team: "a", points: id, time: { ms: -id } });
  const query = { index: "best", partition: "a", limit: 1 };
  const { next } = table.page(query);
  const faster = { partition: "id", indexes: { best: { partition: "team", sort: "time.ms" } } };
  expect(faultOf(() => table.setTable("t", faster))).toContain("already exists with different settings");
  table.dropIndex("best");
  expect(faultOf(() => table.page(query))).toBe('The table "t" has no index "best"; it has only "team"');
  table.setTable("t", faster);
  expect(table.all(query)).toMatchObject([{ id: 2 }, { id: 1 }]);
  expect(faultOf(() => table.page({ ...query, after: next }))).toContain("`after` must be");
  expect(faultOf(() => table.page({ index: "team", partition: "a", from: 1 }))).toContain("has no sort key");
});

test("a scan's page ends after 1 MiB, and after 10,000 rows even if none is shown", () => {
  const large = tableOf();
  for (let id = 0; id < 5; id++) large.write("put", { id, text: "x".repeat(250_000) });
  expect(large.page({ kind: "scan" }).items).toHaveLength(4);
  const long = tableOf();
  for (let id = 0; id < 10_002; id++) long.write("put", { id });
  const { items, next } = long.page({ kind: "scan" }, () => false);
  expect([items, long.page({ kind: "scan", after: next }).items.length]).toEqual([[], 2]);
});
