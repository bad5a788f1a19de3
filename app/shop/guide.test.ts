import { expect, test } from "vitest";
import { type Situation, nextStep } from "./guide.ts";

const START: Situation = {
  books: 0,
  hasOtherTab: false,
  cut: "none",
  hasChanged: false,
  conflicted: false,
  cameBack: false,
};

test("the guide leads through its steps in order, and highlights each step's control", () => {
  const changes: Partial<Situation>[] = [
    {},
    { books: 1 },
    { hasOtherTab: true },
    { cut: "here" },
    { hasChanged: true },
    { cut: "none", conflicted: true },
    { conflicted: false, cameBack: true },
  ];
  const situation = { ...START };
  const steps = changes.map((change) => nextStep(Object.assign(situation, change)));
  expect(steps.map(({ number }) => number)).toEqual([1, 2, 3, 4, 4, 5, undefined]);
  expect(steps.flatMap(({ control }) => control ?? [])).toEqual(["add", "open", "cut", "heal"]);
});

test("the two sides of a cut are asked for different changes", () => {
  expect(nextStep({ ...START, books: 1, cut: "here" }).text).toMatch(/^Remove/);
  expect(nextStep({ ...START, books: 1, cut: "elsewhere" }).text).toMatch(/^Add/);
});

test("a cut before the first book leads back to Heal, as there is nothing to remove", () => {
  expect(nextStep({ ...START, cut: "here" })).toMatchObject({ number: 1, control: "heal" });
});
