import fc from "fast-check";
import { expect, test } from "vitest";
import { addressOf, parseAddress } from "./address.ts";
import type { Row } from "./entry.ts";
import { Refused, decide, settingsAddress } from "./item.ts";
import { viewOf } from "./row-view.ts";
import { Rows } from "./rows.ts";
import type { Item, ItemWrite } from "./table-request.ts";

const SETTINGS: Row = [settingsAddress("t"), JSON.stringify({ partition: "id", expires: "until" }), 1, 0];

/** The item after the write, "refused" if its condition fails, or the fault. */
function after(before: Item | undefined, write: Partial<ItemWrite>): unknown {
  const stands: Row[] = before === undefined ? [] : [[addressOf("t", ["a"]), JSON.stringify(before), 2, 0]];
  try {
    const writes = [{ table: "t", kind: "update", item: { id: "a" }, ...write } as const];
    const { rows, failed } = decide(
      writes,
      3,
      viewOf(new Rows([{ rows: [SETTINGS, ...stands], outcomes: [], entries: [] }])),
      0,
    );
    return failed === undefined ? JSON.parse(rows[0]![1] ?? "null") : "refused";
  } catch (error) {
    return error instanceof Refused && error.failure.code === "invalid" ? error.failure.fault : error;
  }
}

test("addresses sort like their sort keys, and give their keys back", () => {
  const number = fc.double({ noNaN: true, noDefaultInfinity: true }).map((each) => each + 0);
  fc.assert(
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

test("a version must be that of the item, or 0 for an absent one", () => {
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
  [{ item: { id: "\ud800" } }, /half characters/],
  [{ item: { id: "ä".repeat(513) } }, /1026 bytes/],
  [{ change: { set: { id: "b" } } }, /cannot change the key/],
  [{ change: { add: { text: 1 } } }, /no number/],
  [{ change: { set: { until: "tomorrow" } } }, /must be a number/],
  [{ change: { set: { text: "x".repeat(300_000) } } }, /over the limit/],
])("a wrong write is refused in words (%#)", (write, fault) => {
  expect(after({ id: "a", text: "x" }, write)).toMatch(fault);
});
