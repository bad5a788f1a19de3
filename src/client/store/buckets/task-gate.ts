/**
 * Spreads the requests of a store's bulk calls over turns of the event loop. A server shares its thread with the
 * application's routes, and would otherwise start as many requests at once as its last commit has completed.
 */

const STEPS_PER_TASK = 4;

/** Returns a function that each request awaits before it starts, and after its read. Requests pass in order. */
export function taskGate(nextTask: () => Promise<void> | undefined): () => Promise<void> | undefined {
  let opened: Promise<void> | undefined;
  let count = 0;
  return () => {
    // A task is requested only once the previous one runs, because Node runs all pending immediates in one turn.
    if (++count % STEPS_PER_TASK === 0) opened = opened?.then(nextTask) ?? nextTask();
    return opened;
  };
}
