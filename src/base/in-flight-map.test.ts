import { expect, test } from "vitest";
import { InFlightMap } from "./in-flight-map.ts";

test("an InFlightMap behaves like a Map, also when it changes during an iteration", () => {
  const transcriptOf = (map: InFlightMap<number, object> | Map<number, object>) => {
    const seen: unknown[] = [];
    for (let key = 0; key < 5; key++) map.set(key, { key });
    for (const [key, value] of map) {
      seen.push(key, value, map.delete(key + 1), map.has(key + 1), map.get(key + 1));
      if (key === 0) for (const other of [4, 1, 0]) map.set(other, { other });
    }
    seen.push(map.size, [...map.keys()], [...map.values()]);
    map.clear();
    return [...seen, map.size, map.get(0)];
  };
  expect(transcriptOf(new InFlightMap())).toEqual(transcriptOf(new Map()));
});
