/** The titles and addresses of the tasks that the course's pages list. */

import { assignmentNamed } from "../assignments/index.ts";
import { EXERCISE_TITLES, isExerciseId } from "../exercises/titles.ts";
import { lessonNamed } from "../lessons/index.ts";
import { type Progress, passOf, seenRounds } from "../lessons/progress.ts";
import { fragmentOfPlace } from "../place.ts";
import { workedHistoryNamed } from "./worked/index.ts";
import { progressName } from "./worked/worked-history.ts";

export interface TaskLink {
  readonly id: string;
  readonly title: string;
  readonly href: string;
  readonly about?: string;
  readonly state?: "new" | "begun" | "done";
}

function stateOf(seen: number, questions: number): NonNullable<TaskLink["state"]> {
  return seen === 0 ? "new" : seen < questions ? "begun" : "done";
}

export function lessonLinks(ids: readonly string[], progress: Progress): TaskLink[] {
  return ids
    .flatMap((id) => lessonNamed(id) ?? [])
    .map(({ id, title, idea, rounds }) => {
      const state = stateOf(seenRounds(progress, id), rounds.length);
      return { id, title, about: idea, state, href: fragmentOfPlace({ page: "lesson", id }) };
    });
}

export function workedLinks(ids: readonly string[], progress: Progress): TaskLink[] {
  return ids
    .flatMap((id) => workedHistoryNamed(id) ?? [])
    .map((history) => ({
      id: progressName(history),
      title: history.title,
      about: `Prepares “${EXERCISE_TITLES[history.id]}”.`,
      state: stateOf(seenRounds(progress, progressName(history)), history.questions.length),
      href: fragmentOfPlace({ page: "worked", id: history.id }),
    }));
}

export function assignmentLinks(ids: readonly string[], progress: Progress): TaskLink[] {
  return ids
    .flatMap((id) => assignmentNamed(id) ?? [])
    .map(({ id, title }) => ({
      id,
      title,
      ...(seenRounds(progress, `solved/${id}`) > 0 && { state: "done" }),
      href: fragmentOfPlace({ page: "assignment", id, seed: 1, answers: false }),
    }));
}

export function exerciseLinks(ids: readonly string[], progress: Progress): TaskLink[] {
  return ids.filter(isExerciseId).map((id) => ({
    id,
    title: EXERCISE_TITLES[id],
    ...(passOf(progress, id) && { state: "done" }),
    href: fragmentOfPlace({ page: "exercise", id, seed: 1 }),
  }));
}
