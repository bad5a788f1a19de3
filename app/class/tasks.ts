/** The tasks that a teacher can give. */

import { assignmentNamed } from "../lab/assignments/index.ts";
import { UNITS } from "../lab/course/units.ts";
import { EXERCISE_TITLES, isExerciseId } from "../lab/exercises/titles.ts";
import { lessonNamed, lessons } from "../lab/lessons/index.ts";
import { type LabPlace, fragmentOfPlace, labPlaceIn } from "../lab/place.ts";
import { type OwnQuestion, questionId } from "./own-question.ts";

export interface Task {
  /** Its address in the lab. */
  readonly place: string;
  readonly title: string;
  /** Present if the teacher wrote the task. */
  readonly question?: OwnQuestion;
}

const TITLES = { tour: "The tour", room: "The room is the ring" };
/** In UTF-16 units. The class's record allows 100. */
const QUESTION_TITLE_LENGTH_MAX = 60;

/** The title of a place that is a task; otherwise undefined. */
export function titleAt(place: LabPlace): string | undefined {
  if (place.page === "tour" || place.page === "room") return TITLES[place.page];
  if (place.page === "lesson") return lessonNamed(place.id)?.title;
  if (place.page !== "assignment" && place.page !== "exercise") return undefined;
  const { page, id, seed } = place;
  const title = page === "assignment" ? assignmentNamed(id)?.title : isExerciseId(id) ? EXERCISE_TITLES[id] : undefined;
  return title === undefined || seed === 1 ? title : `${title} (number ${seed})`;
}

/** Undefined if this release has no such task. */
export function taskAt(fragment: string): Task | undefined {
  const place = labPlaceIn(fragment);
  const title = place && titleAt(place);
  if (place === undefined || title === undefined) return undefined;
  return { place: fragmentOfPlace(place.page === "assignment" ? { ...place, answers: false } : place), title };
}

/** Number 1 of "Whose key is it?" has the tour's ring, key and answer. */
export const usualSeed = (name: string): number => (name === "owners" ? 2 : 1);

/** `seed` is the number of an assignment or exercise. An assignment that has the id of a lesson needs a prefix. */
export function taskNamed(name: string, seed = usualSeed(name)): Task | undefined {
  const id = name.replace("assignment/", "");
  const places: LabPlace[] = [
    name === "tour" || name === "room" ? { page: name } : { page: "lesson", id: name },
    { page: "assignment", id, seed, answers: false },
    { page: "exercise", id, seed },
  ];
  return places.map((place) => taskAt(fragmentOfPlace(place))).find((task) => task !== undefined);
}

export function taskOfQuestion(question: OwnQuestion): Task {
  const { text } = question;
  const start = text.slice(0, QUESTION_TITLE_LENGTH_MAX).replace(/[\ud800-\udbff]$/, "");
  const place = fragmentOfPlace({ page: "question", id: questionId(question) });
  return { place, title: start === text ? text : `${start}…`, question };
}

export interface TaskGroup {
  readonly id: string;
  readonly title: string;
  /** `name` is for `taskNamed`. */
  readonly tasks: readonly { readonly name: string; readonly kind: string }[];
}

const ofKind = (kind: string, names: readonly string[]) =>
  names.filter((name) => taskNamed(name) !== undefined).map((name) => ({ name, kind }));
const asAssignment = (id: string): string => (lessonNamed(id) ? `assignment/${id}` : id);

export const UNIT_TASKS: readonly TaskGroup[] = UNITS.map((unit, i) => ({
  id: unit.id,
  title: `${i + 1}. ${unit.title}`,
  tasks: [
    ...ofKind("Lesson", unit.lessons),
    ...ofKind("Question", unit.questions.map(asAssignment)),
    ...ofKind("Break it", unit.breakIt.map(asAssignment)),
    ...ofKind("Exercise", unit.exercises),
  ],
}));

const appendix = lessons.map(({ id }) => id).filter((id) => !UNITS.some((unit) => unit.lessons.includes(id)));

export const TASK_GROUPS: readonly TaskGroup[] = [
  { id: "together", title: "Together", tasks: ofKind("Activity", Object.keys(TITLES)) },
  ...UNIT_TASKS,
  { id: "appendix", title: "Appendix", tasks: ofKind("Lesson", appendix) },
];
