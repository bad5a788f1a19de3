/** The tasks that a teacher can set, their order in the lesson plans of `docs/teaching.md`, and their marking. */

import { type Assignment, answerTo, answerWords, isRight } from "../lab/assignments/assignment.ts";
import { assignmentNamed, assignments } from "../lab/assignments/index.ts";
import { EXERCISE_TITLES, isExerciseId } from "../lab/exercises/titles.ts";
import { lessonNamed, lessons } from "../lab/lessons/index.ts";
import type { Lesson } from "../lab/lessons/lesson.ts";
import { fragmentOfPlace, labPlaceIn } from "../lab/place.ts";
import type { ListedPupil } from "./teacher-state.svelte.ts";

export interface Task {
  /** Its address in the lab. */
  readonly place: string;
  readonly title: string;
}

/** The ids of lessons and assignments, by the minutes that they fill. Each plan starts in the shop. */
// prettier-ignore
export const PLANS: Readonly<Record<number, readonly string[]>> = {
  20: ["hinted-handoff", "hint-keeper", "cart"],
  30: ["cart", "last-ticket", "sleeping-leader"],
  45: ["partitioning", "owners", "quorums", "hinted-handoff", "hint-keeper", "vector-clocks", "cart"],
  90: [
    "partitioning", "owners", "gossip", "quorums", "acknowledged", "hinted-handoff", "hint-keeper", "read-repair",
    "vector-clocks", "versions-found", "make-versions", "cart", "last-write-wins",
  ],
};

const ROOM = { id: "room", title: "The room is the ring" };

/** `seed` is the number of an assignment. */
export function taskNamed(id: string, seed = 1): Task | undefined {
  if (id === ROOM.id) return { place: fragmentOfPlace({ page: "room" }), title: ROOM.title };
  if (isExerciseId(id)) return { place: fragmentOfPlace({ page: "exercise", id, seed }), title: EXERCISE_TITLES[id] };
  const [lesson, assignment] = [lessonNamed(id), assignmentNamed(id)];
  if (lesson !== undefined) return { place: fragmentOfPlace({ page: "lesson", id }), title: lesson.title };
  if (assignment === undefined) return undefined;
  const place = fragmentOfPlace({ page: "assignment", id, seed, answers: false });
  return { place, title: seed === 1 ? assignment.title : `${assignment.title} (number ${seed})` };
}

export const TASK_GROUPS = { "The whole class": [ROOM], Lessons: lessons, Assignments: assignments } as const;

export interface Question {
  readonly words: string;
  /**
   * Describes this question's part of an answer to the task; undefined if it has not been answered yet. The result is
   * projected, so for a known task it never contains text that the pupil sent.
   */
  said(answer: readonly string[]): string | undefined;
}

export interface Marking {
  readonly title: string;
  readonly questions: readonly Question[];
  /** Predictions in a lesson are not marked. */
  readonly right?: { readonly words: string; readonly why: string; is(answer: readonly string[]): boolean };
}

/** Cached, because marking an assignment runs a cluster simulation. */
const markings = new Map<string, Marking>();

export function markingOf(task: string): Marking {
  const marking = markings.get(task) ?? newMarking(task);
  markings.set(task, marking);
  return marking;
}

function newMarking(task: string): Marking {
  const place = labPlaceIn(task);
  const lesson = place?.page === "lesson" ? lessonNamed(place.id) : undefined;
  if (lesson !== undefined) return lessonMarking(lesson);
  if (place?.page === "room") return { title: ROOM.title, questions: [] };
  if (place?.page === "assignment") {
    const assignment = assignmentNamed(place.id);
    if (assignment !== undefined) return assignmentMarking(assignment, place.seed);
  }
  return { title: task, questions: [{ words: "This page does not know the task.", said: (all) => all.join(", ") }] };
}

function lessonMarking({ title, rounds }: Lesson): Marking {
  const questions = rounds.map(({ question, choices }, i): Question => ({
    words: question,
    said: (answer) =>
      answer[i] === undefined
        ? undefined
        : (Object.entries(choices).find(([id]) => id === answer[i])?.[1] ?? "no prediction"),
  }));
  return { title, questions };
}

function assignmentMarking(assignment: Assignment, seed: number): Marking {
  const posed = assignment.pose(seed);
  const isDoing = posed.task.by === "doing";
  const right = isDoing ? ["done"] : answerTo(posed);
  const said = (answer: readonly string[]): string =>
    isDoing ? (answer[0] === "done" ? "done" : "not done") : answerWords(posed, answer);
  return {
    title: taskNamed(assignment.id, seed)!.title,
    questions: [{ words: posed.question, said }],
    right: { words: answerWords(posed, right), why: posed.why, is: (answer) => isRight(answer, right) },
  };
}

/** All answered tasks, ordered by the number of persons who answered them. */
export function tasksByPopularity(pupils: readonly ListedPupil[]): string[] {
  const persons = new Map<string, Set<string>>();
  for (const { id, person = id, answers } of pupils)
    for (const { task } of answers) persons.set(task, (persons.get(task) ?? new Set<string>()).add(person));
  return [...persons].sort((a, b) => b[1].size - a[1].size).map(([task]) => task);
}

/** Counts how often each answer was given, most frequent first. */
export function tally(question: Question, answers: readonly (readonly string[])[]): [said: string, times: number][] {
  const times = new Map<string, number>();
  for (const said of answers.flatMap((answer) => question.said(answer) ?? []))
    times.set(said, (times.get(said) ?? 0) + 1);
  return [...times].sort((a, b) => b[1] - a[1]);
}
