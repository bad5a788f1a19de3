/**
 * Minting turns a client's write into a new version of its key. The version gets its own dot, and replaces what the
 * write's context covers (paper, section 4.4). All functions are pure: `replica.ts` passes in what it knows of the key,
 * and stores the result.
 *
 * **The actor rule.** A clock entry (actor, n) claims all of the actor's first n dots of the key. A node may therefore
 * keep using an actor only while it remembers every dot that it minted under that actor. Otherwise it would reuse a
 * dot, the new write would look old, and replicas would delete it (basho/riak_kv issue 679). {@link actorToContinue}
 * applies this rule; if it returns no actor, the node generates a new one.
 */

import { SIBLINGS_MAX, SIBLING_BYTES_MAX } from "../../../base/limits.ts";
import { isGuestId } from "../protocol/person.ts";
import { isSameValue } from "./deadline.ts";
import { type Clock, type Dot, type DvvSet, type Sibling, counterOf, covers, joinClocks, update } from "./dvvset.ts";
import { dotOfWrite } from "./operation-dots.ts";
import type { StoredRecord } from "../protocol/effect.ts";
import type { Actor, Millis } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";
import { CLOCKS_DIFFER_MS } from "./write-clock.ts";

export interface Minted {
  /** The record with the new version in it. */
  readonly set: DvvSet;
  readonly dot: Dot;
  /** Under last-write-wins: how much later the timestamp of a replaced version is than that of the new version. */
  readonly aheadMs: Millis;
}

/**
 * Whether the key has a different write with the same operation id. Treating such a put as a retry would acknowledge it
 * without storing it. A put with `siblingsMax` 0 is exempt, because it stores no value and only replicates the existing
 * one.
 */
export function reusesOperation(all: DvvSet, { operation, value, siblingsMax }: ClientWrite): boolean {
  const earlier = all.siblings.find((sibling) => sibling.operation === operation);
  return earlier !== undefined && siblingsMax !== 0 && !isSameValue(earlier.value, value);
}

/**
 * Whether the write's lent dot follows dots that neither `all` nor its context covers. A node must not mint it then,
 * because the clock entry would erase those versions although no write has replaced them.
 */
export function skipsDots(all: DvvSet, { actor, after = 0, context }: ClientWrite): boolean {
  return actor !== undefined && after > 0 && Math.max(counterOf(all.clock, actor), counterOf(context, actor)) < after;
}

/**
 * Whether this put was minted before, because it is a retry or another coordinator was faster. `dot` is known only if
 * the node that accepted the put from the client chose it (`operation-dots.ts`).
 */
export function earlierMint(all: DvvSet, write: ClientWrite): { readonly dot: Dot | undefined } | undefined {
  const { actor, operation, siblingsMax, omittedChecksum } = write;
  const isOther = (sibling: Sibling) => sibling.operation === operation && sibling.checksum !== omittedChecksum;
  if (siblingsMax === 0 && omittedChecksum !== undefined && all.siblings.some(isOther)) return undefined;
  const chosen = actor === undefined ? undefined : dotOfWrite(write);
  const repeated = chosen !== undefined && covers(all.clock, chosen);
  if (repeated || all.siblings.some((sibling) => sibling.operation === write.operation))
    return { dot: repeated ? chosen : undefined };
  return undefined;
}

/**
 * Returns the actor of `own` if the actor rule allows this node to mint the next dot under it. `own` is the record that
 * the write goes into, `all` is everything that the node knows of the key, and `start` identifies the node's current
 * period of unbroken memory.
 */
export function actorToContinue(
  own: StoredRecord | undefined,
  all: DvvSet,
  write: ClientWrite,
  start: string,
): Actor | undefined {
  if (own?.minted?.start !== start) return undefined;
  const { actor } = own.minted;
  const counter = counterOf(own.set.clock, actor);
  // A higher counter elsewhere means that this record has lost some of the actor's dots.
  const isWhole = counterOf(all.clock, actor) === counter && counterOf(replacedBy(write, all), actor) <= counter;
  return isWhole ? actor : undefined;
}

