import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { addressOf, parseAddress } from "../rows/address.ts";
import { define } from "./define.ts";
import type { Row } from "../rows/entry.ts";
import { decide, keyOf, settingsAddress } from "./item.ts";
import type { Log } from "../raft/log.ts";
import { type PlainRead, read } from "../serving/reading.ts";
import { Refused } from "../rows/refused.ts";
import { viewOf } from "../rows/row-view.ts";
import { Rows } from "../rows/rows.ts";
import type { Item, ItemChange, ItemWrite, Json, TableReport, TableSettings } from "../table-request.ts";

const NOW = 1_800_000_000_000;

/** The table "t". Each method returns the error message if its request is rejected. */
class TestTable {
  wall = NOW;
  readonly rows = new Rows(1);
  readonly #settings: TableSettings;
  #index = 0;

  constructor(settings: TableSettings, ...stored: readonly Item[]) {
    this.#settings = settings;
    this.define({});
    for (const item of stored) this.plant(item);
  }

  /** Stores an item without any check, as the stored data of an earlier release may hold it. */
  plant(item: Item): void {
    const address = addressOf("t", keyOf(this.#settings, item));
    this.#commit((index) => ({ rows: [[address, JSON.stringify(item), index, 0]] }));
  }

  define(types: Partial<TableSettings>): unknown {
    return this.#commit((index) => define("t", { ...this.#settings, ...types }, index, viewOf(this.rows)));
  }

  /** The first item after the writes, or "refused" if a condition fails. */
  write(...parts: readonly Partial<ItemWrite>[]): unknown {
    const writes = parts.map((part) => ({ table: "t", kind: "update", item: { id: "a" }, ...part }) as const);
    return this.#commit((index) => decide(writes, index, viewOf(this.rows), this.wall));
  }

  put(item: Item): unknown {
    return this.write({ kind: "put", item });
  }

  get(key: Item): unknown {
    return this.#read({ kind: "get", keys: [{ table: "t", key }], isEventual: false });
  }

  query(partition: string, from?: string | number, to?: string | number): unknown {
    return this.#read({
      kind: "query",
      table: "t",
      partition,
      from,
      to,
      isReverse: false,
      limit: 9,
      isEventual: false,
    });
  }

  #read(request: PlainRead): unknown {
    const result = read(request, { rows: this.rows } as Log, {} as TableReport, 0);
    if (result.outcome === "read") return result.items.flatMap(({ text = "[]" }) => JSON.parse(text) as Json);
    return result.outcome === "failed" && result.failure.code === "invalid" ? result.failure.fault : result;
  }

  #commit(evaluate: (index: number) => { rows: Row[]; failed?: number }): unknown {
    try {
      const { rows, failed } = evaluate(++this.#index);
      this.rows.apply(this.#index, { term: 1, wall: this.wall, rows });
      return failed === undefined ? JSON.parse(rows[0]![1] ?? "null") : "refused";
    } catch (error) {
      if (error instanceof Refused && error.failure.code === "invalid") return error.failure.fault;
      throw error;
    }
  }
}

function after(before: Item | undefined, write: Partial<ItemWrite>): unknown {
  return new TestTable({ partition: "id", expires: "until" }, ...(before === undefined ? [] : [before])).write(write);
}

/** Returns the non-key attributes after this change, or the error message. */
function changed(before: Item, change: ItemChange): unknown {
  const result = after({ id: "a", ...before }, { change });
  return typeof result === "string" ? result : Object.fromEntries(Object.entries(result as Item).slice(1));
}

test("addresses sort like their sort keys, and parse back into their keys", async () => {
  const number = fc.double({ noNaN: true, noDefaultInfinity: true }).map((each) => each + 0);
  await fc.assert(
    fc.property(fc.oneof(fc.tuple(number, number), fc.tuple(fc.string(), fc.string())), ([a, b]) => {
      expect(addressOf("t", ["p", a]) < addressOf("t", ["p", b])).toBe(a < b);
      expect(parseAddress(addressOf("t", [a, b]))).toEqual({ table: "t", key: [a, b] });
    }),
  );
  expect(addressOf("t", [-0])).toBe(addressOf("t", [0]));
  expect(addressOf("t", [1])).not.toBe(addressOf("t", ["1"]));
});

