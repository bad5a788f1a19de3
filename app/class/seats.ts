/**
 * A student's seat: the class membership and answers saved on this device. Each tab has a copy in sessionStorage, which
 * is written synchronously and so survives an immediate reload. A second copy in IndexedDB serves other tabs and later
 * visits. It has one entry per answer, so that no tab overwrites an answer that another tab has not sent yet.
 */

import { type Invite, generateLetters } from "../shared/invite.ts";
import { KeptMap } from "../shared/kept-map.ts";
import { rememberTabFact } from "../shared/remembered.ts";
import type { GroupLabel } from "./groups.ts";
import type { PupilWork } from "./pupil-state.svelte.ts";
import { PUPILS_PER_BROWSER_MAX, mergePupil } from "./pupil.ts";
import { SEATS, hasSeats, tabEntry } from "./seat-trace.ts";
import { taughtClasses } from "./taught.ts";

/** For this long after a student was last seen, new tabs in the same browser also join the class. */
const LESSON_MS = 2 * 3_600_000;

export interface Seat extends PupilWork {
  readonly invite: Invite;
  readonly cart: string;
  /** When the student was last in class; 0 after leaving it. */
  readonly seenAtMs: number;
  /** The task that this tab was last sent to; empty for the shop. Undefined in extra tabs that the student opened. */
  readonly followed: string | undefined;
}

const kept = new KeptMap<Seat>(SEATS, "seats");

export function newSeat(invite: Invite, name: string, number = ""): Seat {
  const pupil = { id: generateLetters(16), name, stamp: Date.now(), number, answers: [] };
  return { invite, pupil, confirmed: [], cart: `cart-${generateLetters(8)}`, seenAtMs: Date.now(), followed: "" };
}

/**
 * The seat of the same student in another group: the one that they had there, or a new one. Undefined if this browser
 * has no room for another.
 */
export async function seatInGroup(seat: Seat, group: GroupLabel): Promise<Seat | undefined> {
  const { invite, pupil } = seat;
  const all = (await knownSeats()).filter((each) => each.invite.cluster === invite.cluster);
  const known = all.find((each) => each.group?.id === group.id && each.pupil.name === pupil.name);
  if (known !== undefined || all.length >= PUPILS_PER_BROWSER_MAX) return known;
  return { ...newSeat(invite, pupil.name, pupil.number), cart: seat.cart };
}

/** Assigns this tab to the student, including the shopper name and cart in the shop. */
export function sitDown(known: Seat, invite: Invite): Seat {
  const seat = { ...known, invite, seenAtMs: Date.now(), followed: "" };
  const { name, id } = seat.pupil;
  rememberTabFact(invite.cluster, "shopper", `${/[\p{L}\p{N}]{1,18}/u.exec(name)![0]}-${id.slice(0, 5)}`);
  rememberTabFact(invite.cluster, "cart", seat.cart);
  rememberTabFact(invite.cluster, "shared-cart", invite.cart);
  keepSeat(seat, known);
  return seat;
}

export function tabSeat(): Seat | undefined {
  return tabEntry() as Seat | undefined;
}

export function keepTabSeat(seat: Seat | undefined): void {
  try {
    sessionStorage.setItem(SEATS, JSON.stringify(seat ?? null));
  } catch {
    // Storage is blocked or full: after a reload the page asks again.
  }
}

/** Saves the seat. `before` is the previously saved state, whose answers are not written again. */
export function keepSeat(seat: Seat, before?: Seat): void {
  keepTabSeat(seat.seenAtMs === 0 ? undefined : seat);
  const { pupil } = seat;
  for (const answer of pupil.answers) {
    if (before?.pupil.answers.some(({ stamp }) => stamp === answer.stamp) === true) continue;
    const entry = { ...seat, confirmed: [], seenAtMs: -1, pupil: { ...pupil, answers: [answer] } };
    void kept.keep(`${pupil.id} ${answer.stamp}`, entry);
  }
  void kept.keep(pupil.id, { ...seat, pupil: { ...pupil, answers: [] } });
}

/** One seat for each student who has used this browser, most recent first. */
export async function knownSeats(): Promise<Seat[]> {
  const entries = (await hasSeats()) ? await kept.all() : [];
  const versions = entries.map(([, { pupil }]) => pupil);
  return entries
    .filter(([key, { pupil }]) => key === pupil.id)
    .map(([key, seat]) => ({ ...seat, pupil: mergePupil(versions.filter(({ id }) => id === key)) }))
    .sort((a, b) => b.seenAtMs - a.seenAtMs);
}

/** The seat for a tab that was opened during a lesson. A teacher who has tried the students' link gets none. */
export async function seatOfLesson(): Promise<Seat | undefined> {
  const [seat] = await knownSeats();
  if (seat === undefined || Date.now() - seat.seenAtMs > LESSON_MS) return undefined;
  if ((await taughtClasses()).some(({ invite }) => invite.cluster === seat.invite.cluster)) return undefined;
  return { ...seat, invite: { ...seat.invite, cart: seat.cart, light: true }, followed: undefined };
}

export async function forgetSeats(cluster: string): Promise<void> {
  if (!(await hasSeats())) return;
  for (const [key, { invite }] of await kept.all()) if (invite.cluster === cluster) await kept.forget(key);
}
