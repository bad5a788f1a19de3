/**
 * A bucket of records. Callers copy and rebuild plain objects freely, so a written value says nothing about its
 * history. Each write is therefore an update that compares the new value with the record that it has read.
 */

import type { Bucket, BucketOptions, Codec, SchemaOptions } from "../../api.ts";
import { FUNCTION, InvalidArgumentError, parseArgument, parseOptions } from "../../driver/arguments.ts";
import { decodeJson } from "../../reconcile/canonical-json.ts";
import { EMPTY_RECORD, type FieldRecord, mergeRecords } from "../../reconcile/field-record.ts";
import { recordFromJson, recordToJson, shownFields } from "../../reconcile/record-format.ts";
import { CHANGE_INTENT } from "../../store/extension-host.ts";
import { json } from "../../store/json.ts";
import { SCHEMA_OPTIONS, validatorOf } from "../../store/schema.ts";
import { WrongKindError } from "../wrong-kind-error.ts";
import { LastViews } from "./last-views.ts";
import {
  NOTHING,
  type View,
  historyOf,
  namesChanged,
  textsOf,
  viewOf,
  viewOfTexts,
  withHistory,
  written,
} from "./record-values.ts";

export type Fields = Record<string, unknown>;
type Options = Partial<BucketOptions<Fields>>;

/** The property in which a change function says which fields it writes, and what their writer had seen. */
export const FIELD_EDIT = Symbol.for("tabring.field-edit");

export interface FieldEdit {
  readonly names: readonly string[];
  /** By default, the edit replaces all writes of its fields. */
  readonly view?: View;
}

type Change = ((value: Fields | undefined) => Fields) & { [CHANGE_INTENT]?: unknown; [FIELD_EDIT]?: FieldEdit };

const viewsOfStores = new WeakMap<object, LastViews>();

const showRecord = (record: FieldRecord): Fields => withHistory(shownFields(record), record);

export const RECORD_OPTIONS: BucketOptions<Fields> = {
  ...codecOf(showRecord, plainJson),
  // Override any last-write-wins policy from `setBucket`, which would drop concurrent changes.
  policy: "siblings",
  overwrites: "seen",
  offline: "keep",
  keys: "composed",
};

/** The values of `create` and `putMany` are stored without a history, and get one when they are read. */
function plainJson(value: unknown): unknown {
  textsOf("The record", value);
  return value;
}

function codecOf(show: (record: FieldRecord) => Fields, toJson: (value: Fields) => unknown) {
  const codec: Codec<Fields> = {
    encode: (value) => json().encode(toJson(value)),
    decode(bytes) {
      const record = recordFromJson(decodeJson(bytes, Infinity));
      if (record === undefined) throw new WrongKindError("record");
      return show(record);
    },
  };
  return {
    codec,
    reconcile: (values: readonly Fields[]) => show(values.map((one) => historyOf(one)!).reduce(mergeRecords)),
  };
}

/** `open` makes an ordinary bucket of this name in `store`. */
export function recordBucket(
  store: object,
  open: (options: Options) => Bucket<Fields>,
  given: Options,
): Bucket<Fields> {
  for (const name of ["codec", "reconcile", "policy"] as const)
    if (given[name] !== RECORD_OPTIONS[name])
      throw new InvalidArgumentError(`A bucket of records cannot have its own \`${name}\`. ${NOTHING} Omit it.`);
  const views = viewsOfStores.get(store) ?? new LastViews();
  viewsOfStores.set(store, views);
  // The schema is applied here, because the bucket would hand out its results without their history.
  const { schema, upgrade, ...rest } = given as Options & Partial<SchemaOptions>;
  const validator = validatorOf(parseOptions("bucket", { schema, upgrade }, SCHEMA_OPTIONS));
  const plain: Options = { ...(validator && { unreadable: "report" }), ...rest };
  const toStore = (key: string, value: unknown) => (validator ? validator.write(key, value) : value);
  const toShow = (key: string, record: FieldRecord): Fields =>
    validator ? withHistory(validator.read(key, shownFields(record)) as Fields, record) : showRecord(record);
  const remember = (record: FieldRecord, key = "record"): Fields => {
    views.add(record, viewOf(record));
    return toShow(key, record);
  };
  const reader = open({ ...plain, ...codecOf(remember, (value) => plainJson(toStore("record", value))) });
  // A write reads through its own bucket, because the caller has not seen what that read finds.
  const writer = open({ ...plain, ...codecOf(showRecord, (value) => recordToJson(historyOf(value)!)) });

  /** What storing the shown value unchanged would write. It differs from the record after an upgrade or a default. */
  const unchangedView = (key: string, record: FieldRecord): View | undefined => {
    try {
      return validator && viewOfTexts(textsOf("The record", toStore(key, toShow(key, record))), undefined);
    } catch {
      return undefined;
    }
  };

  return {
    ...reader,
    async update(key, change: Change, options) {
      parseArgument("The `change` argument of update", change, FUNCTION, NOTHING);
      const apply = (stored: Fields | undefined): Fields => {
        const record = historyOf(stored) ?? EMPTY_RECORD;
        const texts = textsOf("The result of `change`", toStore(key, change(stored && toShow(key, record))));
        const current = viewOf(record);
        const before = (stored && unchangedView(key, record)) ?? current;
        const { names = namesChanged(before, texts), view = current } = (stored && change[FIELD_EDIT]) ?? {};
        const implied = namesChanged(current, texts).filter((name) => !names.includes(name));
        const upgraded = written(record, { digests: current.digests, seen: undefined }, texts, implied, true);
        return showRecord(written(upgraded, view, texts, names));
      };
      const intent = change[CHANGE_INTENT] ?? String(change).replace(/\s/g, "");
      const { value, result } = await writer.update(key, Object.assign(apply, { [CHANGE_INTENT]: intent }), options);
      return { value: remember(historyOf(value)!, key), result };
    },
    async put(key, value, options) {
      if (options?.context !== undefined)
        throw new InvalidArgumentError(
          `A put of a record takes no \`context\`. ${NOTHING} Omit it, or call \`update(key, edited(shown, value))\`.`,
        );
      const texts = textsOf("The record", toStore(key, value));
      let onWritten = (): void => undefined;
      const apply = (stored: Fields | undefined): Fields => {
        const record = historyOf(stored) ?? EMPTY_RECORD;
        const view = views.of(record) ?? viewOf(record);
        const names = namesChanged(view, texts);
        const next = written(record, view, texts, names);
        // The caller knows its own value, but still not the writes of others that were merged with it.
        const own = new Set([...(view.own ?? []), ...names].filter((name) => texts.has(name)));
        onWritten = () => views.add(next, { ...viewOfTexts(texts, view.seen), own });
        return showRecord(next);
      };
      const intent = ["put", ...[...texts].flat()];
      const { result } = await writer.update(key, Object.assign(apply, { [CHANGE_INTENT]: intent }), options);
      onWritten();
      return result;
    },
  };
}
