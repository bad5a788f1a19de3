import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { answerTo } from "../lab/assignments/assignment.ts";
import { assignmentNamed, assignments } from "../lab/assignments/index.ts";
import { EXERCISE_TITLES, RETIRED_EXERCISES } from "../lab/exercises/titles.ts";
import { lessons } from "../lab/lessons/index.ts";
import { nowCodec } from "./class-record.ts";
import { TIMED_PLANS } from "./plans/plan.ts";
import { TASK_GROUPS, taskNamed, taskOfQuestion, usualSeed } from "./tasks.ts";

const guide = readFileSync(new URL("../../docs/teaching.md", import.meta.url), "utf8");

test.each(Object.entries(TIMED_PLANS))(
  "the guide's plan for %s minutes adds up and matches the page",
  (minutes, ids) => {
    const section = guide.split("\n#").find((part) => new RegExp(`^## .*\\b${minutes}\\b.* minutes`).test(part))!;
    const [head, , ...rows] = [...section.matchAll(/^\|(.*)\|$/gm)].map((row) => row[1]!.split("|"));
    const column = Math.max(0, head!.indexOf(` of ${minutes} `));
    const planned = rows.filter((row) => Number(row[column]) > 0);
    expect(planned.reduce((sum, row) => sum + Number(row[column]), 0)).toBe(Number(minutes));
    const links = planned.flatMap((row) => /\[.+\)/.exec(row.at(-2)!)?.[0] ?? []);
    const linkTo = (id: string) =>
      id === "room" ? "#the-room-is-the-ring" : `http://localhost:8787/${taskNamed(id)!.place}`;
    expect(links).toEqual(ids.map((id) => `[${taskNamed(id, 1)!.title}](${linkTo(id)})`));
  },
);

const offered = TASK_GROUPS.flatMap(({ tasks }) => tasks.map(({ name }) => taskNamed(name, 1)!));

test("the chooser offers every lesson, assignment and exercise once", () => {
  const titles = [...lessons, ...assignments].map(({ title }) => title);
  const exercises = Object.entries(EXERCISE_TITLES).filter(([id]) => !RETIRED_EXERCISES.includes(id));
  const all = ["The tour", "The room is the ring", ...titles, ...exercises.map(([, title]) => title)];
  expect(offered.map(({ title }) => title).sort()).toEqual(all.sort());
});

test("every task fits into the class's record, and so does the longest question", () => {
  const question = taskOfQuestion({ text: `x${"📚".repeat(119)}`, choices: ["a", "b"] });
  for (const { place, title } of [...offered, question]) {
    const now = { n: 1, frozen: false, on: { place, title } };
    expect(nowCodec.decode(nowCodec.encode(now))).toEqual(now);
  }
});

test("the plans do not ask for the owners that the tour has just shown", () => {
  const [tour, planned] = [1, usualSeed("owners")].map((seed) => assignmentNamed("owners")!.pose(seed));
  expect(planned!.key).not.toBe(tour!.key);
  expect(answerTo(planned!)).not.toEqual(answerTo(tour!));
});
