/**
 * Keeps the fields of different schema versions apart in a bucket of records. Older siblings are upgraded before they
 * are merged, and newer ones are refused.
 *
 * A writer whose schema fixes the version marks the record's version field in the history, and the fields that its
 * upgrade converts. A page whose schema does not name the version, or that has none, may use all other fields.
 */

import { SchemaError } from "../../../base/errors.ts";
import { EMPTY_RECORD, type FieldRecord } from "../../../reconcile/field-record.ts";
import { shownFields } from "../../../reconcile/record-format.ts";
import { EVERY_FIELD, fixes, ignores, unnamed, versionsIn } from "../../store/schema-version.ts";
import type { SchemaValidator } from "../../store/schema.ts";
import { withMark } from "../../store/version-marks.ts";
import { VERSION_MARK, mergeUpgraded, upgradedRecord } from "./record-upgrade.ts";

/** Prefixed to the name of a converted field. Like `VERSION_MARK`, this actor has no writes. */
const CONVERTED_MARK = `${VERSION_MARK}.`;

export interface ToWrite {
  readonly record: FieldRecord;
  /** Set if a sibling or the merged record does not match the schema. `names` are its fields. */
  readonly invalid?: { readonly error: SchemaError; readonly names: readonly string[] } | undefined;
}

export class RecordSchema {
  readonly #validator: SchemaValidator | undefined;
  readonly #hasUpgrade: boolean;
  readonly #onNewer: (() => void) | undefined;
  readonly #lastSchema: () => SchemaValidator | undefined;

  /** `lastSchema` returns the schema with which the store has last opened this bucket. */
  constructor(
    validator: SchemaValidator | undefined,
    hasUpgrade: boolean,
    onNewer: (() => void) | undefined,
    lastSchema: () => SchemaValidator | undefined,
  ) {
    this.#lastSchema = lastSchema;
    this.#validator = validator;
    this.#hasUpgrade = hasUpgrade;
    this.#onNewer = onNewer;
  }

  /** Returns the record in the schema's shape. Throws a `SchemaError` if it is newer or cannot be upgraded. */
  current(address: string, stored: FieldRecord): FieldRecord {
    const validator = this.#validator;
    if (validator === undefined) return stored;
    const upgrade = validator.conversionOf(shownFields(stored));
    if (upgrade !== undefined || marksOf(stored).length > 0) validator.read(address, fieldsOf(stored));
    const record = upgrade === undefined ? stored : upgradedRecord(stored, upgrade);
    const unknown = unknownMarkOf(validator, record);
    if (unknown !== undefined && validator.namesAny(shownFields(record), convertedOf(record)))
      throw this.#newer(address, stored, unknown);
    return record;
  }

  /** Merges the results of `current`. A page that cannot upgrade older siblings does not show them. */
  merged(siblings: readonly FieldRecord[]): FieldRecord {
    const newest = this.#newestOf(siblings);
    if (newest.length < siblings.length) this.#onNewer?.();
    return mergeUpgraded(newest);
  }

  /** Returns the record that a write starts from. Throws a `SchemaError` if any sibling is newer than the schema. */
  toWrite(address: string, siblings: readonly FieldRecord[]): ToWrite {
    let invalid: ToWrite["invalid"];
    const newest = this.#newestOf(siblings);
    // The write would replace the older siblings, whose edits only a page with the upgrade can keep.
    if (newest.length < siblings.length) throw this.#newer(address, newest[0]!, this.#unknownMarkIn(siblings)!);
    const checked = (stored: FieldRecord): FieldRecord => {
      try {
        const record = this.current(address, stored);
        this.#validator?.read(address, shownFields(record));
        return record;
      } catch (error) {
        if (!(error instanceof SchemaError) || error.newer) throw error;
        invalid ??= { error, names: [...stored.fields.keys()] };
        return stored;
      }
    };
    const all = siblings.map(checked);
    const record = all.length > 1 ? checked(mergeUpgraded(all)) : (all[0] ?? EMPTY_RECORD);
    return { record, invalid };
  }

