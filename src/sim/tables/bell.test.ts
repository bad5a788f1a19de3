import { expect, test, vi } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { RoomOfGroups, RoomOfNodes, SERVER_ZONE } from "./bell-rooms.ts";
import { type Lesson, Pupils, runClass, sleepingCost, tallyOf } from "./bell.ts";

const TABS = 8;
const POLITE = { tabs: TABS, leavingMs: 120_000, silent: 0.2, atOnce: 0 };
const rooms = [
  ["bare groups", RoomOfGroups],
  ["whole nodes", RoomOfNodes],
] as const;

function classes(count: number, lesson: Lesson) {
  return tallyOf(Array.from({ length: count }, (_, seed) => runClass(new RoomOfGroups(seed), seed, lesson)));
}

test("when a class leaves, a recovery is rarely needed with a server and often without one @long", () => {
  const server = classes(20, { ...POLITE, server: "shared" });
  const alone = classes(20, { ...POLITE, server: undefined });
  expect(server).toMatchObject({ recoveries: 0, lostWithoutRecovery: 0 });
  expect(server.answered).toBeGreaterThan(20 * TABS);
  expect(alone.recoveries).toBeGreaterThan(5);
  expect(alone.lostWithoutRecovery).toBe(0);
});

test.each(rooms)("a class that leaves at once is recovered from its server: %s", (_, Room) => {
  const outcome = runClass(new Room(1), 1, { ...POLITE, server: "shared", atOnce: 1 });
  expect(outcome).toMatchObject({ isRecovered: true, open: 0, lost: 0 });
  expect(outcome.answered).toBeGreaterThan(TABS);
});

test.each(rooms)('with "servers", a class that falls silent at once needs no recovery: %s', (_, Room) => {
  const outcome = runClass(new Room(1), 1, { ...POLITE, server: "servers", silent: 1, atOnce: 1 });
  expect(outcome).toMatchObject({ isRecovered: false, open: 0, lost: 0 });
  expect(outcome.answered).toBeGreaterThan(TABS);
});

test.each(rooms)("a server keeps serving when its last two tabs crash together: %s", (_, Room) => {
  const room = new Room(1);
  const [server, ...tabs] = room.open([SERVER_ZONE, "a", "b"]) as [NodeId, NodeId, NodeId];
  const pupils = new Pupils(room);
  pupils.define(tabs[0]);
  for (const tab of tabs) room.leave(tab, true);
  pupils.pause();
  expect(pupils.canWrite(server)).toBe(true);
});

test("a recovery without any replica counts as the loss of all acknowledged writes", () => {
  const room = new RoomOfGroups(1);
  const tabs = room.open(["a", "b", "c", "d", "e"]);
  const pupils = new Pupils(room);
  pupils.define(tabs[0]!);
  for (const tab of tabs) expect(pupils.canWrite(tab)).toBe(true);
  const last = tabs.find((tab) => !room.groupOf(tab)!.replica.log.hasRows)!;
  for (const tab of tabs) if (tab !== last) room.leave(tab, true);
  pupils.pause();
  expect(pupils.canWrite(last)).toBe(false);
  pupils.recover(last);
  expect(pupils.lost(last)).toBe(5);
});

test("idle groups send, write and compute nothing, and serve again afterwards", () => {
  const { awake, asleep, woke } = sleepingCost(4);
  expect(Math.min(...Object.values(awake))).toBeGreaterThan(0);
  expect(asleep).toEqual({ messages: 0, stores: 0, timers: 0, calls: 0 });
  expect(woke).toBe(4);
});

test("an idle cluster of full nodes sends no message about its tables, writes none, and runs no group", () => {
  const cost = { messages: 0, stores: 0 };
  const room = new RoomOfNodes(1, {
    stepped(_node, _event, effects) {
      for (const effect of effects)
        if (effect.kind === "send" && effect.message.kind === "table-message") cost.messages++;
        else if (effect.kind === "store" && effect.writes.some(({ store }) => store === "table")) cost.stores++;
    },
  });
  const nodes = room.open([SERVER_ZONE, "a", "b", "c", "d", "e"]);
  const pupils = new Pupils(room);
  pupils.define(nodes[1]!);
  expect(pupils.canWrite(nodes[5]!)).toBe(true);
  pupils.pause();
  const awake = { ...cost };
  expect(Math.min(awake.messages, awake.stores)).toBeGreaterThan(0);
  const spies = nodes.map((node) => vi.spyOn(room.groupOf(node)!, "settle"));
  room.time.runUntil(room.time.now + 600_000);
  expect(cost).toEqual(awake);
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
  expect(pupils.canWrite(nodes[5]!)).toBe(true);
  expect(spies[0]).toHaveBeenCalled();
});
