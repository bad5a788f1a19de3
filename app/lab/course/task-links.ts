/** The titles and addresses of the tasks that the course's pages list. */

import { assignmentNamed } from "../assignments/index.ts";
import { EXERCISE_TITLES, isExerciseId } from "../exercises/titles.ts";
import { lessonNamed } from "../lessons/index.ts";
import type { Progress } from "../lessons/progress.ts";
import { fragmentOfPlace } from "../place.ts";

export interface TaskLink {
  readonly id: string;
  readonly title: string;
  readonly href: string;
  readonly about?: string;
  readonly state?: "new" | "begun" | "done";
}

export function lessonLinks(ids: readonly string[], progress: Progress): TaskLink[] {
  return ids
    .flatMap((id) => lessonNamed(id) ?? [])
    .map(({ id, title, idea, rounds }) => {
      const done = progress[id]?.length ?? 0;
      const state = done === 0 ? "new" : done < rounds.length ? "begun" : "done";
      return { id, title, about: idea, state, href: fragmentOfPlace({ page: "lesson", id }) };
    });
}

export function assignmentLinks(ids: readonly string[]): TaskLink[] {
  return ids
    .flatMap((id) => assignmentNamed(id) ?? [])
    .map(({ id, title }) => ({
      id,
      title,
      href: fragmentOfPlace({ page: "assignment", id, seed: 1, answers: false }),
    }));
}

export function exerciseLinks(ids: readonly string[]): TaskLink[] {
  return ids
    .filter(isExerciseId)
    .map((id) => ({ id, title: EXERCISE_TITLES[id], href: fragmentOfPlace({ page: "exercise", id, seed: 1 }) }));
}
