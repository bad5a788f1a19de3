/**
 * Reads an access list that any release has stored, on a disk or in an archive. Nothing is written back: the disk keeps
 * its form until the list next changes. Releases up to 0.6.0 differ from today's format in two ways.
 *
 * - On a disk, a role with `limits.storedBytes` or `checked` is in `quotaRoles`. `roles` has a placeholder for it, with
 *   no rights and a lower version.
 * - A source of persons is a role named `persons.<hash of the cluster's id>`, whose presence room is that id.
 */

import { hash52 } from "../../../base/hash52.ts";
import { list, object, or } from "../../dynamo/protocol/shapes.ts";
import { type AccessList, EMPTY_LIST, LIST_FIELDS, type RoleEntry, mergeLists, roleEntryShape } from "./access-list.ts";
import { parseJson } from "./access-message.ts";
import type { PersonSource } from "./guest-protocol.ts";

const storedShape = object({
  ...LIST_FIELDS,
  sources: or(undefined, LIST_FIELDS.sources),
  quotaRoles: or(undefined, list(Infinity, roleEntryShape)),
});

/** Returns undefined if the text is not a valid list. */
export function parseStoredList(text: string): AccessList | undefined {
  const stored = parseJson(storedShape, text);
  if (stored === undefined) return undefined;
  const { quotaRoles = [], sources = [], ...rest } = stored;
  const entries = [...rest.roles, ...quotaRoles];
  return mergeLists(EMPTY_LIST, {
    ...rest,
    roles: entries.filter((entry) => sourceIn(entry) === undefined),
    sources: [...sources, ...entries.flatMap((entry) => sourceIn(entry) ?? [])],
  });
}

function sourceIn({ name, version, role }: RoleEntry): PersonSource | undefined {
  const cluster = role.presence?.[0];
  return cluster !== undefined && name === `persons.${hash52(cluster).toString(16)}` ? { cluster, version } : undefined;
}
