/** Encodes a counterexample for a URL: the run as in any link of the lab, a tilde, and the steps as base64url JSON. */

import { fromBase64UrlEncoded, toBase64UrlEncoded } from "lib0/buffer";
import * as v from "valibot";
import { decodeRun, encodeRun } from "../../../src/lab/time/run-link.ts";
import { RUN_MS_MAX } from "../../../src/lab/time/timeline.ts";
import { LabError } from "../../../src/lab/worlds/world.ts";
import type { Counterexample } from "./exercise.ts";
import { EXERCISE_TITLES, type ExerciseId } from "./titles.ts";

export type Replay = Counterexample & { readonly id: ExerciseId };

const stepSchema = v.object({ says: v.string(), endsAt: v.pipe(v.number(), v.minValue(0), v.maxValue(RUN_MS_MAX)) });
const notesSchema = v.object({
  id: v.picklist(Object.keys(EXERCISE_TITLES) as ExerciseId[]),
  key: v.pipe(v.string(), v.nonEmpty(), v.maxLength(100)),
  steps: v.pipe(v.array(stepSchema), v.nonEmpty(), v.maxLength(50)),
  failure: v.string(),
});

export function encodeReplay(id: ExerciseId, { run, key, steps, failure }: Counterexample): string {
  // The run already contains the values.
  const notes = { id, key, steps: steps.map(({ says, endsAt }) => ({ says, endsAt })), failure };
  const json = new TextEncoder().encode(JSON.stringify(notes));
  return `${encodeRun({ run, position: 0 })}~${toBase64UrlEncoded(json)}`;
}

/** Throws `LabError` (bad-run) if the text is damaged. */
export function decodeReplay(text: string): Replay {
  const [run = "", notes = ""] = text.split("~");
  try {
    const json: unknown = JSON.parse(new TextDecoder().decode(fromBase64UrlEncoded(notes)));
    return { ...v.parse(notesSchema, json), run: decodeRun(run).run };
  } catch (error) {
    if (error instanceof LabError) throw error;
    throw new LabError("bad-run", "This link cannot be opened: it was truncated or modified. Check the code again.");
  }
}
