/** How the concurrent versions of a key rank, and which of them a clock covers. */

import type { ReadSibling } from "../api.ts";
import { toHex, utf8Encode } from "../../base/bytes.ts";
import { md5Of } from "../../base/md5.ts";
import type { OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type Sibling, covers } from "../../core/dynamo/replica/dvvset.ts";

export type Version = Pick<ReadSibling, "at" | "value" | "expiresAt" | "author"> &
  Partial<Pick<ReadSibling, "dots">> & { readonly operation: string };

/** Derives half of an operation id (16 hexadecimal digits) from a hash of the arguments. */
export function halfId(...facts: readonly unknown[]): string {
  return toHex(md5Of(utf8Encode(JSON.stringify(facts)))).slice(16);
}

/**
 * A member's id ranks by its first 16 digits: a mark, and then the time of `guessedAt` or zeros. This is the start of a
 * common operation id; see `OperationIds.common`.
 */
export const COMMON = "c0aa0a1d00000000";
/** A guest's ids must start with its person, so its common ids have this marker in their second half. */
export const GUEST_COMMON = "c0aa0a1d";

/** Takes the place of that marker in the id of an update that has become a conflict. */
const COLLISION = "c0111ded";

const hasMark = (id: string, mark: string): boolean => id.startsWith(mark) || id.startsWith(mark, COMMON.length);

export function isCommon({ operation }: Pick<Version, "operation">): boolean {
  return hasMark(operation, GUEST_COMMON) || hasMark(operation, COLLISION);
}

/** Whether the version is a conflict even if the shown value is equal, as after two increments. */
export const isCollision = ({ operation }: Pick<Version, "operation">): boolean => hasMark(operation, COLLISION);

export const collisionId = (commonId: string): string => commonId.replace(GUEST_COMMON, COLLISION);

/** The start of the id of an update that its own device has accepted without reaching another device. */
export const SOLITARY = "50117a4700000000";
const SOLITARY_MARK = SOLITARY.slice(0, 8);

export const isSolitary = ({ operation }: Pick<Version, "operation">): boolean => operation.startsWith(SOLITARY_MARK);

/** The mark of a guess that is neither common nor solitary. A guest's id has it in its second half, without a time. */
const GUESS = "6e55ed1d";
export const LATEST_GUESS = 2 ** 32 - 1;
/** The rank and mark of a guest's edit that must stay above other guesses, and still below every real version. */
export const FIRST_GUESS = 1;
const FIRST_GUESS_MARK = "f1a56e55";

export const guestGuessMark = (seconds: number): string => (seconds === FIRST_GUESS ? FIRST_GUESS_MARK : GUESS);

/**
 * If the version descends from a value that was stored while an absent member might have had the key: when that was,
 * in seconds since 1970. Otherwise 0. See `store/buckets/guesses.ts`.
 */
export function guessedAt({ operation }: Pick<Version, "operation">): number {
  if (operation.startsWith(GUESS, COMMON.length)) return LATEST_GUESS;
  if (operation.startsWith(FIRST_GUESS_MARK, COMMON.length)) return FIRST_GUESS;
  return markOf(operation) === undefined ? 0 : Number.parseInt(operation.slice(GUESS.length, COMMON.length), 16);
}

/** A member's id with this `guessedAt`. */
export function guessId(id: string, seconds: number): string {
  if (seconds === 0) return id;
  return (
    (markOf(id) ?? GUESS) + Math.min(seconds, LATEST_GUESS).toString(16).padStart(8, "0") + id.slice(COMMON.length)
  );
}

const MARKS = [GUEST_COMMON, COLLISION, SOLITARY_MARK, GUESS];
const markOf = (id: string): string | undefined => MARKS.find((mark) => id.startsWith(mark));

/** Undefined if the update already ranks low, or has to outrank one of the versions that it spares. */
export function solitaryIdOf(id: string, spared: readonly string[] | undefined): OperationId | undefined {
  const isLow = (operation: string) => isCommon({ operation }) || isSolitary({ operation });
  const seconds = guessedAt({ operation: id });
  const staysBelow = (operation: string) => isLow(operation) || guessedAt({ operation }) > seconds;
  if (isLow(id) || spared?.every(staysBelow) !== true) return undefined;
  return guessId(SOLITARY + halfId(id), seconds) as OperationId;
}

/** Whether this is an expired value, or the tombstone that a reader has put in its place. */
export function isExpiry({ value, expiresAt, operation }: Version): boolean {
  return value === null && (expiresAt !== undefined || isCommon({ operation }));
}

/**
 * Orders versions from oldest to newest. Deletes of expired values sort first, then guesses, from the latest
 * `guessedAt` to the earliest, and then the real versions. Within each of these, initial values precede solitary
 * updates, and those the rest. The rank is part of the operation id, which is a stored format.
 */
export function compareAge(a: Version, b: Version): number {
  const doubt = (one: Version) => (isCommon(one) && one.value === null ? LATEST_GUESS + 1 : guessedAt(one));
  const rank = (one: Version) => (isCommon(one) ? 0 : isSolitary(one) ? 1 : 2);
  return doubt(b) - doubt(a) || rank(a) - rank(b) || a.at - b.at || (a.operation < b.operation ? -1 : 1);
}

export function newestOf<One extends Version>(versions: readonly One[]): One {
  return versions.reduce((best, version) => (compareAge(version, best) > 0 ? version : best));
}

/** A write must be dated later than this to be shown in place of these versions. */
export const dateToOutrank = (versions: readonly Version[]): number =>
  Math.max(0, ...versions.map((one) => (isCommon(one) ? 0 : one.at)));

/** The versions that a write with this context would leave in place. */
export function unseenBy<One extends Pick<Sibling, "dots">>(context: Clock, versions: readonly One[]): One[] {
  return versions.filter(({ dots }) => !dots.every((dot) => covers(context, dot)));
}

/** The clock, lowered so that it covers none of these versions. */
export function clockWithout(clock: Clock, versions: readonly Pick<Sibling, "dots">[]): Clock {
  if (versions.length === 0) return clock;
  const spared = versions.flatMap(({ dots }) => dots);
  return clock.flatMap(({ actor, counter }) => {
    const lowest = Math.min(counter + 1, ...spared.flatMap((dot) => (dot.actor === actor ? dot.counter : [])));
    return lowest > 1 ? [{ actor, counter: lowest - 1 }] : [];
  });
}
