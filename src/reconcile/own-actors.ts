/**
 * Assigns ids to this page's changes to counters and sets. An actor numbers its changes 1, 2, 3 and so on, and a value
 * that includes change n includes all earlier ones. An actor can therefore continue only on a value that includes its
 * latest change. After a stale read, a failed write, a delete or a reload, a new actor starts. The rule does not
 * depend on the key.
 *
 * A store may discard the result of a change and run the change again on another value. The second run then takes a
 * later step of the same actor. A merge treats the first result as replaced, so the change counts once even if both
 * results were stored, and running it again adds no actor to the value. Another store of the page therefore never
 * continues that actor: it would not know that its steps are replaced too.
 *
 * A script would add an actor in each of its runs. It therefore borrows the dot of its write, and continues the actor
 * that is named after that dot's actor. No other writer has that dot, and the value includes the earlier ones.
 *
 * A device cannot keep its actor across page loads, because a restored or copied profile would continue it from an
 * earlier step, and a merge keeps only one of the two continuations. Values drop old actors instead (`actor-ages.ts`).
 *
 * Limit: ACTORS_MAX actors, with least-recently-used eviction. A new actor replaces an evicted one when needed.
 */

import { LatestMap } from "../base/bounded-map.ts";
import { type Era, type Seen, birthFor, birthOf, datedActor, dueLineOf, lineOf, successorOf } from "./actor-ages.ts";
import type { OwnSteps } from "./redating.ts";

const ACTORS_MAX = 10_000;
/** The steps under a lent dot are numbered from its counter times this, so that two dots never have the same step. */
const STEPS_PER_LOAN = 1_024;

interface Loan {
  readonly actor: string;
  readonly counter: number;
}

interface Running {
  /** The actors of the store that runs the change. */
  readonly ofStore: LatestMap<string, true> | undefined;
  /** The actor of the change's first step in the last run, and that actor's step in the value before it. */
  from: Step | undefined;
  isFirstStep: boolean;
  loan: Loan | undefined;
  lentSteps: number;
  /** The number of actors in the value, if this run has added one. */
  joined: number;
  era: Era | undefined;
  /** The steps that this run has made under actors with a birth. */
  steps: OwnSteps[];
  /** Whether the value could have dropped old actors if it had come from a complete read. */
  wantsRead: boolean;
}

/** The id of one change. */
export type Step = readonly [actor: string, step: number];

export class OwnActors {
  #running: Running | undefined;
  readonly #generateId: () => string;
  readonly #latest = new LatestMap<string, number>(ACTORS_MAX);
  readonly #byStore = new WeakMap<object, LatestMap<string, true>>();

  /** `generateId` must generate a globally unique actor name. */
  constructor(generateId: () => string) {
    this.#generateId = generateId;
  }

  /** The era of the change that is running. Undefined if its actors must have no birth. */
  get era(): Era | undefined {
    return this.#running?.era;
  }

  /**
   * Returns a new, unique id for a change to a value that includes the changes in `seen`. `sumOf` returns an actor's
   * sum in a counter.
   */
  next(seen: readonly Step[], sumOf?: (actor: string) => number): Step {
    const run = this.#running;
    const vector = new Map(seen);
    if (run?.era !== undefined && run.era.isComplete !== true)
      run.wantsRead = dueLineOf(vector, run.era) > lineOf(vector);
    if (run?.loan !== undefined && ++run.lentSteps < STEPS_PER_LOAN)
      return [lentActor(seen, run.loan), run.loan.counter * STEPS_PER_LOAN + run.lentSteps];
    const from = this.#stepToFollow(vector);
    const [actor] = from;
    if (run !== undefined) noteStep(run, from, seen.length, sumOf);
    const next = (this.#latest.get(actor) ?? 0) + 1;
    this.#latest.set(actor, next);
    run?.ofStore?.set(actor, true);
    return [actor, next];
  }

  /** Has the effect of a reload, for simulations that run many pages in one process. */
  forget(): void {
    this.#latest.clear();
  }

  /** Whether this page has made the step, or else this one of its stores. */
  owns([actor]: Step, store?: object): boolean {
    return (store ? this.#byStore.get(store) : this.#latest)?.has(actor) === true;
  }

  /** Returns a function that runs one change, any number of times. Each run discards the result of the one before. */
  readonly newRuns = (store?: object) => {
    if (store !== undefined && !this.#byStore.has(store)) this.#byStore.set(store, new LatestMap(ACTORS_MAX));
    const running = { ofStore: store && this.#byStore.get(store), from: undefined, ...newRun(undefined, undefined) };
    const runs = <Result>(run: () => Result, loan?: Loan, era?: Era): Result => {
      const outer = this.#running;
      this.#running = Object.assign(running, newRun(loan, era));
      try {
        return run();
      } finally {
        this.#running = outer;
      }
    };
    return Object.assign(runs, {
      joined: () => running.joined,
      steps: () => running.steps,
      wantsRead: () => running.wantsRead,
    });
  };

  /** The actor of the next change, and its step in the value: a discarded run's, a current one, or a new one. */
  #stepToFollow(seen: Seen): Step {
    const run = this.#running;
    const repeated = run?.isFirstStep === true ? this.#repeated(seen, run.from, run.era) : undefined;
    if (repeated !== undefined) return repeated;
    const birth = birthFor(run?.era?.generation ?? Infinity, lineOf(seen));
    const isCurrent = (actor: string) => birthOf(actor) === birth || run?.steps.some((own) => own.actor === actor);
    for (const [actor, step] of seen)
      if (this.#latest.get(actor) === step && isCurrent(actor) && run?.ofStore?.has(actor) !== false)
        return [actor, step];
    return [birth === Infinity ? this.#generateId() : datedActor(birth, this.#generateId()), 0];
  }

  /**
   * Returns `from` if the value has exactly those steps of its actor that the discarded run started from. An actor that
   * has become too old is replaced with the one that another tab would give the discarded result before sending it.
   */
  #repeated(seen: Seen, from: Step | undefined, era: Era | undefined): Step | undefined {
    if (from === undefined || !this.owns(from)) return undefined;
    const [actor, step] = from;
    const birth = birthOf(actor);
    const isOld = era?.generation === 0 ? false : birth < Math.max(1, era?.floor ?? 0, lineOf(seen));
    if (!isOld) return (seen.get(actor) ?? 0) === step ? from : undefined;
    // An earlier call has made the first steps of this provisional actor, and has its successor.
    if (birth === 0 && step > 0) return undefined;
    const successor = successorOf(actor, step, era?.generation ?? 0);
    if (seen.has(successor) || (era !== undefined && era.generation < lineOf(seen))) return undefined;
    this.#latest.set(successor, Math.max(this.#latest.get(actor)!, this.#latest.get(successor) ?? 0));
    return [successor, 0];
  }
}

/** Records that the run makes a change after the step `from`, in a value with this many actors. */
function noteStep(run: Running, from: Step, actors: number, sumOf?: (actor: string) => number): void {
  const [actor, after] = from;
  if (run.isFirstStep) run.from = from;
  run.isFirstStep = false;
  if (after === 0) run.joined = actors;
  if (birthOf(actor) < Infinity && run.steps.every((own) => own.actor !== actor))
    run.steps.push({ actor, after, sum: sumOf?.(actor) ?? 0 });
}

function newRun(loan: Loan | undefined, era: Era | undefined): Omit<Running, "from" | "ofStore"> {
  return { isFirstStep: true, loan, era, lentSteps: 0, joined: 0, steps: [], wantsRead: false };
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
