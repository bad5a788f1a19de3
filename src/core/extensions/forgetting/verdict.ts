/**
 * Decides what becomes of a record or hint that is older than the floor. If the cluster's clock does not cover one of
 * its versions, either the version never arrived there, or it was deleted and the tombstone is forgotten.
 */

import { type DvvSet, EMPTY, type Sibling, covers } from "../../dynamo/replica/dvvset.ts";

/** What the node knows of a version: it has never left the node, it has reached a keeper, or neither is certain. */
export type Past = "unsent" | "confirmed" | "unknown";

export interface Verdict {
  /** What the node keeps: the same object if nothing changes, EMPTY if nothing is left. */
  readonly kept: DvvSet;
  readonly deleted: readonly Sibling[];
  readonly setAside: readonly Sibling[];
}

/** `theirs` is a keeper's record of the key; its values may be empty. */
export function verdictOn(own: DvvSet, theirs: DvvSet, pastOf: (sibling: Sibling) => Past): Verdict {
  const isLive = (sibling: Sibling) => has(theirs, sibling);
  const strangers = own.siblings.filter((one) => !isLive(one) && !one.dots.some((dot) => covers(theirs.clock, dot)));
  // Had the keeper ever seen the version that replaced one of its own, its own would be gone. So one of the strangers
  // is new. That does not hold for the keeper's tombstones, because a delete may be repeated after everything that
  // followed it has been forgotten (`old-writes.ts`).
  const isAhead = replacedBy(own, theirs).some(({ value }) => value !== null);
  // A tombstone may be kept on suspicion, because it removes only what its writer had read.
  const isNew = (one: Sibling) => pastOf(one) === "unsent" || (isAhead && (strangers.length < 2 || one.value === null));
  const removed = strangers.filter((one) => !isNew(one));
  const values = removed.filter(({ value }) => value !== null);
  const deleted = values.filter((one) => pastOf(one) === "confirmed");
  const setAside = values.filter((one) => !deleted.includes(one));
  const siblings = own.siblings.filter((one) => isLive(one) || (strangers.includes(one) && isNew(one)));
  if (siblings.length === own.siblings.length) return { kept: own, deleted, setAside };
  // Without a new version the keeper's record has all that matters, and the next comparison fetches it.
  if (removed.length === strangers.length) return { kept: EMPTY, deleted, setAside };
  // A clock that covered a removed version would delete it wherever it still is.
  const needed = actorsOf(siblings);
  const unwanted = actorsOf(removed);
  const clock = own.clock.filter(({ actor }) => needed.has(actor) || !unwanted.has(actor));
  return { kept: { clock, siblings }, deleted, setAside };
}

/** The versions that `own` has replaced, and that `theirs` still has. */
function replacedBy(own: DvvSet, theirs: DvvSet): Sibling[] {
  return theirs.siblings.filter((one) => !has(own, one) && one.dots.every((dot) => covers(own.clock, dot)));
}

const has = (set: DvvSet, { operation }: Sibling): boolean => set.siblings.some((one) => one.operation === operation);

const actorsOf = (siblings: readonly Sibling[]) =>
  new Set(siblings.flatMap(({ dots }) => dots.map((dot) => dot.actor)));
