/**
 * Stores a record as a JSON object of its shown fields, plus its history under HISTORY_FIELD. Tools and pages that use
 * a plain bucket can therefore still read and write it. Such a write either lacks the history or no longer matches its
 * digests. The reader then derives the write's id from the content, so that all readers derive the same one.
 */

import { hexBetween, utf8Encode } from "../base/bytes.ts";
import { md5Of } from "../base/md5.ts";
import { hasSeen, withoutStale } from "./actor-ages.ts";
import { pairsOf, positiveOf } from "./canonical-json.ts";
import {
  EMPTY_RECORD,
  type FieldChange,
  type FieldRecord,
  type FieldWrite,
  changed,
  compareTexts,
  shownFirst,
  withActors,
} from "./field-record.ts";

export const HISTORY_FIELD = "$tabring";
const FORMAT = "record/1";
const DERIVED = "#";

const byName = <Pair extends readonly [string, unknown]>(pairs: Iterable<Pair>): Pair[] =>
  [...pairs].sort(([a], [b]) => compareTexts(a, b));

const isObject = (given: unknown): given is Record<string, unknown> =>
  typeof given === "object" && given !== null && !Array.isArray(given);

/** Identifies a JSON value regardless of the order of its properties. */
export function digestOf(text: string): string {
  const sorted = (_: string, part: unknown) =>
    isObject(part) ? Object.fromEntries(byName(Object.entries(part))) : part;
  const value: unknown = JSON.parse(text);
  return hexBetween(md5Of(utf8Encode(JSON.stringify(value, typeof value === "object" ? sorted : undefined))), 0, 8);
}

/** `Object.fromEntries` defines properties, so a field named `__proto__` stays an ordinary field. */
export function shownFields({ fields }: FieldRecord): Record<string, unknown> {
  return Object.fromEntries(byName(fields).map(([name, [shown]]) => [name, JSON.parse(shown!.text)]));
}

export function recordToJson(record: FieldRecord): object {
  const seen = byName(record.seen);
  const places = new Map(seen.map(([actor], place) => [actor, place]));
  // The shown write has only a digest, because its value is the field itself.
  const writeToJson = ({ step: [actor, step], at, text }: FieldWrite, i: number) =>
    [places.get(actor), step, at, i === 0 ? digestOf(text) : text] as const;
  const fields = byName(record.fields).map(([name, writes]) => [name, writes.map(writeToJson)]);
  return { ...shownFields(record), [HISTORY_FIELD]: [FORMAT, seen, fields] };
}

/** Reads a record from parsed JSON. Returns undefined if the JSON is not an object, or its history is invalid. */
export function recordFromJson(json: unknown): FieldRecord | undefined {
  if (!isObject(json)) return undefined;
  const { [HISTORY_FIELD]: stored, ...rest } = json;
  const history = stored === undefined ? EMPTY_RECORD : historyFromJson(stored);
  if (history === undefined) return undefined;
  const texts = new Map(Object.entries(rest).map(([name, value]) => [name, JSON.stringify(value)]));
  const fields = new Map(history.fields);
  const changes: FieldChange[] = [];
  for (const name of new Set([...texts.keys(), ...fields.keys()])) {
    const [text, [shown, ...others] = []] = [texts.get(name), fields.get(name)];
    if (text !== undefined && shown?.text === digestOf(text))
      fields.set(name, [{ ...shown, text }, ...others].sort(shownFirst));
    else changes.push({ name, text, at: shown === undefined ? 0 : laterThan(shown.at), replaces: () => true });
  }
  const read = changed({ seen: history.seen, fields }, changes, () => [DERIVED + digestOf(JSON.stringify(json)), 1]);
  return withActors(read.fields, withoutStale(read.seen));
}

/** Stays a valid time even after a writer has stored the largest one. */
export function laterThan(at: number): number {
  return Math.min(at + 1, Number.MAX_SAFE_INTEGER);
}

/** In the result, the text of each field's first write is still a digest. */
function historyFromJson(json: unknown): FieldRecord | undefined {
  if (!Array.isArray(json) || json[0] !== FORMAT) return undefined;
  const steps = pairsOf(json[1], positiveOf);
  if (steps === undefined) return undefined;
  const seen = new Map(steps);
  const writeOf = (given: unknown, i: number): FieldWrite | undefined => {
    const [place, count, at, text] = Array.isArray(given) ? (given as unknown[]) : [];
    const [actor, step] = [Number.isInteger(place) ? steps[place as number]?.[0] : undefined, positiveOf(count)];
    if (actor === undefined || step === undefined || !hasSeen(seen, [actor, step])) return undefined;
    if (!Number.isSafeInteger(at) || typeof text !== "string" || (i > 0 && !isJsonText(text))) return undefined;
    return { step: [actor, step], at: at as number, text };
  };
  const fields = pairsOf(json[2], (list) => {
    const writes = Array.isArray(list) ? list.map(writeOf) : [];
    return writes.length > 0 && writes.every((write) => write !== undefined) ? writes : undefined;
  });
  return fields?.every(([name]) => name !== HISTORY_FIELD) === true ? { seen, fields: new Map(fields) } : undefined;
}

function isJsonText(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
