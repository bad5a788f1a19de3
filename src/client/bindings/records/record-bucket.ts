/**
 * A bucket of records. Callers copy and rebuild plain objects freely, so a written value says nothing about its
 * history. Each write is therefore an update that compares the new value with the record that it has read.
 */

import type { Bucket, BucketOptions, Codec, SchemaOptions } from "../../api.ts";
import { FUNCTION, InvalidArgumentError, parseArgument } from "../../../host/driver/arguments.ts";
import { Unrepeatable } from "../../offline/draft.ts";
import { decodeJson } from "../../../reconcile/canonical-json.ts";
import { type FieldRecord, mergeRecords } from "../../../reconcile/field-record.ts";
import { recordFromJson, recordToJson, shownFields } from "../../../reconcile/record-format.ts";
import { PUT_CHANGES, type PutChanges, mapEntries } from "../../store/buckets/bulk-calls.ts";
import { CalledChange, repeatedChange } from "../../store/buckets/repeated-change.ts";
import {
  CHANGE_AS_GUESS,
  CHANGE_IS_BLIND,
  CHANGE_ON_CALLED,
  CHANGE_REPLACES_SHOWN,
  CODEC_CONFLICTS,
  CODEC_RUNS,
  type FieldConflicts,
  ON_PLANNED,
  type OnPlanned,
  onPlannedIn,
} from "../../store/change-traits.ts";
import { CHANGE_INTENT } from "../../store/extension-host.ts";
import { json, jsonCopy } from "../../store/json.ts";
import { type SchemaValidator, type Validator, validatorIn } from "../../store/schema.ts";
import { fieldOf } from "../../values/copies.ts";
import { actors } from "../page-actors.ts";
import { WrongKindError } from "../wrong-kind-error.ts";
import { LastViews, type ViewCall, type ViewPin } from "./last-views.ts";
import { fieldConflicts } from "./record-conflicts.ts";
import { RecordSchema } from "./record-schema.ts";
import {
  IMPLIED,
  NOTHING,
  type Texts,
  type View,
  comparableTexts,
  guessRank,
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
  /** The value behind `view`, whose digests are those of the stored fields only if no schema converts them. */
  readonly shown?: Fields;
  /** Takes the place of the time of the written fields; see `written`. */
  readonly rank?: number;
}

type Change = ((value: Fields | undefined) => Fields) & { [CHANGE_INTENT]?: unknown; [FIELD_EDIT]?: FieldEdit };

interface BulkPut {
  readonly key: string;
  change?: Change | undefined;
  call?: ViewCall | undefined;
  /** The value of a put that has yet to be prepared. */
  copy?: unknown;
  validate?(): number;
  prepare?(): void;
  onWritten(): void;
}

function onWritten(this: BulkPut): void {
  this.call?.end(false);
  this.change = this.call = this.copy = undefined;
}

const viewsOfStores = new WeakMap<object, LastViews>();
const schemasOfStores = new WeakMap<object, Map<string, SchemaValidator>>();

const showRecord = (record: FieldRecord): Fields => withHistory(shownFields(record), record, shownFields);

/** The siblings behind each value of `showSiblings`. A write merges them again, once each has the current shape. */
const siblingsOfValues = new WeakMap<Fields, readonly FieldRecord[]>();

function showSiblings(siblings: readonly FieldRecord[]): Fields {
  const value = showRecord(siblings.reduce(mergeRecords));
  siblingsOfValues.set(value, siblings);
  return value;
}

const siblingsOf = (stored: Fields | undefined): readonly FieldRecord[] =>
  stored === undefined ? [] : (siblingsOfValues.get(stored) ?? [historyOf(stored)!]);

export const RECORD_OPTIONS: BucketOptions<Fields> = {
  ...codecOf(plainJson),
  // Override any last-write-wins policy from `setBucket`, which would drop concurrent changes.
  policy: "siblings",
  overwrites: "seen",
  offline: "keep",
  keys: "composed",
};

/** The value of `create` is stored without a history, and gets one when it is read. */
function plainJson(value: unknown): unknown {
  textsOf("The record", value);
  return value;
}

