/**
 * Lets counters, sets and records drop the entries of old writers in a cluster that forgets.
 *
 * An actor's name starts with its birth, which is the cluster's generation at its first change. A value has a line, and
 * includes every change of every actor born below that line, so it needs no entry for such an actor. If an old sibling
 * still has one, a merge ignores it.
 *
 * The line is safe because no change enters the cluster once its actor is below the floor: its write is stamped with
 * the birth, and a write that was never sent gets new actors first (`redating.ts`). The line is raised in two steps.
 * One writer leaves a notice of the floor. A whole horizon later, when writes that lagging nodes admitted have arrived
 * too, a writer that has just read from a keeping server makes that floor the line.
 *
 * The line and the notices are ordinary entries of the stored value. Their own actors have no birth,
 * and are never dropped.
 */

/** The latest step of each actor. */
export type Seen = ReadonlyMap<string, number>;

/** What a writer knows of the cluster's horizon. A generation of 0 means that it has not met the cluster yet. */
export interface Era {
  readonly generation: number;
  readonly floor: number;
  /** True if the value was just read from a keeping server. */
  readonly isComplete?: boolean;
}

/** The entry whose step is the line. Followed by a floor, it is a notice, whose step is the generation that left it. */
export const LINE = "~";
/** Above every real step. A set or record adds its line to this, as the step of an old actor that it still needs. */
export const CLOSED = 2 ** 40;
/** A value with no more entries than this is left as it is. */
const ENTRIES_KEPT = 16;

/**
 * A record's converted fields (`client/bindings/records/record-upgrade.ts`) have their source's actor after the carets.
 */
const DATED = /^(\^*)([\da-z]+)\.(.+)/;
const NOTICE = /^~(\d+)$/;

export const datedActor = (birth: number, id: string): string => `${birth.toString(36)}.${id}`;

/** Infinity for an actor without a birth. 0 for a provisional one, which never leaves its device under that name. */
export function birthOf(actor: string): number {
  const birth = DATED.exec(actor)?.[2];
  return birth === undefined ? Infinity : parseInt(birth, 36);
}

/**
 * The birth of a new actor in a value with this line. A value from another cluster may have a line beyond this
 * cluster's generation, and would ignore an actor of that birth.
 */
export const birthFor = (generation: number, line: number): number =>
  generation > 0 && generation < line ? Infinity : generation;

/**
 * The actor that takes over the steps after `step` in this generation. It has no birth if that is 0 or Infinity.
 * The name is derived, so that two tabs that redate one write agree on it.
 */
export function successorOf(actor: string, step: number, generation: number): string {
  const id = `${DATED.exec(actor)![3]}${step > 0 ? `-${step}` : ""}`;
  return generation > 0 && generation < Infinity ? datedActor(generation, id) : id;
}

export const lineOf = (seen: Seen): number => seen.get(LINE) ?? 0;

/** Whether a value with this line needs no entry for the actor. A notice is obsolete once it has become the line. */
export function isBelow(actor: string, line: number): boolean {
  if (line === 0) return false;
  return Number(NOTICE.exec(actor)?.[1] ?? Infinity) <= line || (birthOf(actor) || Infinity) < line;
}

export function hasSeen(seen: Seen, [actor, step]: readonly [string, number]): boolean {
  return step <= (seen.get(actor) ?? 0) || isBelow(actor, lineOf(seen));
}

/** The part of its name that an actor shares with its successors. */
export const lineageOf = (actor: string): string => actor.replace(DATED, "$1$3").replace(/(-\d+)+$/, "");

/** Like `hasSeen`, for a value that may have been shown before its writes got new actors. They keep their steps. */
export function hasShown(seen: Seen, [actor, step]: readonly [string, number]): boolean {
  if (hasSeen(seen, [actor, step])) return true;
  const lineage = lineageOf(actor);
  return [...seen].some(([name, last]) => step <= last && last < CLOSED && lineageOf(name) === lineage);
}

/** The line that the value may have in this era, given a complete read. */
export function dueLineOf(seen: Seen, { floor }: Era): number {
  let line = lineOf(seen);
  for (const [actor, leftIn] of seen) if (leftIn < floor) line = Math.max(line, Number(NOTICE.exec(actor)?.[1] ?? 0));
  return line;
}

/** The line and the notice, if any, that a write in this era adds to the value. */
export function agingOf(seen: Seen, era: Era | undefined): { line: number; marks: [string, number][] } {
  const line = era?.isComplete === true ? dueLineOf(seen, era) : lineOf(seen);
  const marks: [string, number][] = line > lineOf(seen) ? [[LINE, line]] : [];
  if (era === undefined || era.floor <= line || seen.size <= ENTRIES_KEPT) return { line, marks };
  const isWaiting = [...seen.keys()].some((actor) => NOTICE.test(actor) && !isBelow(actor, line));
  return { line, marks: isWaiting ? marks : [...marks, [LINE + era.floor, era.generation]] };
}

/** The version vector of a set or record after a write in this era. `needed` returns the actors of its live steps. */
export function agedSeen(seen: Seen, era: Era | undefined, needed: () => Iterable<string>): Seen {
  const { line, marks } = agingOf(seen, era);
  if (marks.length === 0) return seen;
  const kept = [...needed()].filter((actor) => isBelow(actor, line)).map((actor) => [actor, CLOSED + line] as const);
  return new Map([...[...seen].filter(([actor]) => !isBelow(actor, line)), ...kept, ...marks]);
}

/**
 * Removes the old actors that the value did not keep when it drew its line. They come from an old sibling. Merging
 * their steps would bring back what was removed.
 */
export function withoutStale(seen: Seen): Seen {
  const line = lineOf(seen);
  if (line === 0) return seen;
  return new Map([...seen].filter(([actor, step]) => step >= CLOSED + line || !isBelow(actor, line)));
}

export function mergeSeen(a: Seen, b: Seen): Seen {
  const seen = new Map(a);
  for (const [actor, step] of b) if (step > (a.get(actor) ?? 0)) seen.set(actor, step);
  return withoutStale(seen);
}
