import { expect, test } from "vitest";
import { type Plan, planFile, planFragment, readPlan, stepTitle, taskOfStep } from "./plan.ts";

const question = { text: "<b>Which</b> 李?", choices: ["CP", "AP"], right: 1 };
const plan: Plan = { name: "Week 3", steps: ["#/lab/lesson/quorums", question, "#/lab/lesson/from-the-future"] };

test("a plan survives its file, and its link when a mail has wrapped and quoted it", () => {
  const link = `https://example.org/${planFragment(plan)}`;
  for (const text of [planFile(plan), link, link.replace(/.{70}/g, "$&\r\n> ")])
    expect(readPlan(text)).toEqual({ plan });
});

test("a file may have a byte order mark, comments and trailing commas", () => {
  const edited = planFile(plan).replace('future"', 'future", /* more soon */');
  expect(readPlan(`\uFEFF// Monday\n${edited}`)).toEqual({ plan });
});

test("a step that is no task of this release is kept, labelled, and never given", () => {
  for (const step of ["#/lab/lesson/from-the-future", "javascript:alert(1)", "#/lab/homework"]) {
    expect(taskOfStep(step)).toBeUndefined();
    expect(stepTitle(step)).toContain("Skipped");
  }
  expect(taskOfStep("#/lab/assignment/owners?seed=3&answers")?.place).toBe("#/lab/assignment/owners?seed=3");
});

test.each([
  [planFragment(plan).slice(0, -9), "truncated"],
  [planFile(plan).replace('"Week 3"', "“Week 3”"), "line 3, column 11"],
  [planFile(plan).replace('3",', '3"').replaceAll("\n", "\r\n"), "line 4, column 3"],
  ['{\n"steps": [', "truncated at line 2"],
  [`{"steps":${"[".repeat(100_000)}`, "nested too deeply"],
  ["null", "not a plan"],
  [planFile(plan).replace("plan-1", "plan-2"), "newer release"],
  [planFile({ ...plan, steps: [{ ...question, right: 2 }] }), "Step 1: The right answer is not"],
  [planFile({ ...plan, steps: [{ ...question, choices: ["a", " a"] }] }), "Two answers are the same"],
])("a plan that cannot be read says why (%#)", (text, why) => {
  expect(readPlan(text)).toEqual({ fault: expect.stringContaining(why) as string });
});
