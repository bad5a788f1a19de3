/**
 * After a restore, devices send their lost writes again in any order. A guest's write cannot replace a version that has
 * not returned yet, because members lower its context to the dots that they know (`extensions/access/claims.ts`). It
 * leaves a **witness** instead: a clock entry that is derived from the missing one, and covers no version. The device
 * that has the replaced version finds the witness, and does not send that version again.
 *
 * A witness looks like an actor of the guest that left it, so it counts toward that person's quota and limits.
 */

import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { md5Of } from "../../../base/md5.ts";
import { type Person, guestId, isGuestId } from "../protocol/person.ts";
import type { Actor } from "../protocol/identifiers.ts";
import { type Clock, type Dot, joinClocks } from "./dvvset.ts";

/** Beyond this many in a clock, a replaced version may return as a sibling. */
export const WITNESSES_MAX = 256;
const TAB = { digits: "eeee", at: 20 };
const HASH_DIGITS = 16;

export const isWitness = ({ actor }: Dot): boolean => actor.startsWith(TAB.digits, TAB.at) && isGuestId(actor);

/** After a second restore, a lost witness is passed on as a witness of the same dot. */
const hashOf = (dot: Dot): string =>
  (isWitness(dot) ? dot.actor : toHex(md5Of(utf8Encode(dot.actor)))).slice(-HASH_DIGITS);

export function isWitnessed(clock: Clock, dot: Dot): boolean {
  const hash = hashOf(dot);
  return clock.some((entry) => isWitness(entry) && entry.actor.endsWith(hash) && entry.counter >= dot.counter);
}

export function withWitnesses(context: Clock, lost: readonly Dot[], person: Person | undefined): Clock {
  if (lost.length === 0 || person === undefined) return context;
  const witnessOf = (dot: Dot): Dot => ({ ...dot, actor: (guestId(person, TAB.digits) + hashOf(dot)) as Actor });
  const witnesses = lost.slice(0, WITNESSES_MAX).reduce<Clock>((all, dot) => joinClocks(all, [witnessOf(dot)]), []);
  return joinClocks(context, witnesses);
}
