/** Recognizes the values that one person has written last, but that may hold what others wrote before. */

import { type Person, personIn } from "../../../core/dynamo/protocol/person.ts";
import { withoutMarkers } from "../../../core/dynamo/horizon/markers.ts";
import type { DvvSet, Sibling } from "../../../core/dynamo/replica/dvvset.ts";
import { lineOf } from "../../../reconcile/actor-ages.ts";
import { writersIn } from "../../../reconcile/stored-writers.ts";

/**
 * `own` are the persons' versions in the record. A clock that is shortened keeps entries of other writers for this
 * decision (`core/dynamo/horizon/markers.ts`), and an actor is lent only to the person that it names.
 */
export function holdsOthersChanges(set: DvvSet, own: readonly Sibling[], persons: readonly Person[]): boolean {
  const entries = withoutMarkers(set.clock);
  // No version was built on an actor's first write while that write is still a sibling.
  const concurrent = new Set(
    set.siblings.flatMap((sibling) => (own.includes(sibling) ? [] : sibling.dots.map(({ actor }) => actor))),
  );
  const others = entries.filter(({ actor }) => !persons.includes(personIn(actor) ?? ""));
  if (others.some(({ actor, counter }) => counter > 1 || !concurrent.has(actor))) return true;
  // A counter, set or record lists its own writers, which also shows the changes that it has merged from elsewhere.
  return own.some(({ value }) => {
    const writers = writersIn(value!);
    return writers !== undefined && (others.length > 0 || writers.size > entries.length || lineOf(writers) > 0);
  });
}
