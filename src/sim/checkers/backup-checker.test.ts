import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { BackupChecker } from "./backup-checker.ts";
import { RecordChecker } from "./record-checker.ts";
import { History } from "../clients/client-history.ts";
import { calmCluster } from "../testing/calm-cluster.ts";
import type { Observer } from "../world/simulator-options.ts";
import { Sometimes } from "./sometimes.ts";

const key = "carts/ada" as Key;

test("an archive may lack puts that removed nodes acknowledged before they learned of their removal", () => {
  const observer: Observer = {};
  const { simulator, nodes } = calmCluster(["a", "b", "c", "d", "e"], { observer });
  const history = new History();
  const records = new RecordChecker(simulator, history);
  const sometimes = new Sometimes();
  const backupChecker = new BackupChecker(simulator, history, records, Prng.fromNumber(1), sometimes, false);
  observer.stepped = (node, _, effects) => backupChecker.onStep(node, effects);

  const wait = (ms: number): void => simulator.runUntil(simulator.now + ms);
  wait(30_000);
  const [operator, , , ...removed] = nodes as [NodeId, ...NodeId[]];
  simulator.cut((from, to) => removed.includes(from) !== removed.includes(to), "removed");
  wait(10_000);
  for (const node of removed) {
    // The removal needs `force` because no data has been written yet.
    const change = { kind: "remove", node, force: true, planned: undefined } as const;
    simulator.changeMembership(operator, change, (refusal) => expect(refusal).toBeUndefined());
    wait(60_000);
  }

  const operation = history.put(key, {
    operation: "1".repeat(32) as OperationId,
    value: utf8Encode("milk"),
    context: [],
    seen: undefined,
  });
  simulator.put(removed[0]!, key, { ...operation, at: 0, w: 2, policy: "siblings" }, {}, (result) => {
    if (result?.outcome !== "put") return;
    operation.acknowledged = { needed: 2, at: simulator.now, coordinator: removed[0]! };
  });
  wait(5_000);
  expect(operation.acknowledged?.needed).toBe(2);

  backupChecker.exportAtRest(operator);
  wait(60_000);
  expect(backupChecker.unfinished).toBe(0);
  expect(sometimes.counts["archive finished"]).toBe(1);
});
