import { expect, test } from "vitest";
import { CELL, Watchdog } from "./watchdog.ts";

test.each([
  ["one long call of the solution", 0, 1, 3],
  ["many short calls", 1, 1, undefined],
  ["a hang in the exercise's code", 0, 0, undefined],
])("only a solution that hangs is blamed: %s", (_, callsPerSecond, isInSolution, blamed) => {
  const watchdog = new Watchdog();
  watchdog.cells[CELL.search] = 3;
  watchdog.cells[CELL.isInSolution] = isInSolution;
  const answers = Array.from({ length: 6 }, (_each, second) => {
    watchdog.cells[CELL.call] = 1 + second * callsPerSecond;
    return watchdog.onSecond();
  });
  expect(answers.slice(-2)).toEqual([undefined, blamed]);
});
