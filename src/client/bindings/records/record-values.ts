/** Converts between records and the plain objects that callers see, and finds the fields that a caller has changed. */

import { InvalidArgumentError, isPlain, kind, parseArgument } from "../../../host/driver/arguments.ts";
import { type Seen, hasShown } from "../../../reconcile/actor-ages.ts";
import { type FieldChange, type FieldRecord, type FieldWrite, changed } from "../../../reconcile/field-record.ts";
import { HISTORY_FIELD, digestOf, laterThan } from "../../../reconcile/record-format.ts";
import { assertStorable, exactJson, isJson } from "../../store/json.ts";
import { mapParts, withTags } from "../../store/type-tags.ts";
import { ADOPT_HISTORY, contentOf, fieldOf, withHidden } from "../../values/copies.ts";
import { actors } from "../page-actors.ts";

export const NOTHING = "Nothing was sent.";
const RECORD = kind("a plain object", (given) => isPlain(given) && isJson(given));

/** A registered symbol, because a value and the function that receives it may come from different bundles. */
const HISTORY = Symbol.for("tabring.record-history");

/** The value of each field as JSON. */
export type Texts = ReadonlyMap<string, string>;

/** What a writer saw before it made its changes. */
export interface View {
  readonly digests: ReadonlyMap<string, string>;
  /** Undefined if only a copy of the value is known. */
  readonly seen: Seen | undefined;
  /** The fields that the writer has set since `seen`. Its writes there are recognized by their value. */
  readonly own?: ReadonlySet<string>;
}

/**
 * The property is not enumerable, so that the value still equals a plain object. Unlike an entry in a WeakMap, it can
 * be read through a proxy. It is a function so that deep proxies, such as those of Vue and Svelte, do not wrap it.
 */
export function withHistory<Value>(value: Value, record: FieldRecord, show: Origin["show"]): Value {
  let origin: Origin = { record, show };
  withHidden(value, ADOPT_HISTORY, (newer: unknown): boolean => {
    const next = originOf(newer);
    if (next === undefined || conflictTextsOf(next.record) !== conflictTextsOf(origin.record)) return false;
    origin = next;
    return true;
  });
  return withHidden(value, HISTORY, () => origin);
}

interface Origin {
  readonly record: FieldRecord;
  /** Makes a value of a record as the bucket does, with its schema. */
  readonly show: (record: FieldRecord) => unknown;
}

const originOf = (value: unknown) => (value as { readonly [HISTORY]?: () => Origin } | null | undefined)?.[HISTORY]?.();

function conflictTextsOf({ fields }: FieldRecord): string {
  const conflicts = [...fields].filter(([, writes]) => writes.length > 1);
  return JSON.stringify(conflicts.map(([name, writes]) => [name, writes.map(({ text }) => text)]));
}

export function historyOf(value: unknown): FieldRecord | undefined {
  return originOf(value)?.record;
}

/** A value as its bucket returned it, before the caller modified it. Undefined for a copy. */
export function pristineOf(value: unknown): unknown {
  const origin = originOf(value);
  return origin?.show(origin.record);
}

/** One of the conflicting values of a field, as the value's bucket would show it. */
export function shownWrite(value: unknown, name: string, write: FieldWrite): unknown {
  const { record, show } = originOf(value)!;
  try {
    return fieldOf(show({ ...record, fields: new Map(record.fields).set(name, [write]) }) as object, name);
  } catch {
    // The schema rejects this value beside the other fields.
    return JSON.parse(write.text);
  }
}

/** Like `textsOf`, but for a value that may have what a schema has made of the stored fields, such as a Date. */
export function comparableTexts(what: string, value: unknown): Texts {
  parseArgument(what, value, RECORD, NOTHING);
  assertStorable(value);
  const comparable = (part: unknown): unknown =>
    typeof part === "object" && !isJson(part) ? { content: withTags(contentOf(part!)) } : mapParts(part, comparable);
  return fieldTexts(what, JSON.parse(JSON.stringify(comparable(withTags(value)))) as object);
}

/** Throws an `InvalidArgumentError` unless the value can be stored. A field that is undefined counts as absent. */
export function textsOf(what: string, value: unknown): Texts {
  parseArgument(what, value, RECORD, NOTHING);
  const codec = exactJson<object>();
  return fieldTexts(what, codec.decode(codec.encode(value as object)));
}

function fieldTexts(what: string, json: object): Texts {
  const fields = Object.entries(json);
  if (fields.some(([name]) => name === HISTORY_FIELD))
    throw new InvalidArgumentError(
      `${what} has a field \`${HISTORY_FIELD}\`, which is reserved for a record's history. ${NOTHING} Omit it.`,
    );
  return new Map(fields.map(([name, field]) => [name, JSON.stringify(field)]));
}

export function viewOfTexts(texts: Texts, seen: Seen | undefined): View {
  return { seen, digests: new Map([...texts].map(([name, text]) => [name, digestOf(text)])) };
}

export function viewOf({ seen, fields }: FieldRecord): View {
  return viewOfTexts(new Map([...fields].map(([name, [shown]]) => [name, shown!.text])), seen);
}

/** The names of the fields that were added, changed or removed since the view. */
export function namesChanged({ digests }: View, texts: Texts): string[] {
  const now = viewOfTexts(texts, undefined).digests;
  return [...new Set([...digests.keys(), ...now.keys()])].filter((name) => digests.get(name) !== now.get(name));
}

/** The rank of a field that a schema has filled in. It loses a conflict with any field that a user has written. */
export const IMPLIED = 0;

/** The rank of a field that was computed without knowing the record. It loses a conflict with any earlier field. */
export const guessRank = (): number => -Date.now();

/**
 * Writes the named fields, replacing only the writes that `view` included. A `rank` takes the place of the time,
 * for fields that the user has not chosen.
 */
export function written(
  record: FieldRecord,
  view: View,
  texts: Texts,
  names: Iterable<string>,
  rank?: number,
): FieldRecord {
  const changes = [...names].map((name): FieldChange => ({
    name,
    text: texts.get(name),
    // A write outranks those that it leaves as a conflict, even if this device's clock is behind.
    at: rank ?? Math.max(Date.now(), laterThan(record.fields.get(name)?.[0]?.at ?? 0)),
    replaces: ({ step, text }) =>
      // Replacing an equal value loses nothing, and keeps repeated saves from accumulating.
      text === texts.get(name) ||
      (view.seen !== undefined && hasShown(view.seen, step)) ||
      // A write of this page gets a new step when its change runs again, so it is recognized by its value too.
      ((view.seen === undefined || view.own?.has(name) === true || actors.owns(step)) &&
        digestOf(text) === view.digests.get(name)),
  }));
  return changed(record, changes, () => actors.next([...record.seen]), actors.era);
}