test("an update sets, adds and removes, and creates an absent item", () => {
  const change = { set: { a: 1 }, add: { n: 2 }, remove: ["old"] };
  expect(after({ id: "a", n: 1, old: true }, { change })).toEqual({ id: "a", a: 1, n: 3 });
  expect(after(undefined, { change })).toEqual({ id: "a", a: 1, n: 2 });
});

test.each([
  [{ attribute: "n", atLeast: 5, atMost: 5 }, true],
  [{ attribute: "n", atLeast: 6 }, false],
  [{ attribute: "n", atLeast: "1" }, false],
  [{ attribute: "missing", atMost: 9 }, false],
  [{ attribute: "missing", not: 1 }, true],
  [{ attribute: "constructor", exists: true }, false],
  [{ attribute: "nothing", is: null, exists: true }, true],
  [{ attribute: "nested", is: { y: [2], x: 1 } }, true],
  [{ attribute: "nested", is: { x: 1, y: { 0: 2 } } }, false],
])("the test %j gives %s", (each, holds) => {
  const item = { id: "a", n: 5, nothing: null, nested: { x: 1, y: [2] } };
  expect(after(item, { condition: [each] })).toEqual(holds ? item : "refused");
});

test("a version condition must match the item's version, or be 0 for an absent item", () => {
  const results = [
    after({ id: "a" }, { version: 2 }),
    after({ id: "a" }, { version: 0 }),
    after(undefined, { version: 0 }),
  ];
  expect(results).toEqual([{ id: "a" }, "refused", { id: "a" }]);
});

test.each([
  [{ item: {} }, /"id" is missing/],
  [{ item: { id: "a\0" } }, /U\+0000/],
  [{ item: { id: "\ud800" } }, /lone surrogates/],
  [{ item: { id: "ä".repeat(513) } }, /1026 bytes/],
  [{ change: { set: { id: "b" } } }, /cannot change the key/],
  [{ change: { add: { text: 1 } } }, /not a number/],
  [{ change: { set: { until: "tomorrow" } } }, /must be a number/],
  [{ change: { set: { text: "x".repeat(300_000) } } }, /over the limit/],
])("an invalid write is refused with an explanation (%#)", (write, fault) => {
  expect(after({ id: "a", text: "x" }, write)).toMatch(fault);
});

