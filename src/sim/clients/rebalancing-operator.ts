/**
 * Simulates an operator who balances the load. Several times in a run, the operator fetches the request count of each
 * partition from a member, plans which tokens to swap, and commits the plan (core/load/load-plan.ts). Each swap is
 * checked immediately: every node keeps its number of tokens, other nodes will accept each new claim, and every
 * preference list keeps its length.
 *
 * Limit: one plan at a time, and the last planned view for each node.
 */

import type { Prng } from "../../base/prng.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type View, claimWins } from "../../core/dynamo/membership/membership.ts";
import { planForLoad } from "../../core/dynamo/load/load-plan.ts";
import { Ring, tokenCounts } from "../../core/dynamo/ring/ring.ts";
import { placementDigest } from "../../core/dynamo/ring/placement-digest.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";

const ASKS_FOR_MS: Millis = 5_000;
const TIMES_MAX = 8;

export class RebalancingOperator {
  readonly #simulator: Simulator;
  readonly #prng: Prng;
  readonly #count: (what: string) => void;
  /** The view for which each node made its last plan. */
  readonly #planned = new Map<NodeId, View>();

  constructor(simulator: Simulator, prng: Prng, count: (what: string) => void) {
    this.#simulator = simulator;
    this.#prng = prng;
    this.#count = count;
  }

  schedule(from: Millis, until: Millis): void {
    for (let i = this.#prng.between(2, TIMES_MAX); i > 0; i--)
      this.#simulator.after(from + this.#prng.below(until - from), () => this.#plan());
  }

  onStep(node: NodeId, effects: readonly Effect[]): void {
    for (const effect of effects)
      if (effect.kind === "note" && effect.note.what === "tokens-swapped") this.#evaluate(node);
  }

  #plan(): void {
    const simulator = this.#simulator;
    const node = this.#prng.pick(simulator.running);
    const view = node === undefined ? undefined : simulator.viewOf(node);
    if (node === undefined || view === undefined) return;
    const partitions = [...view.claims.keys()];
    simulator.sizes(node, partitions, ASKS_FOR_MS, (sizes) => {
      const now = simulator.stateOf(node) === "running" ? simulator.viewOf(node) : undefined;
      if (now === undefined) return;
      const demand = new Array<number>(partitions.length).fill(0);
      for (const { partition, servedPerMinute } of sizes) demand[partition] = servedPerMinute;
      const { swaps } = planForLoad(now, demand, new Set(simulator.inspect(node)?.slowByMost));
      this.#count(swaps.length === 0 ? "load is even" : "plan for load");
      if (swaps.length === 0) return;
      this.#planned.set(node, now);
      simulator.changeMembership(node, { kind: "move", swaps, planned: placementDigest(now) }, (refusal) =>
        this.#count(refusal === undefined ? "tokens swapped" : `swap refused: ${refusal.code}`),
      );
    });
  }

  #evaluate(node: NodeId): void {
    const simulator = this.#simulator;
    const before = this.#planned.get(node);
    const after = simulator.viewOf(node);
    if (before === undefined || after === undefined) return;
    const ensure = (holds: boolean, why: string): void => {
      if (!holds) throw new InvariantViolation("placement", `${simulator.nameOf(node)} swaps tokens, but ${why}`);
    };
    const counts = tokenCounts(before);
    for (const [owner, count] of tokenCounts(after))
      ensure(count === (counts.get(owner) ?? 0), `${simulator.nameOf(owner)} would have ${count} of them`);
    const rings = [new Ring(before), new Ring(after)] as const;
    after.claims.forEach((claim, partition) => {
      const was = before.claims[partition]!;
      ensure(
        claim.owner === was.owner || claimWins(claim, was),
        `others will not accept the claim to partition ${partition}`,
      );
      const [old, now] = rings.map((ring) => ring.preferenceList(partition).owners.length);
      ensure(old === now, `partition ${partition} would have ${now} owners`);
    });
  }
}
