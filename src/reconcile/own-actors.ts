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
 * A script would add an actor in each of its runs. It therefore borrows the dot of its write, and continues the actor
 * that is named after that dot's actor. No other writer has that dot, and the value includes the earlier ones.
 *
 * A device cannot keep its actor across page loads, because a restored or copied profile would continue it from an
 * earlier step, and a merge keeps only one of the two continuations. Nor can a value drop old actors: an outbox may
 * deliver a value that still has them at any time, and a merge could not tell them from new ones.
 *
 * Limit: ACTORS_MAX actors, with least-recently-used eviction. A new actor replaces an evicted one when needed.
 */

import { LatestMap } from "../base/bounded-map.ts";

const ACTORS_MAX = 10_000;
/** The steps under a lent dot are numbered from its counter times this, so that two dots never have the same step. */
const STEPS_PER_LOAN = 1_024;

interface Loan {
  readonly actor: string;
  readonly counter: number;
}

interface Running {
  /** The actor of the change's first step in the last run, and that actor's step in the value before it. */
  from: Step | undefined;
  isFirstStep: boolean;
  loan: Loan | undefined;
  lentSteps: number;
  /** The number of actors in the value, if this run has added one. */
  joined: number;
}

/** The id of one change. */
export type Step = readonly [actor: string, step: number];

export class OwnActors {
  #running: Running | undefined;
  readonly #generateId: () => string;
  readonly #latest = new LatestMap<string, number>(ACTORS_MAX);

  /** `generateId` must generate a globally unique actor name. */
  constructor(generateId: () => string) {
    this.#generateId = generateId;
  }

  /** Returns a new, unique id for a change to a value that includes the changes in `seen`. */
  next(seen: readonly Step[]): Step {
    const outer = this.#running;
    if (outer?.loan !== undefined && ++outer.lentSteps < STEPS_PER_LOAN)
      return [lentActor(seen, outer.loan), outer.loan.counter * STEPS_PER_LOAN + outer.lentSteps];
    const running = this.#running?.isFirstStep === true ? this.#running : undefined;
    const [actor, step] = this.#repeated(seen, running?.from) ??
      seen.find(([actor, step]) => this.#latest.get(actor) === step) ?? [this.#generateId(), 0];
    if (running !== undefined) [running.from, running.isFirstStep] = [[actor, step], false];
    if (outer !== undefined && step === 0) outer.joined = seen.length;
    const next = (this.#latest.get(actor) ?? 0) + 1;
    this.#latest.set(actor, next);
    return [actor, next];
  }

  /** Has the effect of a reload, for simulations that run many pages in one process. */
  forget(): void {
    this.#latest.clear();
  }

  /** Whether this page has made the step. */
  owns([actor]: Step): boolean {
    return this.#latest.has(actor);
  }

  /** Returns a function that runs one change, any number of times. Each run discards the result of the one before. */
  readonly newRuns = () => {
    const running: Running = { from: undefined, isFirstStep: true, loan: undefined, lentSteps: 0, joined: 0 };
    const runs = <Result>(run: () => Result, loan?: Loan): Result => {
      const outer = this.#running;
      Object.assign(running, { isFirstStep: true, loan, lentSteps: 0, joined: 0 });
      this.#running = running;
      try {
        return run();
      } finally {
        this.#running = outer;
      }
    };
    return Object.assign(runs, { joined: () => running.joined });
  };

  /** Returns `from` if the value has exactly those steps of its actor that the discarded run started from. */
  #repeated(seen: readonly Step[], from: Step | undefined): Step | undefined {
    if (from === undefined || !this.owns(from)) return undefined;
    return (seen.find(([actor]) => actor === from[0])?.[1] ?? 0) === from[1] ? from : undefined;
  }
}

/**
 * The value's latest actor for this lender's actor. After a delete there is none, and the new one gets another name: a
 * merge with a concurrent value would take its steps to include the deleted ones.
 */
function lentActor(seen: readonly Step[], { actor, counter }: Loan): string {
  const prefix = actor.slice(-16);
  const [latest] = seen.filter(([name]) => name.startsWith(prefix)).sort((a, b) => b[1] - a[1]);
  return latest?.[0] ?? prefix + counter.toString(16);
}
