/** Abortable helpers for delays and bounded concurrency. */

/** Resolves after `ms`, or as soon as the signal is aborted. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener("abort", done);
  });
}

/** Returns a function that runs `work` at once, or else when its last run is `apartMs` ago. */
export function spaced(apartMs: number, signal: AbortSignal, work: () => void): () => void {
  let state: "idle" | "resting" | "due" = "idle";
  const rest = (): void => {
    const wasDue = state === "due";
    state = "idle";
    if (wasDue && !signal.aborted) run();
  };
  const run = (): void => {
    if (state !== "idle") return void (state = "due");
    state = "resting";
    setTimeout(rest, apartMs);
    work();
  };
  return run;
}

/**
 * Runs `work` for each item, at most `atOnce` at a time, and starts them in order. Starts no more after a
 * failure or when the signal is aborted.
 */
export async function overAll<T>(
  items: readonly T[],
  atOnce: number,
  signal: AbortSignal,
  work: (item: T) => Promise<void>,
): Promise<void> {
  let next = 0;
  let failed = false;
  const worker = async (): Promise<void> => {
    while (next < items.length && !failed && !signal.aborted) {
      const item = items[next++] as T;
      try {
        await work(item);
      } catch (error) {
        failed = true;
        throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, worker));
}
