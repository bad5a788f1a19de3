/**
 * An assignment: a simulated cluster generated from a seed, and a question about it.
 *
 * Answers are not stored. They are read from a second cluster with the same seed, in which the events described in the
 * question have been played.
 */

import { Calls } from "../model/tables/calls.ts";
import type { LabAction } from "../model/worlds/actions.ts";
import type { LabOptions } from "../model/worlds/options.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { type DoneAct, Timeline } from "../model/time/timeline.ts";
import { md5Hex } from "../../state/hash.ts";
import type { Drawing } from "../bench/node-tags.ts";
import type { Move } from "../lessons/lesson.ts";

/** `without` and `valueWords` hide the parts of the drawing that would give the answer away. */
export interface Posed extends Pick<Drawing, "without" | "valueWords"> {
  readonly options: LabOptions;
  /** Moves made before the student starts. */
  readonly before: readonly Move[];
  /** The key that the question is about. It is pinned on the ring. */
  readonly key: string;
  /** The panel that is open at first. It must not show the answer. */
  readonly panel: string;
  readonly question: string;
  readonly task: Choosing | Doing;
  readonly why: string;
}

/** A multiple-choice task. The answer is correct if it matches the simulation exactly. */
export interface Choosing {
  readonly by: "choosing";
  readonly choices: readonly { readonly id: string; readonly words: string }[];
  /** Whether several choices may be right. */
  readonly several: boolean;
  /** The events described in the question, with enough time for them to take effect. */
  readonly moves: readonly Move[];
  read(world: LabWorld): readonly string[];
  /** Advice for a student who chose wrongly. It addresses the mistake without naming the right choices. */
  hint(chosen: readonly string[], right: readonly string[]): string;
}

/** A hands-on task: the student must bring the cluster into a target state. */
export interface Doing {
  readonly by: "doing";
  /** Whether the student may send requests to the table. */
  readonly allowsCalls?: boolean;
  /** Returns the reason if this task forbids the action. `mark-run.ts` has the rules that all tasks share. */
  forbids?(act: LabAction): string | undefined;
  /** `acts` are all actions that led to this world, including the setup. */
  judge(world: LabWorld, acts: readonly DoneAct[]): Progress;
  /** One solution for the teacher, as moves; `words` describes it. */
  readonly moves: readonly Move[];
  readonly words: string;
}

export interface Progress {
  readonly done: boolean;
  /** What the student has achieved so far. */
  readonly summary: string;
  /** What to try next, if the task is not done. */
  readonly hint?: string;
  /** The number of faults that the student has caused, in a task that counts them. */
  readonly faults?: number;
  /** True if the run breaks the rules, and was therefore not judged. */
  readonly isRejected?: boolean;
}

export interface Assignment {
  readonly id: string;
  readonly title: string;
  /** A question for the class to discuss afterwards. */
  readonly discuss?: string;
  /** `seed` is any unsigned 32-bit integer. */
  pose(seed: number): Posed;
}

/** A random generator whose output depends only on the assignment and the seed. */
export class Draws {
  readonly #name: string;
  #drawn = 0;

  constructor(assignment: string, seed: number) {
    this.#name = `${assignment} ${seed}`;
  }

  /** An integer from 0 to `count` - 1. */
  below(count: number): number {
    return Math.floor((Number.parseInt(md5Hex(`${this.#name} ${this.#drawn++}`).slice(0, 8), 16) / 2 ** 32) * count);
  }

  one<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  /** Picks `count` items in random order. */
  some<T>(list: readonly T[], count: number): T[] {
    const left = [...list];
    return Array.from({ length: count }, () => left.splice(this.below(left.length), 1)[0]!);
  }
}

export function timelineOf(options: LabOptions, moves: readonly Move[]): Timeline {
  const timeline = new Timeline({ options, acts: [] }, Calls);
  for (const move of moves) {
    if (move.do === "wait") timeline.playTo(timeline.now + move.forMs);
    else timeline.act(move);
  }
  return timeline;
}

export function played(options: LabOptions, moves: readonly Move[]): LabWorld {
  return timelineOf(options, moves).world;
}

/** The ids of the right choices, sorted. For a `Doing`, it is `["done"]` if the stored solution works, else empty. */
export function answerTo({ options, before, task }: Posed): readonly string[] {
  const { world, run } = timelineOf(options, [...before, ...task.moves]);
  if (task.by === "choosing") return [...task.read(world)].sort();
  return task.judge(world, run.acts).done ? ["done"] : [];
}

export function answerWords({ task }: Posed, answer: readonly string[]): string {
  if (task.by === "doing") return task.words;
  const chosen = task.choices.filter(({ id }) => answer.includes(id));
  return chosen.map(({ words }) => words).join(", ") || "none of them";
}

export function isRight(chosen: readonly string[], answer: readonly string[]): boolean {
  return [...chosen].sort().join(" ") === [...answer].sort().join(" ");
}
