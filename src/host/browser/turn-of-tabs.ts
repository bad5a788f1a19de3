/** Serializes work across the tabs of one browser. */

/** A frozen tab may hold the lock indefinitely, so another tab takes it away after this long. */
const WAIT_MS = 3_000;

export async function inTurnOfTabs<Result>(
  name: string,
  work: () => Promise<Result>,
  waitMs = WAIT_MS,
): Promise<Result> {
  // The DOM types declare `locks` as always present, but insecure pages lack it.
  const { locks } = navigator as { readonly locks?: LockManager };
  let begun: Promise<Result> | undefined;
  const begin = (): Promise<Result> => (begun ??= work());
  // Safari before 16 has no `AbortSignal.timeout`.
  const waiting = new AbortController();
  const timer = setTimeout(() => waiting.abort(), Math.min(waitMs, WAIT_MS));
  // The request rejects if the wait times out, the browser refuses locks, the lock is stolen, or the work rejects.
  await locks?.request(name, { signal: waiting.signal }, begin).catch(() => undefined);
  clearTimeout(timer);
  // If the stuck tab kept the lock, every later call would have to wait for it again.
  if (begun === undefined && waiting.signal.aborted)
    await locks?.request(name, { steal: true }, begin).catch(() => undefined);
  return begin();
}
