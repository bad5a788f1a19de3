import { expect, test } from "vitest";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { Simulator } from "./simulator.ts";
import { calmNetwork } from "./virtual-network.ts";
import { calmStorage } from "./virtual-storage.ts";

/** Runs twenty concurrent puts in a cluster whose nodes process events in batches. */
function run(isQuiet: boolean) {
  const effects: Effect[] = [];
  const outcomes: (string | undefined)[] = [];
  let largest = 0;
  const simulator = new Simulator(1, {
    makeNode: (options) => {
      const node = new DynamoNode(options);
      const stepAll = node.stepAll.bind(node);
      node.stepAll = (events, at, _, ends) => {
        largest = Math.max(largest, events.length);
        return stepAll(events, at, isQuiet, ends);
      };
      return node;
    },
    network: calmNetwork,
    storage: calmStorage,
    batchMs: 4,
    observer: { stepped: (_node, _event, more) => effects.push(...more) },
  });
  const first = simulator.add({
    name: "a",
    config: defaultConfig,
    found: parametersFrom({ partitions: 4 }),
    seeds: [],
  });
  for (const name of ["b", "c"]) simulator.add({ name, config: defaultConfig, seeds: [first] });
  simulator.runUntil(10_000);
  for (let i = 0; i < 20; i++) {
    const write = { value: null, context: [], operation: `${i}`.padStart(32, "0") as OperationId, at: 1, w: 3 };
    simulator.put(first, `carts/${i}` as Key, write, {}, (result) => outcomes.push(result?.outcome));
  }
  simulator.runUntil(11_000);
  return { effects, outcomes, largest, statistics: simulator.statisticsOf(first) };
}

test("quiet steps omit the trace events of each write and change nothing else", () => {
  const told = run(false);
  expect(told.outcomes).toEqual(Array(20).fill("put"));
  expect(told.largest).toBeGreaterThanOrEqual(20);
  const effects = told.effects.filter((one) => one.kind !== "note" || !["minted", "merged"].includes(one.note.what));
  expect(told.effects.length - effects.length).toBe(60);
  expect(run(true)).toEqual({ ...told, effects });
});
