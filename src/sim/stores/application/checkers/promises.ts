/** Which writes the store has promised to keep, and which later writes may remove them. */

import { type History, type Tokens, type Write } from "../history.ts";

const RESUMED_MS = 60_000;

/** The time of the call on its device's clock. */
export const dateOf = ({ calledAt, visit }: Write): number => calledAt + (visit.aheadMs ?? 0);

export const hasToken = ({ verb }: Write): boolean => verb !== "delete" && verb !== "exclude";

/** Whether the write must take effect: its call resolved, its page had time to save it, or showed it and closed. */
export function isPromised(history: History, write: Write): boolean {
  const { outcome, visit, calledAt, shownAt } = write;
  if (outcome === "rejected" || write.isGivenUp === true || mayYield(history, write)) return false;
  if (outcome !== undefined) return true;
  if (!write.isKept) return false;
  return (
    (visit.end?.at ?? history.now()) - calledAt >= write.savedWithinMs ||
    (visit.end?.how === "closed" && shownAt !== undefined)
  );
}

/** An initial value gives way to any other write, unless a quorum has confirmed that the key was new. */
export function mayYield(history: History, { verb, subject, outcome }: Write): boolean {
  if (verb !== "create" || history.writesOf(subject).length === 1) return false;
  return typeof outcome !== "object" || !outcome.reached || outcome.created !== true;
}

/** Whether some other write has removed the token by right. */
export function isSuperseded(history: History, write: Write): boolean {
  return history.writesOf(write.subject).some((other) => couldKnow(other, write) && removes(history, other, write));
}

function couldKnow(later: Write, write: Write): boolean {
  if (later.visit === write.visit) return later.token > write.token;
  // The next page may finish a delete that a reload has interrupted. It spares the writes that are dated later.
  const isResumed = later.verb === "delete" && later.outcome === undefined;
  if (isResumed && dateOf(write) <= dateOf(later) && write.calledAt <= later.calledAt + RESUMED_MS) return true;
  // An update that waits in the outbox may run again for as long as its page lives.
  const { outcome, verb, visit } = later;
  const isFinal = typeof outcome === "object" && (outcome.reached || verb !== "update");
  const until = isFinal ? outcome.at : (visit.end?.at ?? Infinity);
  return (visit.browser === write.visit.browser ? write.calledAt : (write.storedAt ?? Infinity)) < until + 1;
}

function removes(history: History, later: Write, write: Write): boolean {
  if (later.verb === "put" || later.verb === "delete") return true;
  if (later.verb === "exclude") return later.replaces.has(write.token);
  const isDeleted = history.writesOf(write.subject).some(({ verb }) => verb === "delete");
  // A server's put of a record has only a title. An update that knew the key as deleted is no guess, so its own title
  // competes with that one, which stays as a conflict.
  if (write.subject.kind === "record" && write.visit.browser === "server 1" && later.verb === "update")
    return isDeleted && storableBases(later).includes(undefined);
  return false;
}

/** If the call has not resolved, its page may have ended before it saved the last run. */
function storableBases({ bases, outcome }: Write): readonly (Tokens | undefined)[] {
  return typeof outcome === "object" && outcome.reached ? bases.slice(-1) : bases;
}
