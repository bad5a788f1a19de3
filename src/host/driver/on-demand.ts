/** Loads lazy chunks: code that most pages need late or never. */

import { NotReadyError } from "../../base/errors.ts";

const LOADING_MS = 30_000;
const inFlight = new Set<Promise<unknown>>();

/** Returns a function that loads the module once. After a failure, the next call tries again. */
export function onDemand<Module>(what: string, load: () => Promise<Module>): () => Promise<Module> {
  let result: Promise<Module> | undefined;
  const attempt = async (): Promise<Module> => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    // Time out, because older Rollup versions can deadlock: a chunk waits for a top-level await that waits for it.
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error("the network is slow, or a top-level await blocks it")), LOADING_MS);
    });
    const loading = Promise.race([load(), timeout]);
    inFlight.add(loading);
    try {
      return await loading;
    } catch (error) {
      throw new NotReadyError(
        `The code for ${what} could not be loaded (${String(error)}). Nothing was changed. ` +
          "Reload the page when its web server answers.",
      );
    } finally {
      clearTimeout(timer);
      inFlight.delete(loading);
    }
  };
  // Concurrent callers share one attempt, because each load of a built chunk creates its classes anew.
  return () =>
    (result ??= attempt().catch((error: unknown) => {
      result = undefined;
      throw error;
    }));
}

/** Makes virtual test clocks wait for other work that takes real time, as they do for a load. */
export function inRealTime<Result>(work: Promise<Result>): Promise<Result> {
  inFlight.add(work);
  return work.finally(() => inFlight.delete(work));
}

/**
 * Resolves when the current loads finish; undefined if there are none. Virtual test clocks use this, because they must
 * not advance while code loads in real time.
 */
export function codeLoading(): Promise<unknown> | undefined {
  return inFlight.size === 0 ? undefined : Promise.allSettled(inFlight);
}
