/** Invalid arguments to table calls are rejected with a descriptive error before anything is sent. */

import { expect, test } from "vitest";
import { TableCluster } from "./testing/table-cluster.ts";

type Calls = Record<string, (...given: unknown[]) => Promise<unknown>>;

const key = { isbn: "a" };
const nested = (levels: number, parts = 1): object =>
  Array.from({ length: levels }).reduce<object>((inner) => Array.from({ length: parts }, () => inner), {});

test("invalid arguments get an error that names the problem, and no request reaches the node", async () => {
  const cluster = await TableCluster.bare(2);
  const store = cluster.at(1) as unknown as Calls;
  const table = cluster.stock(1) as unknown as Calls;
  const cycle: Record<string, unknown> = { ...key };
  Object.assign(cycle, { self: cycle, again: cycle });
  const large = (isbn: string) => ({ table, put: { isbn, title: "x".repeat(250_000) } });
  const cases: [Calls, string, unknown[], RegExp][] = [
    [store, "setTable", ["a/b", { partition: "id" }], /name of a table is "a\/b"/],
    [store, "setTable", ["a"], /settings of a table is undefined/],
    [store, "setTable", ["a", { sort: "id" }], /`partition` of a table is undefined/],
    [store, "setTable", ["a", { partition: "id", sort: "id" }], /one attribute twice/],
    [store, "setTable", ["a", { partition: "id", expire: "at" }], /Did you mean `expires`/],
    [store, "setTable", ["a", { partition: "id", indexes: ["by"] }], /`indexes`.*plain object/],
    [store, "setTable", ["a", { partition: "id", indexes: { by: "by" } }], /settings of the index "by" is "by"/],
    [store, "setTable", ["a", { partition: "id", indexes: { by: { sort: "a" } } }], /`partition` of the index "by"/],
    [store, "setTable", ["a", { partition: "id", indexes: { by: { partition: "a", unique: true } } }], /`unique`/],
    [store, "setTable", ["a", { partition: "id", indexes: { "a b": { partition: "a" } } }], /name of an index/],
    [store, "dropTable", [], /name of a table is undefined/],
    [store, "dropTable", ["stock", { index: "by" }], /no option `index`/],
    [store, "dropIndex", ["stock"], /name of an index is undefined/],
    [store, "tables", [{ limit: 1 }], /no option `limit`/],
    [store, "batch", [Array(1_001).fill({ table, put: key })], /1001 entries/],
    [store, "batch", [[{ table, check: key, if: "present" }]], /Use `transact`/],
    [table, "scan", [{ reverse: true }], /no option `reverse`/],
    [store, "setTable", ["a", { partition: "id", capacity: "auto" }], /`capacity`/],
    [store, "setTable", ["a", { partition: "id", partitionType: "N" }], /"string" or "number"|"string", "number"/],
    [store, "setTable", ["a", { partition: "id", sortType: "number" }], /no `sort`/],
    [table, "get", ["a"], /key is "a", but must be a plain object/],
    [table, "get", [key, { reads: "weak" }], /"strong" or "eventual"/],
    [table, "get", [key, { timeoutMs: -1 }], /`timeoutMs`/],
    [table, "put", [[key]], /item is of type Array/],
    [table, "put", [{ ...key, left: Number.NaN }], /at `left` is NaN/],
    [table, "put", [{ ...key, left: undefined }], /at `left` is undefined/],
    [table, "put", [{ ...key, tags: Array(1) }], /at `tags.0` is undefined/],
    [table, "put", [{ ...key, size: { at: new Date() } }], /at `size.at` is of type Date/],
    [table, "put", [{ ...key, left: 1n }], /a BigInt/],
    [table, "put", [{ ...key, toJSON: () => key }], /is a function/],
    [table, "put", [{ ...key, bytes: new Uint8Array(1) }], /Uint8Array/],
    [table, "put", [cycle], /at `self.*` contains itself/],
    [table, "put", [{ ...key, deep: nested(31) }], /more than 32 levels/],
    [table, "put", [{ ...key, deep: nested(50_000) }], /more than 32 levels/],
    [table, "put", [{ ...key, wide: nested(30, 4) }], /^ValueTooLargeError/],
    [table, "put", [{ ...key, title: "é".repeat(140_000) }], /^ValueTooLargeError.*262144/],
    [table, "put", [key, { condition: "absent" }], /no option `condition`/],
    [table, "put", [key, { if: null }], /condition is null/],
    [table, "put", [key, { if: "missing" }], /"absent", "present"/],
    [table, "put", [key, { if: { left: undefined } }], /`left` is undefined.*exists: false/],
    [table, "put", [key, { if: { left: { atLeast: undefined } } }], /`left` is undefined/],
    [table, "put", [key, { if: { left: {} } }], /`left` is empty/],
    [table, "put", [key, { if: { size: { pages: 9 } } }], /no test `pages`.*\{ is/],
    [table, "put", [key, { if: { left: { atMost: null } } }], /`atMost`.*number or a string/],
    [table, "put", [key, { if: { left: new Date() } }], /of type Date/],
    [table, "put", [key, { if: { left: { atLeast: 1, atMost: "9" } } }], /can never hold/],
    [table, "put", [key, { if: { ...Array(1_025).fill(1) } }], /1025 attributes/],
    [table, "update", [key, { remove: Array(1_025).fill("a") }], /1025 attributes/],
    [table, "put", [key, { version: 1.5 }], /`version` is 1.5/],
    [table, "put", [key, { operation: "1" }], /^InvalidOperationError/],
    [table, "update", [key], /change of an update is undefined/],
    [table, "update", [key, { left: 1 }], /no option `left`/],
    [table, "update", [key, { add: { left: "1" } }], /add to `left` is "1"/],
    [table, "update", [key, { set: { left: undefined } }], /`remove`/],
    [table, "update", [key, { set: { left: 1 }, remove: ["left"] }], /names `left` twice/],
    [table, "delete", [], /key is undefined/],
    [table, "query", [key], /partition key of a query/],
    [table, "query", ["a", { limit: 0 }], /1 to 1000/],
    [table, "query", ["a", { from: new Date() }], /`from`/],
    [table, "query", ["a", { index: "" }], /`index`/],
    [store, "transact", [[]], /0 entries.*1 to 32/],
    [store, "transact", [Array(33).fill({ table, put: key })], /33 entries/],
    [store, "transact", [{ table, put: key }], /must be an array/],
    [store, "transact", [[{ table: "stock", put: key }]], /`table` is "stock"/],
    [store, "transact", [[{ table: cluster.stock(2), put: key }]], /returned by this store/],
    [store, "transact", [[{ table, put: key, delete: key }]], /exactly one/],
    [store, "transact", [[{ table, put: key, change: {} }]], /exactly one/],
    [store, "transact", [[{ table, check: key }]], /nothing to check/],
    [store, "transact", [[{ table, put: key }], { if: "absent" }], /no option `if`/],
    [store, "transact", [["a", "b", "c", "d", "e"].map(large)], /^ValueTooLargeError.*1048576/],
    [store, "together", [[{ table, key }]], /no option `key`/],
    [store, "leftBehind", [5], /must be an object/],
    [store, "plan", [{ kind: "recover" }, { timeout: 1 }], /Did you mean `timeoutMs`/],
    [store, "commit", [{ change: { kind: "recover" } }], /`accept`.*"loss"/],
    [store, "commit", [{ change: { kind: "recover" } }, { accept: "loss" }], /of the plan is undefined/],
  ];
  const asked: string[] = [];
  cluster.at(1).inspector.observe({ stepped: ({ kind }) => asked.push(kind), stored: () => undefined });
  for (const [of, call, given, words] of cases) {
    const text = String(await of[call]!(...given).catch((error: unknown) => error));
    expect(text).toMatch(words);
    expect(text).toMatch(/^(InvalidArgument|InvalidOperation|ValueTooLarge)Error: .* Nothing was (sent|written)\./);
  }
  expect(() => cluster.at(1).table("")).toThrow("The name of a table");
  const changes = cluster.stock(1).changes({ since: 5 as never });
  await expect(changes[Symbol.asyncIterator]().next()).rejects.toThrow("`since`");
  expect(asked).not.toContain("client-table");
});

test("items at the limits are stored, including lone surrogates and shared references", async () => {
  const cluster = await TableCluster.stocked(3);
  const shared = { pages: 1 };
  const items = [
    { isbn: "deep", deep: nested(30) },
    { isbn: "full", title: "x".repeat(256 * 1_024 - '{"isbn":"full","title":""}'.length) },
    { isbn: "\u{1f4da}", title: "\udc00\0", one: shared, two: shared },
    Object.assign(Object.create(null) as object, { isbn: "bare", constructor: null }),
  ];
  for (const item of items) await cluster.run(cluster.stock(2).put(item));
  await cluster.close();
  for (const n of [1, 2, 3]) await cluster.open(n);
  for (const item of items)
    expect(JSON.stringify((await cluster.run(cluster.stock(3).get(item))).item)).toBe(JSON.stringify(item));
});
