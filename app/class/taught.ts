/** The classes taught from this browser, with the teacher's settings. Tasks and answers are stored in the cluster. */

import type { Invite } from "../shared/invite.ts";
import { KeptMap } from "../shared/kept-map.ts";

export interface Taught {
  readonly invite: Invite;
  readonly atMs: number;
  /** The id of the plan. Earlier releases have only timed plans, and identify them by `minutes`. */
  readonly plan?: string;
  readonly minutes: number;
  /** The lab addresses of the tasks that have already been set. */
  readonly had: readonly string[];
  /** The ids of the students of previous groups, as earlier releases recorded them. */
  readonly unlisted: readonly string[];
}

export const taught = new KeptMap<Taught>("tabring-teacher", "classes");

/** Returns the classes, most recent first. */
export async function taughtClasses(): Promise<Taught[]> {
  return (await taught.all()).map(([, one]) => one).sort((a, b) => b.atMs - a.atMs);
}
