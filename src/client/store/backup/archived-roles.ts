/**
 * The roles and revocations in an archive. In the stored format they are records in the canary's bucket, which a
 * restore of the data skips. Their keys contain the archive's id, so that no stored key can pass for one. Each record
 * is an access list with one role, or with the revocations and sources of persons; a delete marks a failed read.
 */

import type { RestoreOptions, RoleRestoreReport } from "../../api.ts";
import { utf8Decode, utf8Encode } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/crc32.ts";
import { DamagedArchiveError, NotReadyError, OverloadedError, StorageError } from "../../../base/errors.ts";
import { type AccessList, EMPTY_LIST, mergeLists } from "../../../core/extensions/access/access-list.ts";
import type { AccessChange } from "../../../core/extensions/access/guest-protocol.ts";
import { ListClient } from "../../../core/extensions/access/list-client.ts";
import { parseStoredList } from "../../../core/extensions/access/stored-list.ts";
import type { Actor, Key, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { CANARY_BUCKET } from "../canary.ts";
import type { StoreHost } from "../parts.ts";

const NOBODY = { actor: "0".repeat(48) as Actor, counter: 1 };

export const rolesPrefix = (archive: string): string => `${CANARY_BUCKET}/${archive}/roles/`;

/**
 * Returns the records for the cluster's list, or undefined if no member replied. Even an archive without roles needs
 * the sources of its persons.
 */
export async function exportedRoles(
  host: StoreHost,
  archive: string,
  wantsRoles: boolean,
): Promise<ArchiveRecord[] | undefined> {
  // A member loads its code for guests as soon as its disk or another member has a list.
  if (host.parts().light !== true && !host.driver().wantsAccess) return [];
  const whole = await exchange(host, { kind: "compare" });
  if (whole === undefined) return undefined;
  const list = wantsRoles ? whole : { ...EMPTY_LIST, sources: whole.sources };
  const parts = [{ ...list, roles: [] }, ...list.roles.map((role) => ({ ...EMPTY_LIST, roles: [role] }))];
  return parts
    .map((part) => JSON.stringify(part))
    .filter((text) => text !== JSON.stringify(EMPTY_LIST))
    .map((text, i) => recordOf(archive, rolesPrefix(archive) + i, utf8Encode(text)));
}

export const missingRoles = (archive: string): ArchiveRecord => recordOf(archive, `${rolesPrefix(archive)}0`, null);

export function recordOf(archive: string, key: string, value: Uint8Array | null): ArchiveRecord {
  const checksum = value === null ? 0 : crc32(value);
  const sibling = { dots: [NOBODY], operation: archive as OperationId, at: 0, value, checksum };
  return { key: key as Key, set: { clock: [NOBODY], siblings: [sibling] } };
}

/** Undefined if the export could not read the list. */
export function listIn(records: readonly ArchiveRecord[]): AccessList | undefined {
  let all = EMPTY_LIST;
  for (const { value } of records.flatMap(({ set }) => set.siblings)) {
    if (value === null) return undefined;
    const list = parseStoredList(utf8Decode(value) ?? "");
    if (list === undefined) throw new DamagedArchiveError("its roles are invalid");
    all = mergeLists(all, list);
  }
  return all;
}

/** Roles and revocations take effect in one change, so that a restored role never admits a guest who was revoked. */
export async function restoreRoles(
  host: StoreHost,
  list: AccessList,
  { existing }: RestoreOptions,
): Promise<RoleRestoreReport[]> {
  // `restored-persons.ts` has dealt with the sources of persons.
  const archived = { ...list, sources: [] };
  if (JSON.stringify(archived) === JSON.stringify(EMPTY_LIST)) return [];
  const failure = "No member confirmed the roles. To restore without them, pass `roles: false`.";
  const confirmed = (change: AccessChange) => changeList(host, change, failure);
  const present = await confirmed({ kind: "compare" });
  const planned = archived.roles.map((entry) => {
    const known = present.roles.find(({ name }) => name === entry.name);
    if (known === undefined) return { entry, outcome: "written" } as const;
    if (JSON.stringify(known.role) === JSON.stringify(entry.role)) return { entry, outcome: "unchanged" } as const;
    const version = Math.max(Math.floor(host.wall()), known.version + 1);
    return { entry: { ...entry, version }, outcome: existing === "replace" ? "written" : "kept" } as const;
  });
  const roles = planned.filter(({ outcome }) => outcome === "written").map(({ entry }) => entry);
  await confirmed({ kind: "merge", list: mergeLists(present, { ...archived, roles }) });
  return planned.map(({ entry, outcome }) => ({ name: entry.name, outcome }));
}

/** Returns the list after the change. Rejects with the message `failure` if no member replies. */
export async function changeList(host: StoreHost, change: AccessChange, failure: string): Promise<AccessList> {
  const list = await exchange(host, change);
  if (list === undefined) throw new NotReadyError(`${failure} Retry when a member is reachable.`);
  return list;
}

/** Undefined if no member replied. */
async function exchange(host: StoreHost, change: AccessChange): Promise<AccessList | undefined> {
  const driver = host.driver();
  const result = await driver.changeAccess(change, ListClient);
  if (result.outcome === "changed") return result.list ?? driver.access!.list;
  if (result.code === "overloaded") throw new OverloadedError();
  if (result.code === "storage") throw new StorageError("This node's disk rejected the roles. Free disk space.");
  return undefined;
}
