/** A queue of calls for each key, so that a store's calls on one key take effect in order. */

import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../../../host/driver/ports.ts";
import { type Deadline, within } from "../../../host/driver/time-limit.ts";
import type { Turn } from "../../offline/request-host.ts";

export const EARLIER_CALL = "an earlier call on the same key";

type Timing = Pick<Clock, "now" | "after">;

/** The last place in the queue of each key that has one. */
type Last = Map<Key, Promise<unknown> | Reservation>;

/** A bulk call reserves thousands of places in one step, so a place has no promise until another call waits for it. */
class Reservation implements Turn {
  readonly #clock: Timing;
  readonly #last: Last;
  readonly #key: Key;
  readonly #before: Promise<unknown> | undefined;
  #resolve: (() => void) | undefined;

  constructor(clock: Timing, last: Last, key: Key) {
    this.#clock = clock;
    this.#last = last;
    this.#key = key;
    this.#before = endOf(last, key);
    last.set(key, this);
  }

  /** Called at most once, by the next call in the queue. */
  ended(): Promise<void> {
    return new Promise((resolve) => (this.#resolve = resolve));
  }

  run<Result>(endsAt: Deadline | undefined, work: () => Promise<Result>): Promise<Result> {
    return within(this.#clock, endsAt, this.#before ?? Promise.resolve(), EARLIER_CALL).then(work);
  }

  release(): void {
    if (this.#before === undefined) this.#end();
    else void this.#before.then(() => this.#end());
  }

  #end(): void {
    if (this.#last.get(this.#key) === this) this.#last.delete(this.#key);
    this.#resolve?.();
  }
}

function endOf(last: Last, key: Key): Promise<unknown> | undefined {
  const turn = last.get(key);
  return turn instanceof Reservation ? turn.ended() : turn;
}

export interface KeyQueues {
  /**
   * Runs `work` after all of this store's earlier work on the key has finished, successfully or not. If that has not
   * happened by `endsAt`, rejects with a `TimedOutError` and never runs `work`.
   */
  inTurn<Result>(key: Key, endsAt: Deadline | undefined, work: () => Promise<Result>): Promise<Result>;
  /** Takes the next place in the key's queue, for work that starts later. */
  reserveTurn(key: Key): Turn;
  /** Whether the key has running or queued work. */
  hasTurns(key: Key): boolean;
}

/** `beforeUse` may still add places to the key's queue. */
export function keyQueues(clock: Timing, beforeUse: (key: Key) => void): KeyQueues {
  const last: Last = new Map();
  const lastFor = (key: Key): Last => {
    beforeUse(key);
    return last;
  };
  return {
    inTurn(key, endsAt, work) {
      const before = endOf(lastFor(key), key);
      const result = before ? within(clock, endsAt, before, EARLIER_CALL).then(work) : work();
      const end = (): void => void (last.get(key) === turn && last.delete(key));
      const turn: Promise<unknown> = before ? Promise.allSettled([before, result]).then(end) : result.then(end, end);
      last.set(key, turn);
      return result;
    },
    reserveTurn: (key) => new Reservation(clock, lastFor(key), key),
    hasTurns: (key) => lastFor(key).has(key),
  };
}
