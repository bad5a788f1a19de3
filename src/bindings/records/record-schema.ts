/**
 * Keeps the fields of different schema versions apart in a bucket of records. Older siblings are upgraded before they
 * are merged, and newer ones are refused.
 *
 * A writer whose schema fixes the version marks the record's version field in the history. That mark also stops a
 * page whose schema is loose or missing, which could not tell the version from an ordinary field.
 */

import { SchemaError } from "../../base/errors.ts";
import { EMPTY_RECORD, type FieldRecord } from "../../reconcile/field-record.ts";
import { shownFields } from "../../reconcile/record-format.ts";
import { fixes, ignores, unnamed, versionsIn } from "../../store/schema-version.ts";
import type { SchemaValidator } from "../../store/schema.ts";
import { withMark } from "../../store/version-marks.ts";
import { VERSION_MARK, mergeUpgraded, upgradedRecord } from "./record-upgrade.ts";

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
    if (unknown !== undefined) throw this.#newer(address, stored, unknown);
    return record;
  }

  /** Merges the results of `current`. Without a schema nothing can be upgraded, so older siblings are not shown. */
  merged(siblings: readonly FieldRecord[]): FieldRecord {
    const [name] = this.#validator === undefined ? siblings.flatMap(marksOf).sort() : [];
    if (name === undefined) return mergeUpgraded(siblings);
    const versions = siblings.map((sibling) => Number(sibling.fields.get(name)?.[0]?.text) || 0);
    const highest = Math.max(...versions);
    if (versions.some((version) => version < highest)) this.#onNewer?.();
    return mergeUpgraded(siblings.filter((_, i) => versions[i] === highest));
  }

  /** Returns the record that a write starts from. Throws a `SchemaError` if any sibling is newer than the schema. */
  toWrite(address: string, siblings: readonly FieldRecord[]): ToWrite {
    let invalid: ToWrite["invalid"];
    const checked = (stored: FieldRecord): FieldRecord => {
      const [mark] = this.#validator === undefined ? marksOf(stored) : [];
      if (mark !== undefined && !siblings.every((each) => this.#isKnownToStore(address, each)))
        throw this.#newer(address, stored, mark);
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
    const marks = versionsIn(value)
      .filter(([name]) => !record.seen.has(VERSION_MARK + name))
      .filter(
        ([name, version]) =>
          (this.#hasUpgrade && fixes(validator.accepts, value, name, version)) ||
          validator.fixedIn(value).includes(name),
      )
      .map(([name]) => [VERSION_MARK + name, 1] as const);
    return marks.length === 0 ? record : { ...record, seen: new Map([...record.seen, ...marks]) };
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
  return marksOf(record).length > 0 ? withMark(shownFields(record)) : shownFields(record);
}

/** The names of the version fields that the record has. */
function marksOf({ seen, fields }: FieldRecord): string[] {
  return [...fields.keys()].filter((name) => seen.has(VERSION_MARK + name));
}
