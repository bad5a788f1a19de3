/**
 * Limits how many writes without an outbox entry are in flight, as `client/offline/send-window.ts` does for the others.
 * A write's default timeout starts only when it enters the window, so a burst does not time out behind itself.
 */

import { isAbsence } from "../../offline/kept-requests.ts";

const WRITES_MAX = 128;

export class DirectWindow {
  readonly #waiting = new Set<() => void>();
  #running = 0;

  /** An aborted write starts at once, and so fails with its signal's reason. */
  async run<Result>(signal: AbortSignal | undefined, write: () => Promise<Result>): Promise<Result> {
    if (this.#running < WRITES_MAX || signal?.aborted === true) this.#running++;
    else await this.#turn(signal);
    try {
      return await write();
    } catch (error) {
      // Without nodes, the waiting writes would fail too, but only one window in each timeout.
      if (isAbsence(error)) for (const start of this.#waiting) start();
      throw error;
    } finally {
      if (--this.#running < WRITES_MAX) this.#waiting.values().next().value?.();
    }
  }

  #turn(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const start = (): void => {
        this.#waiting.delete(start);
        signal?.removeEventListener("abort", start);
        this.#running++;
        resolve();
      };
      this.#waiting.add(start);
      signal?.addEventListener("abort", start);
    });
  }
}
