/** Which rounds of the current task are revealed, and which round a student's page must show. */

import type { Hold } from "./class-record.ts";

export function isRevealed({ revealed, opened }: Hold, round: number): boolean {
  return round < revealed || opened?.includes(round) === true;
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
