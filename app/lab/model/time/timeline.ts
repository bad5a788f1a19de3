/**
 * Time travel in a simulated world. A run consists of its options and its timed actions, so any point in it can be
 * recomputed. Seeking backwards restarts the run and replays it up to that time. A new action in the past forks the run
 * and discards all later actions.
 *
 * Actions happen on whole ticks (a sixteenth of a millisecond), after all other events that are due. A replay therefore
 * produces exactly the same trace, which `hash` verifies. Seeking backwards creates a new `world` object. Replays skip
 * actions that the world rejects; only a hand-crafted link contains any.
 *
 * Limits: ACTS_MAX actions; RUN_MS_MAX of virtual time.
 */

import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabAction } from "../worlds/actions.ts";
import type { Calls } from "../tables/calls.ts";
import type { LabTime } from "./lab-time.ts";
import type { LabOptions } from "../worlds/options.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";
import { LabError } from "../worlds/world.ts";

export const ACTS_MAX = 2_000;
export const RUN_MS_MAX: Millis = 24 * 3_600_000;
/** A power of two, so that ticks are exact in floating point, like the simulator's own times. */
export const TICKS_PER_MS = 16;

export interface DoneAct {
  /** The time of the action in milliseconds. It always falls exactly on a tick. */
  readonly at: Millis;
  readonly act: LabAction;
}

/** Everything needed to replay a run: the world's options, and the actions in the order they were performed. */
export interface Run {
  readonly options: LabOptions;
  readonly acts: readonly DoneAct[];
}

/** The first tick at or after this time. */
export function tickAt(at: Millis): Millis {
  return Math.ceil(at * TICKS_PER_MS) / TICKS_PER_MS;
}

export class Timeline implements LabTime {
  readonly beginsAt: Millis = 0;
  readonly #options: LabOptions;
  readonly #Calls: typeof Calls | undefined;
  #acts: DoneAct[];
  /** The number of actions in `#acts` that have been performed up to the current time. */
  #done = 0;
  #world: SimulatedWorld;
  /** The latest time that playback has reached since the run was last forked. */
  #endsAt: Millis = 0;

  /**
   * Starts at time 0. Throws `LabError` if the options or actions are invalid. Pass `WithCalls` if the run uses `call`
   * actions, which need the table code.
   */
  constructor({ options, acts }: Run, WithCalls?: typeof Calls) {
    if (acts.length > ACTS_MAX)
      throw new LabError("too-many", `A run can have at most ${ACTS_MAX} actions. Nothing was done.`);
    if (acts.some(({ at }, i) => at < (acts[i - 1]?.at ?? 0) || at > RUN_MS_MAX || tickAt(at) !== at))
      throw new LabError("invalid", "The actions of this run are out of order. Nothing was done.");
    this.#options = options;
    this.#acts = [...acts];
    this.#Calls = WithCalls;
    this.#world = new SimulatedWorld(options, WithCalls);
    this.#doDue();
    this.#endsAt = acts.at(-1)?.at ?? 0;
  }

  get world(): SimulatedWorld {
    return this.#world;
  }

  get now(): Millis {
    return this.#world.now;
  }

  get endsAt(): Millis {
    return Math.max(this.#endsAt, this.now);
  }

  get run(): Run {
    return { options: this.#options, acts: this.#acts };
  }

  /** The actions after the current time. */
  get upcoming(): readonly DoneAct[] {
    return this.#acts.slice(this.#done);
  }

  /** The trace hash. Identical runs have the same hash at the same time. */
  get hash(): string {
    return this.#world.traceHash;
  }

  /** Plays up to and including the given time. Does nothing if that time has already passed. */
  playTo(at: Millis): void {
    const until = Math.min(at, RUN_MS_MAX);
    for (let next = this.#next(); next !== undefined && next.at <= until; next = this.#next()) {
      this.#world.runUntil(next.at);
      this.#doDue();
    }
    this.#world.runUntil(until);
    this.#endsAt = Math.max(this.#endsAt, this.now);
  }

  /** Runs one simulator event, or the actions of one tick. Returns false at the end of the run. */
  step(): boolean {
    const next = this.#next();
    const nextAt = this.#world.nextAt;
    if ((next?.at ?? nextAt ?? Infinity) > RUN_MS_MAX) return false;
    if (next !== undefined && (nextAt === undefined || next.at < nextAt)) {
      this.#world.runUntil(next.at);
      this.#doDue();
    } else if (nextAt === undefined || nextAt > RUN_MS_MAX || !this.#world.step()) return false;
    this.#endsAt = Math.max(this.#endsAt, this.now);
    return true;
  }

  /** Steps until the trace has a new record. Returns false if none appears within `withinMs`. */
  stepRecord(withinMs: Millis = 60_000): boolean {
    const { traceCount } = this.#world;
    const until = this.now + withinMs;
    while (this.#world.traceCount === traceCount) if (this.now >= until || !this.step()) return false;
    return true;
  }

  /** Jumps to the given time. Going backward replays the run from the start. */
  seek(at: Millis): void {
    if (at < this.now) {
      this.#endsAt = this.endsAt;
      this.#world = new SimulatedWorld(this.#options, this.#Calls);
      this.#done = 0;
      this.#doDue();
    }
    this.playTo(at);
  }

  /** Discards all later actions. */
  fork(): void {
    this.#acts = this.#acts.slice(0, this.#done);
    this.#endsAt = this.now;
  }

  /** Performs the action at the next tick and forks the run. If it throws `LabError`, the run is unchanged. */
  act(act: LabAction): void {
    const at = tickAt(this.now);
    if (this.#done >= ACTS_MAX || at > RUN_MS_MAX)
      throw new LabError(
        "too-many",
        "This run has reached its action or time limit. Nothing was done. Start a new run, or rewind this one.",
      );
    this.#world.runUntil(at);
    this.#world.act(act);
    this.fork();
    this.#acts.push({ at, act });
    this.#done++;
  }

  #next(): DoneAct | undefined {
    return this.#acts[this.#done];
  }

  #doDue(): void {
    for (let next = this.#next(); next !== undefined && next.at <= this.now; next = this.#next()) {
      // First run the events that the previous action scheduled for this tick, as the original run did.
      this.#world.runUntil(next.at);
      this.#done++;
      try {
        this.#world.act(next.act);
      } catch (error) {
        if (!(error instanceof LabError)) throw error;
      }
    }
  }
}
