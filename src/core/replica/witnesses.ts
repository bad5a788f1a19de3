/**
 * After a restore, devices send their lost writes again in any order. A guest's write cannot replace a version that has
 * not returned yet, because members lower its context to the dots that they know (`access/claims.ts`). It leaves a
 * **witness** instead: a clock entry that is derived from the missing one, and covers no version. The device that has
 * the replaced version finds the witness, and does not send that version again.
 */

import { toHex, utf8Encode } from "../../base/bytes.ts";
import { md5Of } from "../../base/md5.ts";
import type { Actor } from "../protocol/identifiers.ts";
import { type Clock, type Dot, covers, joinClocks } from "./dvvset.ts";

/** Beyond this many in a clock, a replaced version may return as a sibling. */
export const WITNESSES_MAX = 256;
const PREFIX = "e".repeat(16);

export const isWitness = ({ actor }: Dot): boolean => actor.startsWith(PREFIX);

const witnessOf = (dot: Dot): Dot =>
  isWitness(dot) ? dot : { actor: (PREFIX + toHex(md5Of(utf8Encode(dot.actor)))) as Actor, counter: dot.counter };

export const isWitnessed = (clock: Clock, dot: Dot): boolean => covers(clock, witnessOf(dot));

export function withWitnesses(context: Clock, lost: readonly Dot[]): Clock {
  const witnesses = lost.slice(0, WITNESSES_MAX).reduce<Clock>((all, dot) => joinClocks(all, [witnessOf(dot)]), []);
  return lost.length === 0 ? context : joinClocks(context, witnesses);
}
