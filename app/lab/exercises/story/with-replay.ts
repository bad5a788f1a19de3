/** Adds to a verdict the text from which pages draw its history. */

import type { Verdict } from "../check.ts";
import { encodeReplay } from "./replay-link.ts";
import { storyOfNodes } from "./story-of-nodes.ts";
import { storyOfRun } from "./story-of-run.ts";

/** `bookkeeping` is that of the exercise's `problem`. */
export function withReplay(exercise: string, verdict: Verdict, bookkeeping?: readonly string[]): Verdict {
  const { history, counterexample } = verdict;
  const story = history
    ? storyOfNodes(exercise, history, bookkeeping)
    : counterexample && storyOfRun(exercise, counterexample);
  return story === undefined ? verdict : { ...verdict, replay: encodeReplay(story) };
}