describe("paths", () => {
  const hold = { by: "ada", bids: [1, { cents: 2 }], "a.b": 3, none: null };

  test.each([
    ["hold.by", "ada"],
    ["hold.bids[0]", 1],
    ["hold.bids.1.cents", 2],
    ['hold["a.b"]', 3],
    ["['hold']['by']", "ada"],
    ["hold.none", null],
    ["hold.bids[2]", undefined],
    ["hold.by.length", undefined],
    ["hold.none.by", undefined],
    ["hold.constructor", undefined],
    ["hold.__proto__", undefined],
    ["other.by", undefined],
  ])("a condition on %s sees %j", (attribute, is) => {
    const item = { id: "a", hold };
    expect(after(item, { condition: [{ attribute, is, exists: is !== undefined }] })).toEqual(item);
    expect(after(item, { condition: [{ attribute, exists: is === undefined }] })).toBe("refused");
  });

  test.each<[Item, ItemChange, Item]>([
    [{ a: { b: 1, c: 1 } }, { set: { "a.b": 2, "a.bb": 3 } }, { a: { b: 2, c: 1, bb: 3 } }],
    [{ a: { b: 1, c: 1 } }, { add: { "a.b": 2, "a.d": 3 }, remove: ["a.c", "a.c"] }, { a: { b: 3, d: 3 } }],
    [{ a: [1, 2] }, { set: { "a[2]": 3, "a.0": 0 }, add: { "a[1]": 5 } }, { a: [0, 7, 3] }],
    [{ a: [0, 1, 2, { b: 1 }] }, { remove: ["a[0]", "a[2]", "a[3].b", "a[9]"] }, { a: [1, {}] }],
    [{ a: "text" }, { remove: ["a.b", "c.d"] }, { a: "text" }],
    [{ "a.b": 1, a: {} }, { add: { "a.b": 1 } }, { "a.b": 2, a: {} }],
    [{ "a.b": 1 }, { set: { a: {} }, remove: ["a.b"] }, { a: {} }],
    [{ "a.b": 1, a: { b: 1 } }, { set: { '["a.b"]': 2, 'a["b"]': 3 } }, { "a.b": 2, a: { b: 3 } }],
    [{}, { set: { ".env": 1, "price[EUR]": 2, "[0]": 3, "": 4 } }, { ".env": 1, "price[EUR]": 2, "[0]": 3, "": 4 }],
  ])("%j changed by %j is %j", (before, change, result) => {
    expect(changed(before, change)).toEqual(result);
  });

  test.each<[Item, ItemChange, RegExp]>([
    [{}, { set: { "a.b": 1 } }, /parent is missing.*`\["a\.b"\]`/],
    [{ a: {} }, { add: { "a.b.c": 1 } }, /parent is missing/],
    [{ a: null }, { set: { "a.b": 1 } }, /neither an object nor an array/],
    [{}, { set: { "id.b": 1 } }, /neither an object nor an array/],
    [{}, { remove: ['["id"]'] }, /cannot change the key/],
    [{}, { set: { '["until"]': 5 } }, /milliseconds/],
    [{ a: [] }, { set: { "a[1]": 1 } }, /gap/],
    [{ a: [] }, { set: { "a.length": 1 } }, /not an index/],
    [{ a: [1] }, { remove: ["a.-1"] }, /not an index/],
    [{ a: [1] }, { set: { "a[-1]": 1 } }, /not a valid path/],
    [{ a: {} }, { set: { "a..b": 1 } }, /not a valid path/],
    [{ a: {} }, { set: { 'a["\\x"]': 1 } }, /not a valid path/],
    [{ a: { b: null } }, { add: { "a.b": 1 } }, /not a number/],
    [{ a: {} }, { set: { "a.b": 1, "a-": 1, a: {} } }, /"a" and "a.b", which overlap/],
    [{ a: [1] }, { add: { "a.0": 1 }, remove: ["a[0]"] }, /overlap/],
    [{ "a.b": 1, a: { b: 1 } }, { set: { "a.b": 2 } }, /ambiguous.*`\["a\.b"\]`.*`\["a"\]\["b"\]`/],
    [{}, { set: { "__proto__.polluted": 1 } }, /parent is missing/],
    [{}, { set: { "constructor.prototype.polluted": 1 } }, /parent is missing/],
  ])("%j cannot be changed by %j", (before, change, fault) => {
    expect(changed(before, change)).toMatch(fault);
  });

  test("a condition on a name that is both an attribute and a path is refused", () => {
    const condition = [
      { attribute: "id", exists: false },
      { attribute: "a.b", is: 1 },
    ];
    expect(after({ id: "a", "a.b": 1, a: { b: 2 } }, { condition })).toMatch(/ambiguous/);
  });

  test("__proto__ is an attribute like any other", () => {
    expect(JSON.stringify(changed({ a: {} }, { set: { "a.__proto__": { b: 1 } } }))).toBe(
      '{"a":{"__proto__":{"b":1}}}',
    );
  });

  test("an update cannot make an item deeper than the limit, beyond which it could not be read", () => {
    const nested = (levels: number): Json => (levels === 0 ? 1 : [nested(levels - 1)]);
    expect(changed({ a: {} }, { set: { "a.b": nested(30) } })).toEqual({ a: { b: nested(30) } });
    expect(changed({ a: {} }, { set: { "a.b": nested(31) } })).toMatch(/more than 32 levels/);
  });

  test("a name with a dot in the settings always means the top-level attribute", () => {
    const table = new TestTable({ partition: "user.id", expires: "hold.until" });
    const item = { "user.id": "a", user: { id: "b" }, hold: {} };
    table.put(item);
    const write = { item, condition: [{ attribute: "user.id", is: "a" }], change: { set: { "hold.until": NOW } } };
    expect([table.write(write), table.rows.firstExpiry]).toEqual([{ ...item, "hold.until": NOW }, NOW]);
    expect(table.put({ user: { id: "a" } })).toMatch(/is missing.*not a path/);
    expect(table.put({ ...item, hold: { until: NOW } })).toMatch(/would never expire/);
  });
});

