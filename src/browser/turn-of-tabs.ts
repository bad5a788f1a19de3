/** Lets the tabs of one browser do something one after another. */

/** A tab that the browser has frozen may hold its turn. The others go on without it after this time. */
const WAIT_MS = 3_000;

export async function inTurnOfTabs<Result>(
  name: string,
  work: () => Promise<Result>,
  waitMs = WAIT_MS,
): Promise<Result> {
  // TypeScript's types promise it, but an insecure page has none.
  const { locks } = navigator as { readonly locks?: LockManager };
  let begun: Promise<Result> | undefined;
  const begin = (): Promise<Result> => (begun ??= work());
  // Safari before 16 has no `AbortSignal.timeout`.
  const waiting = new AbortController();
  const timer = setTimeout(() => waiting.abort(), Math.min(waitMs, WAIT_MS));
  // It rejects if the wait is over, if the browser refuses locks, or as the work does.
  await locks?.request(name, { signal: waiting.signal }, begin).catch(() => undefined);
  clearTimeout(timer);
  return begin();
}
