/** Ends the waits of a call that are no request, such as loading code, when the caller's `timeoutMs` is over. */

import { TimedOutError } from "../base/errors.ts";
import type { Millis } from "../core/protocol/identifiers.ts";
import type { Clock } from "./ports.ts";

/** The time until `endsAt` as the time limit of a request: a whole number, and at least 1. */
export function timeLeft(clock: Pick<Clock, "now">, endsAt: Millis): Millis {
  return Math.max(1, Math.floor(endsAt - clock.now()));
}

/**
 * Settles like `waiting`, or rejects with a `TimedOutError` at `endsAt`. `what` completes "while the call waited for".
 * Whatever `waiting` stands for continues.
 */
export function within<Result>(
  clock: Pick<Clock, "now" | "after">,
  endsAt: Millis | undefined,
  waiting: Promise<Result>,
  what: string,
  mayTakeEffect = false,
): Promise<Result> {
  // With or without a limit it takes the same number of microtasks, so that calls which wait together keep their order.
  return new Promise((resolve, reject) => {
    const expire = (): void => reject(new TimedOutError(what, mayTakeEffect));
    const cancel = endsAt === undefined ? undefined : clock.after(timeLeft(clock, endsAt), expire);
    waiting.finally(cancel).then(resolve, reject);
  });
}

/** Waits for code that is loaded on demand. Returns it with what is left of `timeoutMs`, if there is a limit. */
export async function loadedWithin<Code, Limit extends Millis | undefined>(
  clock: Pick<Clock, "now" | "after">,
  timeoutMs: Limit,
  loading: Promise<Code>,
): Promise<readonly [code: Code, leftMs: Limit]> {
  const endsAt = timeoutMs === undefined ? undefined : clock.now() + timeoutMs;
  const code = await within(clock, endsAt, loading, "its code to load");
  return [code, (endsAt && Math.min(timeoutMs!, timeLeft(clock, endsAt))) as Limit];
}
