/**
 * The access list for builds that cannot enforce `limits.storedBytes` or `checked`. They reject a whole list that has
 * an unknown field, and would go on with their former roles and without new revocations. So they get each such role
 * with no rights at all, under the version before the real one. That replaces their earlier definition, and loses to
 * the real one.
 */

import { list, object } from "../../dynamo/protocol/shapes.ts";
import { type AccessList, EMPTY_LIST, type RoleEntry, listShape, mergeLists, roleEntryShape } from "./access-list.ts";
import { parseJson } from "./access-message.ts";

export const hasQuota = ({ role }: RoleEntry): boolean => role.limits?.storedBytes !== undefined;
const isNewer = (entry: RoleEntry): boolean => hasQuota(entry) || entry.role.checked !== undefined;

/** Returns the list itself if older builds can read it. */
export function olderList(access: AccessList): AccessList {
  if (!access.roles.some(isNewer)) return access;
  const suspended = ({ name, version }: RoleEntry): RoleEntry => ({
    name,
    version: Math.max(0, version - 1),
    role: {},
  });
  return { ...access, roles: access.roles.map((entry) => (isNewer(entry) ? suspended(entry) : entry)) };
}

/** An older build that opens this disk ignores the field `quotaRoles`. */
export function storedList(access: AccessList): string {
  const quotaRoles = access.roles.filter(isNewer);
  return JSON.stringify({ ...olderList(access), ...(quotaRoles.length > 0 && { quotaRoles }) });
}

export function parseStoredList(text: string): AccessList | undefined {
  const older = parseJson(listShape, text);
  const roles = parseJson(object({ quotaRoles: list(Infinity, roleEntryShape) }), text)?.quotaRoles;
  return older && roles ? mergeLists(older, { ...EMPTY_LIST, roles }) : older;
}
