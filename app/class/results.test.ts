import { expect, test } from "vitest";
import { firstGroup } from "./groups.ts";
import { ballotOf } from "./ballots.ts";
import { markingOf, tally } from "./marking.ts";
import { type Pupil, SKIPPED, answered, mergePupil } from "./pupil.ts";
import { resultRows, resultsFileName } from "./results.ts";
import { taskOfQuestion } from "./tasks.ts";

const LESSON = "#/lab/lesson/quorums";
const ASSIGNMENT = "#/lab/assignment/acknowledged?seed=1";
const EXERCISE = "#/lab/exercise/counter?seed=1";
const GROUP = { ...firstGroup([]), name: "Mon/Tue 李", startedAtMs: new Date(2026, 2, 9, 23, 30).getTime() };

function student(name: string, ...answers: [task: string, ...answer: string[]][]): Pupil {
  const joined: Pupil = { id: name, name, stamp: 1, answers: [] };
  return answers.reduce((pupil, [task, ...answer]) => answered(pupil, task, answer), joined);
}

test("going back in a lesson changes neither the first prediction nor a later round", () => {
  const ada = student("Ada", [LESSON, "x"], [LESSON, "x", "y"], [LESSON, "z"], [LESSON, ""]);
  expect([0, 1, 2].map((round) => ballotOf(ada, LESSON, round))).toMatchObject([
    { first: ["x"], last: ["z"] },
    { first: ["y"], last: ["y"] },
    undefined,
  ]);
});

test("a skipped round has no answer, and a later vote in it is its first", () => {
  const late = student("Ada", [LESSON, SKIPPED, "y"]);
  expect(ballotOf(late, LESSON, 0)).toBeUndefined();
  expect(resultRows(GROUP, [late])[1]![6]).toBe(1);
  const back = answered(answered(late, LESSON, ["x"]), LESSON, [SKIPPED, "z"]);
  const otherTab = student("Ada", [LESSON, "x"]);
  const ballots = (pupil: Pupil) => [0, 1].map((round) => ballotOf(pupil, LESSON, round));
  const x = { first: ["x"], last: ["x"] };
  expect(ballots(back)).toMatchObject([x, { first: ["y"], last: ["z"] }]);
  const latest = answered(answered(late, LESSON, [SKIPPED, "w"]), LESSON, [SKIPPED, "z"]);
  expect(ballots(mergePupil([otherTab, latest]))).toMatchObject([x, { first: ["y"], last: ["z"] }]);
});

test("answers to a teacher's question keep their words and marks when it is edited, and a poll has no marks", () => {
  const asked = { text: "Which?", choices: ["CP", "AP"], right: 1 };
  const tasks = [asked, { text: "Which?", choices: ["AP", "CP"] }].map(taskOfQuestion);
  const ada = student("Ada", [tasks[0]!.place, "1"], [tasks[1]!.place, "1"], [tasks[1]!.place, "<b>"]);
  const [head, row] = resultRows(GROUP, [ada], new Map(tasks.map(({ place, question }) => [place, question!])));
  expect(Object.fromEntries(head!.map((name, i) => [name, row![i]]))).toMatchObject({
    "Which?: first answer": "B. AP",
    "Which?: first right": 1,
    "Which? (version 2): first answer": "B. CP",
    "Which? (version 2): last answer": "no answer",
    "Which? (version 2): first right": "",
  });
});

test.each(["lesson/placements", "lesson/dots", "assignment/make-versions?seed=1"])(
  "%s is no longer offered, but old answers to it still find their questions",
  (task) => expect(markingOf(`#/lab/${task}`).questions).not.toEqual([]),
);

test("the first answer and the student number survive a stored version that lacks them, in any order", () => {
  const ada = { ...student("Ada", [ASSIGNMENT, "ok"]), number: "007" };
  const stamp = ada.answers[0]!.stamp + 1;
  const rewritten = { ...student("Ada"), answers: [{ task: ASSIGNMENT, answer: ["failed"], tries: 2, stamp }] };
  expect(ballotOf(rewritten, ASSIGNMENT, 0)).toMatchObject({ first: undefined, last: ["failed"] });
  const merged = mergePupil([ada, rewritten]);
  expect(mergePupil([rewritten, ada])).toEqual(merged);
  expect(merged.number).toBe("007");
  expect(ballotOf(merged, ASSIGNMENT, 0)).toMatchObject({ first: ["ok"], last: ["failed"] });
});

test("the tally counts both votes of one round, and lists the choices in their own order", () => {
  const question = markingOf(ASSIGNMENT).questions[0]!;
  const students = [student("Ada", [ASSIGNMENT, "ok"], [ASSIGNMENT, "failed"]), student("Ben", [ASSIGNMENT, "failed"])];
  const ballots = [...students, student("Cem")].flatMap((one) => ballotOf(one, ASSIGNMENT, 0) ?? []);
  expect(tally(question, ballots)).toEqual([
    { said: question.said(["ok"]), first: 1, last: 0 },
    { said: question.said(["failed"]), first: 1, last: 2 },
  ]);
});

test("the export has a row for each student, with totals, and marks self-reported tasks", () => {
  const ada = student("Ada", [LESSON, ""], [LESSON, "failed"], [LESSON, "failed", "after"], [EXERCISE, "done"]);
  const [head, ...rows] = resultRows(GROUP, [{ ...ada, number: "007" }, student("Ben", ["invented", "x"])]);
  const [first, second] = rows.map((row) => Object.fromEntries(head!.map((name, i) => [name, row[i]] as const)));
  const [lesson, exercise] = [markingOf(LESSON), markingOf(EXERCISE)];
  expect(rows.map((row) => row.length)).toEqual([head!.length, head!.length]);
  expect(first).toMatchObject({
    Group: GROUP.name,
    Date: "2026-03-09",
    "Student number": "007",
    "Last answer at": expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d$/) as string,
    Answered: 3,
    "Right at first": 2,
    "Right at last": 3,
    [`${lesson.title}, question 1: first answer`]: "no prediction",
    [`${lesson.title}, question 1: last answer`]: lesson.questions[0]!.said(["failed"]),
    [`${lesson.title}, question 1: first right`]: 0,
    [`${exercise.title} (self-reported): last answer`]: "done",
  });
  expect(second).toMatchObject({ Student: "Ben", Questions: 4, Answered: 0, "Right at last": 0 });
  expect(resultsFileName(GROUP)).toBe("tabring-Mon-Tue-李-2026-03-09.csv");
});
