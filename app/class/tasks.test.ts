import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { PLANS, TASK_GROUPS, taskNamed } from "./tasks.ts";

const guide = readFileSync(new URL("../../docs/teaching.md", import.meta.url), "utf8");

test.each(Object.entries(PLANS))("the guide's plan for %s minutes adds up and matches the page", (minutes, ids) => {
  const table = guide.split(`### ${minutes} minutes`)[1]!.split("\n#")[0]!;
  const rows = [...table.matchAll(/^\| (\d+) \| (?:"(.+?)")?/gm)];
  expect(rows.reduce((sum, row) => sum + Number(row[1]), 0)).toBe(Number(minutes));
  expect(rows.flatMap((row) => row[2] ?? [])).toEqual(ids.map((id) => taskNamed(id)?.title));
});

test("every task in the chooser has its own place and the title that the chooser shows", () => {
  const offered = Object.values(TASK_GROUPS).flat();
  const tasks = offered.map(({ id }) => taskNamed(id));
  expect(tasks.map((task) => task?.title)).toEqual(offered.map(({ title }) => title));
  expect(new Set(tasks.map((task) => task?.place)).size).toBe(offered.length);
});