  /** Marks the version field of a record that is about to be written. Returns the record itself if nothing changes. */
  marked(record: FieldRecord): FieldRecord {
    const validator = this.#validator;
    if (validator === undefined) return record;
    const value = shownFields(record);
    const fixed = validator.fixedIn(value);
    const versions = versionsIn(value).flatMap(([name, version]) =>
      fixed.includes(name) || (this.#hasUpgrade && fixes(validator.accepts, value, name, version)) ? [name] : [],
    );
    const converted = versions.length > 0 ? validator.convertedIn(value) : [];
    const marks = [...versions.map((name) => VERSION_MARK + name), ...converted.map((name) => CONVERTED_MARK + name)]
      .filter((actor) => !record.seen.has(actor))
      .map((actor) => [actor, 1] as const);
    return marks.length === 0 ? record : { ...record, seen: new Map([...record.seen, ...marks]) };
  }

  /** Returns `next` with its marks. Throws a `SchemaError` if it changes a converted field of an unknown version. */
  toStore(address: string, before: FieldRecord, next: FieldRecord): FieldRecord {
    const version = this.#unknownMarkIn([before]);
    const isChanged = (name: string) => textsAt(before, name) !== textsAt(next, name);
    // A write that changes or removes the version says itself which shape it means.
    if (version !== undefined && !isChanged(version)) {
      const converted = convertedOf(before);
      const names = converted.includes(EVERY_FIELD) ? [...before.fields.keys(), ...next.fields.keys()] : converted;
      if (names.some(isChanged) && !this.#isKnownToStore(address, before)) throw this.#newer(address, before, version);
    }
    return this.marked(next);
  }

  /** The name of a version field that this bucket's schema, if any, does not name. */
  #unknownMarkIn(siblings: readonly FieldRecord[]): string | undefined {
    const validator = this.#validator;
    return siblings.flatMap((each) => (validator ? (unknownMarkOf(validator, each) ?? []) : marksOf(each))).sort()[0];
  }

  /** Omits the siblings that would need a conversion which this bucket does not know. */
  #newestOf(siblings: readonly FieldRecord[]): readonly FieldRecord[] {
    const name = siblings.length > 1 ? this.#unknownMarkIn(siblings) : undefined;
    if (name === undefined || siblings.flatMap(convertedOf).length === 0) return siblings;
    const versions = siblings.map((sibling) => Number(sibling.fields.get(name)?.[0]?.text) || 0);
    const highest = Math.max(...versions);
    return siblings.filter((_, i) => versions[i] === highest);
  }

  /** Whether the store has a schema for this shape of a record. Its page is then no old tab. */
  #isKnownToStore(address: string, record: FieldRecord): boolean {
    const [validator, value] = [this.#lastSchema(), fieldsOf(record)];
    if (validator === undefined || unknownMarkOf(validator, record) !== undefined) return false;
    try {
      validator.read(address, value);
      return validator.conversionOf(value) === undefined;
    } catch {
      return false;
    }
  }

  #newer(address: string, record: FieldRecord, name: string): SchemaError {
    this.#onNewer?.();
    return new SchemaError(address, unnamed(name), "read", shownFields(record), true);
  }
}

/** A union with an older shape accepts any version too, but it fixes its own. */
function unknownMarkOf(validator: SchemaValidator, record: FieldRecord): string | undefined {
  return marksOf(record).find((name) => {
    const value = shownFields(record);
    return ignores(validator.accepts, value, name) && !validator.fixedIn(value).includes(name);
  });
}

function fieldsOf(record: FieldRecord) {
  return withMark(shownFields(record), marksOf(record).length > 0 ? convertedOf(record) : undefined);
}

function convertedOf({ seen }: FieldRecord): string[] {
  const actors = [...seen.keys()].filter((actor) => actor.startsWith(CONVERTED_MARK));
  return actors.map((actor) => actor.slice(CONVERTED_MARK.length));
}

const textsAt = ({ fields }: FieldRecord, name: string) => JSON.stringify(fields.get(name)?.map(({ text }) => text));

/** The names of the version fields that the record has. */
function marksOf({ seen, fields }: FieldRecord): string[] {
  return [...fields.keys()].filter((name) => seen.has(VERSION_MARK + name));
}
