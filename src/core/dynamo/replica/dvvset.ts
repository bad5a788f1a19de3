/**
 * A key's record: its siblings and its causal past, as a dotted version vector set (Preguiça, Baquero et al.
 * 2010; Almeida et al. 2014).
 *
 * The record has one version vector, `clock`, which covers every dot ever seen here. Each sibling has the dots under
 * which it was written. A dot that the clock covers and no sibling has was overwritten. A merge keeps a dot if both
 * records have it, or if the other record has never seen it. So merging is commutative, associative and idempotent.
 *
 * Limits: SIBLINGS_MAX siblings after a client's write; merges are not limited. All values are immutable, and
 * all arrays sorted, so equal records are equal in every byte.
 */

import type { Actor, Millis, OperationId } from "../protocol/identifiers.ts";

/** In a clock, the first `counter` dots of `actor`. On its own, only the dot with that counter. */
export interface Dot {
  readonly actor: Actor;
  /** Starts at 1. */
  readonly counter: number;
}

/** A version vector: one entry for each actor, sorted by actor. */
export type Clock = readonly Dot[];

/** One version of a value that no other known version has overwritten. */
export interface Sibling {
  /**
   * Sorted by actor, then counter. Never empty. A put that was retried through another coordinator may have a
   * dot from each, so that it does not become two siblings.
   */
  readonly dots: readonly Dot[];
  readonly operation: OperationId;
  /** Wall-clock time at the client's node, milliseconds since 1970. Used only where the last write wins. */
  readonly at: Millis;
  /** The value; null for a tombstone (a delete). */
  readonly value: Uint8Array | null;
  /** The CRC-32 of the value (0 for a tombstone). Computed at the put, and verified on every read and receipt. */
  readonly checksum: number;
}

/**
 * Dots instead of the paper's plain vector clocks (section 4.4): with those, two concurrent clients that write
 * through one coordinator get ordered clocks and lose a write, or get false siblings without any failure
 * (basho/riak_kv issue 746).
 */
export interface DvvSet {
  /**
   * Never truncated by age as in the paper (section 4.4): truncation loses ancestry, and caused endless repairs in
   * Riak. The clock is shortened only by proof (`reaping.ts`).
   */
  readonly clock: Clock;
  /** Sorted by operation. Empty only if nothing was ever written. */
  readonly siblings: readonly Sibling[];
}

export const EMPTY: DvvSet = { clock: [], siblings: [] };

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function compareDots(a: Dot, b: Dot): number {
  return compareText(a.actor, b.actor) || a.counter - b.counter;
}

/** How many dots of `actor` the clock covers. */
export function counterOf(clock: Clock, actor: Actor): number {
  // Callers ask once for each entry of another clock, so a long clock is searched by bisection.
  let low = 0;
  let high = clock.length;
  while (high - low > 8) {
    const middle = (low + high) >>> 1;
    if (clock[middle]!.actor <= actor) low = middle;
    else high = middle;
  }
  for (; low < high; low++) if (clock[low]!.actor === actor) return clock[low]!.counter;
  return 0;
}

/** True if the clock covers the dot. */
export function covers(clock: Clock, dot: Dot): boolean {
  return counterOf(clock, dot.actor) >= dot.counter;
}

/** True if `b` covers every dot that `a` covers. */
export function descends(b: Clock, a: Clock): boolean {
  if (a === b) return true;
  // Both clocks are sorted by actor, so the search continues from the previous match.
  let at = 0;
  for (const { actor, counter } of a) {
    while (at < b.length && b[at]!.actor !== actor) at++;
    if (at === b.length || b[at]!.counter < counter) return false;
  }
  return true;
}

/** The smallest clock that covers everything that either clock covers. */
export function joinClocks(a: Clock, b: Clock): Clock {
  if (a === b || b.length === 0) return a;
  if (a.length === 0) return b;
  const joined: Dot[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    const left = a[i];
    const right = b[j];
    if (right === undefined || (left !== undefined && left.actor < right.actor)) {
      joined.push(left as Dot);
      i++;
    } else if (left === undefined || right.actor < left.actor) {
      joined.push(right);
      j++;
    } else {
      joined.push(left.counter >= right.counter ? left : right);
      i++;
      j++;
    }
  }
  // An array that has grown by `push` has capacity for 17 entries, which the cache would retain for every key.
  return joined.slice();
}

export function clocksEqual(a: Clock, b: Clock): boolean {
  return (
    a === b ||
    (a.length === b.length && a.every((dot, i) => dot.actor === b[i]!.actor && dot.counter === b[i]!.counter))
  );
}

/** The context that a read returns to its client: everything that the record has seen. */
export function join(set: DvvSet): Clock {
  return set.clock;
}

/** The values without tombstones. */
export function values(set: DvvSet): Uint8Array[] {
  return set.siblings.flatMap((sibling) => (sibling.value === null ? [] : [sibling.value]));
}

/** True if the record consists only of tombstones. */
export function isDeleted(set: DvvSet): boolean {
  return set.siblings.length > 0 && set.siblings.every((sibling) => sibling.value === null);
}

/** The clock entries of actors that have no dot among the siblings. They cover only overwritten versions. */
export function spareEntries({ clock, siblings }: DvvSet): Clock {
  const needed = new Set(siblings.flatMap((sibling) => sibling.dots.map((dot) => dot.actor)));
  return clock.filter(({ actor }) => !needed.has(actor));
}

