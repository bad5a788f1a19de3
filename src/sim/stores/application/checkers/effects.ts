/** Judges values: each write takes effect once, nothing replaced comes back, and no guess hides the real value. */

import type { Invariant } from "../../../checkers/invariant.ts";
import { type History, type Reading, type Subject, type Write, formatTokens, formatWrite } from "../history.ts";
import { hasToken, isPromised, isSuperseded } from "./promises.ts";

/** The checks that hold for any read at any time. */
export function checkReading(history: History, subject: Subject, { value, values, isConfirmed }: Reading): void {
  const { address } = subject;
  const writes = history.writesOf(subject);
  for (const tokens of [value ?? [], ...values]) {
    const shown = `${address} reads ${formatTokens(tokens)}`;
    if (new Set(tokens).size < tokens.length) history.fail("once", `${shown}, so a write was applied twice`, subject);
    if (tokens.some((token) => history.writes[token]?.subject.address !== address))
      history.fail("no-fabrication", `${shown}, which nobody has written there`, subject);
  }
  // The server writes such a key before any page opens, and every later write only adds to it.
  if (subject.onlyGrows && isConfirmed && value?.includes(writes[0]!.token) !== true)
    history.fail("no-guess", `${address} reads ${formatTokens(value)}, without its first value`, subject);
}

/** Judges a key after all outboxes have drained. */
export function checkFinalValue(history: History, subject: Subject, reading: Reading): void {
  const { value, values } = reading;
  const siblings = subject.merges ? [value ?? []] : values;
  const present = new Set(siblings.flat());
  const end = `${subject.address} ends as ${siblings.map(formatTokens).join(" and ") || "nothing"}`;
  const fail = (invariant: Invariant, text: string) => history.fail(invariant, `${text}; ${end}`, subject);
  checkReading(history, subject, reading);
  if (siblings.length > 1) history.reached("conflict stays visible");
  for (const write of history.writesOf(subject)) {
    const { token, outcome } = write;
    if (siblings.filter((tokens) => tokens.at(-1) === token).length > 1)
      fail("once", `${formatWrite(write)} has left two siblings`);
    if (present.has(token) && typeof outcome === "object" && outcome.created === false)
      fail("refused", `${formatWrite(write)} reported that it created nothing`);
    if (!isPromised(history, write)) continue;
    if (hasToken(write) && !present.has(token) && !isSuperseded(history, write))
      fail("no-lost-write", `${formatWrite(write)} is lost`);
    if (present.has(token) && outcome === undefined) history.reached("write outlives its page");
    if (present.has(token) && subject.onlyGrows && write.bases.length > 0 && write.bases.at(-1) === undefined)
      history.reached("guess is kept beside the real value");
    for (const replaced of write.replaces)
      if (present.has(replaced) && !isCarried(history, history.writes[replaced]!, write))
        fail("no-resurrection", `${formatWrite(write)} has replaced ${replaced}, which is back`);
  }
}

/** Whether a write that the remover had not seen contains the token, and so keeps it by right. */
function isCarried(history: History, write: Write, remover: Write): boolean {
  if (remover.verb === "exclude") return false;
  return history.writesOf(write.subject).some((other) => {
    // A tab can see another tab's update before that update runs again on a newer value.
    // So can its own tab, if it runs again after its call has ended.
    const hasNewBase = other.bases.at(-1)?.some((token) => !remover.replaces.has(token));
    const hasRunAgain = other.bases.length > 1 && (other.visit !== remover.visit || hasNewBase === true);
    const isUnseen = !remover.replaces.has(other.token) || hasRunAgain;
    // A put of a record keeps the fields that its page has not seen.
    const keepsFields = write.subject.merges && other.verb === "put";
    const contains = other === write || keepsFields || other.bases.some((base) => base?.includes(write.token));
    return other !== remover && isUnseen && contains;
  });
}
