import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { History, type Operation } from "../clients/client-history.ts";
import { calmCluster } from "../testing/calm-cluster.ts";
import { QuorumChecker } from "./quorum-checker.ts";

const key = "carts/ada" as Key;
const N = 3;

/** Four members; the first owner of the key is partitioned from the others. */
function cutOff() {
  const { simulator, nodes } = calmCluster(["a", "b", "c", "d"]);
  const history = new History();
  const checker = new QuorumChecker(simulator, history, N);
  const wait = (ms: number): void => simulator.runUntil(simulator.now + ms);
  wait(30_000);
  const [alone] = (checker.ownersOf(key) ?? "").split(",") as NodeId[];
  const others = nodes.filter((node) => node !== alone);
  simulator.cut((from, to) => (from === alone) !== (to === alone), "alone");
  wait(10_000);
  return { simulator, history, checker, alone: alone!, others, wait };
}

type World = ReturnType<typeof cutOff>;

/** Makes a put with this W at this node, and returns it once it is acknowledged. */
function put({ simulator, history, checker, wait }: World, node: NodeId, w: number): Operation {
  const operation = history.put(key, {
    operation: `${w}`.repeat(32) as OperationId,
    value: utf8Encode("milk"),
    context: [],
    seen: undefined,
  });
  const write = { ...operation, at: 0, w, policy: "siblings" } as const;
  simulator.put(node, key, write, {}, (result) => {
    if (result?.outcome !== "put") return;
    const { needed, answered, ownersAnswered } = result.report;
    const owners = checker.ownersOf(key);
    operation.acknowledged = {
      needed,
      at: simulator.now,
      coordinator: node,
      strict: { asked: w, answered },
      byOwners: owners === undefined ? undefined : { owners, answered: ownersAnswered },
    };
  });
  wait(5_000);
  expect(operation.acknowledged).toBeDefined();
  return operation;
}

/**
 * Makes a get with this R that misses the put. Returns a function that checks the get, optionally as if other nodes had
 * replied.
 */
function prepareCheck(
  { simulator, checker, wait }: World,
  node: NodeId,
  r: number,
): (answered?: readonly NodeId[]) => void {
  const due = checker.dueOf(key);
  let got: ClientResult | undefined;
  simulator.get(node, key, { r }, (result) => (got = result));
  wait(5_000);
  const result = got;
  if (result?.outcome !== "got") throw new Error(`the get was not answered: ${JSON.stringify(result)}`);
  expect(result.set.siblings).toEqual([]);
  const { report } = result;
  return (answered = report.answered) =>
    checker.check(node, key, r, { ...result, report: { ...report, answered } }, due);
}

function remove({ simulator, alone, others, wait }: World): void {
  simulator.changeMembership(others[0]!, { kind: "remove", node: alone, force: false, planned: undefined }, (refusal) =>
    expect(refusal).toBeUndefined(),
  );
  wait(60_000);
}

test("a read at a removed, partitioned node may miss an acknowledged put, but not a read at a member", () => {
  const world = cutOff();
  remove(world);
  put(world, world.others[0]!, 3);
  const check = prepareCheck(world, world.alone, 1);
  expect(check).not.toThrow();
  expect(() => check([world.others[0]!])).toThrow(/strict-quorum: a get of carts\/ada .* misses put 0 .* with w=3/);
});

test("a read may miss a put acknowledged only by a removed node, but not a put acknowledged by a member", () => {
  const world = cutOff();
  remove(world);
  const operation = put(world, world.alone, 1);
  const check = prepareCheck(world, world.others[0]!, 3);
  expect(check).not.toThrow();
  operation.acknowledged = { ...operation.acknowledged!, strict: { asked: 1, answered: [world.others[1]!] } };
  expect(check).toThrow(/strict-quorum: .* with w=1/);
});
