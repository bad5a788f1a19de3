/** Serializes work across the tabs of one browser. */

/** A frozen tab may hold the lock indefinitely, so other tabs proceed without the lock after this long. */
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
  // The request rejects if the wait times out, the browser refuses locks, or the work itself rejects.
  await locks?.request(name, { signal: waiting.signal }, begin).catch(() => undefined);
  clearTimeout(timer);
  return begin();
}