/** Adds the write to what is known of the key, under the next dot of `actor`. `checksum` is the CRC-32 of the value. */
export function mint(all: DvvSet, write: ClientWrite, actor: Actor, checksum: number): Minted {
  const version = { operation: write.operation, at: timeOf(write, all), value: write.value, checksum };
  const { set, dot } = update(all, replacedBy(write, all), actor, version);
  if (write.policy !== "last-write-wins") return { set, dot, aheadMs: 0 };
  const aheadMs = Math.max(0, ...all.siblings.map((sibling) => sibling.at - version.at));
  return { set: latest(all, set, write), dot, aheadMs };
}

/**
 * Whether a write leaves too many siblings, or too many bytes in them. A write that shrinks the record never does,
 * because its writer may have been able to read only a part of the siblings (`oversized.ts`).
 */
export function isBloated(before: DvvSet, after: DvvSet, write: ClientWrite): boolean {
  const { actor, value, siblingsMax } = write;
  if (failsCondition(after, write)) return true;
  // Merges can exceed the limit. A conditional write may then keep the number of siblings, and others must lower it.
  const countMax = Math.max(SIBLINGS_MAX, before.siblings.length - (siblingsMax === 1 ? 0 : 1));
  if (after.siblings.length > countMax) return true;
  if (value === null) return false;
  const bytesMax = SIBLING_BYTES_MAX[actor !== undefined && isGuestId(actor) ? "guest" : "member"];
  return valueBytes(after) > bytesMax && valueBytes(after) >= valueBytes(before);
}

function failsCondition({ siblings }: DvvSet, { operation, siblingsMax, spared }: ClientWrite): boolean {
  if (siblingsMax === undefined || siblings.length <= siblingsMax) return false;
  const expected = new Set(spared).add(operation);
  return siblingsMax !== 1 || siblings.some((sibling) => !expected.has(sibling.operation));
}

/** Whether this version makes the write's condition fail. Under last-write-wins, a write replaces every version. */
export function isRival({ operation, dots }: Pick<Sibling, "operation" | "dots">, write: ClientWrite): boolean {
  if (write.policy === "last-write-wins" || operation === write.operation) return false;
  return write.spared?.includes(operation) !== true && !dots.every((dot) => covers(write.context, dot));
}

const valueBytes = ({ siblings }: DvvSet): number => siblings.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);

/** The clock of what the write replaces: what its caller has read or, under last-write-wins, all known versions. */
function replacedBy(write: ClientWrite, all: DvvSet): Clock {
  return write.policy === "last-write-wins" ? joinClocks(all.clock, write.context) : write.context;
}

/** Under last-write-wins, a write is dated later than the versions that its caller read, unless a clock is wrong. */
function timeOf({ policy, at: own, context }: ClientWrite, all: DvvSet): Millis {
  if (policy !== "last-write-wins") return own;
  const seen = all.siblings.filter(
    ({ at, dots }) => at <= own + CLOCKS_DIFFER_MS && dots.every((dot) => covers(context, dot)),
  );
  return Math.max(own, ...seen.map((sibling) => sibling.at + 1));
}

/**
 * Keeps only the version with the latest wall-clock time. An existing version that is more than CLOCKS_DIFFER_MS later
 * than the new one still loses: one of the two clocks is wrong, and a clock that runs ahead must not block all further
 * writes.
 */
function latest(before: DvvSet, updated: DvvSet, write: ClientWrite): DvvSet {
  let newest = updated.siblings.find((sibling) => sibling.operation === write.operation)!;
  const own = newest.at;
  for (const sibling of before.siblings) {
    if (sibling.at > own + CLOCKS_DIFFER_MS) continue;
    if (sibling.at > newest.at || (sibling.at === newest.at && sibling.operation > newest.operation)) newest = sibling;
  }
  return { clock: updated.clock, siblings: [newest] };
}
