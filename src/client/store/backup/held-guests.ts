/**
 * The cluster of an archive knows who has been revoked or erased since the export. Any other cluster gets these users'
 * data and groups back, and its login would let them in, so its server must refuse guests first.
 *
 * Limit: member tabs cannot hold guests back, so a cluster without a server restores without a hold.
 */

import type { ArchiveManifestInfo, RestoreOptions } from "../../api.ts";
import { hasDeparted, isServer } from "../../../core/dynamo/membership/membership.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import type { StoreHost } from "../parts.ts";

/** `roles: false` makes no difference, because the users' groups are restored with the keys. */
export function undoesAccess(archive: ArchiveManifestInfo, cluster: string, options: RestoreOptions): boolean {
  return (
    archive.cluster !== cluster && Boolean(archive.roles?.length) && (options.bucket ?? options.table) === undefined
  );
}

/** Returns the function to call before the first write, if there is one. Throws if a server would admit guests. */
export function planHold(host: StoreHost, archive: ArchiveManifestInfo, options: RestoreOptions) {
  if (options.holdGuests === false || !undoesAccess(archive, host.parts().cluster, options)) return undefined;
  const hold = options.holdGuests ?? host.parts().holdGuests;
  if (hold === undefined && host.driver().view?.members.some((member) => isServer(member) && !hasDeparted(member)))
    throw new InvalidArgumentError(
      "The archive is from another cluster, and lacks later revocations and erasures, so the server must refuse " +
        "guests until you have repeated those. A link cannot tell it to. Nothing was restored. Run " +
        '"tabring restore" with --data on the server, or restore with `server.store`. If users cannot reach this ' +
        "cluster yet, pass --no-hold-guests (the option `holdGuests: false`).",
    );
  return hold;
}
