/** The results of one group as a table for export: a row for each student, and four columns for each question. */

import { type Group, isTime } from "./groups.ts";
import { ballotOf } from "./ballots.ts";
import { isCorrect, markingOf, tasksByPopularity } from "./marking.ts";
import type { OwnQuestions } from "./own-question.ts";
import { firstVotes } from "./pupil.ts";
import type { ListedPupil } from "./teacher-state.svelte.ts";

/** Marking a task runs a simulation, and a modified page can invent thousands of tasks. */
export const EXPORTED_TASKS_MAX = 200;

/** Local time in a form that spreadsheets read in every locale, such as 2026-03-09 14:05. */
export function timeText(ms: number): string {
  if (!isTime(ms)) return "";
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16).replace("T", " ");
}

export function dateText({ startedAtMs }: Group): string {
  return timeText(startedAtMs).slice(0, 10);
}

export function resultsFileName(group: Group): string {
  return `${`tabring ${group.name} ${dateText(group)}`.replace(/[^\p{L}\p{M}\p{N}]+/gu, "-")}.csv`;
}

export function resultRows(group: Group, students: readonly ListedPupil[], own?: OwnQuestions): (string | number)[][] {
  const begunAt = new Map<string, number>();
  for (const given of students.flatMap(({ answers }) => answers))
    begunAt.set(
      given.task,
      Math.min(begunAt.get(given.task) ?? Infinity, given.stamp, ...firstVotes(given).map(({ stamp }) => stamp)),
    );
  const tasks = tasksByPopularity(students)
    .slice(0, EXPORTED_TASKS_MAX)
    .sort((a, b) => begunAt.get(a)! - begunAt.get(b)!);
  const versions = new Map<string, number>();
  const columns = tasks.flatMap((task) => {
    const { title: words, questions } = markingOf(task, own);
    // A teacher's question keeps its text if only its answers are edited.
    const version = (versions.get(words) ?? 0) + 1;
    versions.set(words, version);
    const title = version === 1 ? words : `${words} (version ${version})`;
    return questions.map((question, round) => {
      const note = question.isSelfReported ? " (self-reported)" : questions.length > 1 ? `, question ${round + 1}` : "";
      return { task, round, question, label: title + note };
    });
  });
  const head = [
    ["Group", "Date", "Student", "Student number", "Last answer at"],
    ["Questions", "Answered", "Right at first", "Right at last"],
    ...columns.map(({ label }) =>
      ["first answer", "first answer at", "last answer", "first right"].map((part) => `${label}: ${part}`),
    ),
  ];
  const rows = students.map((student) => {
    const marked = columns.map(({ task, round, question }) => ({ question, ballot: ballotOf(student, task, round) }));
    const rightAt = (vote: "first" | "last") =>
      marked.filter((one) => isCorrect(one.question, one.ballot?.[vote])).length;
    const lastAt = timeText(student.answers.at(-1)?.stamp ?? 0);
    return [
      [group.name, dateText(group), student.name, student.number ?? "", lastAt],
      [columns.length, marked.filter(({ ballot }) => ballot).length, rightAt("first"), rightAt("last")],
      ...marked.map(({ question, ballot }) => {
        if (ballot === undefined) return ["", "", "", ""];
        const { first, firstStamp, last } = ballot;
        if (first === undefined) return ["not recorded", "", question.said(last), ""];
        const mark = question.solution === undefined ? "" : Number(isCorrect(question, first));
        return [question.said(first), timeText(firstStamp), question.said(last), mark];
      }),
    ].flat();
  });
  return [head.flat(), ...rows];
}
