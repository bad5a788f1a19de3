import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import { LightClient } from "../../core/light-client.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { Budget } from "./durability-budget.ts";
import { DurabilityChecker } from "../checkers/durability-checker.ts";
import { sampleCluster } from "./cluster-plan.ts";
import { History } from "../clients/client-history.ts";
import { LightClients } from "../clients/light-clients.ts";
import { FaultInjector } from "./fault-injector.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

test("while the computer sleeps, light clients are frozen, and none is opened or closed", () => {
  const simulator = new Simulator(1, {
    makeNode: (options, light) => (light ? new LightClient(options) : new DynamoNode(options)),
    network: calmNetwork,
    storage: calmStorage,
  });
  const plan = sampleCluster(Prng.fromNumber(1));
  simulator.add({ name: "a", config: defaultConfig, found: plan.parameters, seeds: [] });
  const history = new History();
  const budget = new Budget(simulator, history, new DurabilityChecker(simulator, history));
  const faultInjector = new FaultInjector({ simulator, budget, plan, count: () => undefined });
  const opens = [0, 20_000];
  const faults = [{ at: 30_000, pick: 0, kind: "close" } as const];
  const lights = new LightClients(
    simulator,
    { opens, config: {}, faults, share: 0 },
    { config: defaultConfig, count: () => undefined, asleepUntil: () => faultInjector.asleepUntil },
  );
  lights.schedule();
  faultInjector.schedule([{ at: 10_000, pick: 0, kind: "suspend", durationMs: 3_600_000 }]);
  const states = (): string[] => simulator.hosts.map((host) => `${simulator.nameOf(host)} ${simulator.stateOf(host)}`);
  simulator.runUntil(9_000);
  expect(states()).toEqual(["a running", "light1 running"]);
  for (const at of [10_000, 40_000, 3_600_000]) {
    simulator.runUntil(at);
    expect(states()).toEqual(["a frozen", "light1 frozen"]);
  }
  simulator.runUntil(3_620_000);
  expect(states()).toEqual(["a running", "light1 down", "light2 running", "light3 running"]);
});
