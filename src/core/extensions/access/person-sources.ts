/**
 * A user's person is a hash of the user's id and of a cluster's id, which is the person's source. Persons are stored in
 * keys and values, where nothing can translate them, so a cluster that restores another's archive takes over its
 * source. It also remembers every other source of its data, so that an erasure finds all persons of a user.
 *
 * Each source is an entry among the roles of the access list. Releases up to 0.5.0 would drop a new field of the list,
 * but they replicate, store and archive such an entry unchanged. The entry with the highest version above 0 is the
 * source of the users' persons. Without one, the cluster is its own source.
 *
 * Limit: a restore adds no source for erasures to a list that has SOURCES_MAX.
 */

import { hash52 } from "../../../base/hash52.ts";
import type { AccessList, GrantId, RoleEntry } from "./guest-protocol.ts";
import type { Person } from "../../dynamo/protocol/person.ts";

export const SOURCES_MAX = 64;
/** The digits of a grant's id that hold its mark. Those before them can hold its date. */
const MARK = { from: 3, to: 9 };

const nameOf = (cluster: string): string => `persons.${hash52(cluster).toString(16)}`;

/** A presence room is the text in a role that gives the least, and no grant is issued for this entry anyway. */
export function sourceEntry(cluster: string, version: number): RoleEntry {
  return { name: nameOf(cluster), version, role: { presence: [cluster] } };
}

function sourceIn({ name, role }: RoleEntry): string | undefined {
  const cluster = role.presence?.[0];
  return cluster !== undefined && name === nameOf(cluster) ? cluster : undefined;
}

/** The roles that the application has defined. */
export const rolesIn = ({ roles }: AccessList): RoleEntry[] => roles.filter((entry) => sourceIn(entry) === undefined);

export const sourceEntriesIn = ({ roles }: AccessList): RoleEntry[] => roles.filter((entry) => sourceIn(entry));

export const sourcesIn = ({ roles }: AccessList): string[] => roles.flatMap((entry) => sourceIn(entry) ?? []);

/** The cluster whose persons the users have. Undefined unless a restore has taken them over. */
export function personsFrom(list: AccessList): string | undefined {
  let newest: RoleEntry | undefined;
  for (const entry of list.roles) if (entry.version > (newest?.version ?? 0) && sourceIn(entry)) newest = entry;
  return newest && sourceIn(newest);
}

/**
 * A grant does not contain the user's id, so a member cannot derive its person again. The issuer therefore marks the
 * grant's id with the source that it has used. Otherwise a grant from before the restore, or from an issuer that does
 * not know of it, would let its user write as a person whose data the user never sees again.
 */
export function markedId(id: GrantId, source: string, person: Person): GrantId {
  const digits = MARK.to - MARK.from;
  const mark = (hash52(`${source} ${person}`) % 16 ** digits).toString(16).padStart(digits, "0");
  return id.slice(0, MARK.from) + mark + id.slice(MARK.to);
}
