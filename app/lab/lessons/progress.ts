/** The learner's progress in each lesson: the predictions from finished rounds, saved in this browser. */

import { KeptMap } from "../../shared/kept-map.ts";

/** By lesson id. */
export type Progress = Readonly<Record<string, readonly string[]>>;

const kept = new KeptMap<readonly string[]>("tabring-lab", "lessons");

export async function keptProgress(): Promise<Progress> {
  return Object.fromEntries(await kept.all());
}

/** `choices` are the predictions, round by round. */
export function keepRounds(lesson: string, choices: readonly string[]): Promise<void> {
  return kept.keep(lesson, choices);
}

export function forgetLesson(lesson: string): Promise<void> {
  return kept.forget(lesson);
}
