import { describe, expect, test } from "vitest";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import type { Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { runAnySeed } from "../any-seed.ts";
import { expectQuiet } from "../phase.ts";
import { calmCluster } from "../testing/calm-cluster.ts";
import { CostModels } from "./cost-models.ts";
import { RoutingChecker } from "./routing-checker.ts";
import { StatisticsChecker } from "./statistics-checker.ts";
import { ThrottlingChecker } from "./throttling-checker.ts";

test("a cost is reported above its estimate, and fails above ten times the estimate", () => {
  const costs = new CostModels("report");
  for (const bytes of [5, 6, 50]) costs.expectAtMost("traffic", bytes, 5, () => `${bytes} bytes`);
  costs.expectAtMost("statistics", 1, 0, () => "one too many");
  expect(costs.reports).toEqual({ traffic: "6 bytes", statistics: "one too many" });
  expect(() => costs.expectAtMost("traffic", 51, 5, () => "51 bytes")).toThrow("traffic: 51 bytes");
});

test("in strict mode, any cost above its estimate fails", () => {
  expect(() => new CostModels("strict").expectAtMost("traffic", 6, 5, () => "6 bytes")).toThrow("traffic: 6 bytes");
});

describe("an idle cluster", () => {
  function watch(isBusy: (interval: number) => boolean) {
    const costs = new CostModels("report");
    let interval = 0;
    const phase = expectQuiet(costs, "idle-nodes", function* () {
      yield interval;
      return isBusy(interval++) ? "a resend" : undefined;
    });
    return { intervals: [...phase].length, reports: costs.reports };
  }

  test("is watched for one interval if it is quiet, and is reported if its work ends late", () => {
    expect(watch(() => false)).toEqual({ intervals: 1, reports: {} });
    expect(watch((interval) => interval < 2)).toEqual({ intervals: 8, reports: { "idle-nodes": "a resend" } });
  });

  test.each([1, 6])("fails if it resends once in %i intervals without end", (period) => {
    expect(() => watch((interval) => interval % period === 0)).toThrow("quiet: the work does not end: a resend");
  });
});

describe("no estimate is missed", () => {
  test("by the statistics, background work and views while a light client writes and a member joins", () => {
    const checkers: Pick<RoutingChecker, "onStep" | "check">[] = [];
    const { simulator, nodes } = calmCluster(["a", "b", "c"], {
      observer: { stepped: (...step) => checkers.forEach((checker) => checker.onStep(...step)) },
    });
    simulator.runUntil(10_000);
    // The checkers must see each node start.
    for (const node of nodes) simulator.crash(node);
    const costs = new CostModels("strict");
    const [routing, statistics] = [new RoutingChecker(simulator, costs), new StatisticsChecker(simulator, costs)];
    checkers.push(routing, statistics, new ThrottlingChecker(simulator, costs));
    for (const node of nodes) simulator.restart(node);
    const light = simulator.add({ name: "light", config: defaultConfig, seeds: nodes, light: true });
    let acknowledged = 0;
    for (let second = 15; second < 90; second++) {
      simulator.runUntil(second * 1_000);
      for (const checker of checkers) checker.check();
      if (second === 30) simulator.add({ name: "d", config: defaultConfig, seeds: nodes });
      const [node, key] = [nodes[second % 4] ?? light, `carts/${second}` as Key];
      const operation = String(second).padStart(32, "0") as OperationId;
      const write = { value: new Uint8Array(1), context: [], operation, at: simulator.now, w: undefined };
      simulator.put(node, key, write, {}, (result) => (acknowledged += Number(result?.outcome === "put")));
      simulator.get(node, key, {}, () => undefined);
    }
    simulator.runUntil(90_000);
    routing.checkFreshness();
    statistics.checkSurvey(nodes[0]!);
    expect(acknowledged).toBe(75);
  });

  test("by traffic and small puts on slow lines", () => {
    const { failure, reports, sometimes } = runAnySeed(2, { workloads: ["lines"] });
    expect({ failure, reports }).toEqual({ failure: undefined, reports: {} });
    expect(sometimes).toHaveProperty(["line carried a small put beside a backlog"]);
  });

  test("by idle nodes and tables", () => {
    const { failure, reports } = runAnySeed(6, { workloads: ["buckets", "tables"] });
    expect({ failure, reports }).toEqual({ failure: undefined, reports: {} });
  });
});
