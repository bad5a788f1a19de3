/**
 * Visitors are members that join, stay for a few seconds and leave without handing over their data. Some return much
 * later, when they are dormant or already forgotten. All return when the faults end, so that the checkers can verify
 * that their writes are not lost and that they resurrect no deleted values.
 */

import { Prng } from "../../base/prng.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Simulator } from "../world/simulator.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { FaultInjector } from "./fault-injector.ts";

const VISITORS = 0x51_51_7025;
/** The share of seeds in which members become dormant. */
const WITH_DORMANCY = 1 / 4;

interface Visit {
  readonly at: Millis;
  readonly staysMs: Millis;
  /**
   * Whether the tab is closed, which ends its links immediately. Otherwise they go silent, as when a laptop is shut.
   */
  readonly closes: boolean;
  readonly returnsAfterMs: Millis | undefined;
}

export interface VisitorPlan {
  readonly config: Pick<Config, "dormantAfterMs" | "dormantMax">;
  readonly visits: readonly Visit[];
}

/**
 * Returns undefined for a seed without dormancy, where members stay in the ring however long they are away, as in the
 * paper.
 */
export function sampleVisitors(
  seed: number,
  { workloadFrom, faultsUntil }: ClusterPlan,
  share = WITH_DORMANCY,
): VisitorPlan | undefined {
  const prng = Prng.fromNumber(seed ^ VISITORS).fork();
  if (!prng.chance(share)) return undefined;
  const config = {
    dormantAfterMs: prng.chance(0.5) ? ("auto" as const) : prng.between(1_000, 10_000),
    dormantMax: prng.pick([1, 3, 256])!,
  };
  const visits = Array.from({ length: prng.between(0, 8) }, () => ({
    at: prng.between(workloadFrom, faultsUntil),
    staysMs: prng.between(100, prng.pick([1_000, 15_000])!),
    closes: prng.chance(0.5),
    returnsAfterMs: prng.chance(0.5) ? prng.between(1_000, faultsUntil - workloadFrom) : undefined,
  }));
  return { config, visits };
}

export interface VisitedWorld {
  readonly simulator: Simulator;
  readonly faultInjector: FaultInjector;
  readonly config: Config;
  readonly seed: NodeId;
  readonly until: Millis;
  count(what: string): void;
}

export function scheduleVisits(visits: readonly Visit[], world: VisitedWorld): void {
  const { simulator, faultInjector, config, seed, until } = world;
  const later = (delayMs: Millis, run: () => void): void =>
    simulator.after(delayMs, () => faultInjector.whenAwake(() => simulator.now < until && run()));
  visits.forEach(({ at, staysMs, closes, returnsAfterMs }, i) => {
    later(at, () => {
      const name = `v${i + 1}`;
      const visitor = simulator.add({ name, config: { ...config, capacity: 1, zone: name }, seeds: [seed] });
      later(staysMs, () => {
        world.count("visitor left");
        if (closes) simulator.close(visitor);
        else simulator.crash(visitor);
        if (returnsAfterMs !== undefined) later(returnsAfterMs, () => simulator.restart(visitor));
      });
    });
  });
}
