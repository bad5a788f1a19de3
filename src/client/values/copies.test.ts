import { expect, test, vi } from "vitest";
import { isEqual } from "./copies.ts";

test("byte arrays are compared in place, without a copy as an array of numbers", () => {
  const bytes = (...values: number[]) => Object.assign(Uint8Array.from(values), { [Symbol.iterator]: iterate });
  const iterate = vi.fn(Reflect.get(Uint8Array.prototype, Symbol.iterator));
  const others = [bytes(1, 2), bytes(1, 3), bytes(1, 2, 0), [1, 2]];
  expect(others.map((other) => isEqual(bytes(1, 2), other))).toEqual([true, false, false, false]);
  expect(iterate).not.toHaveBeenCalled();
});
