/**
 * What a lesson draws. A subject is plain data that is read from the world, so it can be tested without a browser, and
 * shown on a laptop, a phone or a projector alike. `Subject.svelte` draws it.
 */

import type { LabWorld } from "../model/worlds/world.ts";

/** Each drawing extends this with its own data. */
export interface Subject {
  /** The name of the component in `drawings/`. It gets the props `subject` and `session`. */
  readonly of: string;
  /** The text alternative: what the drawing shows now, in a few sentences. */
  readonly says: string;
}

/** While the question is open, a subject must not give the answer away. */
export type Phase = "asking" | "playing" | "answered";

/** Called several times a second while a round plays. */
export type SubjectOf = (world: LabWorld, round: { readonly phase: Phase; readonly key: string }) => Subject;
