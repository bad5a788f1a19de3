/** Explains to a guest why a table request was refused, by its own store or by a member. */

import { LISTED_SCOPES_MAX } from "../../../core/extensions/access/access-errors.ts";
import { AccessError } from "../../../base/errors.ts";
import { checkError } from "../../../core/extensions/access/check-issues.ts";
import { guardedItems } from "../../../core/tables/guests/guarded-items.ts";
import { authorize } from "../../../core/tables/guests/guest-rights.ts";
import { has } from "../../../core/tables/request-kinds.ts";
import type { TableAction, TableRequest, TableDenial } from "../../../core/tables/table-request.ts";
import type { GuestHost } from "../access/guest-host.ts";

const NOTHING = "Nothing was changed.";
const IN_DOUBT = "An earlier attempt of this write may have taken effect.";

/** The refusal that the guest can predict without asking a member. */
export function knownRefusal(guest: GuestHost, request: TableRequest): AccessError | undefined {
  if (guest.ended !== undefined) return guest.ended;
  if (subjectOf(request) === undefined) return denialError(guest, request, { why: "members-only" });
  const verdict = guest.rights === undefined ? request : authorize(request, guest.rights);
  return "why" in verdict ? denialError(guest, request, verdict) : undefined;
}

export function denialError(guest: GuestHost, request: TableRequest, denial: TableDenial): AccessError {
  const { role } = guest.grant;
  const subject = subjectOf(request);
  if (denial.why === "members-only" || subject === undefined)
    return new AccessError(
      `Guests, including those of the role "${role}", can only read and write the items of tables. ${NOTHING} ` +
        "Create, list, drop and recover tables, and read left-behind items, at a member.",
      { reason: "members-only", role },
    );
  if (denial.why === "invalid" || denial.why === "unchecked")
    return checkError(
      { role, action: "write-table", target: denial.target },
      "issues" in denial ? denial.issues : undefined,
    );
  if (denial.why === "value-bytes")
    return new AccessError(
      `The request for the table "${subject.target}" has ${denial.bytes} bytes, which is more than the role ` +
        `"${role}" allows. ${NOTHING} Send less, or raise the role's \`limits.valueBytes\`.`,
      { reason: "limit", role, ...subject },
    );
  const { action, target } = denial.why === "rights" ? denial : subject;
  return (
    guest.refusal(action, target) ??
    new AccessError(
      `A member refused the role "${role}" access to the table ${JSON.stringify(target)}. ${NOTHING} ` +
        "The member may have a different version of the role. Retry in a moment.",
      { reason: "rights", role, action, target, allowed: guest.rights?.allowed(action, LISTED_SCOPES_MAX) },
    )
  );
}

/** If a write lost its right between two attempts, its error must not claim that nothing was changed. */
export function refusedAfter({ mayTakeEffect }: { readonly mayTakeEffect: boolean }, error: AccessError): AccessError {
  if (!mayTakeEffect) return error;
  const message = `${error.message.replace(` ${NOTHING}`, "")} ${IN_DOUBT}`;
  return new AccessError(message, Object.assign({ mayTakeEffect }, error));
}

/** The first table of a request; undefined for the requests that only members may make. */
function subjectOf(request: TableRequest): { action: TableAction; target: string } | undefined {
  if (has(request, "guests", "never")) return undefined;
  if (!has(request, "guests", "items")) return { action: "read-table", target: request.table };
  const [first] = guardedItems(request);
  return first && { action: first.action, target: first.table };
}
