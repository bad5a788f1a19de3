/**
 * The term history of a log: at which index and time each term began. Raft identifies an entry by index and term, which
 * is sound only if no disk is ever rolled back. A node restored from a backup reuses both for different entries. The
 * leader's wall-clock time in the first entry of a term distinguishes such terms, so comparing two histories shows
 * where the logs diverged. PostgreSQL's timeline history and Kafka's leader epochs serve the same purpose.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";

/** How many terms a log remembers after their first entries have been compacted. Each election begins a term. */
export const TERMS_MAX = 128;

/** The first entry of a term. */
export type TermStart = readonly [index: number, term: number, wall: Millis];

export interface History {
  /** `starts` lists every term that began after this index. Earlier terms are unknown. */
  readonly from: number;
  readonly starts: readonly TermStart[];
}

/** The history of an era before its first entry. */
export const NO_HISTORY: History = { from: 0, starts: [] };

export const unknownUpTo = (index: number): History => ({ from: index, starts: [] });

export function upTo({ from, starts }: History, index: number): History {
  return { from: Math.min(from, index), starts: starts.filter((start) => start[0] <= index) };
}

export function lastTerms(history: History, count: number): History {
  const forgotten = history.starts.at(-count - 1);
  return forgotten === undefined ? history : { from: forgotten[0], starts: history.starts.slice(-count) };
}

const isSame = (a: TermStart, b: TermStart | undefined): boolean => a.every((part, i) => part === b?.[i]);

/**
 * Compares two histories where both are known. `index` is the first entry that differs if both logs reach that far,
 * or Infinity. `isExact` is false if the logs may already differ before the known part.
 */
function firstDifference(a: History, b: History): { readonly index: number; readonly isExact: boolean } {
  const from = Math.max(a.from, b.from);
  const [ofA, ofB] = [a.starts.filter((start) => start[0] > from), b.starts.filter((start) => start[0] > from)];
  let same = 0;
  while (same < ofA.length && isSame(ofA[same]!, ofB[same])) same++;
  return { index: Math.min(ofA[same]?.[0] ?? Infinity, ofB[same]?.[0] ?? Infinity), isExact: same > 0 || from === 0 };
}

/** The index up to which a log that ends at `lastIndex` agrees with the other log. It never overestimates. */
export function agreedUpTo(own: History, lastIndex: number, other: History): number {
  const { index, isExact } = firstDifference(own, other);
  if (index > lastIndex) return lastIndex;
  return isExact ? index - 1 : 0;
}

/**
 * Whether a follower's log and the log of a leader of the same or a later term violate Raft's guarantees (Raft thesis,
 * figure 3.2): the leader lacks a committed entry, or one term had two leaders. Either means a disk was rolled back.
 */
export function hasDiverged(follower: History, committed: number, leader: History): boolean {
  return (
    firstDifference(follower, leader).index <= committed ||
    follower.starts.some((own) => leader.starts.some((other) => own[1] === other[1] && !isSame(own, other)))
  );
}

/** The wall-clock time at which this log branched off after `agreed`; 0 if it continued in the shared term. */
export function branchedAt({ starts }: History, agreed: number): Millis {
  return starts.find((start) => start[0] === agreed + 1)?.[2] ?? 0;
}
