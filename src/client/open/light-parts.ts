/** The parts that light clients and guests have in common: neither has a replica, a lock or a zone. */

import type { OpenStoreOptions } from "../api.ts";
import { StorageError } from "../../base/errors.ts";
import { assertLocks } from "../../host/browser/page-checks.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { zoneOfMemberTabs } from "../../host/browser/profile.ts";
import { SAME_BROWSER } from "../../host/browser/signaling.ts";
import { inTurnOfTabs } from "../../host/browser/turn-of-tabs.ts";
import { cutKeeperOf } from "../../host/driver/cut-keeper.ts";
import type { Storage } from "../../host/driver/ports.ts";
import type { StoreParts } from "../store/parts.ts";
import { random } from "../store/access/secret.ts";

export const NO_DISK: Storage = {
  open: () => Promise.resolve(),
  read: (reads) => Promise.resolve(reads.map(() => undefined)),
  commit: () => Promise.reject(new StorageError("A light client has no disk. Nothing was written.")),
  scan: () => Promise.resolve({ entries: [], done: true }),
  close: () => Promise.resolve(),
};

export async function lightParts(
  options: Pick<OpenStoreOptions, "cluster" | "seeds" | "quorum" | "merges" | "quietAfterMs">,
): Promise<Omit<StoreParts, "node" | "transport">> {
  const { cluster, seeds, quorum: expects, merges, quietAfterMs } = options;
  // The tabs of one browser discover each other through Web Locks.
  if (seeds.includes(SAME_BROWSER)) await assertLocks();
  return {
    cluster,
    storage: NO_DISK,
    clock: pageClock,
    random,
    zone: "light",
    browserZone: zoneOfMemberTabs(),
    expects,
    merges,
    quietAfterMs,
    inTurnOfTabs,
    cutKeeper: cutKeeperOf(options),
    light: true,
  };
}
