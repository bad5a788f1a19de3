/**
 * How a restore treats the records of users (`core/extensions/access/user-record.ts`). Otherwise they are ordinary
 * keys.
 */

import { crc32 } from "../../../base/crc32.ts";
import { USERS_BUCKET, decodeUser, encodeUser, userIn, userKey } from "../../../core/extensions/access/user-record.ts";
import type { DvvSet } from "../../../core/dynamo/replica/dvvset.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { personOfUser } from "../../../host/wire/grant.ts";

const isUserKey = (key: string): boolean => key.startsWith(`${USERS_BUCKET}/`);

/** `source` is set if the cluster keeps persons that differ from the archive's. The record then moves. */
export function targetIn(source: string | undefined, { set }: ArchiveRecord, target: string): string {
  if (source === undefined || !isUserKey(target)) return target;
  const { user } = userIn(set);
  return user === "" ? target : userKey(personOfUser(source, user));
}

/** The versions with which to replace `present`. Like a revocation, the end of a user's sessions is never undone. */
export function keepingEndedSessions(target: string, archived: DvvSet, present: DvvSet): DvvSet {
  const endedAt = isUserKey(target) ? userIn(present).endedAt : 0;
  if (endedAt === 0 || endedAt <= userIn(archived).endedAt) return archived;
  const siblings = archived.siblings.map((sibling) => {
    const value = sibling.value && encodeUser({ ...decodeUser(sibling.value), endedAt });
    return value === null ? sibling : { ...sibling, value, checksum: crc32(value) };
  });
  return { ...archived, siblings };
}
