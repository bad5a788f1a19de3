/**
 * Moves a student's lesson to the question on the projector, once for each press of the teacher. In between, the
 * student moves freely, except past a result that is held back.
 */

import { untrack } from "svelte";
import { desk } from "./desk.svelte.ts";
import { forcedRound } from "./rounds.ts";

interface LessonPage {
  readonly place: string;
  /** How many rounds the lesson has. */
  readonly rounds: number;
  /** The current round; `rounds` after the last one. */
  readonly round: () => number;
  /** False at the introduction. */
  readonly hasBegun: () => boolean;
  readonly hasPlayed: () => boolean;
  /** Shows the question of a round. */
  readonly goTo: (round: number) => void;
}

const POSITION = "tabring-round";

/** Must be called while a component initializes. Outside a class it does nothing. */
export function followClass({ place, rounds, round, hasBegun, hasPlayed, goTo }: LessonPage): void {
  let followed: string | undefined;
  $effect(() => {
    const hold = desk.holdAt(place);
    if (hold === undefined) return;
    const [current, cue] = [round(), `${desk.seatId} ${hold.cue}`];
    const since = cue === followed ? undefined : roundSince(cue);
    const wanted = cue === followed || hold.round === undefined ? current : (since ?? hold.round);
    followed = cue;
    const stays = wanted === current && (since === undefined || hasBegun());
    const to = forcedRound(hold, wanted, wanted === current && hasPlayed()) ?? (stays ? -1 : wanted);
    if (to >= 0 && to < rounds) untrack(() => goTo(to));
    if (hasBegun()) keepRound(cue, round());
  });
}

/** Where this tab was before a reload, if it had already followed this cue. */
function roundSince(cue: string): number | undefined {
  try {
    const [kept, round] = (sessionStorage.getItem(POSITION) ?? "").split("/");
    return kept === cue ? Number(round) : undefined;
  } catch {
    return undefined; // storage is blocked
  }
}

function keepRound(cue: string, round: number): void {
  try {
    sessionStorage.setItem(POSITION, `${cue}/${round}`);
  } catch {
    // Storage is blocked or full: a reload returns to the teacher's question.
  }
}
