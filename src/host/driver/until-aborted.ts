/** Ends a wait when its caller aborts it. */

import { asError } from "./request-errors.ts";

/** Calls `giveUp` synchronously on abort, because the next `open` may follow in the same turn. */
export function untilAborted<Value>(
  work: Promise<Value>,
  signal: AbortSignal | undefined,
  giveUp?: () => unknown,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      giveUp?.();
      reject(asError(signal?.reason));
    };
    signal?.addEventListener("abort", abort);
    work.finally(() => signal?.removeEventListener("abort", abort)).then(resolve, reject);
  });
}
