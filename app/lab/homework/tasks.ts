/** The tasks that a homework can contain. Assignments and exercises share one namespace of ids. */

import { assignments, breakItTasks, retiredAssignments } from "../assignments/index.ts";
import { EXERCISE_TITLES, type ExerciseId, RETIRED_EXERCISES, isExerciseId } from "../exercises/titles.ts";

interface Task {
  readonly id: string;
  readonly title: string;
}

/**
 * Links, seeds, drafts and hand-ins all depend on a task's id, so a released id keeps its meaning. An exercise whose
 * task has changed gets a new id in homework, so that a saved link still opens the task that was set.
 */
const EXERCISE_OF_TASK = new Map<string, ExerciseId>([
  ["small-dynamo", "first-dynamo"],
  ["small-dynamo-2", "small-dynamo"],
]);

/** Undefined unless the task is a code exercise. */
export function exerciseOf(task: string): ExerciseId | undefined {
  return EXERCISE_OF_TASK.get(task) ?? (isExerciseId(task) ? task : undefined);
}

/** The id that an exercise or an assignment has in a new homework. */
export function newTaskOf(id: string): string {
  return [...EXERCISE_OF_TASK].find(([, exercise]) => exercise === id)?.[0] ?? id;
}

const exercises = Object.entries(EXERCISE_TITLES)
  .filter(([id]) => !RETIRED_EXERCISES.includes(id))
  .map(([id, title]) => ({ id, title }));

export const TASK_KINDS: readonly { readonly kind: string; readonly tasks: readonly Task[] }[] = [
  { kind: "Assignments", tasks: assignments.filter((each) => !breakItTasks.includes(each)) },
  { kind: "Break it", tasks: breakItTasks },
  { kind: "Code exercises", tasks: exercises.map(({ id, title }) => ({ id: newTaskOf(id), title })) },
];

const TITLES = new Map(
  [...TASK_KINDS.flatMap(({ tasks }) => tasks), ...exercises, ...retiredAssignments].map(({ id, title }) => [
    id,
    title,
  ]),
);

export function isTask(id: string): boolean {
  return TITLES.has(id);
}

export function taskTitle(id: string): string {
  return TITLES.get(id) ?? id;
}
