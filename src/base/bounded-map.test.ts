import { expect, test } from "vitest";
import { BoundedMap, LatestMap } from "./bounded-map.ts";

const filled = (map: Map<string, number>) => [...map.set("a", 1).set("b", 2).set("a", 3).set("c", 4)].join(" ");

test("a full BoundedMap evicts the key that was added first, even if its value was replaced", () => {
  expect(filled(new BoundedMap(2))).toBe("b,2 c,4");
});

test("a full LatestMap evicts the key that was set least recently", () => {
  expect(filled(new LatestMap(2))).toBe("a,3 c,4");
});

test("eviction keeps its order across deletes, renewals and a clear", () => {
  const map = new LatestMap<number, number>(5);
  let expected: number[] = [];
  for (let step = 1; step < 1_000; step++) {
    const key = (step * step) % 23;
    expected = step % 100 === 0 ? [] : expected.filter((each) => each !== key);
    if (step % 100 === 0) map.clear();
    else if (step % 7 === 0) map.delete(key);
    else {
      map.set(key, step);
      expected = [...expected, key].slice(-5);
    }
    expect([...map.keys()]).toEqual(expected);
  }
});
