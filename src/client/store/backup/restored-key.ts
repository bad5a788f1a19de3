/** Decides what a restore does with one key, and compares past and current state for restores and rewinds. */

import type { RestoreOptions, SkipReason } from "../../api.ts";
import { bytesEqual } from "../../../base/bytes.ts";
import {
  COMMON,
  GUEST_COMMON,
  guessedAt,
  guestGuessMark,
  SOLITARY,
  halfId,
  isCommon,
  isSolitary,
  newestOf,
} from "../../values/version-order.ts";
import { type Person, operationPrefix } from "../../../core/dynamo/protocol/person.ts";
import type { Millis, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type DvvSet, type Sibling, covers } from "../../../core/dynamo/replica/dvvset.ts";
import { hasExpired, isLiveAt, readableAt } from "../../values/expiry.ts";

/** The guest who wrote this value. */
export function authorOf(version: Sibling): Person | undefined {
  return version.value === null ? undefined : readableAt(Infinity, version).author;
}

/** The values of a record that have not expired. */
export function liveValues(wall: Millis, { siblings }: DvvSet): Uint8Array[] {
  return siblings.filter((sibling) => isLiveAt(wall, sibling)).map(({ value }) => value!);
}

/** Whether the key has no value or its newest write is a delete. A plain bucket then shows none of its values. */
export function readsAsDeleted(wall: Millis, { siblings }: DvvSet): boolean {
  return siblings.length === 0 || !isLiveAt(wall, newestOf(siblings));
}

/**
 * Whether both records look the same to readers: they have the same values in any order, and a delete hides the values
 * in both records or in neither.
 */
export function readsTheSame(wall: Millis, a: DvvSet, b: DvvSet): boolean {
  const [mine, theirs] = [liveValues(wall, a), liveValues(wall, b)];
  return mine.length === theirs.length && isAmong(mine, theirs) && readsAsDeleted(wall, a) === readsAsDeleted(wall, b);
}

function isAmong(some: readonly Uint8Array[], all: readonly Uint8Array[]): boolean {
  const left = [...all];
  return some.every((value) => {
    const at = left.findIndex((other) => bytesEqual(value, other));
    if (at >= 0) left.splice(at, 1);
    return at >= 0;
  });
}

export interface KeyToRestore extends Pick<RestoreOptions, "existing" | "deleted"> {
  readonly archived: DvvSet;
  readonly present: DvvSet;
  readonly wall: Millis;
  /** The target is the archived key itself, in the same cluster, so the clocks of the two records are comparable. */
  readonly isSameKey: boolean;
  /** The operation id under which an archived version is rewritten. It is the same in every run. */
  readonly restoredId: (version: Sibling) => string;
}

export type RestorePlan =
  | { readonly outcome: "unchanged" | SkipReason }
  | {
      readonly outcome: "written" | "brought-back";
      readonly context: Clock;
      readonly versions: readonly Sibling[];
    };

export function planRestore(key: KeyToRestore): RestorePlan {
  const { archived, present, wall, isSameKey, existing = "keep" } = key;
  if (hasExpired(wall, archived.siblings)) return { outcome: "expired" };
  if (readsTheSame(wall, archived, present)) return { outcome: "unchanged" };
  // The last 4 digits of a restored id may differ, and a guest's stored version may have other first digits.
  const isCopy = (copy: Sibling, version: Sibling) =>
    (isSameKey && copy.operation === version.operation) ||
    copy.operation.slice(16, 28) === key.restoredId(version).slice(16, 28) ||
    (copy.operation.startsWith(newId(key, version).slice(0, 28)) && copy.checksum === version.checksum);
  const missing = archived.siblings.filter((version) => !present.siblings.some((copy) => isCopy(copy, version)));
  const hasOthers = present.siblings.some((copy) => !archived.siblings.some((version) => isCopy(copy, version)));
  const wasSeen = ({ dots }: Sibling) => isSameKey && dots.every((dot) => covers(present.clock, dot));
  const values = liveValues(wall, archived);

  // Values hidden by a delete are overwritten only if the archive has them too, so that no value is lost.
  if (hasOthers && readsAsDeleted(wall, present) && isAmong(liveValues(wall, present), values) && values.length > 0) {
    if (key.deleted === "keep") return { outcome: "deleted" };
    return { outcome: "brought-back", context: present.clock, versions: asNewVersions(key, archived.siblings) };
  }
  if (hasOthers && existing === "replace")
    return { outcome: "written", context: present.clock, versions: asNewVersions(key, archived.siblings) };
  if (missing.length === 0 && (!hasOthers || existing === "beside")) return { outcome: "unchanged" };
  // A delete from another cluster or bucket would replace nothing here, so it is not restored on its own.
  const added = hasOthers ? missing.filter((one) => !wasSeen(one) && (isSameKey || values.length > 0)) : missing;
  if (hasOthers && (existing === "keep" || added.length === 0)) return { outcome: "changed" };
  if (!isSameKey || added.some(wasSeen))
    return { outcome: "written", context: [], versions: asNewVersions(key, added) };
  // The key has never seen these versions. They keep their ids and replace the versions that they originally replaced,
  // unless that context would also cover an archived version that is already present.
  return {
    outcome: "written",
    context: missing.length < archived.siblings.length ? [] : archived.clock,
    versions: added,
  };
}

function asNewVersions(key: KeyToRestore, versions: readonly Sibling[]): Sibling[] {
  const { siblings, clock } = key.present;
  return versions.map((version) => {
    const id = newId(key, version);
    // If the key already has this id, the coordinator would treat the put as a retry and replace nothing.
    const isTaken = siblings.some(({ operation }) => operation === id);
    return { ...version, operation: (isTaken ? id.slice(0, 28) + halfId(clock).slice(0, 4) : id) as OperationId };
  });
}

/** A guest's value keeps its author's prefix, and an initial value or a guess its mark, and so its rank. */
function newId({ restoredId }: KeyToRestore, version: Sibling): string {
  const [author, id] = [authorOf(version), restoredId(version)];
  if (guessedAt(version) > 0)
    return author === undefined
      ? version.operation.slice(0, 16) + id.slice(16)
      : operationPrefix(author) + guestGuessMark(guessedAt(version)) + id.slice(24);
  if (isSolitary(version)) return SOLITARY + id.slice(16);
  if (author === undefined) return isCommon(version) ? COMMON + id.slice(16) : id;
  return operationPrefix(author) + (isCommon(version) ? GUEST_COMMON + id.slice(24) : id.slice(16));
}
