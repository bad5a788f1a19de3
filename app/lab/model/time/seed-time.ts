/**
 * Time controls for a simulator seed. Seeking backwards restarts the seed and runs it up to the target time. The trace
 * then starts TOLD_MS before that time, because a large seed has too many events to keep.
 */

import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { SeedVariant } from "../../../../src/sim/seed-link.ts";
import type { LabAction } from "../worlds/actions.ts";
import type { LabTime } from "./lab-time.ts";
import { SeedWorld } from "../worlds/seed-world.ts";

export const TOLD_MS: Millis = 30_000;

export class SeedTime implements LabTime {
  readonly beginsAt: Millis = 0;
  readonly upcoming: readonly never[] = [];
  readonly #seed: number;
  readonly #variant: SeedVariant;
  #world: SeedWorld;
  #endsAt: Millis = 0;

  /** Starts at time 0. Throws `LabError` if the seed is out of range. */
  constructor(seed: number, variant: SeedVariant) {
    this.#seed = seed;
    this.#variant = variant;
    this.#world = new SeedWorld(seed, variant);
  }

  get world(): SeedWorld {
    return this.#world;
  }

  get now(): Millis {
    return this.#world.now;
  }

  /** The latest time that playback has reached so far. */
  get endsAt(): Millis {
    return Math.max(this.#endsAt, this.now);
  }

  playTo(at: Millis): void {
    this.#world.runUntil(at);
    this.#endsAt = this.endsAt;
  }

  seek(at: Millis): void {
    if (at < this.now || at > this.now + TOLD_MS) this.#world = new SeedWorld(this.#seed, this.#variant, at - TOLD_MS);
    this.playTo(at);
  }

  stepRecord(): boolean {
    const { traceCount } = this.#world;
    while (this.#world.traceCount === traceCount) if (!this.#world.step()) break;
    this.#endsAt = this.endsAt;
    return this.#world.traceCount > traceCount;
  }

  act(act: LabAction): void {
    this.#world.act(act);
  }
}
