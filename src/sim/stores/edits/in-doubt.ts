/**
 * Decides whether a cluster that forgets may refuse an edit as too old. It may if the edit can have been sent without
 * an answer before its page knew that the floor had risen. That attempt may have been stored, deleted and forgotten, so
 * another one could bring deleted data back.
 */

import type { Call, EditEvent } from "./edit-log.ts";

/** `tooOld` has the ids of the key's edits that were refused as too old. */
export function isInDoubt(events: readonly EditEvent[], { id, page }: Call, tooOld: ReadonlySet<string>): boolean {
  const own = new Set<string>();
  let stage: "not called" | "called" | "resolved" = "not called";
  let isLinked = false;
  /** The request of an earlier edit is unanswered, and a key has only one request in flight. */
  let isBehind = false;
  /** The floor has risen, and nothing shows that the page has heard from a node since. */
  let isUnaware = false;
  let mayBeSent = false;
  for (const event of events) {
    if (event.type === "call" && event.page === page) own.add(event.id);
    const isOwn = "page" in event ? event.page === page : "id" in event && own.has(event.id);
    if (event.type === "forgets") isUnaware = true;
    else if (!isOwn) continue;
    else if (event.type === "call" && event.id === id) stage = "called";
    else if (event.type === "rejected" && event.id === id && !event.mayTakeEffect) return false;
    else if (event.type === "drained") {
      if (stage === "resolved") return false;
      isBehind = false;
    } else if (event.type === "reaches") {
      if (event.isLinked && !isLinked) isBehind = isUnaware = false;
      isLinked = event.isLinked;
    } else if (event.type === "resolved") {
      if (event.id === id && event.reached) return false;
      if (event.id === id) stage = "resolved";
      if (event.reached) isBehind = isUnaware = false;
      // A put that the member's own node has answered does not hold up the next request.
      else isBehind ||= stage === "not called" && event.answered.length === 0 && tooOld.has(event.id);
    }
    mayBeSent ||= stage !== "not called" && isLinked && !isBehind;
    if (mayBeSent && isUnaware) return true;
  }
  return false;
}
