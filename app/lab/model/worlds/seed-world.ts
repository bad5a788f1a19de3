/**
 * Presents a simulator seed as a lab world, so that a failing seed can be inspected. It runs the same cluster, faults,
 * clients and checkers as `npm run sim`, message for message. Users cannot perform actions in it. States: running, then
 * over; `failure` describes the violated invariant, if any.
 *
 * Limits: the trace starts at `recordsFrom`, because a large seed has millions of events; flights are tracked from the
 * start. The final checks (node statistics and buckets) run in a single step.
 */

import type { ClusterParameters } from "../../../../src/core/dynamo/protocol/config.ts";
import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { SeedVariant } from "../../../../src/sim/seed-link.ts";
import { SeedRun } from "../../../../src/sim/swarm.ts";
import type { LabAction } from "./actions.ts";
import { SimulationObserver } from "./simulation-observer.ts";
import { WatchedWorld } from "./watched-world.ts";
import { LabError } from "./world.ts";

export const SWARM_SEED_MAX = Number.MAX_SAFE_INTEGER;

export class SeedWorld extends WatchedWorld {
  readonly abilities: ReadonlySet<LabAction["do"]> = new Set();
  readonly #run: SeedRun;
  readonly #recordsFrom: Millis;

  /** Throws `LabError` if the seed is out of range. */
  constructor(seed: number, variant: SeedVariant = {}, recordsFrom: Millis = 0) {
    if (!Number.isInteger(seed) || seed < 1 || seed > SWARM_SEED_MAX)
      throw new LabError("invalid", `The seed is ${seed}, but must be a positive integer. No world was created.`);
    const watch = new SimulationObserver(true);
    super(watch);
    this.#run = new SeedRun(seed, { ...variant, observer: watch.observer });
    watch.attach(this.#run.simulator);
    this.#recordsFrom = recordsFrom;
    this.#beginWhenDue();
  }

  get seed(): number {
    return this.#run.seed;
  }

  /** A one-line description of the cluster and its faults. */
  get shape(): string {
    return this.#run.shape;
  }

  get parameters(): ClusterParameters {
    return this.#run.parameters;
  }

  /** Which invariant was violated, and how; undefined if all have held so far. */
  get failure(): SeedRun["failure"] {
    return this.#run.failure;
  }

  get isOver(): boolean {
    return this.#run.isOver;
  }

  /** When the next event happens; undefined if the run is over. */
  get nextAt(): Millis | undefined {
    return this.isOver ? undefined : this.watch.nextAt;
  }

  protected get partitions(): number {
    return this.parameters.partitions;
  }

  /** Runs all events up to and including this time, or to the end of the run. */
  runUntil(at: Millis): void {
    if (!this.watch.recorder.isOn && at >= this.#recordsFrom) {
      this.#pass(() => this.#run.runUntil(this.#recordsFrom));
      this.#beginWhenDue();
    }
    this.#pass(() => this.#run.runUntil(at));
  }

  /** Runs the next event. Returns false if the run is over. */
  step(): boolean {
    let goesOn = false;
    this.#pass(() => (goesOn = this.#run.step()));
    this.#beginWhenDue();
    return goesOn;
  }

  act(_: LabAction): void {
    throw new LabError("not-able", "This run replays a simulator seed and cannot be changed. Nothing was done.");
  }

  #beginWhenDue(): void {
    if (!this.watch.recorder.isOn && this.now >= this.#recordsFrom) this.watch.begin(0);
  }

  /** Advances time, and adds the run's result to the trace when the run ends. */
  #pass(time: () => void): void {
    const wasOver = this.isOver;
    time();
    if (wasOver || !this.isOver) return;
    const { failure } = this;
    this.watch.recordWorldEvent(
      failure === undefined ? "the verdict: all invariants held" : `broken: ${failure.message}`,
    );
  }
}
