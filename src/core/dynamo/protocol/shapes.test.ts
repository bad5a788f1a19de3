import { expect, test } from "vitest";
import { fitting, integer, list, object, or, text, variant } from "./shapes.ts";

const order = { items: list(2, object({ count: integer(1, 9) })), note: or(undefined, text(1, 3, /^a*$/)) };
const good = { type: "order", items: [{ count: 1 }, { count: 9 }] };

test("a valid value is copied without its unknown fields", () => {
  const copy = fitting(variant({ order }), { ...good, more: 1 });
  expect(copy).toStrictEqual(good);
  expect(copy?.items[0]).not.toBe(good.items[0]);
});

test.each<[object, string, boolean]>([
  [{ type: "constructor" }, "type", false],
  [{ items: { length: 0 } }, "items", false],
  [{ items: [null] }, "items.0", false],
  [{ items: [{ count: 0 }] }, "items.0.count", false],
  [{ items: [{ count: 10 }] }, "items.0.count", false],
  [{ items: [{ count: 1.5 }] }, "items.0.count", false],
  [{ items: [...good.items, { count: 1 }] }, "items", true],
  [{ note: null }, "note", false],
  [{ note: "" }, "note", false],
  [{ note: "b" }, "note", false],
  [{ note: "aaaa" }, "note", true],
  [{ ["__proto__"]: 1 }, "__proto__", false],
])("%j is refused at %s", (change, place, isTooLong) => {
  expect(() => variant({ order }, "refused")({ ...good, ...change }, [])).toThrow(
    expect.objectContaining({ path: place.split("."), isTooLong }),
  );
});
