import { expect, test } from "vitest";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Simulator } from "../world/simulator.ts";
import { LinkChecker } from "./link-checker.ts";

const node = "n" as NodeId;
const started = { kind: "started" } as NodeEvent;
const wake: NodeEvent = { kind: "wake", at: 0 };
const note = (what: string) => ({ kind: "note", note: { what } }) as Effect;

test("a routed message from before a restart may be ignored without a note only until the start has ended", () => {
  let phase = "starting";
  const checker = new LinkChecker({ inspect: () => ({ phase }), nameOf: () => node } as unknown as Simulator);
  const liveness = { kind: "send", message: { kind: "liveness", entries: [{ node, epoch: 1 }] } };
  checker.onStep(node, started, []);
  checker.onStep(node, wake, [liveness as unknown as Effect]);
  checker.onStep(node, started, []);
  const message = { kind: "routed", to: node, epoch: 1, message: { kind: "replica-put" } };
  const stale = { kind: "message-received", message } as unknown as NodeEvent;
  // The simulator shows the state after the whole batch of events, in which the start ends.
  phase = "serving";
  expect(() => checker.onStep(node, stale, [])).not.toThrow();
  checker.onStep(node, wake, [note("phase")]);
  expect(() => checker.onStep(node, stale, [])).toThrow(/from before its restart/);
  expect(() => checker.onStep(node, stale, [note("late-dropped")])).not.toThrow();
});
