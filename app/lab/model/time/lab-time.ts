/**
 * The lab's time controls. They drive either a simulated run, which can be replayed from any point, or a recording of
 * real tabs.
 */

import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabAction } from "../worlds/actions.ts";
import type { LabWorld } from "../worlds/world.ts";

export interface LabTime {
  /** The world at `now`. Going back in time replaces it with a new object. */
  readonly world: LabWorld;
  readonly now: Millis;
  /** The earliest time that can be shown. */
  readonly beginsAt: Millis;
  readonly endsAt: Millis;
  /** The run's remaining actions, if `now` is before the end of the run. */
  readonly upcoming: readonly unknown[];
  /** Plays forward to the given time. Does nothing if that time has already passed. */
  playTo(at: Millis): void;
  /** Jumps forward or backward to the given time. */
  seek(at: Millis): void;
  /** Advances to the next trace record. Returns false if there is none. */
  stepRecord(): boolean;
  /** Performs an action. If it throws `LabError`, nothing was done. */
  act(act: LabAction): void;
}
