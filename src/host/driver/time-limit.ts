/** The time limit of a call, and how it applies to waits that are not node requests, such as loading code. */

import { TimedOutError } from "../../base/errors.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "./ports.ts";
import type { Timing } from "./silence-clock.ts";

/** The real clock, with the clock that counts only silence. */
export interface Clocks extends Timing {
  readonly silence: Timing;
}

/** The earlier of two limits, either of which may be infinite: one in real time, and one that counts only silence. */
export class Deadline {
  readonly #clocks: Clocks;
  readonly #realAt: Millis;
  readonly #silenceAt: Millis;

  constructor(clocks: Clocks, realMs: Millis, silenceMs: Millis) {
    this.#clocks = clocks;
    this.#realAt = realMs < Infinity ? clocks.now() + realMs : Infinity;
    this.#silenceAt = clocks.silence.now() + silenceMs;
  }

  /** The time that remains if no slow link makes progress. Negative once the deadline has passed. */
  get leftMs(): Millis {
    return Math.min(this.limitMs, this.#silenceMs);
  }

  /** The time that remains at most. */
  get limitMs(): Millis {
    return this.#realAt < Infinity ? this.#realAt - this.#clocks.now() : Infinity;
  }

  get #silenceMs(): Millis {
    return this.#silenceAt - this.#clocks.silence.now();
  }

  /** The deadline of a step that gets only a part of the remaining time. */
  part(partOf: (leftMs: Millis) => Millis): Deadline {
    return new Deadline(this.#clocks, partOf(this.limitMs), partOf(this.#silenceMs));
  }

  /** The deadline of a step that also ends after `ms` of silence. */
  orSilence(ms: Millis): Deadline {
    return new Deadline(this.#clocks, this.limitMs, Math.min(ms, this.#silenceMs));
  }

  /** The deadline of work that outlasts its call while it makes progress. */
  unlimited(): Deadline {
    return new Deadline(this.#clocks, Infinity, this.leftMs);
  }

  /** Calls `expired` at the deadline, and may call it twice. Returns a function that cancels the call. */
  watch(expired: () => void): () => void {
    const after = (clock: Timing, ms: Millis) => (ms < Infinity ? clock.after(wholeMs(ms), expired) : undefined);
    const cancels = [after(this.#clocks, this.limitMs), after(this.#clocks.silence, this.#silenceMs)];
    return () => cancels.forEach((cancel) => cancel?.());
  }
}

/** A time in the form of a request timeout: an integer of at least 1. */
export function wholeMs(ms: Millis): Millis {
  return Math.max(1, Math.floor(ms));
}

/** The time remaining until `endsAt`, in the form of a request timeout. */
export function timeLeft(clock: Pick<Clock, "now">, endsAt: Millis): Millis {
  return wholeMs(endsAt - clock.now());
}

/**
 * Settles like `waiting`, or rejects with a `TimedOutError` at `endsAt`. `what` names the awaited thing in the error
 * message. The underlying work is not cancelled.
 */
export function within<Result>(
  clock: Pick<Clock, "now" | "after">,
  endsAt: Millis | Deadline | undefined,
  waiting: Promise<Result>,
  what: string,
  mayTakeEffect = false,
): Promise<Result> {
  // This takes the same number of microtasks with or without a timeout, so that concurrent calls keep their order.
  return new Promise((resolve, reject) => {
    const expire = (): void => reject(new TimedOutError(what, mayTakeEffect));
    const cancel = typeof endsAt === "number" ? clock.after(timeLeft(clock, endsAt), expire) : endsAt?.watch(expire);
    waiting.finally(cancel).then(resolve, reject);
  });
}

/** Waits for a lazy chunk. Returns it together with the remainder of `timeoutMs`, if there is a timeout. */
export async function loadedWithin<Code, Limit extends Millis | undefined>(
  clock: Pick<Clock, "now" | "after">,
  timeoutMs: Limit,
  loading: Promise<Code>,
): Promise<readonly [code: Code, leftMs: Limit]> {
  const endsAt = timeoutMs === undefined ? undefined : clock.now() + timeoutMs;
  const code = await within(clock, endsAt, loading, "its code to load");
  return [code, (endsAt && Math.min(timeoutMs!, timeLeft(clock, endsAt))) as Limit];
}
