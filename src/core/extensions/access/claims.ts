/**
 * Checks what a guest's request claims. A put names its own actor, operation id, time and causal context, and replicas
 * believe all four. These functions make sure that a false claim can harm only the guest's own writes.
 */

import { withoutMarkers } from "../../dynamo/horizon/markers.ts";
import type { ClientWrite, CoordinateGet, CoordinatePut, Denial } from "../../dynamo/protocol/message.ts";
import { type Clock, type Dot, counterOf } from "../../dynamo/replica/dvvset.ts";
import { isLentToGuest } from "../../dynamo/replica/lent-actors.ts";
import { WITNESSES_MAX, isWitness, withWitnesses } from "../../dynamo/replica/witnesses.ts";
import { operationPrefix, personIn } from "../../dynamo/protocol/person.ts";
import type { Rights } from "./rights.ts";

/** A guest cannot add an actor of its own to a clock of this length. The gate lends it one instead. */
export const GUEST_CLOCK_ENTRIES_MAX = 16_384;
/** One person gets only a part of those entries, so that it cannot lock the other guests out of a shared key. */
export const PERSON_CLOCK_ENTRIES_MAX = 4_096;
/** Not even a lent actor is added to a clock of this length. */
const LENT_CLOCK_ENTRIES_MAX = 40_960;
const RESERVE_SHARE = 1 / 32;
const COUNTER_MAX = 2 ** 32 - 1;

/** Why the request is refused, as far as that can be decided without reading the key. */
export function denialOf(rights: Rights, asked: CoordinateGet | CoordinatePut): Denial | undefined {
  if (asked.kind === "coordinate-get") return rights.can("read", asked.key) ? undefined : "rights";
  if (!rights.can("write", asked.key)) return "rights";
  const { person } = rights.terms;
  const { value, actor, operation, context } = asked.write;
  if ((value?.length ?? 0) > rights.limits.valueBytes) return "value-bytes";
  // Without an actor, the coordinator would use its own, and the value would appear to come from a member.
  if (actor === undefined || personIn(actor) !== person) return "claim";
  if (!operation.startsWith(operationPrefix(person))) return "claim";
  return counterOf(context, actor) < COUNTER_MAX ? undefined : "claim";
}

/**
 * Lowers the write's context to the dots that are known to exist. A context with future dots would make replicas
 * discard the writes that later get those dots. Lowering an honest context can only leave a sibling.
 *
 * The entry of the write's own actor stays, because it determines the write's dot, which every retry must share. So do
 * the person's own witnesses, which cover no version.
 */
export function verifiedContext({ context, actor: own, value }: ClientWrite, found: Clock): Clock {
  const counters = new Map(found.map(({ actor, counter }) => [actor, counter]));
  let room = WITNESSES_MAX - found.filter(isWitness).length;
  // A guest that deletes during an outage does not know that the server will return without the value.
  const isLost = (dot: Dot) => dot.actor !== own && dot.counter > (counters.get(dot.actor) ?? 0);
  const lost = value === null ? withoutMarkers(context).filter(isLost) : [];
  const person = own && personIn(own);
  return withWitnesses(context, lost, person).flatMap((entry) => {
    const { actor, counter: claimed } = entry;
    if (isWitness(entry) && personIn(actor) === person && (counters.has(actor) || room-- > 0)) return [entry];
    const counter = actor === own ? claimed : Math.min(claimed, counters.get(actor) ?? 0);
    return counter > 0 ? [{ actor, counter }] : [];
  });
}

/**
 * Whether the write would add an actor beyond the guests' limits. Lent actors have a reserve of their own, because an
 * honest guest needs only one for each start of a member. A person's part of that reserve shrinks as it fills, so that
 * it takes hundreds of persons to use it up.
 */
export function overfillsClock({ actor }: Pick<ClientWrite, "actor">, clock: Clock): boolean {
  if (counterOf(clock, actor!) > 0) return false;
  const found = withoutMarkers(clock);
  // The markers of forks (`dynamo/replica/forks.ts`) start with the person too.
  const own = found.filter((entry) => entry.actor.startsWith(personIn(actor!)!));
  if (found.length < GUEST_CLOCK_ENTRIES_MAX && own.length < PERSON_CLOCK_ENTRIES_MAX) return false;
  const reserve = (LENT_CLOCK_ENTRIES_MAX - found.length) * RESERVE_SHARE;
  return !isLentToGuest(actor!) || own.filter((entry) => isLentToGuest(entry.actor)).length >= reserve;
}
