/** The search for the highest rate that keeps the Dynamo paper's service level (section 2.2): p99.9 under 300 ms. */

export const BOUND_MS = 300;
export const LATE_SHARE = 0.001;
/** A round at this rate takes 80 s. */
export const RATE_MIN = 50;

const STEP = 1.5;
/** The search ends when a rate that failed is at most this many times one that held. */
const PRECISION = 1.12;
const ROUNDS_MAX = 8;

export interface Trial {
  readonly perSecond: number;
  readonly p999Ms: number;
}

export const holds = ({ p999Ms }: Pick<Trial, "p999Ms">): boolean => p999Ms < BOUND_MS;

/** The highest rate that held and is below all that failed. It is 0 if there is none. */
export function serviceLevelOf(trials: readonly Trial[]): number {
  const failed = lowestFailed(trials);
  return Math.max(0, ...trials.map(({ perSecond }) => perSecond).filter((rate) => rate < failed));
}

function lowestFailed(trials: readonly Trial[]): number {
  return Math.min(...trials.filter((trial) => !holds(trial)).map(({ perSecond }) => perSecond));
}

/**
 * Returns the next rate to try, or undefined when the search is over. The search steps up or down from `guess` until
 * one rate has held and one has failed, and then bisects.
 */
export function nextRate(trials: readonly Trial[], guess: number): number | undefined {
  const [held, failed] = [serviceLevelOf(trials), lowestFailed(trials)];
  if (trials.length >= ROUNDS_MAX || failed <= Math.max(RATE_MIN, held * PRECISION)) return undefined;
  let rate = Math.sqrt(held * failed);
  if (trials.length === 0) rate = guess;
  else if (held === 0) rate = failed / STEP;
  else if (failed === Infinity) rate = held * STEP;
  return Math.max(RATE_MIN, Math.round(rate));
}