/**
 * The record without its spare entries. Only allowed if no copy with an overwritten version exists anywhere
 * (`reaping.ts`): a merge with such a copy would bring that version back.
 */
export function shortened(set: DvvSet): DvvSet {
  const spare = new Set(spareEntries(set));
  return { clock: set.clock.filter((entry) => !spare.has(entry)), siblings: set.siblings };
}

function hasDot(sibling: Sibling, dot: Dot): boolean {
  return sibling.dots.some((own) => own.actor === dot.actor && own.counter === dot.counter);
}

/**
 * Joins two copies of one operation under the given dots. If the copies differ, every node chooses the same one. Their
 * values differ if a retry has a later deadline, or if a client has reused the operation id. In the second case, an
 * overwritten value must not win.
 */
function withDots(a: Sibling, b: Sibling | undefined, dots: readonly Dot[]): Sibling {
  const overwritten = (copy: Sibling) => Number(!dots.some((dot) => hasDot(copy, dot)));
  const order =
    b === undefined
      ? 0
      : b.checksum === a.checksum
        ? b.at - a.at
        : overwritten(b) - overwritten(a) || b.checksum - a.checksum;
  const chosen = order < 0 ? b! : a;
  return chosen.dots.length === dots.length && chosen.dots.every((dot, i) => compareDots(dot, dots[i]!) === 0)
    ? chosen
    : { ...chosen, dots };
}

/** The common case of a merge: `b` has overwritten all versions in `a`, and `a` has seen none of those in `b`. */
function replaces(b: DvvSet, a: DvvSet): boolean {
  const isNew = ({ dots, operation }: Sibling) =>
    dots.every((dot) => !covers(a.clock, dot)) && a.siblings.every((old) => old.operation !== operation);
  return descends(b.clock, a.clock) && b.siblings.every(isNew);
}

/** Merges two records of one key. Keeps every version that neither side has overwritten. */
export function sync(a: DvvSet, b: DvvSet): DvvSet {
  if (a === b || equal(a, b)) return a;
  if (replaces(b, a)) return b;
  return syncSiblings(a, b);
}

/** `sync` without its shortcuts, which assume that equal dots mean equal values. */
export function syncSiblings(a: DvvSet, b: DvvSet): DvvSet {
  const clock = joinClocks(a.clock, b.clock);
  const siblings: Sibling[] = [];
  let i = 0;
  let j = 0;
  while (i < a.siblings.length || j < b.siblings.length) {
    const left = a.siblings[i];
    const right = b.siblings[j];
    const order = left === undefined ? 1 : right === undefined ? -1 : compareText(left.operation, right.operation);
    const mine = order <= 0 ? left : undefined;
    const theirs = order >= 0 ? right : undefined;
    if (mine !== undefined) i++;
    if (theirs !== undefined) j++;
    const dots = [
      ...(mine?.dots ?? []).filter((dot) => (theirs !== undefined && hasDot(theirs, dot)) || !covers(b.clock, dot)),
      ...(theirs?.dots ?? []).filter((dot) => !(mine !== undefined && hasDot(mine, dot)) && !covers(a.clock, dot)),
    ].sort(compareDots);
    if (dots.length > 0) siblings.push(withDots((mine ?? theirs) as Sibling, mine && theirs, dots));
  }
  return { clock, siblings };
}

/** What a write adds: a sibling without its dots. */
export type NewVersion = Omit<Sibling, "dots">;

/**
 * A put: the new version replaces what `context` covers, and becomes a sibling of the rest. It gets the next
 * dot of `actor`, which must follow the actor rule of `mint.ts`.
 */
export function update(set: DvvSet, context: Clock, actor: Actor, version: NewVersion): { set: DvvSet; dot: Dot } {
  const seen = joinClocks(set.clock, context);
  const dot: Dot = { actor, counter: counterOf(seen, actor) + 1 };
  const { operation, at, value, checksum } = version;
  const kept: Sibling[] = [];
  for (const sibling of set.siblings) {
    const dots = sibling.dots.filter((own) => !covers(context, own));
    if (dots.length > 0) kept.push(dots.length === sibling.dots.length ? sibling : { ...sibling, dots });
  }
  const siblings = kept.concat({ dots: [dot], operation, at, value, checksum });
  siblings.sort((a, b) => compareText(a.operation, b.operation));
  return { set: { clock: joinClocks(seen, [dot]), siblings }, dot };
}

/** True if `b` knows everything that `a` knows, and more: `a` can be dropped. */
export function less(a: DvvSet, b: DvvSet): boolean {
  return !equal(a, b) && equal(sync(a, b), b);
}

/** True if both records are equal. */
export function equal(a: DvvSet, b: DvvSet): boolean {
  if (a === b) return true;
  return (
    a.siblings.length === b.siblings.length &&
    clocksEqual(a.clock, b.clock) &&
    a.siblings.every((sibling, i) => {
      const other = b.siblings[i]!;
      return (
        sibling.operation === other.operation &&
        sibling.dots.length === other.dots.length &&
        sibling.dots.every((dot, k) => compareDots(dot, other.dots[k]!) === 0)
      );
    })
  );
}
