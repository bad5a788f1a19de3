/** Applies the caller's `timeoutMs` to the waits in a call that are not node requests, such as loading code. */

import { TimedOutError } from "../base/errors.ts";
import type { Millis } from "../core/protocol/identifiers.ts";
import type { Clock } from "./ports.ts";

/** The time remaining until `endsAt`, in the form of a request timeout: an integer of at least 1. */
export function timeLeft(clock: Pick<Clock, "now">, endsAt: Millis): Millis {
  return Math.max(1, Math.floor(endsAt - clock.now()));
}

/**
 * Settles like `waiting`, or rejects with a `TimedOutError` at `endsAt`. `what` names the awaited thing in the error
 * message. The underlying work is not cancelled.
 */
export function within<Result>(
  clock: Pick<Clock, "now" | "after">,
  endsAt: Millis | undefined,
  waiting: Promise<Result>,
  what: string,
  mayTakeEffect = false,
): Promise<Result> {
  // This takes the same number of microtasks with or without a timeout, so that concurrent calls keep their order.
  return new Promise((resolve, reject) => {
    const expire = (): void => reject(new TimedOutError(what, mayTakeEffect));
    const cancel = endsAt === undefined ? undefined : clock.after(timeLeft(clock, endsAt), expire);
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
