/**
 * Upgrades a record together with its history, so that siblings of different shapes can be merged field by field.
 *
 * A converted field takes the rank of the write that it was computed from, and an id derived from that write. Every
 * device therefore derives the same writes, and an old tab's edit of a price replaces the converted earlier price. An
 * upgrade is an opaque function, so the sources of a field are found by running it on variants of the record. A source
 * that this misses causes a conflict, never a lost value.
 *
 * The ids are ordinary actors in the stored history.
 */

import {
  type FieldRecord,
  type FieldWrite,
  compareTexts,
  mergeRecords,
  shownFirst,
  withActors,
} from "../../../reconcile/field-record.ts";
import type { Step } from "../../../reconcile/own-actors.ts";
import { digestOf } from "../../../reconcile/record-format.ts";
import { alteredText } from "../../store/schema-conversion.ts";
import { isVersionName } from "../../store/schema-version.ts";
import { IMPLIED, type Texts, textsOf } from "./record-values.ts";

/** Prefixed to an actor, for the conversions of its writes. */
const CONVERTED = "^";
/** Prefixed to a digest, for a field that was computed from no write or from several. */
const COMPUTED = "=";
/** Prefixed to the name of the record's version field. This actor has no writes. */
export const VERSION_MARK = "!";

/** False for the actors that unrelated records have in common. */
export const isWriter = (actor: string): boolean => !/^\^*[=!~]/.test(actor);

type Writes = ReadonlyMap<string, FieldWrite>;

/** Returns the record itself if the upgrade's result is not a plain JSON object. */
export function upgradedRecord(record: FieldRecord, upgrade: (fields: unknown) => unknown): FieldRecord {
  const run = (writes: Writes): Texts | undefined => {
    try {
      return textsOf("", upgrade(Object.fromEntries([...writes].map(([name, { text }]) => [name, JSON.parse(text)]))));
    } catch {
      return undefined;
    }
  };
  const shown: Writes = new Map([...record.fields].map(([name, [write]]) => [name, write!]));
  const texts = run(shown);
  if (texts === undefined) return record;
  // Each further value of a conflict is upgraded in place of the shown one.
  const rivals = [...record.fields].flatMap(([source, [, ...others]]) =>
    others.map((write) => new Map(shown).set(source, write)).map((writes) => ({ source, writes, texts: run(writes) })),
  );
  const probes = [...shown].flatMap(([source, write]) => {
    if (isVersionName(source)) return [];
    const without = new Map([...shown].filter(([name]) => name !== source));
    const altered = new Map(shown).set(source, { ...write, text: alteredText(write.text) });
    return [without, altered].map((writes) => ({ source, texts: run(writes) }));
  });
  const seen = new Map(record.seen);
  for (const [actor, step] of record.seen) if (!actor.startsWith(VERSION_MARK)) raise(seen, [CONVERTED + actor, step]);

  const fields = new Map<string, readonly FieldWrite[]>();
  for (const [name, text] of texts) {
    const changing = [...probes, ...rivals].filter((each) => each.texts && each.texts.get(name) !== text);
    const sources = new Set(changing.map(({ source }) => source));
    if (shown.has(name) && !isVersionName(name)) sources.add(name);
    const results = [{ writes: shown, texts }, ...rivals.filter(({ source }) => sources.has(source))].flatMap((each) =>
      each.texts?.has(name) === true ? [{ writes: each.writes, text: each.texts.get(name)! }] : [],
    );
    if (results.every((result) => result.text === result.writes.get(name)?.text)) {
      fields.set(name, record.fields.get(name)!);
      continue;
    }
    const writes = results.map((result) =>
      derived(
        name,
        result.text,
        [...sources].sort().map((source) => result.writes.get(source)!),
      ),
    );
    for (const { step } of writes) raise(seen, step);
    fields.set(name, distinct(writes));
  }
  return { seen, fields };
}

/** Merges siblings that have the same shape, some of them through `upgradedRecord`. */
export function mergeUpgraded(siblings: readonly FieldRecord[]): FieldRecord {
  const actors = new Set(siblings.flatMap(({ seen }) => [...seen.keys()]));
  const converted = [...actors].filter((actor) => actor.startsWith(CONVERTED)).sort((a, b) => a.length - b.length);
  if (converted.length === 0) return siblings.reduce(mergeRecords);
  // A sibling that has seen a write also accounts for its conversion, even if it was stored without these ids.
  const informed = siblings.map((sibling): FieldRecord => {
    const seen = new Map(sibling.seen);
    for (const actor of converted) raise(seen, [actor, seen.get(actor.slice(CONVERTED.length)) ?? 0]);
    return { ...sibling, seen };
  });
  const merged = informed.reduce(mergeRecords);
  const fields = new Map(merged.fields);
  // One write converts differently in two siblings if the upgrade also depends on a field that was edited.
  for (const name of new Set(siblings.flatMap((sibling) => [...sibling.fields.keys()]))) {
    const [kept, all] = [fields.get(name), siblings.flatMap((sibling) => sibling.fields.get(name) ?? [])];
    const isKept = (write: FieldWrite) => kept!.some((other) => shownFirst(write, other) === 0);
    if (kept !== undefined) fields.set(name, distinct(all.filter(isKept)));
    else if (siblings.every((sibling) => sibling.fields.has(name))) fields.set(name, distinct(all));
  }
  return withActors(fields, merged.seen);
}

function derived(name: string, text: string, sources: readonly FieldWrite[]): FieldWrite {
  const at = sources.length === 0 ? IMPLIED : Math.max(...sources.map((source) => source.at));
  const steps = new Map(sources.map(({ step }) => [step.join(), step]));
  const [only] = steps.size === 1 ? steps.values() : [];
  if (only !== undefined) return { step: [CONVERTED + only[0], only[1]], at, text };
  return { step: [COMPUTED + digestOf(JSON.stringify([name, digestOf(text), ...steps.keys()])), 1], at, text };
}

function distinct(writes: readonly FieldWrite[]): FieldWrite[] {
  const order = (a: FieldWrite, b: FieldWrite) => shownFirst(a, b) || compareTexts(a.text, b.text);
  return [...writes].sort(order).filter((write, i, all) => i === 0 || order(all[i - 1]!, write) !== 0);
}

function raise(seen: Map<string, number>, [actor, step]: Step): void {
  if (step > (seen.get(actor) ?? 0)) seen.set(actor, step);
}
