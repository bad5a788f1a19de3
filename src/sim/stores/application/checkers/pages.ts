/** Judges what a page tells its user: its own writes, `unspread`, errors, and nothing of other people. */

import type { Millis } from "../../../../core/dynamo/protocol/identifiers.ts";
import { type History, type Subject, type Tokens, type Visit, type Write, formatWrite } from "../history.ts";
import { dateOf, hasToken, isPromised, isSuperseded, mayYield } from "./promises.ts";

/** A call that is refused leaves the count at once, but rejects only when the disk has dropped its write. */
export const REPORTED_MS: Millis = 100;

/** Two frames. A file is listed once its content is on the device's disk. */
export const shownWithinMs = (write: Write): Millis => (write.subject.kind === "file" ? write.savedWithinMs : 34);

/** The writes that the page's `unspread` must count now: its own, and those that other tabs have saved. */
export function waitingWrites(history: History, page: Visit): Write[] {
  return history.writes.filter((write) => {
    const { visit, leftAt, calledAt } = write;
    if (leftAt !== undefined || visit.browser !== page.browser || visit.person !== page.person) return false;
    if (!hasToken(write) || !write.isKept || isReported(write)) return false;
    const ageMs = history.now() - calledAt;
    const mustCount = visit === page ? ageMs > 0 : ageMs > write.savedWithinMs && isPromised(history, write);
    return mustCount && !mayYield(history, write) && !isSuperseded(history, write);
  });
}

/** Runs REPORTED_MS after `unspread` was 0 despite these writes. */
export function checkUncounted(history: History, page: Visit, writes: readonly Write[]): void {
  const write = writes.find((each) => !isReported(each));
  if (write !== undefined)
    history.fail("unspread", `${page.name} counts 0, but ${formatWrite(write)} is only on its device`, write.subject);
}

const isReported = ({ outcome, isGivenUp }: Write): boolean => outcome === "rejected" || isGivenUp === true;

/** Runs `shownWithinMs` after a write to a key that its page follows. */
export function checkShown(history: History, write: Write): void {
  const { subject, visit, outcome, shownAt } = write;
  if (!write.isKept || !hasToken(write) || visit.end !== undefined || outcome === "rejected") return;
  if (shownAt !== undefined) return history.reached("write is shown at once");
  const isOvertaken = history.writesOf(subject).some((other) => other.token > write.token || isRival(other, write));
  if (!isOvertaken && !mayYield(history, write) && write.isGivenUp !== true)
    history.fail("shown", `${formatWrite(write)} is not in its page's live value in time`, subject);
}

function isRival(other: Write, write: Write): boolean {
  if (other.visit === write.visit) return false;
  // A guess or a `create` does not build on another tab's call that may still fail, and ranks below that call's value.
  const isInCall = other.visit.browser === write.visit.browser && other.outcome === undefined;
  // Either of two writes of the same millisecond may count as the newer, and so does one from a clock that is ahead.
  if (dateOf(other) >= dateOf(write)) return true;
  return isInCall && (write.verb === "create" || (write.bases.length > 0 && write.bases[0] === undefined));
}

export function checkPrivacy(history: History, page: Visit, subject: Subject, tokens: Tokens): void {
  if (subject.owner === undefined || page.person === "secret" || page.person === subject.owner) return;
  const foreign = tokens.map((token) => history.writes[token]!).find(({ visit }) => visit.person !== page.person);
  if (foreign !== undefined) history.fail("no-leak", `${page.name} shows ${formatWrite(foreign)}`, subject);
}
