/** Builds the errors that tell a guest what was refused and what it may do instead. */

import { AccessError } from "../../../base/errors.ts";
import type { RequestFailure } from "../../dynamo/protocol/message.ts";
import type { ForwardedRequest } from "../../dynamo/requests/forwarded-request.ts";
import { checkError } from "./check-issues.ts";
import { GUEST_CLOCK_ENTRIES_MAX, PERSON_CLOCK_ENTRIES_MAX } from "./claims.ts";
import type { GuestStanding } from "./guest-protocol.ts";
import type { GuestRefusal } from "../../dynamo/protocol/person.ts";
import { type AccessAction, Rights, underlying } from "./rights.ts";

const VERBS: Readonly<Record<AccessAction, readonly [verb: string, noun: string]>> = {
  read: ["read", "key"],
  write: ["write", "key"],
  list: ["list", "prefix"],
  listen: ["listen to", "channel"],
  send: ["send on", "channel"],
  "read-table": ["read", "table"],
  "write-table": ["write to", "table"],
  "read-document": ["read", "document"],
  "write-document": ["edit", "document"],
  presence: ["enter", "presence room"],
};

const REFUSALS: Readonly<Record<GuestRefusal, readonly [what: string, remedy: string]>> = {
  revoked: ["This guest's access has been revoked.", "Contact whoever invited you."],
  expired: ["This guest's grant has expired.", "Ask for a new link, or sign in again."],
  "unknown-role": ["No reachable member knows this guest's role.", "Define the role with `setRole` at a member."],
  "too-many-links": ["This guest has more tabs open than its role's `limits.links`.", "Close another tab."],
};

/** An error lists the patterns of this many scopes, which are all that a grant can have. */
export const LISTED_SCOPES_MAX = 16;

const UNCHANGED = "Nothing was changed.";
/** A put is retried through other members, and the role may have changed between two attempts. */
const MAYBE_STORED = "This attempt changed nothing, but an earlier attempt of the same write may have been stored.";

export function rightsError(rights: Rights, asked: AccessAction, name: string, effect = UNCHANGED): AccessError {
  const [action, target] = underlying(asked, name);
  const [verb, noun] = VERBS[action];
  const { role, scopes, grantScopes } = rights.terms;
  const allowed = rights.allowed(action, LISTED_SCOPES_MAX);
  const more = scopes.length > LISTED_SCOPES_MAX ? ` (showing ${LISTED_SCOPES_MAX} of ${scopes.length} scopes)` : "";
  const awaitsScope = scopes.length === 0 && JSON.stringify(rights.terms.definition).includes("{scope}");
  const calls = grantScopes !== undefined || awaitsScope ? "`setRole` or `addScopes`" : "`setRole`";
  const instead = allowed.length === 0 ? `no ${noun}` : allowed.map((each) => JSON.stringify(each)).join(", ");
  return new AccessError(
    `The role "${role}" may not ${verb} the ${noun} ${JSON.stringify(target)}. ${effect} ` +
      `The role may ${verb} ${instead}${more}; a member can change that with ${calls}.`,
    { reason: "rights", role, action, target, allowed, mayTakeEffect: effect === MAYBE_STORED },
  );
}

export function sizeError(
  rights: Rights,
  action: AccessAction,
  target: string,
  bytes: number,
  effect = UNCHANGED,
): AccessError {
  const { role } = rights.terms;
  return new AccessError(
    `The role "${role}" allows ${rights.limits.valueBytes} bytes at once, but the data for ${JSON.stringify(target)} ` +
      `has ${bytes}. ${effect} Send less, or raise the role's \`limits.valueBytes\`.`,
    { reason: "limit", role, action, target },
  );
}

export function refusalError(reason: GuestRefusal, role?: string): AccessError {
  const [what, remedy] = REFUSALS[reason];
  return new AccessError(`${what} Acknowledged writes are safe. ${remedy}`, { reason, role });
}

/** No grant admits an erased user again, so the usual advice to sign in would be wrong. */
export function erasedUserError(reason: GuestRefusal, role: string): AccessError {
  const userMessage = "Your account has been deleted.";
  return new AccessError(`${userMessage} Its data is removed from this device.`, { reason, role, userMessage });
}

/** The member has read the key from all reachable replicas, and has not found an earlier attempt there. */
function quotaError(target: string, standing: (GuestStanding & { type: "admitted" }) | undefined): AccessError {
  const [used, limit] = [standing?.storedBytes, standing?.definition.limits?.storedBytes];
  const figures = used === undefined || limit === undefined ? "" : `: ${used} of ${limit} bytes are in use`;
  return new AccessError(
    `The write to ${JSON.stringify(target)} does not fit this person's storage quota${figures}. It was not stored; ` +
      "reads and deletes still work. Delete values or files, or raise the role's `limits.storedBytes`.",
    { reason: "quota", role: standing?.role, action: "write", target },
  );
}

/** Explains a member's denial of a get or a put. */
export function denialError(
  what: ForwardedRequest,
  { why, issues }: Extract<RequestFailure, { code: "denied" }>,
  standing: GuestStanding | undefined,
): AccessError {
  const rights = standing?.type === "admitted" ? new Rights(standing) : undefined;
  const action = what.kind === "get" ? "read" : "write";
  const bytes = what.kind === "put" ? (what.write.value?.length ?? 0) : 0;
  const effect = what.kind === "put" ? MAYBE_STORED : UNCHANGED;
  if (rights?.can(action, what.key) === false) return rightsError(rights, action, what.key, effect);
  if (rights !== undefined && bytes > rights.limits.valueBytes)
    return sizeError(rights, action, what.key, bytes, effect);
  if (why === "invalid" || why === "unchecked")
    return checkError({ role: rights?.terms.role, action, target: what.key }, issues);
  if (why === "stored-bytes") return quotaError(what.key, standing?.type === "admitted" ? standing : undefined);
  const isChanging = "The member has a different version of this guest's role. Retry in a moment.";
  const explanations: Readonly<Record<typeof why, string>> = {
    rights: isChanging,
    "value-bytes": isChanging,
    "clock-entries":
      `The key's clock has reached the limit for guests: ${PERSON_CLOCK_ENTRIES_MAX} entries of one person, or ` +
      `${GUEST_CLOCK_ENTRIES_MAX} in all. Use another key, or let a member write this one.`,
    claim: "The write's actor, counter or operation id does not belong to this guest. Read the key, and write again.",
  };
  const reason = why === "rights" || why === "claim" ? "rights" : "limit";
  return new AccessError(
    `A member refused to ${action} the key ${JSON.stringify(what.key)}. ${effect} ${explanations[why]}`,
    { reason, role: rights?.terms.role, action, target: what.key, allowed: rights?.allowed(action, LISTED_SCOPES_MAX) },
  );
}
