/**
 * A record whose fields merge independently: an observed-remove map of multi-value registers. Each field holds the
 * writes that no later write has replaced, and the record has one version vector of all changes that it has seen. If a
 * record has seen a write but does not contain it, the write was replaced or removed, so no tombstones are needed.
 *
 * Limit: one vector entry for each actor that has ever written a field.
 */

import type { Step } from "./own-actors.ts";

/** One write of one field. */
export interface FieldWrite {
  readonly step: Step;
  /** Orders concurrent writes for display. It never decides whether a write is kept. */
  readonly at: number;
  /** The value as JSON. */
  readonly text: string;
}

/** The latest change of each actor. */
export type Seen = ReadonlyMap<string, number>;

export interface FieldRecord {
  readonly seen: Seen;
  /** The concurrent writes of each field, starting with the one that is shown. No array is empty. */
  readonly fields: ReadonlyMap<string, readonly FieldWrite[]>;
}

export interface FieldChange {
  readonly name: string;
  /** Undefined removes the field. */
  readonly text: string | undefined;
  readonly at: number;
  /** Whether the change replaces this write. The other writes remain as a conflict. */
  readonly replaces: (write: FieldWrite) => boolean;
}

export const EMPTY_RECORD: FieldRecord = { seen: new Map(), fields: new Map() };

export function hasSeen(seen: Seen, [actor, step]: Step): boolean {
  return step <= (seen.get(actor) ?? 0);
}

/** `nextStep` is called at most once, and only if a field is written. */
export function changed(record: FieldRecord, changes: readonly FieldChange[], nextStep: () => Step): FieldRecord {
  const fields = new Map(record.fields);
  let step: Step | undefined;
  for (const { name, text, at, replaces } of changes) {
    const writes = (fields.get(name) ?? []).filter((write) => !replaces(write));
    if (text !== undefined) writes.push({ step: (step ??= nextStep()), at, text });
    if (writes.length > 0) fields.set(name, writes.sort(shownFirst));
    else fields.delete(name);
  }
  return { seen: step === undefined ? record.seen : new Map(record.seen).set(...step), fields };
}

export function mergeRecords(a: FieldRecord, b: FieldRecord): FieldRecord {
  const fields = new Map<string, readonly FieldWrite[]>();
  for (const name of new Set([...a.fields.keys(), ...b.fields.keys()])) {
    const [ofA, ofB] = [a.fields.get(name) ?? [], b.fields.get(name) ?? []];
    const isInBoth = (write: FieldWrite) => ofB.some((other) => shownFirst(write, other) === 0);
    const kept = [
      ...ofA.filter((write) => isInBoth(write) || !hasSeen(b.seen, write.step)),
      ...ofB.filter((write) => !hasSeen(a.seen, write.step)),
    ];
    if (kept.length > 0) fields.set(name, kept.sort(shownFirst));
  }
  const seen = new Map(a.seen);
  for (const step of b.seen) if (!hasSeen(seen, step)) seen.set(...step);
  return { seen, fields };
}

/** A total order, so that all replicas show the same write. */
export function shownFirst(a: FieldWrite, b: FieldWrite): number {
  return b.at - a.at || compareTexts(a.step[0], b.step[0]) || b.step[1] - a.step[1];
}

export function compareTexts(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
