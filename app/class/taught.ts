/** The classes that this browser has taught, with the teacher's own choices. Tasks and answers are in the cluster. */

import type { Invite } from "../shared/invite.ts";
import { KeptMap } from "../shared/kept-map.ts";

export interface Taught {
  readonly invite: Invite;
  readonly atMs: number;
  /** The lesson plan, by its length. */
  readonly minutes: number;
  /** The places of the tasks that the class has had. */
  readonly had: readonly string[];
  /** The ids of pupils who are listed only while they are here. */
  readonly unlisted: readonly string[];
  /** Whether pupils join as light clients. */
  readonly light: boolean;
}

export const taught = new KeptMap<Taught>("tabring-teacher", "classes");

/** The last one first. */
export async function taughtClasses(): Promise<Taught[]> {
  return (await taught.all()).map(([, one]) => one).sort((a, b) => b.atMs - a.atMs);
}
