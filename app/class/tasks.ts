/** The tasks that a teacher can give, and the lesson plans of docs/teaching.md. */

import { assignmentNamed, assignments } from "../lab/assignments/index.ts";
import { EXERCISE_TITLES, isExerciseId } from "../lab/exercises/titles.ts";
import { lessonNamed, lessons } from "../lab/lessons/index.ts";
import { type LabPlace, fragmentOfPlace } from "../lab/place.ts";
import type { OwnQuestion } from "./own-question.ts";

export interface Task {
  /** Its address in the lab. */
  readonly place: string;
  readonly title: string;
  /** Present if the teacher wrote the task. */
  readonly question?: OwnQuestion;
}

/** The ids of tasks, by the minutes that they fill. Each plan starts in the shop, while students join. */
// prettier-ignore
export const PLANS: Readonly<Record<number, readonly string[]>> = {
  20: ["tour", "cart"],
  30: ["last-ticket", "sleeping-leader"],
  45: ["tour", "owners", "stale-read", "room"],
  90: ["tour", "owners", "hinted-handoff", "stale-read", "assignment/stale-read", "room", "merge-carts"],
};

const TITLES = { tour: "The tour", room: "The room is the ring" };

/** The title of a place that is a task; otherwise undefined. */
export function titleAt(place: LabPlace): string | undefined {
  if (place.page === "tour" || place.page === "room") return TITLES[place.page];
  if (place.page === "lesson") return lessonNamed(place.id)?.title;
  if (place.page !== "assignment" && place.page !== "exercise") return undefined;
  const { page, id, seed } = place;
  const title = page === "assignment" ? assignmentNamed(id)?.title : isExerciseId(id) ? EXERCISE_TITLES[id] : undefined;
  return title === undefined || seed === 1 ? title : `${title} (number ${seed})`;
}

/** `seed` is the number of an assignment or exercise. */
export function taskNamed(name: string, seed = 1): Task | undefined {
  const id = name.replace("assignment/", "");
  const places: LabPlace[] = [
    name === "tour" || name === "room" ? { page: name } : { page: "lesson", id: name },
    { page: "assignment", id, seed, answers: false },
    { page: "exercise", id, seed },
  ];
  const place = places.find((each) => titleAt(each) !== undefined);
  return place && { place: fragmentOfPlace(place), title: titleAt(place)! };
}

const listOf = (titles: Readonly<Record<string, string>>) =>
  Object.entries(titles).map(([id, title]) => ({ id, title }));

export const TASK_GROUPS = {
  Together: listOf(TITLES),
  Lessons: lessons,
  // An assignment that has the id of a lesson needs a prefix.
  Assignments: assignments.map(({ id, title }) => ({ id: lessonNamed(id) ? `assignment/${id}` : id, title })),
  "Code exercises": listOf(EXERCISE_TITLES),
} as const;
