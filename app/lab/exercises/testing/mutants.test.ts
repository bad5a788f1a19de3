import { expect, test } from "vitest";
import { mutantsOf } from "./mutants.ts";
import { rightSolutions } from "./solution-set.ts";
import { SOLUTIONS } from "./solutions.ts";

const namesOf = (source: string): string[] => mutantsOf(source).map(({ name }) => name);

test("a mutant has one change, and is named after it", () => {
  expect(mutantsOf("const f = (a, b) => a < b;")).toEqual([
    { name: "f: f = (a, b) => a [< → <=] b;", source: "const f = (a, b) => a <= b;" },
    { name: "f: f = (a, b) => a [< → >] b;", source: "const f = (a, b) => a > b;" },
  ]);
});

test("names are unique, and an edit in another line changes none", () => {
  const source = "function f(x) {\n  g(x);\n  g(x);\n  return [...x, Math.max(x, 1)];\n}";
  const names = namesOf(source);
  expect(new Set(names).size).toBe(names.length);
  expect(namesOf(`const y = 2;\n${source.replace("{", "{\n  h();")}`)).toEqual(expect.arrayContaining(names));
});

// Checking the mutants takes minutes, and is left to `npm run exercises:mutants`.
test.each(Object.entries(SOLUTIONS))("%s explains only mutants that exist", (_, solutions) => {
  const sources = new Map(rightSolutions(solutions, 1));
  for (const [style, survivors] of Object.entries(solutions.survivors)) {
    const names = namesOf(sources.get(style) ?? "");
    expect(survivors.flatMap(({ mutants }) => mutants).filter((name) => !names.includes(name))).toEqual([]);
  }
});
