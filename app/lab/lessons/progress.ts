/**
 * A student's progress and predictions in each lesson, saved in this browser. A prediction is the id of a choice, or an
 * empty string if the student asked to see the result without predicting. A skipped round is `SKIPPED`.
 *
 * In a class, each student has progress of their own. Otherwise a shared tablet, or a lesson done at home, would skip
 * the rounds on which the class votes.
 */

import { desk } from "../../class/desk.svelte.ts";
import { SKIPPED } from "../../class/pupil.ts";
import { KeptMap } from "../../shared/kept-map.ts";

/** By lesson id: the first prediction of each finished round. Its length is where the lesson resumes. */
export type Progress = Readonly<Record<string, readonly string[]>>;

/** One entry per round that has been predicted, including a round that is not finished yet. */
export interface Predictions {
  readonly first: readonly string[];
  readonly last: readonly string[];
}

const kept = new KeptMap<readonly string[]>("tabring-lab", "lessons");

const ownPrefix = (): string => (desk.seatId === undefined ? "" : `${desk.seatId}:`);

/** The name under which something of the student at this page is saved. */
export const ownName = (name: string): string => ownPrefix() + name;

export async function keptProgress(): Promise<Progress> {
  const prefix = ownPrefix();
  const own = (await kept.all()).filter(([name]) => name.startsWith(prefix));
  return Object.fromEntries(own.map(([name, predictions]) => [name.slice(prefix.length), predictions]));
}

export function keepRounds(lesson: string, first: readonly string[]): Promise<void> {
  return kept.keep(ownName(lesson), first);
}

/** The most rounds of a lesson whose results the student has ever seen. Repeating the lesson does not lower it. */
export function seenRounds(progress: Progress, lesson: string): number {
  return Math.max(progress[lesson]?.length ?? 0, Number(progress[`${lesson}/seen`]?.[0] ?? 0));
}

export async function keepSeen(lesson: string, rounds: number): Promise<void> {
  if (rounds >= seenRounds(await keptProgress(), lesson)) await kept.keep(ownName(`${lesson}/seen`), [`${rounds}`]);
}

/** The last code that has passed an exercise's check, and the exercise's number at that time. */
export function passOf(progress: Progress, exercise: string): { seed: number; source: string } | undefined {
  const [seed, source] = progress[`passed/${exercise}`] ?? [];
  return source === undefined ? undefined : { seed: Number(seed), source };
}

export function keepPass(exercise: string, seed: number, source: string): Promise<void> {
  return kept.keep(ownName(`passed/${exercise}`), [`${seed}`, source]);
}

/** Earlier releases saved only the finished rounds, whose predictions then count as both first and last. */
export async function keptPredictions(lesson: string): Promise<Predictions> {
  const progress = await keptProgress();
  const finished = progress[lesson] ?? [];
  const read = (name: string) => progress[`${lesson}/${name}`] ?? [];
  const padded = (saved: readonly string[]) => [...saved, ...finished.slice(saved.length)];
  return { first: padded(read("first")), last: padded(read("last")) };
}

export async function keepPredictions(lesson: string, { first, last }: Predictions): Promise<void> {
  const name = ownName(lesson);
  await Promise.all([kept.keep(`${name}/first`, first), kept.keep(`${name}/last`, last)]);
}

/** Records a prediction for a round. It never replaces the first one, which was made without knowing the result. */
export function withPrediction({ first, last }: Predictions, round: number, choice: string): Predictions {
  const set = (all: readonly string[], value: string) =>
    Array.from({ length: Math.max(all.length, round + 1) }, (_, i) => (i === round ? value : (all[i] ?? SKIPPED)));
  const earlier = first[round] ?? SKIPPED;
  return { first: set(first, earlier === SKIPPED ? choice : earlier), last: set(last, choice) };
}
