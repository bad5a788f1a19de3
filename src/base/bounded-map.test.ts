import { expect, test } from "vitest";
import { BoundedMap, LatestMap } from "./bounded-map.ts";

const filled = (map: Map<string, number>) => [...map.set("a", 1).set("b", 2).set("a", 3).set("c", 4)].join(" ");

test("a full BoundedMap evicts the key that was added first, even if its value was replaced", () => {
  expect(filled(new BoundedMap(2))).toBe("b,2 c,4");
});

test("a full LatestMap evicts the key that was set least recently", () => {
  expect(filled(new LatestMap(2))).toBe("a,3 c,4");
});
