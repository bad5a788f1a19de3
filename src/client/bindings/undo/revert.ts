/**
 * Reverts one write as far as nobody has changed its result since. It compares values, not versions, so that undoing
 * the later writes of a key makes an earlier one revertible again.
 */

import type { Bucket, PutOptions } from "../../api.ts";
import { COLLISION, mergeJson } from "../../store/buckets/three-way-merge.ts";
import { type Fields, fieldOf, isEqual, isFields } from "../../values/copies.ts";
import { FIELD_EDIT, type FieldEdit } from "../records/record-bucket.ts";
import { IMPLIED, historyOf } from "../records/record-values.ts";
import { conflictsOf, edited } from "../records/record.ts";

/**
 * What a call of `undo` or `redo` has done.
 * - "reverted": the whole change is reverted.
 * - "partly": some fields are reverted. Somebody else has changed the others since, so those stay.
 * - "superseded": nothing was written, because somebody else has changed or deleted all that the change had written.
 * - "empty": the history has no change to revert.
 */
export type UndoOutcome = "reverted" | "partly" | "superseded" | "empty";

/** A key's value before and after a write. Undefined stands for no value. */
export interface Difference {
  readonly before: unknown;
  readonly after: unknown;
}

/**
 * A colleague's edit may not have reached this device yet. A restored field of a record therefore has the lowest rank
 * above a schema's defaults, so that the edit is shown once the two meet.
 */
const RESTORED = IMPLIED + 1;

const DELETED_SINCE = new Error("The key was deleted, so the change is not reverted.");

/** `options` are for the write. Rejects like `get` and `update`. */
export async function revert(
  bucket: Bucket<unknown>,
  key: string,
  difference: Difference,
  options: PutOptions,
): Promise<UndoOutcome> {
  const { before, after } = difference;
  const { value: current, context, siblings } = await bucket.get(key);
  const isRecord = historyOf(before ?? after) !== undefined;
  if ((current === undefined) !== (after === undefined)) return "superseded";

  if (before === undefined) {
    const rivals = isRecord
      ? Object.keys(conflictsOf(current as Fields))
      : siblings.filter((one) => one.value).slice(1);
    if (rivals.length > 0 || !isEqual(current, after)) return "superseded";
    // With the context, the delete removes no edit that the read has not found.
    await bucket.delete(key, { ...options, context });
    return "reverted";
  }

  if (after === undefined) {
    const restore = (value: unknown) => (value === undefined ? before : value);
    await bucket.update(key, isRecord ? restoring({}, before as Fields) : restore, options);
    return "reverted";
  }

  const mergePart = isRecord ? recordField(current as Fields) : plainPart;
  const first = reverted(difference, current, mergePart);
  if (first.outcome === "superseded") return first.outcome;
  // The update of a plain value runs again if a colleague's write comes first, and must then spare that write too.
  const revertPlain = (value: unknown) => {
    if (value === undefined) throw DELETED_SINCE;
    return reverted(difference, value, plainPart).value;
  };
  const change = isRecord ? restoring(current as Fields, first.value as Fields) : revertPlain;
  return bucket.update(key, change, options).then(
    () => first.outcome,
    (error: unknown) => (error === DELETED_SINCE ? "superseded" : Promise.reject(error as Error)),
  );
}

/** Returns the reverted form of a value or of its field `name`, or COLLISION if it has to stay. */
type MergePart = (difference: Difference, current: unknown, name?: string) => unknown;

const plainPart: MergePart = ({ before, after }, current, name) => mergeJson(after, before, current, name);

/** A record's field is reverted whole. If it hides a concurrent edit, that edit takes its place. */
function recordField(record: Fields): MergePart {
  const conflicts = conflictsOf(record);
  return ({ before, after }, current, name) => {
    if (!isEqual(current, after)) return COLLISION;
    const rivals = fieldOf(conflicts, name!) as unknown[] | undefined;
    return rivals === undefined ? before : rivals[1];
  };
}

function reverted(
  difference: Difference,
  current: unknown,
  mergePart: MergePart,
): { value: unknown; outcome: UndoOutcome } {
  const { before, after } = difference;
  if (!isFields(before) || !isFields(after) || !isFields(current)) {
    const value = mergePart(difference, current);
    const isKept = value === COLLISION || isEqual(value, current);
    return isKept ? { value: current, outcome: "superseded" } : { value, outcome: "reverted" };
  }
  const parts = Object.keys({ ...before, ...after })
    .map((name) => [name, { before: fieldOf(before, name), after: fieldOf(after, name) }] as const)
    .filter(([, field]) => !isEqual(field.before, field.after))
    .map(([name, field]) => [name, mergePart(field, fieldOf(current, name), name)] as const);
  const free = parts.filter(([, part]) => part !== COLLISION);
  const fields = Object.entries({ ...current, ...Object.fromEntries(free) });
  const value = Object.fromEntries(fields.filter(([, part]) => part !== undefined));
  const outcome = free.length === parts.length ? "reverted" : "partly";
  return { value, outcome: isEqual(value, current) ? "superseded" : outcome };
}

/** The copy of `shown` has no history, so the edit replaces only the values that it shows, and no hidden ones. */
function restoring(shown: Fields, target: Fields): (value: unknown) => unknown {
  const change = edited({ ...shown }, target) as ((value: unknown) => unknown) & { [FIELD_EDIT]: FieldEdit };
  return Object.assign(change, { [FIELD_EDIT]: { ...change[FIELD_EDIT], rank: RESTORED } });
}
