/**
 * Lists every change that readers can see as a result of one write, now or once values have expired. A check must pass
 * them all, because a guest controls its write's context, its deadline and the history inside a record.
 *
 * Limit: the changes of one write are bounded by WORK_BYTES_MAX, divided by the size of the key's values.
 */

import type { Age, CheckedWrite } from "../../../core/extensions/access/value-checks.ts";
import { NEVER, deadlineOf, withoutDeadline } from "../../../core/dynamo/replica/deadline.ts";
import { type Version, compareAge } from "../../values/version-order.ts";
import type { Reading } from "./readings.ts";

const WORK_BYTES_MAX = 16 * 1_048_576;
const VIEWS_MIN = 4;

export interface Change {
  readonly value: unknown;
  readonly previous: unknown;
  readonly expiresAt: number | undefined;
}

/** A reason for a refusal that does not come from the application. */
export class Uncheckable extends Error {}

interface Sibling {
  readonly stored: unknown;
  readonly deadline: number;
  readonly version: Version | undefined;
}

/** `needsPrevious` is false if only the schema applies. Throws a `SchemaError` or an `Uncheckable`. */
export function* changesOf(write: CheckedWrite, reading: Reading, needsPrevious: boolean): Generator<Change> {
  const own = write.value === null ? undefined : decoded(reading, write.value, write.ages?.own);
  if (write.value !== null && own === undefined)
    throw new Uncheckable("The value cannot be decoded. Keep files and sealed values in a bucket without a check");
  const unexpired = (values: readonly Uint8Array[], offset: number): Sibling[] =>
    values.flatMap((bytes, i) => {
      if ((deadlineOf(bytes) ?? NEVER) <= write.wall) return [];
      const sibling = decoded(reading, bytes, write.ages?.stored[offset + i]);
      if (sibling === undefined && needsPrevious)
        throw new Uncheckable("The stored value cannot be decoded, so only a member can replace it");
      return sibling ?? [];
    });
  const [replaced, kept] = [unexpired(write.replaced, 0), unexpired(write.kept, write.replaced.length)];
  const all = [...replaced, ...kept];
  // One invalid sibling makes its key unreadable, even if a merge hides it.
  let value = own && reading.show(own.stored);
  const expiresAt = own === undefined || own.deadline === NEVER ? undefined : own.deadline;

  if (reading.merge === undefined) {
    // The newest sibling is shown, so a write also displaces those that it does not replace.
    const displaced = [...replaced, ...kept.filter((each) => !staysHidden(each, own, all))];
    if (needsPrevious)
      for (const { stored } of displaced) yield { value, previous: reading.showAny(stored), expiresAt };
    if (own !== undefined && all.length === 0) yield { value, previous: undefined, expiresAt };
  } else {
    const before = all.length === 0 ? undefined : reading.merge(all.map(({ stored }) => stored));
    const previous = all.length === 0 ? undefined : reading.showAny(before);
    if (own === undefined && all.length > 0) yield { value: undefined, previous, expiresAt };
    const after = own !== undefined ? [own, ...kept] : replaced.length > 0 ? kept : [];
    const bytes = [write.value ?? [], ...write.kept].reduce((sum, { length }) => sum + length, 1);
    let views = 0;
    for (const view of viewsOf(after, reading, before)) {
      if (++views > Math.max(VIEWS_MIN, WORK_BYTES_MAX / bytes))
        throw new Uncheckable("The value has too many conflicts to check. Read it, and write it again");
      const shown = reading.show(view);
      if (views === 1) value = shown;
      yield { value: shown, previous, expiresAt };
    }
  }

  // A deadline is a delete that takes effect later, unless the value was due to expire by then anyway.
  if (expiresAt !== undefined && (all.length === 0 || all.some(({ deadline }) => deadline > expiresAt)))
    yield { value: undefined, previous: value, expiresAt };
}

/**
 * Whether the write makes no difference to a sibling that it keeps: the write hides it, and a stored value would have
 * hidden it for as long. A backdated write would bring the sibling back, and a later deadline would suppress it.
 */
function staysHidden(kept: Sibling, own: Sibling | undefined, all: readonly Sibling[]): boolean {
  if (own === undefined || !isNewer(own, kept)) return false;
  const until = Math.min(own.deadline, kept.deadline);
  return all.some((other) => isNewer(other, kept) && other.deadline >= until);
}

/** Versions with one operation id can each compare as newer, and would then exempt each other from the check. */
function isNewer({ version: a }: Sibling, { version: b }: Sibling): boolean {
  return a !== undefined && b !== undefined && a.operation !== b.operation && compareAge(a, b) > 0;
}

/** A sibling can hide a part of another one, which appears when the first expires. */
function* viewsOf(siblings: readonly Sibling[], reading: Reading, before: unknown): Generator {
  for (let left = siblings; left.length > 0;) {
    const stored = left.map((each) => each.stored);
    // If a forged history repeats the id of another write, the order of the merge decides which of the two is shown.
    for (const order of stored.length > 1 ? [stored, [...stored].reverse()] : [stored]) {
      const merged = reading.merge!(order);
      yield merged;
      yield* reading.conflictsIn?.(merged, before) ?? [];
    }
    const first = Math.min(...left.map(({ deadline }) => deadline));
    left = left.filter(({ deadline }) => deadline > first);
  }
}

function decoded(reading: Reading, bytes: Uint8Array, age: Age | undefined): Sibling | undefined {
  const version = age && { at: age.at, operation: age.operation, value: bytes };
  try {
    return { stored: reading.decode(withoutDeadline(bytes)), deadline: deadlineOf(bytes) ?? NEVER, version };
  } catch {
    return undefined;
  }
}
