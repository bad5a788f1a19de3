import { describe, expect, test } from "vitest";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { holds } from "../../core/dynamo/membership/membership.ts";
import { Ring } from "../../core/dynamo/ring/ring.ts";
import { Budget } from "../faults/durability-budget.ts";
import { DurabilityChecker } from "./durability-checker.ts";
import { History } from "../clients/client-history.ts";
import { PlacementChecker } from "./placement-checker.ts";
import { IdleChecker } from "./idle-checker.ts";
import { calmCluster, violationOf } from "../testing/calm-cluster.ts";

/** A settled cluster of `count` members. */
function cluster(count: number, parameters: Partial<ClusterParameters> = {}) {
  const idleChecker = new IdleChecker();
  const names = Array.from({ length: count }, (_, i) => `n${i}`);
  const { simulator, nodes } = calmCluster(names, {
    parameters,
    observer: { stepped: (node, event, effects) => idleChecker.onStep(node, event, effects) },
  });
  const history = new History();
  simulator.runUntil(30_000);
  const budget = new Budget(simulator, history, new DurabilityChecker(simulator, history));
  return { simulator, nodes, budget, placement: new PlacementChecker(simulator, budget), idleChecker };
}

describe("placement", () => {
  // Paper: D30.
  test("a settled cluster passes, even while a node is down for a long time", () => {
    const { simulator, nodes, placement } = cluster(4);
    placement.check();
    simulator.crash(nodes[1]!);
    for (let i = 0; i < 60; i++) {
      simulator.runUntil(simulator.now + 1_000);
      placement.check();
    }
  });

  test("a partition without a holder on any disk is a violation", () => {
    const { simulator, nodes, budget, placement } = cluster(1);
    expect(budget.everythingHeld()).toBe(true);
    expect(budget.everythingHeld(nodes[0])).toBe(false);
    const meta = simulator.diskOf(nodes[0]!).meta!;
    const own = meta.view!.members[0]!;
    const members = [{ ...own, holders: own.holders.map((byte, i) => (i === 0 ? byte & ~1 : byte)) }];
    simulator.diskOf(nodes[0]!).commit(999, [{ store: "meta", meta: { ...meta, view: { ...meta.view!, members } } }]);
    simulator.runUntil(simulator.now + 10);
    expect(budget.everythingHeld()).toBe(false);
    expect(violationOf(() => placement.check())).toBe("placement");
  });

  // Paper: D30.
  test("a token that moves in a settled cluster is a violation, unless a node may rejoin", () => {
    const { simulator, nodes, placement } = cluster(4);
    placement.check();
    const viewOf = simulator.viewOf.bind(simulator);
    simulator.viewOf = (node: NodeId) => {
      const view = viewOf(node);
      if (node !== nodes[2] || view === undefined) return view;
      const claims = view.claims.map((claim, p) => (p === 3 ? { ...claim, version: claim.version + 1 } : claim));
      return { ...view, claims };
    };
    expect(violationOf(() => placement.check())).toBe("placement");
    placement.forgetPeace();
    expect(violationOf(() => placement.check())).toBeUndefined();
  });

  // Paper: D33.
  test("a node that generates new random tokens is a violation", () => {
    const { simulator, nodes, placement } = cluster(4, { placement: 2, tokensPerNode: 4 });
    placement.check();
    const viewOf = simulator.viewOf.bind(simulator);
    simulator.viewOf = (node: NodeId) => {
      const view = viewOf(node)!;
      const other = view.members.map((member) =>
        member.node === nodes[1] ? { ...member, version: member.version + 1, tokens: [1, 2, 3, 4] } : member,
      );
      return { ...view, members: other };
    };
    expect(violationOf(() => placement.check())).toBe("placement");
  });

  // Paper: D6, D7.
  test.each([1, 2] as const)("with placement strategy %i exactly the owners hold each partition", (strategy) => {
    const { simulator, nodes, placement } = cluster(7, { placement: strategy, tokensPerNode: 6, partitions: 64 });
    simulator.crash(nodes[3]!);
    simulator.runUntil(simulator.now + 5_000);
    simulator.restart(nodes[3]!);
    simulator.runUntil(simulator.now + 30_000);
    placement.check();
    const view = simulator.viewOf(nodes[3]!)!;
    expect(view.members.map(({ tokens }) => tokens.length)).toEqual(Array(7).fill(6));
    const ring = new Ring(view);
    for (let p = 0; p < 64; p++) {
      const holding = view.members.filter((member) => holds(member, p)).map((member) => member.node);
      expect(new Set(holding)).toEqual(new Set(ring.preferenceList(p).owners));
      expect(ring.preferenceList(p).owners).toHaveLength(3);
    }
    // The keys have several first owners, so data has moved.
    for (const node of nodes) expect(simulator.inspect(node)!.owed).toBe(0);
    expect(new Set(view.claims.map((_, p) => ring.preferenceList(p).owners[0])).size).toBe(7);
  });

  // Paper: D11.
  test("two different rings with the same digest are a violation", () => {
    const { simulator, nodes, placement } = cluster(2);
    const viewOf = simulator.viewOf.bind(simulator);
    simulator.viewOf = (node: NodeId) => {
      const view = viewOf(node);
      if (node !== nodes[1] || view === undefined) return view;
      // The digest covers only versions, so peers cannot detect a node that changes its partitions without raising its
      // version.
      const members = view.members.map((member) => ({ ...member, holders: member.holders.map((byte) => byte ^ 1) }));
      return { ...view, members };
    };
    expect(violationOf(() => placement.check())).toBe("placement");
  });
});

describe("an idle cluster", () => {
  test("is quiet until a client writes", () => {
    const { simulator, nodes, idleChecker } = cluster(4);
    idleChecker.start(simulator.now);
    simulator.runUntil(simulator.now + 10_000);
    expect(idleChecker.excess(simulator.now, 4, 10_000)).toBeUndefined();
    idleChecker.start(simulator.now);
    const write = { value: new Uint8Array(1), context: [], operation: "0".repeat(32), at: 0, w: undefined } as const;
    simulator.put(nodes[0]!, "carts/ada" as never, { ...write, policy: "siblings" } as never, {}, () => undefined);
    simulator.runUntil(simulator.now + 10_000);
    expect(idleChecker.excess(simulator.now, 4, 10_000)).toMatch(/used its disks [1-9]/);
  });
});
