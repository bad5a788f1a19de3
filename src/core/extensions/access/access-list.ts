/**
 * The access list: a cluster's roles and revocations. Every member has a copy. Merging is commutative, associative and
 * idempotent: the newer definition of a role wins, and revocations are never undone. All arrays are sorted, so equal
 * lists have equal JSON.
 *
 * Limits: ROLES_MAX roles, and REVOCATIONS_MAX revocations of each kind. A merge may exceed both.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { type Shape, integer, list, object, text } from "../../dynamo/protocol/shapes.ts";
import {
  type AccessList,
  type GrantId,
  type ListChange,
  type PersonSource,
  type RoleEntry,
  type GuestPass,
  expiryOfGrant,
} from "./guest-protocol.ts";
import { markedId, personsFrom } from "./person-sources.ts";
import { ROLE_NAME, roleFault, roleShape } from "./role.ts";

export const ROLES_MAX = 64;
export const REVOCATIONS_MAX = 4_096;
/** How long a revoked grant stays listed after its expiry, so that a fast clock does not end valid grants. */
const KEPT_AFTER_EXPIRY_MS = 30 * 86_400_000;
const ID = /^[0-9a-f]{20}$/;

export type { AccessList, RoleEntry };

export const EMPTY_LIST: AccessList = {
  roles: [],
  sources: [],
  persons: [],
  grants: [],
  closedGrants: [],
  expiredUpTo: 0,
};

// Only members send lists, and a merged list must never be rejected, so the size of a message is the only bound.
const ids = list(Infinity, text(20, 20, ID));

export const roleEntryShape: Shape<RoleEntry> = object({
  name: text(1, 32, ROLE_NAME),
  version: integer(0),
  role: roleShape,
});

export const sourceShape: Shape<PersonSource> = object({ cluster: text(1, 4_096), version: integer(0) });

export const LIST_FIELDS = {
  roles: list(Infinity, roleEntryShape),
  sources: list(Infinity, sourceShape),
  persons: ids,
  grants: ids,
  closedGrants: ids,
  expiredUpTo: integer(0),
};

export const listShape: Shape<AccessList> = object(LIST_FIELDS);

export const hasQuota = ({ role }: RoleEntry): boolean => role.limits?.storedBytes !== undefined;

export function mergeLists(a: AccessList, b: AccessList): AccessList {
  const roles = new Map<string, RoleEntry>();
  for (const entry of [...a.roles, ...b.roles]) {
    const known = roles.get(entry.name);
    if (known === undefined || isNewer(entry, known)) roles.set(entry.name, entry);
  }
  const versions = new Map<string, number>();
  for (const { cluster, version } of [...a.sources, ...b.sources])
    versions.set(cluster, Math.max(version, versions.get(cluster) ?? 0));
  const expiredUpTo = Math.max(a.expiredUpTo, b.expiredUpTo);
  const isNeeded = (grant: GrantId) => expiryOfGrant(grant) > expiredUpTo;
  return {
    roles: [...roles.values()].sort((x, y) => (x.name < y.name ? -1 : 1)),
    sources: [...versions.keys()].sort().map((cluster) => ({ cluster, version: versions.get(cluster)! })),
    persons: union(a.persons, b.persons),
    grants: union(a.grants, b.grants).filter(isNeeded),
    closedGrants: union(a.closedGrants, b.closedGrants).filter(isNeeded),
    expiredUpTo,
  };
}

/** Applies a caller's change at wall-clock time `wall`, or says why it cannot be applied. */
export function withChange(before: AccessList, change: ListChange, wall: Millis): AccessList | "invalid" | "full" {
  if (change.kind === "compare") return before;
  if (change.kind === "merge") return mergeLists(before, change.list);
  if (change.kind === "set-role") {
    const { name, role } = change;
    if (roleFault(name, role) !== undefined) return "invalid";
    const known = roleNamed(before, name);
    if (known === undefined && before.roles.length >= ROLES_MAX) return "full";
    // A counter alone would let a member that has missed some changes make a newer change that loses to them.
    const version = Math.max(Math.floor(wall), (known?.version ?? 0) + 1);
    return mergeLists(before, { ...EMPTY_LIST, roles: [{ name, version, role: roleShape(role, []) }] });
  }
  const id = change.kind === "revoke-person" ? change.person : change.grant;
  if (!ID.test(id)) return "invalid";
  const field = change.kind === "revoke-person" ? "persons" : change.keepGuests ? "closedGrants" : "grants";
  if (before[field].includes(id)) return before;
  // Each kind has its own limit, so that a link can still be revoked after it has produced too many persons to revoke.
  const kept = before[field].length < REVOCATIONS_MAX ? before : withoutExpired(before, wall);
  return kept[field].length < REVOCATIONS_MAX ? mergeLists(kept, { ...EMPTY_LIST, [field]: [id] }) : "full";
}

/** The role under which the list admits this guest at wall-clock time `wall`, or the reason to refuse the guest. */
export function admission(
  access: AccessList,
  { person, role, grant, personalGrant, issuedAt }: GuestPass,
  wall: Millis,
): RoleEntry | "revoked" | "expired" | "unknown-role" {
  if (access.persons.includes(person) || access.grants.includes(grant)) return "revoked";
  if (personalGrant !== undefined && access.closedGrants.includes(grant)) return "revoked";
  if (expiryOfGrant(grant) <= Math.max(wall, access.expiredUpTo)) return "expired";
  // Only a user's person has a source. "expired" makes a page call its login for a new grant.
  const source = issuedAt === undefined ? undefined : personsFrom(access);
  if (source !== undefined && grant !== markedId(grant, source, person)) return "expired";
  return roleNamed(access, role) ?? "unknown-role";
}

/** Whether the list already has this definition, which must be valid. */
export function hasRole(access: AccessList, { name, role }: Omit<RoleEntry, "version">): boolean {
  return JSON.stringify(roleNamed(access, name)?.role) === JSON.stringify(roleShape(role, []));
}

function roleNamed({ roles }: AccessList, name: string): RoleEntry | undefined {
  return roles.find((entry) => entry.name === name);
}

function isNewer(a: RoleEntry, b: RoleEntry): boolean {
  return a.version === b.version ? JSON.stringify(a.role) > JSON.stringify(b.role) : a.version > b.version;
}

function union(a: readonly string[], b: readonly string[]): string[] {
  return [...new Set([...a, ...b])].sort();
}

function withoutExpired(access: AccessList, wall: Millis): AccessList {
  const expiries = [...access.grants, ...access.closedGrants].map(expiryOfGrant);
  const expiredUpTo = Math.max(0, ...expiries.filter((expiry) => expiry + KEPT_AFTER_EXPIRY_MS <= wall));
  return mergeLists(access, { ...EMPTY_LIST, expiredUpTo });
}
