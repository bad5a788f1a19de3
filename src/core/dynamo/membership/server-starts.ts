/**
 * The view tells devices that a keeping server has restarted. A server cannot always tell that its
 * disk is an older copy, so after every restart the devices check that it has their writes
 * (`client/offline/receipts.ts`).
 */

import type { Config } from "../protocol/config.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { View } from "./membership.ts";

/** A start is numbered by its wall-clock time in seconds, so that a restored server does not reuse a number. */
export interface Starts {
  /** The latest restart, the latest one from a known backup, and the latest rollback. Each is 0 if there was none. */
  readonly latest: number;
  readonly restored: number;
  readonly rolledBack: number;
}

export const latestStartOf = (view: Pick<View, "state"> | undefined): number => view?.state?.restart?.version ?? 0;

export function startsOf(view: View | undefined): Starts {
  const { version = 0, restored = 0, rolledBack = 0 } = view?.state?.restart ?? {};
  return { latest: version, restored, rolledBack };
}

/** The change that announces the restart of a keeping server. */
export function restartChange(view: View, config: Config, self: NodeId, wall: Millis): ClusterState {
  const before = startsOf(view);
  const version = Math.max(before.latest + 1, Math.floor(wall / 1_000));
  const restored = config.startsFrom === "backup" ? version : before.restored;
  const rolledBack = config.startsFrom === "rollback" ? version : before.rolledBack;
  return { restart: { version, setBy: self, restored, rolledBack } };
}
