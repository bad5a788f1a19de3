import { expect, test } from "vitest";
import { settingsOf } from "./command-line.ts";

test("the flags set the minutes, the seed and the output", () => {
  expect(settingsOf(["--minutes", "10", "--seed", "7", "--json"])).toEqual({ minutes: 10, seed: 7, json: true });
  expect(settingsOf(["--minutes", "0.5"])).toMatchObject({ minutes: 0.5, json: false });
  expect(settingsOf(["--bank"])).toMatchObject({ bank: true });
});

test.each([
  ["--minutes", "0"],
  ["--minutes", "-1"],
  ["--minutes", "ten"],
  ["--minutes", ""],
  ["--minutes"],
  ["--seed", "1.5"],
  ["--seed", ""],
  ["--seed", "99999999999999999999"],
  ["--tabs", "9"],
  ["--bank", "--visitors"],
  ["10"],
])("%s %s is refused", (...args) => {
  expect(typeof settingsOf(args)).toBe("string");
});
