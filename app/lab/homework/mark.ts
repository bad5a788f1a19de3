/** The mark for one answer, and how an answer to an assignment or a "Break it" task gets it: by simulation. */

import { decodeRun } from "../model/time/run-link.ts";
import { LabError } from "../model/worlds/world.ts";
import { answerTo, answerWords, isRight } from "../assignments/assignment.ts";
import { assignmentNamed } from "../assignments/index.ts";
import { markRun } from "../assignments/mark-run.ts";
import type { Answer } from "./hand-in.ts";

export interface Mark {
  /** Undefined if the lecturer's page could not mark the answer, which must not count against the student. */
  readonly points: 0 | 1 | undefined;
  readonly summary: string;
  /** Whether the summary belongs in the notes of the results, because it says more than "wrong". */
  readonly isNoted?: boolean;
  /** The question that this student was asked, and the key that it is about. */
  readonly question?: string;
  readonly key?: string;
  /** The history in which the student's code fails, as the text of a replay link. */
  readonly replay?: string | undefined;
}

export interface MarkRequest {
  readonly task: string;
  readonly seed: number;
  readonly answer: Answer;
}

export const WRONG_KIND: Mark = { points: 0, summary: "The hand-in has the wrong kind of answer.", isNoted: true };

export function markAssignment({ task, seed, answer }: MarkRequest): Mark {
  const posed = assignmentNamed(task)!.pose(seed);
  const asked = { question: posed.question, key: posed.key };
  if (posed.task.by === "choosing") {
    const offered = posed.task.choices.map(({ id }) => id);
    if (!("choices" in answer)) return WRONG_KIND;
    if (!answer.choices.every((id) => offered.includes(id)))
      return { ...asked, points: 0, summary: "It contains a choice that this student was not offered.", isNoted: true };
    const right = answerTo(posed);
    const chose = `Chose: ${answerWords(posed, answer.choices)}.`;
    if (isRight(answer.choices, right)) return { ...asked, points: 1, summary: chose };
    return { ...asked, points: 0, summary: `${chose} Right answer: ${answerWords(posed, right)}.` };
  }
  if (!("run" in answer)) return WRONG_KIND;
  try {
    const { done, summary, isRejected = false } = markRun(posed, decodeRun(answer.run));
    return { ...asked, points: done ? 1 : 0, summary, isNoted: isRejected };
  } catch (error) {
    if (!(error instanceof LabError)) throw error;
    return { points: 0, summary: "The answer is not a valid run.", isNoted: true };
  }
}
