/** Answers for tests of marking: what a student who knows the solution would hand in. */

import { encodeRun } from "../../model/time/run-link.ts";
import { answerTo, timelineOf } from "../../assignments/assignment.ts";
import { assignmentNamed } from "../../assignments/index.ts";

export function rightChoices(task: string, seed: number): { choices: string[] } {
  return { choices: [...answerTo(assignmentNamed(task)!.pose(seed))] };
}

/** The run of the task's own solution, or only of its setup. */
export function runFor(task: string, seed: number, isSolved = true): { run: string } {
  const posed = assignmentNamed(task)!.pose(seed);
  const { run, now } = timelineOf(posed.options, [...posed.before, ...(isSolved ? posed.task.moves : [])]);
  return { run: encodeRun({ run, position: now }) };
}
