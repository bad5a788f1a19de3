/** Adds to a verdict the text from which pages draw its failing history. */

import type { Verdict } from "../check.ts";
import { encodeReplay } from "./replay-link.ts";
import { storyOfNodes } from "./story-of-nodes.ts";
import { storyOfRun } from "./story-of-run.ts";

export function withReplay(exercise: string, verdict: Verdict): Verdict {
  const { history, counterexample } = verdict;
  const story = history ? storyOfNodes(exercise, history) : counterexample && storyOfRun(exercise, counterexample);
  return story === undefined ? verdict : { ...verdict, replay: encodeReplay(story) };
}
