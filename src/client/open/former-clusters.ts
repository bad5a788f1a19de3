/**
 * A login names a new cluster after the old one's archive has been restored there. The user is the same person in both,
 * so signing out must also delete what this browser has kept of that person in the old cluster.
 */

import { DeviceDatabase, forgetDevice } from "../../host/browser/device-database.ts";
import type { Person } from "../../core/dynamo/protocol/person.ts";
import { readOutbox } from "../offline/draft-log.ts";
import { parseGrant } from "../store/access/credentials.ts";
import { updateKeyring } from "./guest-database.ts";

/** Unsent writes may be the last copy of the user's work, so without `discards` their database stays. */
export async function forgetFormerSelf(cluster: string, person: Person, discards: boolean): Promise<void> {
  const record = await updateKeyring(cluster, (old) => ({
    ...old,
    login: parseGrant(old.login)?.person === person ? undefined : old.login,
    entries: old.entries.filter(({ terms }) => terms?.person !== person),
  }));
  if (record?.persons.includes(person) !== true) return;
  const disk = new DeviceDatabase(cluster, person);
  const rows = await readOutbox(disk).finally(() => disk.close());
  if (discards || rows.every(([, row]) => row.isOnServer)) await forgetDevice(cluster, person);
}
