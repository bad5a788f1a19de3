/** Tests on complete simulated nodes where the votes go when the tabs leave, and what idle tables cost. */

import { expect, test, vi } from "vitest";
import { assert } from "../../base/assert.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { TableVotes } from "../../core/tables/table-request.ts";
import type { Observer } from "../world/simulator-options.ts";
import { RoomOfNodes, SERVER_ZONE } from "./room-of-nodes.ts";

/** Long enough to detect every crash and to elect a leader. */
const CALMING_MS = 15_000;
const TABS = 8;

/** Starts a server and this many tabs, each on its own device. Each tab writes one item. */
function classroom(size: number, tableVotes: TableVotes, observer?: Observer) {
  const room = new RoomOfNodes(1, observer);
  const simulator = room.time;
  const [server, ...tabs] = room.open([SERVER_ZONE, ...Array.from({ length: size }, (_, i) => `${i}`)], tableVotes);
  const pause = (ms = CALMING_MS): void => void simulator.runUntil(simulator.now + ms);
  const write = (pupil: NodeId) => {
    const writes = [{ table: "answers", kind: "put", item: { quiz: "first", pupil } }] as const;
    return room.resultOf(pupil, { kind: "write", writes, operation: room.operation() })?.outcome;
  };
  const writers = (node: NodeId): number | undefined => {
    const page = { partition: "first", isReverse: false, limit: 100, isEventual: false };
    const result = room.resultOf(node, { kind: "query", table: "answers", ...page });
    return result?.outcome === "read" ? result.items.length : undefined;
  };
  const settings = { partition: "quiz", sort: "pupil" };
  room.resultOf(tabs[0]!, { kind: "define", table: "answers", settings, operation: room.operation() });
  pause();
  for (const tab of tabs) expect(write(tab)).toBe("written");
  return { room, simulator, server: server!, tabs, pause, write, writers };
}

test("with shared votes, the server keeps serving when the tabs close or crash one after another", () => {
  const { simulator, server, tabs, pause, write, writers } = classroom(TABS, "shared");
  for (const [i, tab] of tabs.entries()) {
    if (i % 4 === 0) simulator.crash(tab);
    else simulator.closeInOrder(tab);
    pause();
  }
  expect(writers(server)).toBe(TABS);
  expect(write(server)).toBe("written");
});

test("with shared votes, tabs that all crash at once need a recovery, which keeps their writes", () => {
  const { room, simulator, tabs, pause, write, writers } = classroom(TABS, "shared");
  for (const tab of tabs) simulator.crash(tab);
  pause();
  const newcomer = room.open(["new-device"])[0]!;
  expect(write(newcomer)).toBe("failed");
  const planned = room.resultOf(newcomer, { kind: "plan-recovery" });
  assert(planned?.outcome === "plan", "there is no plan");
  expect(room.resultOf(newcomer, { kind: "recover", plan: planned.plan })?.outcome).toBe("written");
  expect(writers(newcomer)).toBeGreaterThanOrEqual(TABS);
});

test.each([
  ["servers", TABS],
  ["shared", 2],
] as const)("with the votes %j, the server keeps serving when its last %i tabs crash at once", (tableVotes, size) => {
  const { simulator, server, tabs, pause, write, writers } = classroom(size, tableVotes);
  for (const tab of tabs) simulator.crash(tab);
  pause();
  expect(writers(server)).toBe(size);
  expect(write(server)).toBe("written");
});

test("an idle cluster sends no message about its tables, writes none, and runs no group", () => {
  const cost = { messages: 0, stores: 0 };
  const { simulator, server, tabs, pause, write } = classroom(5, "shared", {
    stepped(_node, _event, effects) {
      for (const effect of effects)
        if (effect.kind === "send" && effect.message.kind === "table-message") cost.messages++;
        else if (effect.kind === "store" && effect.writes.some(({ store }) => store === "table")) cost.stores++;
    },
  });
  pause();
  const awake = { ...cost };
  expect(Math.min(awake.messages, awake.stores)).toBeGreaterThan(0);
  const spies = [server, ...tabs].map((node) => vi.spyOn(simulator.tablesOf(node)!.group!, "settle"));
  pause(600_000);
  expect(cost).toEqual(awake);
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
  expect(write(tabs.at(-1)!)).toBe("written");
  expect(spies[0]).toHaveBeenCalled();
});
