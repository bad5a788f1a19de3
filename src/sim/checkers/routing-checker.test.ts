import { expect, test } from "vitest";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId } from "../../core/protocol/identifiers.ts";
import type { Simulator } from "../world/simulator.ts";
import { RoutingChecker } from "./routing-checker.ts";

const lights = ["x", "y", "z"] as NodeId[];

test.each([
  { viewsPerSecond: 1, outcome: "busy", passes: true },
  { viewsPerSecond: 2, outcome: "busy", passes: false },
  { viewsPerSecond: 1, outcome: "same", passes: false },
])("an old view, 1.5 polls a second, a limit of $viewsPerSecond and the reply $outcome: $passes", (row) => {
  const checker = new RoutingChecker({
    trustedLights: lights,
    isLight: () => true,
    nameOf: (node: NodeId) => node,
    viewOf: () => undefined,
    configOf: () => ({ viewRefreshMs: 2_000, viewsPerSecond: row.viewsPerSecond }),
    inspect: (node: NodeId) => ({ light: { viewAgeMs: node === "x" ? 20_000 : 0 } }),
  } as unknown as Simulator);
  const request = { kind: "send", message: { kind: "view-request", request: 1 } } as Effect;
  const message = { kind: "view-reply", request: 1, outcome: row.outcome };
  checker.onStep(lights[0]!, { kind: "started", at: 0 }, []);
  checker.onStep(lights[0]!, { kind: "wake", at: 10_000 }, [request]);
  checker.onStep(lights[0]!, { kind: "message-received", from: "member", message } as NodeEvent, []);
  if (row.passes) expect(() => checker.checkFreshness()).not.toThrow();
  else expect(() => checker.checkFreshness()).toThrow(/confirmed 20000 ms ago/);
});
