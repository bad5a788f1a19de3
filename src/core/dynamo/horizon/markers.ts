/**
 * A marker records the generation in which a keeping server found a clock entry unneeded. It is itself an ordinary
 * clock entry: its actor is derived from the marked entry, and its counter is the generation. So it travels with the
 * record through every message, context and cache, and all nodes drop the same entries without having to agree on them.
 *
 * There are two kinds, because the reason for a marker can end. A "spare" entry covers only overwritten versions, which
 * stays true. A "deleted" entry is the dot of a tombstone in a record without values, and the key may be written again.
 */

import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { md5Of } from "../../../base/md5.ts";
import { personIn } from "../protocol/person.ts";
import type { Actor } from "../protocol/identifiers.ts";
import { type Clock, type Dot, type DvvSet, EMPTY, isDeleted, joinClocks } from "../replica/dvvset.ts";
import type { Generation } from "./horizon.ts";

/** Markers sort after all other actors, so the end of a clock shows whether it has any. */
const MARKER = "f".repeat(15);
const PREFIXES = { deleted: `${MARKER}d`, spare: `${MARKER}e` } as const;

export function isMarker({ actor }: Pick<Dot, "actor">): boolean {
  return actor.startsWith(MARKER);
}

/** The clock's entries that stand for writes. */
export function withoutMarkers(clock: Clock): Clock {
  const first = firstMarkerOf(clock);
  return first === clock.length ? clock : clock.slice(0, first);
}

/** Whether the clock has a marker of this generation or a later one. */
export function hasMarkerFrom(clock: Clock, generation: Generation): boolean {
  return clock.slice(firstMarkerOf(clock)).some(({ counter }) => counter >= generation);
}

/**
 * Marks what the record no longer needs: all entries if it has only tombstones, and otherwise the spare entries if
 * there are more than `spareMax`. Returns the same object if all of those have a marker.
 */
export function marked(set: DvvSet, generation: Generation, spareMax: number): DvvSet {
  const isTombstone = isDeleted(set);
  if (!isTombstone && set.clock.length <= spareMax) return set;
  const needed = actorsOf(set);
  const entries = withoutMarkers(set.clock);
  const unneeded = isTombstone ? entries : entries.filter(({ actor }) => !needed.has(actor));
  if (!isTombstone && unneeded.length <= spareMax) return set;
  const present = new Set(set.clock.slice(entries.length).map(({ actor }) => actor));
  const isUnmarked = (entry: Dot): boolean => !present.has(markerOf(entry, needed));
  const kept = isTombstone ? [] : witnessesOf(needed, unneeded.filter(isUnmarked));
  const markers = unneeded
    .filter((entry) => !kept.includes(entry))
    .map((entry) => markerOf(entry, needed))
    .filter((actor) => !present.has(actor))
    .sort()
    .map((actor) => ({ actor, counter: generation }));
  return markers.length === 0 ? set : { clock: joinClocks(set.clock, markers), siblings: set.siblings };
}

/**
 * Drops the entries whose markers are below the floor, and those markers. Returns EMPTY if nothing is left of a deleted
 * key, and the same object if nothing is dropped.
 *
 * Prune two records before merging them. Merged with a new value, an expired tombstone would become its sibling.
 */
export function pruned(set: DvvSet, floor: Generation): DvvSet {
  const first = firstMarkerOf(set.clock);
  if (first === set.clock.length) return set;
  const markers = set.clock.slice(first);
  const expired = new Set(markers.filter(({ counter }) => counter < floor).map(({ actor }) => actor));
  if (expired.size === 0) return set;
  const needed = actorsOf(set);
  const isTombstone = isDeleted(set);
  const waiting = new Set<Actor>();
  const entries = set.clock.slice(0, first).filter((entry) => {
    const marker = markerOf(entry, needed);
    if (!expired.has(marker)) return true;
    // A tombstone goes only with its whole record. Beside a concurrent value, it decides what a plain bucket shows.
    if (needed.has(entry.actor) && isTombstone) waiting.add(marker);
    return needed.has(entry.actor);
  });
  if (isTombstone && waiting.size === entries.length) return EMPTY;
  const clock = [...entries, ...markers.filter(({ actor }) => !expired.has(actor) || waiting.has(actor))];
  return clock.length === set.clock.length ? set : { clock, siblings: set.siblings };
}

/**
 * The spare entries that stay to show that a value is shared. Without them it would look like one guest's own, and
 * would be erased with that guest. Two guests show this for every person. One guest needs a member beside it.
 */
function witnessesOf(needed: ReadonlySet<Actor>, spare: Clock): Dot[] {
  const writers = new Set([...needed].map(personIn));
  const guests = () => writers.size - Number(writers.has(undefined));
  const witnesses: Dot[] = [];
  for (const entry of spare) {
    const person = personIn(entry.actor);
    if (person === undefined || writers.has(person) || guests() >= 2) continue;
    writers.add(person);
    witnesses.push(entry);
  }
  const member = writers.size === 1 && guests() === 1 && spare.find(({ actor }) => personIn(actor) === undefined);
  return member ? [member] : witnesses;
}

/** The hash includes the counter, because a marker says nothing about the actor's later writes. */
function markerOf({ actor, counter }: Dot, needed: ReadonlySet<Actor>): Actor {
  const prefix = needed.has(actor) ? PREFIXES.deleted : PREFIXES.spare;
  return (prefix + toHex(md5Of(utf8Encode(`${actor} ${counter}`)))) as Actor;
}

function actorsOf({ siblings }: DvvSet): Set<Actor> {
  return new Set(siblings.flatMap(({ dots }) => dots.map(({ actor }) => actor)));
}

function firstMarkerOf(clock: Clock): number {
  let first = clock.length;
  while (first > 0 && isMarker(clock[first - 1]!)) first--;
  return first;
}
