/**
 * What the cluster stores about one user: its scopes, and when its sessions were ended. The record is an ordinary value
 * in a reserved bucket, so it is replicated, archived and restored like any other, and there can be any number of them.
 *
 * Siblings are merged scope by scope: the later change wins, and a removal wins a tie. Removals stay in the record, and
 * the record is never deleted, so an old copy cannot bring a scope back, even in a cluster that forgets tombstones.
 *
 * Limits: USER_SCOPES_MAX scopes, which a merge may exceed; the last REMOVALS_MAX removals.
 */

import { utf8Decode, utf8Encode } from "../../../base/bytes.ts";
import { composed } from "../../../base/spellings.ts";
import type { Key, Millis } from "../../dynamo/protocol/identifiers.ts";
import { type Shape, integer, list, object, text } from "../../dynamo/protocol/shapes.ts";
import { type DvvSet, values } from "../../dynamo/replica/dvvset.ts";
import { parseJson } from "./access-message.ts";
import type { Person } from "../../dynamo/protocol/person.ts";

export const USERS_BUCKET = "$tabring-users";
export const USER_SCOPES_MAX = 2_000;
const REMOVALS_MAX = 1_000;

export const userKey = (person: Person): Key => `${USERS_BUCKET}/${person}` as Key;

interface ScopeChange {
  readonly scope: string;
  /** The wall-clock time of the change, or one more than that of the change before it if that is greater. */
  readonly at: Millis;
}

export interface UserRecord {
  /** The application's id. A restore needs it if the user is another person in the target cluster. */
  readonly user: string;
  /** Sorted by scope, like `removed`. No scope is in both. */
  readonly added: readonly ScopeChange[];
  readonly removed: readonly ScopeChange[];
  /** A scope that is in neither array counts as removed at this time. That replaces the oldest removals. */
  readonly othersRemovedAt: Millis;
  /** Grants that were issued up to this time count as expired. 0 if the sessions were never ended. */
  readonly endedAt: Millis;
}

export const NO_RECORD: UserRecord = { user: "", added: [], removed: [], othersRemovedAt: 0, endedAt: 0 };

/**
 * What stays of an erased user. Its sessions end at a time that no grant reaches, which members of every release with
 * sessions enforce. Otherwise a device could sign in again, and its outbox would bring the data back.
 */
export const ERASED: UserRecord = { ...NO_RECORD, othersRemovedAt: 2 ** 52, endedAt: 2 ** 52 };

export const isErased = ({ endedAt }: UserRecord): boolean => endedAt >= ERASED.endedAt;

const changes = list(Infinity, object({ scope: text(1, 256), at: integer(0) }));
const recordShape: Shape<UserRecord> = object({
  user: text(0, Infinity),
  added: changes,
  removed: changes,
  othersRemovedAt: integer(0),
  endedAt: integer(0),
});

export const encodeUser = (record: UserRecord): Uint8Array => utf8Encode(JSON.stringify(record));

/** A value that is not a record gives no scopes. */
export const decodeUser = (bytes: Uint8Array): UserRecord =>
  parseJson(recordShape, utf8Decode(bytes) ?? "") ?? NO_RECORD;

export const userIn = (set: DvvSet): UserRecord => mergeUsers(values(set).map(decodeUser));

export const scopesOf = ({ added }: UserRecord): string[] => added.map(({ scope }) => scope);

/** The time of the latest change of scopes. */
export const versionOf = ({ added, removed }: UserRecord): Millis =>
  [...added, ...removed].reduce((latest, { at }) => Math.max(latest, at), 0);

export function hasEnded({ endedAt }: UserRecord, issuedAt: Millis): boolean {
  return endedAt > 0 && issuedAt <= endedAt;
}

/** Commutative, associative and idempotent. */
export function mergeUsers(records: readonly UserRecord[]): UserRecord {
  if (records.length <= 1) return records[0] ?? NO_RECORD;
  const all = records.map(statesOf);
  const states = new Map<string, State>();
  for (const scope of new Set(all.flatMap((each) => [...each.keys()]))) {
    const known = all.map((each, i) => each.get(scope) ?? { at: records[i]!.othersRemovedAt, isIn: false });
    states.set(scope, known.reduce(later));
  }
  const latest = (field: "othersRemovedAt" | "endedAt") => Math.max(...records.map((record) => record[field]));
  const user = records.find((record) => record.user !== "")?.user ?? "";
  return withStates({ user, othersRemovedAt: latest("othersRemovedAt"), endedAt: latest("endedAt") }, states);
}

/**
 * Adding a scope that the record has changes nothing, so that a writer with an old copy cannot undo a removal that it
 * has not seen. A removal is always recorded, because its writer may not have seen the addition.
 */
export function withScopes(
  record: UserRecord,
  { add = [], remove = [] }: { readonly add?: readonly string[]; readonly remove?: readonly string[] },
  wall: Millis,
): UserRecord {
  const states = statesOf(record);
  const change = (scope: string, isIn: boolean): void => {
    const before = states.get(scope) ?? { at: record.othersRemovedAt, isIn: false };
    if (!isIn || !before.isIn) states.set(scope, { at: Math.max(Math.floor(wall), before.at + 1), isIn });
  };
  for (const scope of remove) change(composed(scope), false);
  for (const scope of add) change(composed(scope), true);
  const removals = [...states.values()].flatMap(({ at, isIn }) => (isIn ? [] : [at])).sort((a, b) => b - a);
  const othersRemovedAt = Math.max(record.othersRemovedAt, removals[REMOVALS_MAX] ?? 0);
  return withStates({ ...record, othersRemovedAt }, states);
}

interface State {
  readonly at: Millis;
  readonly isIn: boolean;
}

const later = (a: State, b: State): State => (a.at > b.at || (a.at === b.at && !a.isIn) ? a : b);

function statesOf({ added, removed }: UserRecord): Map<string, State> {
  const states = new Map<string, State>();
  for (const { scope, at } of added) states.set(scope, { at, isIn: true });
  for (const { scope, at } of removed) states.set(scope, { at, isIn: false });
  return states;
}

function withStates(
  { user, othersRemovedAt, endedAt }: Omit<UserRecord, "added" | "removed">,
  states: ReadonlyMap<string, State>,
): UserRecord {
  const [added, removed]: [ScopeChange[], ScopeChange[]] = [[], []];
  for (const scope of [...states.keys()].sort()) {
    const { at, isIn } = states.get(scope)!;
    if (isIn) added.push({ scope, at });
    else if (at > othersRemovedAt) removed.push({ scope, at });
  }
  return { user, added, removed, othersRemovedAt, endedAt };
}
