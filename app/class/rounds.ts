/** Which rounds of the current task are revealed, and which round a student's page must show. */

import type { Hold } from "./class-record.ts";

export function isRevealed({ revealed, opened }: Hold, round: number): boolean {
  return round < revealed || opened?.includes(round) === true;
}

/** Every roll call carries these tasks. */
const EARLIER_MAX = 20;

/** Whether a group has seen the answer of a round, in the current task or an earlier one. */
export function wasRevealed(hold: Hold, group: string | undefined, place: string, round: number): boolean {
  if (hold.place === place) return isRevealed(hold, round);
  return hold.earlier?.some((one) => one.place === place && one.group === group && one.rounds.includes(round)) === true;
}

/** The settings for a task that starts afresh. "Hold back results" carries over, and so does what was revealed. */
export function withTask(hold: Hold, group: string, place: string): Hold {
  const rounds = [...new Set([...Array(hold.revealed).keys(), ...(hold.opened ?? [])])];
  const all = [...(hold.earlier ?? []), ...(rounds.length > 0 ? [{ place: hold.place, group, rounds }] : [])];
  const earlier = all.filter((one) => one.place !== place).slice(-EARLIER_MAX);
  return { n: hold.n, isOn: hold.isOn, place, revealed: 0, ...(earlier.length > 0 && { earlier }) };
}

/** Reveals one round. Rounds that the teacher has skipped stay held back. */
export function withRevealed(hold: Hold, round: number): Hold {
  const opened = [...new Set([...(hold.opened ?? []), round])];
  let { revealed } = hold;
  while (opened.includes(revealed)) revealed++;
  return { ...hold, opened, revealed };
}

/**
 * The round to whose question a student must go, or undefined if they may stay. Nobody waits at a held round that the
 * class has left behind, or sees a held result. `hasPlayed` is true if the result of `round` is in sight.
 */
export function forcedRound(hold: Hold, round: number, hasPlayed: boolean): number | undefined {
  const isHeld = (each: number): boolean => hold.isOn && !isRevealed(hold, each);
  const asked = hold.round ?? 0;
  if (round < asked) return isHeld(round) ? asked : undefined;
  for (let each = asked; each < round + Number(hasPlayed); each++) if (isHeld(each)) return each;
  return undefined;
}
