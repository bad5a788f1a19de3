/** A person may take minutes to confirm a recovery, and the missing nodes can return in that time. */

import { describe, expect, test } from "vitest";
import { InvalidTableRequestError } from "../../../base/errors.ts";
import { InvalidArgumentError } from "../../../host/driver/invalid-argument.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { factsOf, stillNeeded } from "./recovery-plan.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const ACCEPT = { accept: "loss" } as const;
const PATIENT = { timeoutMs: 20_000 };
const LATE = { id: "late" };

describe.each([
  ["an ordinary table", {}],
  ["a partitioned table", { partitions: "auto" }],
] as const)("with %s", (_, settings) => {
  /** A node, without a vote if there is one, misses a write and plans a recovery after all others have closed. */
  async function planAlone(size: number) {
    const cluster = await TableCluster.stocked(size);
    await cluster.run(cluster.at(1).setTable("orders", { partition: "id", ...settings }));
    await cluster.run(cluster.at(1).table("orders").put({ id: "early" }));
    await cluster.clock.pass(20_000);
    const { leader, seats } = cluster.votes(1);
    const all = [...cluster.disks.keys()];
    const [follower = 0, other = 0] = seats.filter((n) => n !== leader);
    const alone = all.find((n) => !seats.includes(n)) ?? follower;
    cluster.cutOff(alone);
    await cluster.run(cluster.at(leader).table("orders").put(LATE, PATIENT));
    await cluster.clock.pass(300);
    for (const n of all) cluster.cutOff(n);
    await cluster.run(Promise.all(all.filter((n) => n !== alone).map((n) => cluster.at(n).close())));
    await cluster.clock.pass(20_000);
    cluster.hub.heal();
    const store = cluster.at(alone);
    const plan = await cluster.run(store.plan({ kind: "recover" }));
    expect(plan.isNeeded).toBe(true);
    const readLate = async () => (await cluster.run(store.table("orders").get(LATE, PATIENT))).item;
    return { cluster, store, plan, other, readLate };
  }

  test("a plan is rejected once a majority is back, even before it has elected a leader", async () => {
    const { cluster, store, plan, other, readLate } = await planAlone(3);
    const missingLeader = store.status.tables!.leader;
    await cluster.start(other);
    for (let ms = 0; ms < 1_000 && store.status.tables!.reached.length < 2; ms++) await cluster.clock.pass(1);
    expect(store.status.tables!.reached).toHaveLength(2);
    expect(store.status.tables!.leader).toBe(missingLeader);
    expect(await cluster.failure(store.commit(plan, ACCEPT))).toBeInstanceOf(InvalidTableRequestError);
    expect(await readLate()).toEqual(LATE);
  });

  test("a plan is rejected once a newer copy is back, and a new plan keeps that copy's writes", async () => {
    const { cluster, store, plan, other, readLate } = await planAlone(4);
    await cluster.start(other);
    await cluster.clock.pass(20_000);
    expect(await cluster.failure(store.commit(plan, ACCEPT))).toBeInstanceOf(InvalidTableRequestError);
    const next = await cluster.run(store.plan({ kind: "recover" }));
    await cluster.run(store.commit(next, ACCEPT));
    await cluster.run(store.commit(next, ACCEPT));
    expect(await readLate()).toEqual(LATE);
  });
});

const FACTS = {
  needed: 2,
  reached: [],
  missing: [],
  isNeeded: true,
  era: "a",
  source: nodeId(1),
  lastIndex: 7,
  lastWallMs: 1_000,
  isLastLeader: false,
  isDoubtful: false,
};
const planFor = (...groups: number[]) => ({ ...FACTS, groups: groups.map((group) => ({ ...FACTS, group })) });

test("only groups that are in the accepted plan and still lack a majority are recovered", () => {
  expect(stillNeeded(planFor(0, 1, 2), planFor(2, 3))).toEqual(planFor(2));
});

test("a plan stays valid if the copy that has returned is the same as its own", () => {
  expect(stillNeeded(FACTS, { ...FACTS, source: nodeId(2) })).toEqual(FACTS);
});

test.each([null, 1, { group: 1 }, FACTS])("a plan with a malformed group is rejected by name (%#)", (group) => {
  expect(() => factsOf({ ...FACTS, groups: [group] })).toThrow(InvalidArgumentError);
});
