/**
 * A user's person is a hash of the user's id and of a cluster's id, which is the person's source. Persons are stored in
 * keys and values, where nothing can translate them, so a cluster that restores another's archive takes over its
 * source. It also remembers every other source of its data, so that an erasure finds all persons of a user.
 *
 * The access list has the sources. The one with the highest version above 0 is the source of the users' persons.
 * Without one, the cluster is its own source.
 *
 * Limit: a restore adds no source for erasures to a list that has SOURCES_MAX.
 */

import { hash52 } from "../../../base/hash52.ts";
import type { AccessList, GrantId, PersonSource } from "./guest-protocol.ts";
import type { Person } from "../../dynamo/protocol/person.ts";

export const SOURCES_MAX = 64;
/** The digits of a grant's id that hold its mark. Those before them can hold its date. */
const MARK = { from: 3, to: 9 };

export const sourcesIn = ({ sources }: AccessList): string[] => sources.map(({ cluster }) => cluster);

/** The cluster whose persons the users have. Undefined unless a restore has taken them over. */
export function personsFrom({ sources }: AccessList): string | undefined {
  let newest: PersonSource | undefined;
  for (const source of sources) if (source.version > (newest?.version ?? 0)) newest = source;
  return newest?.cluster;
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
