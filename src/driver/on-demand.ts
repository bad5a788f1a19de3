/** Loads code that most pages never need, or need late. */

import { NotReadyError } from "../base/errors.ts";

const LOADING_MS = 30_000;
const underWay = new Set<Promise<unknown>>();

/** Returns a function that loads the module once. After a failure, the next call tries again. */
export function onDemand<Module>(what: string, load: () => Promise<Module>): () => Promise<Module> {
  let loaded: Module | undefined;
  return async () => {
    if (loaded !== undefined) return loaded;
    let timer: ReturnType<typeof setTimeout> | undefined;
    // Older versions of Rollup make chunks that wait for a top-level await, which may be waiting for them.
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error("the network is slow, or a top-level await blocks it")), LOADING_MS);
    });
    const loading = Promise.race([load(), late]);
    underWay.add(loading);
    try {
      return (loaded = await loading);
    } catch (error) {
      throw new NotReadyError(
        `The code for ${what} could not be loaded (${String(error)}). Nothing was changed. ` +
          "Reload the page when its web server answers.",
      );
    } finally {
      clearTimeout(timer);
      underWay.delete(loading);
    }
  };
}

/** For clocks of tests, which must not leap while code loads in real time. Undefined if none does. */
export function codeLoading(): Promise<unknown> | undefined {
  return underWay.size === 0 ? undefined : Promise.allSettled(underWay);
}
