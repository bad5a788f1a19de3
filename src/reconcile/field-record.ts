/**
 * A record whose fields merge independently: an observed-remove map of multi-value registers. Each field holds the
 * writes that no later write has replaced, and the record has one version vector of all changes that it has seen. If a
 * record has seen a write but does not contain it, the write was replaced or removed, so no tombstones are needed.
 *
 * Limit: one vector entry for each actor that has written a field, until `actor-ages.ts` drops it.
 */

import { type Era, type Seen, agedSeen, hasSeen, mergeSeen } from "./actor-ages.ts";
import type { Step } from "./own-actors.ts";

/** One write of one field. */
export interface FieldWrite {
  readonly step: Step;
  /** Orders concurrent writes for display. It never decides whether a write is kept. */
  readonly at: number;
  /** The value as JSON. */
  readonly text: string;
}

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

/** `nextStep` is called at most once, and only if a field is written. */
export function changed(
  record: FieldRecord,
  changes: readonly FieldChange[],
  nextStep: () => Step,
  era?: Era,
): FieldRecord {
  const fields = new Map(record.fields);
  let step: Step | undefined;
  for (const { name, text, at, replaces } of changes) {
    const kept = (fields.get(name) ?? []).filter((write) => !replaces(write));
    // `push` would reserve room for 16 more writes in every field.
    const writes = text === undefined ? kept : kept.concat({ step: (step ??= nextStep()), at, text });
    if (writes.length > 0) fields.set(name, writes.sort(shownFirst));
    else fields.delete(name);
  }
  if (step === undefined) return { seen: record.seen, fields };
  const needed = () => [...fields.values()].flat().map((write) => write.step[0]);
  return { seen: agedSeen(new Map(record.seen).set(...step), era, needed), fields };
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
  return withActors(fields, mergeSeen(a.seen, b.seen));
}

/** Drops the writes of actors that `seen` lacks. */
export function withActors(fields: FieldRecord["fields"], seen: Seen): FieldRecord {
  const kept = [...fields].map(([name, writes]) => [name, writes.filter(({ step }) => seen.has(step[0]))] as const);
  return { seen, fields: new Map(kept.filter(([, writes]) => writes.length > 0)) };
}

/** A total order, so that all replicas show the same write. */
export function shownFirst(a: FieldWrite, b: FieldWrite): number {
  return b.at - a.at || compareTexts(a.step[0], b.step[0]) || b.step[1] - a.step[1];
}

export function compareTexts(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
