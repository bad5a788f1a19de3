/** Works out what the readers of a bucket or table see in stored bytes, by the options with which they open it. */

import type { BucketOptions, SchemaOptions } from "../../api.ts";
import { SchemaError } from "../../../base/errors.ts";
import type { Sibling } from "../../../core/dynamo/replica/dvvset.ts";
import { InvalidArgumentError, isPlain } from "../../../host/driver/arguments.ts";
import type { FieldRecord } from "../../../reconcile/field-record.ts";
import { HISTORY_FIELD, shownFields } from "../../../reconcile/record-format.ts";
import { bucketOptions } from "../../store/call-options.ts";
import { CODEC_RUNS } from "../../store/change-traits.ts";
import { readsJson } from "../../store/json.ts";
import { validatorIn } from "../../store/schema.ts";
import { readableAt } from "../../values/expiry.ts";
import { newestOf } from "../../values/version-order.ts";
import { WRAP_BUCKET } from "../records/record.ts";
import { RECORD_OPTIONS } from "../records/record-bucket.ts";
import { RecordSchema } from "../records/record-schema.ts";
import { historyOf } from "../records/record-values.ts";

/** `Stored` is one decoded sibling. */
export interface Reading<Stored = unknown> {
  /** Throws if the bytes cannot be decoded. */
  decode(bytes: Uint8Array): Stored;
  /** Returns what readers see in a sibling, or in the result of `merge`. Throws a `SchemaError` if that is invalid. */
  show(stored: Stored): unknown;
  /** Like `show`, but returns an invalid value as it is stored. */
  showAny(stored: Stored): unknown;
  /** Set if readers merge siblings, instead of choosing one. */
  merge?(siblings: readonly Stored[]): Stored;
  /** The merged value with each of its hidden conflicting writes in turn, except for those that `before` has too. */
  conflictsIn?(merged: Stored, before: Stored | undefined): Iterable<Stored>;
}

export type ReadOptions = Partial<BucketOptions<unknown> & SchemaOptions>;

/** A `SchemaError` has this subject, which is never shown. */
const SUBJECT = "the write";

function orElse<Result>(attempt: () => Result, invalid: () => Result): Result {
  try {
    return attempt();
  } catch (error) {
    if (error instanceof SchemaError) return invalid();
    throw error;
  }
}

/** The result of an application's `reconcile`, which has been given the schema's output. */
class Reconciled {
  readonly value: unknown;
  readonly first: unknown;
  constructor(value: unknown, first: unknown) {
    this.value = value;
    this.first = first;
  }
}

export function valueReading(given: ReadOptions): Reading {
  const { codec, reconcile, validator } = bucketOptions(given);
  const read = (value: unknown): unknown => (validator ? validator.read(SUBJECT, value) : value);
  const show = (stored: unknown): unknown => {
    if (!(stored instanceof Reconciled)) return read(stored);
    // A schema that transforms its input may reject its own output, and then cannot judge a merge of such outputs.
    const readsOutput =
      orElse(
        () => read(stored.first),
        () => undefined,
      ) !== undefined;
    if (readsOutput) read(stored.value);
    return stored.value;
  };
  const showAny = (stored: unknown): unknown =>
    orElse(
      () => show(stored),
      () => (stored instanceof Reconciled ? stored.value : stored),
    );
  const merge = (siblings: readonly unknown[]): unknown => {
    if (siblings.length === 1) return siblings[0];
    // Counters and sets find their history by a value's identity, which a schema does not preserve.
    if (CODEC_RUNS in codec) return reconcile!(siblings);
    const shown = siblings.map(showAny);
    return new Reconciled(reconcile!(shown), shown[0]);
  };
  return { decode: (bytes) => codec.decode(new Uint8Array(bytes)), show, showAny, ...(reconcile && { merge }) };
}

/** Whether a page has written this JSON as a record, although the options do not say that the bucket has records. */
function isUndeclaredRecord({ codec }: ReadOptions, stored: unknown): boolean {
  return (codec === undefined || readsJson(codec)) && isPlain(stored) && HISTORY_FIELD in stored;
}

function recordReading({ schema, upgrade }: ReadOptions): Reading<FieldRecord> {
  const validator = validatorIn({ schema, upgrade } as Partial<SchemaOptions>);
  const shapes = new RecordSchema(validator, upgrade !== undefined, undefined, () => validator);
  const show = (record: FieldRecord): unknown => {
    const fields = shownFields(shapes.current(SUBJECT, record));
    return validator ? validator.read(SUBJECT, fields) : fields;
  };
  const current = (record: FieldRecord): FieldRecord =>
    orElse(
      () => shapes.current(SUBJECT, record),
      () => record,
    );
  return {
    decode: (bytes) => historyOf(RECORD_OPTIONS.codec.decode(bytes))!,
    show,
    showAny: (record) =>
      orElse(
        () => show(record),
        () => shownFields(record),
      ),
    merge: (siblings) => shapes.merged(siblings.map(current)),
    *conflictsIn({ seen, fields }, before) {
      for (const [name, [, ...hidden]] of fields) {
        const known = new Set(before?.fields.get(name)?.map(({ text }) => text));
        for (const write of hidden)
          if (!known.has(write.text)) yield { seen, fields: new Map(fields).set(name, [write]) };
      }
    },
  };
}

/** `given` are the validated `options`, without those that a bucket does not know. */
export function bucketReading(options: object, given: ReadOptions): Reading {
  // The options may come from another bundle's copy of `record`, so the identity of their codec says nothing.
  const reading: Reading = WRAP_BUCKET in options ? recordReading(given) : valueReading(given);
  return {
    ...reading,
    show(stored) {
      // Readers would merge such values by field, and show conflicts that this reading does not see.
      if (isUndeclaredRecord(given, stored))
        throw new InvalidArgumentError("The value is a record, but `...record()` is not among its bucket's options.");
      return reading.show(stored);
    },
  };
}

/** The `value` that a get would return for these versions. Throws if it is invalid. */
export function shownValue(reading: Reading, siblings: readonly Sibling[], wall: number): unknown {
  const versions = siblings.map((sibling) => readableAt(wall, sibling));
  const shown = reading.merge === undefined && versions.length > 1 ? [newestOf(versions)] : versions;
  const stored = shown.flatMap(({ value }) => (value === null ? [] : [reading.decode(value)]));
  return stored.length === 0 ? undefined : reading.show(reading.merge ? reading.merge(stored) : stored[0]);
}

export const mergesSpellings = ({ keys, codec }: ReadOptions): boolean =>
  (keys ?? (codec ? "exact" : "composed")) === "composed";
