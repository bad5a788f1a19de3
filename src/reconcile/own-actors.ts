/**
 * Assigns ids to this page's changes to counters and sets. An actor numbers its changes 1, 2, 3 and so on, and a value
 * that includes change n includes all earlier ones. An actor can therefore continue only on a value that includes its
 * latest change. After a stale read, a failed write, a delete or a reload, a new actor starts. The rule depends on
 * neither the key nor the store.
 *
 * A store may discard the result of a change and run the change again on another value. The second run then takes a
 * later step of the same actor. A merge treats the first result as replaced, so the change counts once even if both
 * results were stored, and running it again adds no actor to the value.
 *
 * Limit: ACTORS_MAX actors, with least-recently-used eviction. A new actor replaces an evicted one when needed.
 */

import { LatestMap } from "../base/bounded-map.ts";

const ACTORS_MAX = 10_000;

/** The id of one change. */
export type Step = readonly [actor: string, step: number];

export class OwnActors {
  /** While a change runs: the actor of its first step in the last run, and that actor's step in the value before it. */
  #running: { from: Step | undefined; isFirstStep: boolean } | undefined;
  readonly #generateId: () => string;
  readonly #latest = new LatestMap<string, number>(ACTORS_MAX);

  /** `generateId` must generate a globally unique actor name. */
  constructor(generateId: () => string) {
    this.#generateId = generateId;
  }

  /** Returns a new, unique id for a change to a value that includes the changes in `seen`. */
  next(seen: readonly Step[]): Step {
    const running = this.#running?.isFirstStep === true ? this.#running : undefined;
    const [actor, step] = this.#repeated(seen, running?.from) ??
      seen.find(([actor, step]) => this.#latest.get(actor) === step) ?? [this.#generateId(), 0];
    if (running !== undefined) [running.from, running.isFirstStep] = [[actor, step], false];
    const next = (this.#latest.get(actor) ?? 0) + 1;
    this.#latest.set(actor, next);
    return [actor, next];
  }

  /** Whether this page has made the step. */
  owns([actor]: Step): boolean {
    return this.#latest.has(actor);
  }

  /** Returns a function that runs one change, any number of times. Each run discards the result of the one before. */
  readonly newRuns = () => {
    const running = { from: undefined, isFirstStep: true };
    return <Result>(run: () => Result): Result => {
      const outer = this.#running;
      running.isFirstStep = true;
      this.#running = running;
      try {
        return run();
      } finally {
        this.#running = outer;
      }
    };
  };

  /** Returns `from` if the value has exactly those steps of its actor that the discarded run started from. */
  #repeated(seen: readonly Step[], from: Step | undefined): Step | undefined {
    if (from === undefined || !this.owns(from)) return undefined;
    return (seen.find(([actor]) => actor === from[0])?.[1] ?? 0) === from[1] ? from : undefined;
  }
}
