/** The responses of `/health`. The endpoint is public, so paths and causes appear only in the server's notices. */

import type { StoreStatus } from "../../client/api.ts";
import { type Redundancy, redundancySummary } from "../node/redundancy.ts";
import type { FileStorage } from "../storage/file-storage.ts";

export const HEALTH_TEXTS = {
  ok: "ok",
  starting: "starting: the server is loading its data",
  waiting: "waiting: the server has not met a member of its cluster yet",
  full: "full: the server has reached its data limit and refuses new values",
  failing: "failing: the server cannot write to its disk",
  closed: "closed: the server's node has stopped",
} as const;

const STUCK = "A reaction is stuck. The servers' notices say why.";

export type Health = keyof typeof HEALTH_TEXTS;

/** What `/health` reports. */
export interface ServerHealth extends Redundancy {
  /** The state of this server alone. It stays "ok" while other servers are missing. */
  readonly state: Health;
  /**
   * The names of the reactions with a change that has been failing for a minute, or that has waited for a quorum or
   * another server for a minute more than `timeoutMs`. They do not affect `state`, because the server still serves.
   */
  readonly stuckReactions: readonly string[];
}

/** Monitors compare the first word or the whole answer, so a healthy answer has details only on request. */
export function healthText(health: ServerHealth, isVerbose: boolean): string {
  const { state, missing, stuckReactions } = health;
  const faults = [...missing, ...(stuckReactions.length > 0 ? [STUCK] : [])];
  if (faults.length === 0 && !isVerbose) return HEALTH_TEXTS[state];
  const first = state === "ok" && faults.length > 0 ? "ok but degraded" : HEALTH_TEXTS[state];
  return [first, redundancySummary(health), ...faults].join("\n");
}

/** Absent members do not make the server unhealthy, because tabs close all the time. */
export function healthOf(state: StoreStatus["state"], trouble: FileStorage["trouble"]): Health {
  if (state === "closed") return state;
  return trouble ?? (state === "starting" || state === "waiting" ? state : "ok");
}
