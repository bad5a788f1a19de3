/** The tasks that a homework can contain. Assignments and exercises share one namespace of ids. */

import { assignments, breakItTasks, retiredAssignments } from "../assignments/index.ts";
import { EXERCISE_TITLES } from "../exercises/titles.ts";

interface Task {
  readonly id: string;
  readonly title: string;
}

export const TASK_KINDS: readonly { readonly kind: string; readonly tasks: readonly Task[] }[] = [
  { kind: "Assignments", tasks: assignments.filter((each) => !breakItTasks.includes(each)) },
  { kind: "Break it", tasks: breakItTasks },
  { kind: "Code exercises", tasks: Object.entries(EXERCISE_TITLES).map(([id, title]) => ({ id, title })) },
];

const TITLES = new Map(
  [...TASK_KINDS.flatMap(({ tasks }) => tasks), ...retiredAssignments].map(({ id, title }) => [id, title]),
);

export function isTask(id: string): boolean {
  return TITLES.has(id);
}

export function taskTitle(id: string): string {
  return TITLES.get(id) ?? id;
}
