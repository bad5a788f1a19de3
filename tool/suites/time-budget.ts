/** Divides the time of `npm run test:long -- --minutes N` among its steps. */

export interface Claim {
  /** The step's weight, relative to the other steps. */
  readonly share: number;
  /** The step is not worth starting with less time than this. */
  readonly secondsMin: number;
}

/**
 * Returns the whole seconds that the first of the `pending` steps may use, or 0 if the step must be left out. Call it
 * before each step with the time that is really left, so that the later steps receive the time that a step did not use,
 * and pay for its overrun.
 *
 * If some steps would get less than their minimum, the last of them is left out and its time is divided again.
 */
export function secondsForNext(pending: readonly Claim[], secondsLeft: number): number {
  const shares = pending.reduce((sum, { share }) => sum + share, 0);
  const seconds = pending.map(({ share }) => Math.floor((secondsLeft * share) / shares));
  const starved = pending.findLastIndex(({ secondsMin }, at) => seconds[at]! < secondsMin);
  if (starved === -1) return seconds[0] ?? 0;
  return starved === 0 ? 0 : secondsForNext(pending.toSpliced(starved, 1), secondsLeft);
}