describe("deadlines", () => {
  test.each([
    [NOW / 1e3, /seconds \(multiply/],
    [NOW * 1e3, /microseconds/],
    [NOW * 1e6, /nanoseconds/],
    [60_000, /like a duration/],
    [10 * 365 * 86_400_000, /a duration/],
    [0, /not positive/],
    [-1, /not positive/],
    [1e300, /too large/],
  ])("%d is refused", (until, fault) => {
    expect(after(undefined, { kind: "put", item: { id: "a", until } })).toMatch(fault);
    expect(changed({ until: NOW }, { set: { until } })).toMatch(fault);
    expect(changed({}, { add: { until } })).toMatch(fault);
  });

  test.each([null, NOW + 0.5, Date.UTC(2010), Date.UTC(9999), 8.64e15, Number.MAX_SAFE_INTEGER])(
    "%s is accepted",
    (until) => expect(changed({}, { set: { until } })).toEqual({ until }),
  );

  test("with a clock set to 1970, deadlines near that time are accepted", () => {
    const table = Object.assign(new TestTable({ partition: "id", expires: "until" }), { wall: 1_000 });
    expect(table.put({ id: "a", until: 61_000 })).toEqual({ id: "a", until: 61_000 });
  });

  test("an item that was stored with microseconds can be updated, put back, corrected and deleted", () => {
    const item = { id: "a", until: NOW * 1e3 };
    expect(after(item, { change: { set: { n: 1 } } })).toEqual({ ...item, n: 1 });
    expect(after(item, { kind: "put", item })).toEqual(item);
    expect(after(item, { change: { set: { until: NOW } } })).toEqual({ id: "a", until: NOW });
    expect(after(item, { kind: "delete" })).toBeNull();
  });
});

describe("key types", () => {
  const SEATS = { partition: "show", sort: "seat" };
  const seat = (at: string | number): Item => ({ show: "s", seat: at });

  test("a table with both types is readable and deletable, but rejects a key that exists in the other type", () => {
    const stored = [seat(12), seat(13), seat("12"), { show: 7, seat: 1 }];
    const table = new TestTable(SEATS, ...stored);
    expect(table.query("s", 13, "2")).toEqual([seat(13), seat("12")]);
    for (const item of [...stored, seat("A1")]) expect([table.put(item), table.get(item)]).toEqual([item, [item]]);
    for (const twin of [seat("13"), { show: "7", seat: "1" }]) expect(table.put(twin)).toMatch(/differs only in type/);
    expect(table.write({ kind: "put", item: seat("13") }, { kind: "delete", item: seat(13) })).toEqual(seat("13"));
    for (const item of [seat(12), seat("13"), seat("12")]) expect(table.write({ kind: "delete", item })).toBeNull();
  });

  test("the first transaction of a table cannot use both key types", () => {
    expect(new TestTable(SEATS).write({ item: seat(1) }, { item: seat("A") })).toMatch(/both a number and a string/);
  });

  test("a table accepts the other key type once it is empty, counting uncommitted rows", () => {
    const { rows } = new TestTable(SEATS, seat(1));
    const put = (item: Item, ...pending: Row[]) =>
      decide([{ table: "t", kind: "put", item }], 9, viewOf(rows, new Map(pending.map((row) => [row[0], row]))), NOW);
    const deleted: Row = [addressOf("t", ["s", 1]), null, 8, 0];
    expect(() => put(seat("A"))).toThrow(Refused);
    expect(() => put(seat(2), deleted, ...put(seat("A"), deleted).rows)).toThrow(Refused);
    expect(put(seat("A"), deleted).rows).toHaveLength(1);
  });

  test("types can be declared if the items match, survive calls that omit them, and never change", () => {
    const table = new TestTable(SEATS, seat(1), seat("A"));
    const settingsRow = table.rows.get(settingsAddress("t"));
    expect(table.define({ sortType: "number" })).toMatch(/cannot be declared a number.*\["s","A"\]/);
    table.write({ kind: "delete", item: seat("A") });
    for (const types of [{ sortType: "number" }, {}, { partitionType: "string" }, { sortType: "number" }] as const)
      expect(table.define(types)).toEqual(SEATS);
    expect(table.define({ sortType: "mixed" })).toMatch(/exists with the type "number"/);
    table.write({ kind: "delete", item: seat(1) });
    expect(table.put(seat("A"))).toMatch(/"seat" has the type number/);
    expect(table.put({ show: 1, seat: 1 })).toMatch(/"show" has the type string/);
    expect(table.rows.get(settingsAddress("t"))).toBe(settingsRow);
  });

  test("a stored item of the wrong key type stays accessible, but no new one is created", () => {
    const table = new TestTable(SEATS);
    table.define({ sortType: "number" });
    table.plant(seat("A"));
    expect([table.query("s", "A"), table.put(seat("A")), table.put(seat(1))]).toEqual([
      [seat("A")],
      seat("A"),
      seat(1),
    ]);
    expect(table.put(seat("B"))).toMatch(/has the type number/);
    expect(table.write({ kind: "delete", item: seat("A") })).toBeNull();
  });

  test("a key that is declared mixed takes both types", () => {
    const table = new TestTable(SEATS, seat(12));
    table.define({ sortType: "mixed" });
    expect(table.put(seat("12"))).toEqual(seat("12"));
  });

  test("an unsafe integer is rejected as a new key, but accepted as a stored key or a query bound", () => {
    const table = new TestTable(SEATS, seat(2 ** 60));
    for (const unsafe of [2 ** 53, -(2 ** 53)]) expect(table.put(seat(unsafe))).toMatch(/MAX_SAFE_INTEGER/);
    expect(table.put(seat(2 ** 53 - 1))).toEqual(seat(2 ** 53 - 1));
    expect(table.put(seat(2 ** 60))).toEqual(seat(2 ** 60));
    expect(table.query("s", 2 ** 53, Number.MAX_VALUE)).toEqual([seat(2 ** 60)]);
  });

  test("-0 is the key 0", () => {
    expect(new TestTable(SEATS, seat(0)).write({ item: seat(-0), condition: "absent" })).toBe("refused");
  });

  test("a stored key keeps its Unicode spelling, and two stored spellings both stay addressable", () => {
    const [nfc, nfd] = ["\u00e9", "e\u0301"];
    const old = { show: nfd, seat: nfd };
    const table = new TestTable({ partition: "show", sort: "seat" }, old);
    expect(table.write({ kind: "put", item: { show: nfc, seat: nfc }, condition: "absent" })).toBe("refused");
    expect(table.get({ show: nfc, seat: nfc })).toEqual([old]);
    expect(table.write({ item: { show: nfc, seat: nfc }, change: { set: { seat: nfc } } })).toEqual(old);
    expect(table.put({ show: nfc, seat: "a" })).toEqual({ show: nfd, seat: "a" });
    expect(table.query(nfc, nfc, `${nfc}\uffff`)).toEqual([old]);
    table.plant({ show: nfc, seat: nfc });
    for (const name of [nfc, nfd]) expect(table.get({ show: name, seat: name })).toEqual([{ show: name, seat: name }]);
  });

  test("a condition that mistakes the type of a key, or that would pass by such a mistake, is refused", () => {
    const item = { id: "a", n: 12, text: "12" };
    expect(after(item, { condition: [{ attribute: "id", atLeast: 1 }] })).toMatch(/"id" is a string/);
    expect(after(item, { condition: [{ attribute: "n", not: "12" }] })).toMatch(/number 12.*string "12"/);
    expect(after(item, { condition: [{ attribute: "text", not: 12 }] })).toMatch(/string "12".*number 12/);
    expect(after(item, { condition: [{ attribute: "n", not: "sold" }] })).toEqual(item);
    expect(after(item, { condition: [{ attribute: "n", is: "12" }] })).toBe("refused");
  });
});

describe("add", () => {
  test("amounts with up to 15 digits add like the integers that they scale", async () => {
    const units = fc.integer({ min: -4e14, max: 4e14 });
    const property = fc.property(units, units, fc.integer({ min: -30, max: 30 }), (a, b, exponent) => {
      const [n, amount, sum] = [a, b, a + b].map((each) => Number(`${each}e${exponent}`));
      expect(changed({ n: n! }, { add: { n: amount! } })).toEqual({ n: sum });
    });
    await fc.assert(property, { seed: 1 });
  });

  test.each([
    [2 ** 53, 1],
    [1e21, 1],
    [1, 1e-17],
    [1 / 3, 100],
    [Number.MAX_VALUE, Number.MAX_VALUE],
    [Number.MAX_VALUE, Number.MIN_VALUE],
  ])("%d + %d is refused, because no number prints as the sum", (n, amount) => {
    expect(changed({ n }, { add: { n: amount } })).toMatch(/cannot hold exactly/);
  });
});