function codecOf(toJson: (value: Fields) => unknown, conflicts?: FieldConflicts, showMerged = showSiblings) {
  const codec: Codec<Fields> = {
    ...{ [CODEC_RUNS]: actors.newRuns, [CODEC_CONFLICTS]: conflicts },
    encode: (value) => json().encode(toJson(value)),
    decode(bytes) {
      const record = recordFromJson(decodeJson(bytes, Infinity));
      if (record === undefined) throw new WrongKindError("record");
      return showRecord(record);
    },
  };
  return {
    codec,
    reconcile: (values: readonly Fields[]) => showMerged(values.map((one) => historyOf(one)!)),
  };
}

/** `open` makes an ordinary bucket of this name in `store`. `onNewer` sets `status.outdated`. */
export function recordBucket(
  store: object,
  open: (options: Options, validator?: Validator) => Bucket<Fields>,
  given: Options,
  bucket: string,
  onNewer?: () => void,
): Bucket<Fields> {
  for (const name of ["codec", "reconcile", "policy"] as const)
    if (given[name] !== RECORD_OPTIONS[name])
      throw new InvalidArgumentError(`A bucket of records cannot have its own \`${name}\`. ${NOTHING} Omit it.`);
  const views = viewsOfStores.get(store) ?? new LastViews();
  viewsOfStores.set(store, views);
  // The schema is applied here, because the bucket would hand out its results without their history.
  const { schema: _, upgrade, ...rest } = given as Options & Partial<SchemaOptions>;
  const validator = validatorIn({ ...given, codec: json() }, onNewer, store);
  const schemas = schemasOfStores.get(store) ?? new Map<string, SchemaValidator>();
  schemasOfStores.set(store, validator ? schemas.set(bucket, validator) : schemas);
  const shapes = new RecordSchema(validator, upgrade !== undefined, onNewer, () => schemas.get(bucket));
  const plain: Options = { ...(validator && { unreadable: "report" }), ...rest };
  const addressOf = (key: string): string => `${bucket}/${String(key)}`;
  const toStore = (address: string, value: unknown) => (validator ? validator.write(address, value, address) : value);
  const toShow = (address: string, record: FieldRecord): Fields => {
    if (validator === undefined) return showRecord(record);
    const show = (each: FieldRecord) => validator.read(address, shownFields(each), address) as Fields;
    return withHistory(show(record), record, show);
  };
  // Only a validator is told the key. Siblings are reconciled right after it has seen them, so this is their key too.
  let lastRead = "";
  const remember = (address: string, stored: FieldRecord): Fields => {
    let record = stored;
    try {
      return toShow(address, (record = shapes.current(address, stored)));
    } finally {
      // The caller also learns of an invalid record, which its next put replaces.
      views.add((lastRead = address), record, viewOf(record));
    }
  };
  const createdJson = (value: Fields): unknown => {
    const record = recordFromJson(JSON.parse(JSON.stringify(plainJson(value))))!;
    const marked = shapes.marked(record);
    return marked === record ? value : recordToJson(marked);
  };
  const conflicts = fieldConflicts(shapes, toShow);
  const reader = open(
    { ...plain, ...codecOf(createdJson, conflicts, (siblings) => remember(lastRead, shapes.merged(siblings))) },
    { write: toStore, read: (address, value) => remember(address, historyOf(value)!) },
  );
  // A write reads through its own bucket, because the caller has not seen what that read finds.
  const writer = open({ ...plain, ...codecOf((value) => recordToJson(historyOf(value)!), conflicts) });

  /** A put as a function for `update`. Its `call` must be ended. */
  const putOf = (key: string, value: unknown, context?: unknown, pin?: ViewPin) => {
    if (context !== undefined)
      throw new InvalidArgumentError(
        `A put of a record takes no \`context\`. ${NOTHING} Omit it, or call \`update(key, edited(shown, value))\`.`,
      );
    const address = addressOf(key);
    const texts = textsOf("The record", toStore(address, value));
    const isDefault = (name: string): boolean => {
      const others = [...texts].flatMap(([each, text]) => (each === name ? [] : [[each, JSON.parse(text)] as const]));
      try {
        return (
          textsOf("The record", validator!.write(address, Object.fromEntries(others))).get(name) === texts.get(name)
        );
      } catch {
        return false;
      }
    };
    const call = views.call(address, pin ?? "now");
    let lastView: View | undefined;
    const apply = (stored: Fields | undefined, isGuess = false): Fields => {
      const { record, invalid } = shapes.toWrite(address, siblingsOf(stored));
      // A put that runs again after its call has ended replaces only what it had seen by then.
      const view = call.isOver() ? lastView! : (lastView = call.viewBefore(record) ?? viewOf(record));
      // A put repairs an invalid record as a whole. Fields that it would leave in place may belong to another shape.
      if (invalid?.names.some((name) => !texts.has(name) && !view.digests.has(name))) throw invalid.error;
      const names = [
        ...new Set((invalid ? [view, viewOf(record)] : [view]).flatMap((each) => namesChanged(each, texts))),
      ];
      // The record may exist although the device does not know it, and a schema's defaults must not hide its fields.
      const isUnset = (name: string) => stored === undefined && fieldOf(value as Fields, name) === undefined;
      const defaults = isGuess ? names : names.filter(isUnset);
      // The caller has not chosen the defaults that it was shown either.
      const implied = names.filter((name) => validator && stored && !view.digests.has(name) && isDefault(name));
      const filled = written(written(record, view, texts, defaults, guessRank()), view, texts, implied, IMPLIED);
      const next = shapes.toStore(
        address,
        record,
        written(filled, view, texts, without(names, [...defaults, ...implied])),
      );
      // The caller knows its own value, but still not the writes of others that were merged with it.
      const own = new Set([...(view.own ?? []), ...names].filter((name) => texts.has(name)));
      call.wrote(next, { own, ...viewOfTexts(texts, view.seen) });
      return showRecord(next);
    };
    const traits = {
      [CHANGE_INTENT]: ["put", ...[...texts].flat()],
      [CHANGE_IS_BLIND]: true,
      [CHANGE_AS_GUESS]: (stored: Fields | undefined) => apply(stored, true),
      [CHANGE_REPLACES_SHOWN]: views.has(address),
    };
    return { key, change: Object.assign(apply, traits), call, onWritten };
  };

  /** What storing the shown value unchanged would write. It differs from the record where a default applies. */
  const unchangedView = (address: string, record: FieldRecord): View | undefined => {
    try {
      return validator && viewOfTexts(textsOf("The record", toStore(address, toShow(address, record))), undefined);
    } catch {
      return undefined;
    }
  };

  const inStoredForm = (address: string, edit: FieldEdit | undefined): FieldEdit | undefined => {
    if (validator === undefined || edit?.shown === undefined) return edit;
    return {
      ...edit,
      view: viewOfTexts(comparableTexts("", validator.restore(address, edit.shown, true)), edit.view?.seen),
    };
  };

  /** An update as a function for the writer's `update`. Its `call` must be ended. */
  const updateOf = (key: string, change: Change) => {
    const address = addressOf(key);
    const call = views.call(address);
    const called = new CalledChange(
      change,
      repeatedChange<Fields>(() => !call.isOver()),
    );
    let first:
      | (Required<Pick<FieldEdit, "names" | "view">> & { readonly texts: Texts; readonly isGuess: boolean })
      | undefined;
    /** Returns the change's result, and the fields that it writes if it names them. */
    const run = (shown: () => Fields | undefined, record: FieldRecord): [Texts, FieldEdit | undefined] => {
      try {
        const result = FIELD_EDIT in change ? change(shown()) : called.run(shown, change);
        return [textsOf("The result of `change`", toStore(address, result)), inStoredForm(address, change[FIELD_EDIT])];
      } catch (error) {
        if (!(error instanceof Unrepeatable) || first === undefined) throw error;
        // The fields of a guess may come from a default, and would hide the real ones.
        if (first.isGuess && !call.isOver()) throw error;
        // The first result is saved like a form, so a field that somebody else has changed becomes a conflict.
        const { names, texts } = first;
        const others = [...textsOf("The record", shownFields(record))].filter(([name]) => !names.includes(name));
        return [new Map([...others, ...[...texts].filter(([name]) => names.includes(name))]), first];
      }
    };
    const apply = (stored: Fields | undefined, isGuess = false): Fields => {
      const { record, invalid } = shapes.toWrite(address, siblingsOf(stored));
      if (invalid) throw invalid.error;
      call.viewBefore(record);
      const [texts, edit] = run(() => stored && toShow(address, record), record);
      const current = viewOf(record);
      const before = (stored && unchangedView(address, record)) ?? current;
      const { names = namesChanged(before, texts), view = current } = (stored && edit) ?? {};
      first ??= { names, view, texts, isGuess };
      const implied = without(namesChanged(current, texts), names);
      const withDefaults = written(
        record,
        { digests: current.digests, seen: undefined },
        texts,
        implied,
        isGuess ? guessRank() : IMPLIED,
      );
      // Only a form says which fields its user has chosen. Any other field of a guess may come from a default.
      // That includes the fields of a guessed `create`, which would otherwise tie with those of a real one.
      const created = [...record.fields].flatMap(([name, [shown]]) => (shown!.at === IMPLIED ? [name] : []));
      const guessed = isGuess ? without([...new Set([...names, ...created])], change[FIELD_EDIT]?.names ?? []) : [];
      const filled = written(withDefaults, view, texts, guessed, guessRank());
      const chosen = written(filled, view, texts, without(names, guessed), change[FIELD_EDIT]?.rank);
      const next = shapes.toStore(address, record, chosen);
      // A put that is called next replaces this result, as it would once the update has resolved.
      call.wrote(next, viewOf(next));
      return showRecord(next);
    };
    const intent = change[CHANGE_INTENT] ?? String(change).replace(/\s/g, "");
    const traits = {
      [CHANGE_INTENT]: intent,
      [CHANGE_ON_CALLED]: CHANGE_INTENT in change ? undefined : called.onCalled,
      [CHANGE_REPLACES_SHOWN]: change[FIELD_EDIT] !== undefined,
      [CHANGE_AS_GUESS]: (stored: Fields | undefined) => apply(stored, true),
    };
    return { key, change: Object.assign(apply, traits), call, onWritten };
  };

  /** The writer has no schema, so the values that it reports must be converted to those that the caller knows. */
  const reportingShown = <Given>(key: string, options: Given): Given => {
    const onPlanned = onPlannedIn<Fields>(options);
    const shown = (read: () => Fields | undefined) => () => {
      const value = read();
      return value && toShow(addressOf(key), historyOf(value)!);
    };
    const report: OnPlanned<Fields> = (before, after) => onPlanned!(shown(before), shown(after));
    return onPlanned ? { ...options, [ON_PLANNED]: report } : options;
  };

  const writeAll = (writes: readonly BulkPut[], options: unknown) =>
    ending(writes, (writer as typeof writer & PutChanges<Fields>)[PUT_CHANGES](writes, options));

  const bulk: PutChanges<Fields> = {
    [PUT_CHANGES]: (changes, options) =>
      writeAll(
        changes.map(({ key, change }) => updateOf(key, change!)),
        options,
      ),
  };

  return {
    ...reader,
    ...bulk,
    async update(key, change: Change, options) {
      parseArgument("The `change` argument of update", change, FUNCTION, NOTHING);
      const [address, { change: apply, call }] = [addressOf(key), updateOf(key, change)];
      const { value, result } = await ending([{ call }], writer.update(key, apply, reportingShown(key, options)));
      const record = historyOf(value)!;
      // A put that was called later already knows more than this result.
      const isOutdated = call.isFollowed() || views.hasCalls(address);
      return { value: isOutdated ? toShow(address, record) : remember(address, record), result };
    },
    async put(key, value, options) {
      const { change, call } = putOf(key, value, options?.context);
      return (await ending([{ call }], writer.update(key, change, reportingShown(key, options)))).result;
    },
    async putMany(entries, options) {
      const pin = views.pinAll();
      function validate(this: BulkPut): number {
        const texts = textsOf("The record", toStore(addressOf(this.key), this.copy));
        return [...texts].reduce((sum, [name, text]) => sum + name.length + text.length, 0);
      }
      function prepare(this: BulkPut): void {
        Object.assign(this, putOf(this.key, this.copy, undefined, pin));
      }
      try {
        const puts = mapEntries(entries, (key, value, context): BulkPut => {
          // Copying is much cheaper than validating, which a server can then spread over several tasks.
          const copy = context === undefined ? jsonCopy(value) : undefined;
          return copy === undefined ? putOf(key, value, context, pin) : { key, copy, validate, prepare, onWritten };
        });
        return await writeAll(puts, options);
      } finally {
        pin.release();
      }
    },
  };
}

function without(names: readonly string[], others: readonly string[]): string[] {
  return names.filter((name) => !others.includes(name));
}

async function ending<Result>(writes: readonly Pick<BulkPut, "call">[], writing: Promise<Result>): Promise<Result> {
  let hasFailed = true;
  try {
    const result = await writing;
    hasFailed = false;
    return result;
  } finally {
    for (const { call } of writes) call?.end(hasFailed);
  }
}
