import { afterEach, expect, test, vi } from "vitest";
import { Leader } from "../../core/tables/raft/leader.ts";
import { Rows } from "../../core/tables/rows/rows.ts";
import { TableDisk } from "../../core/tables/raft/table-disk.ts";
import { tableWorlds } from "./explored-table-worlds.ts";
import { explore } from "./explorer.ts";
import { GroupWorld } from "./group-world.ts";

const STATES_MAX = 20_000;

function worldNamed(name: string, verifies = false): GroupWorld {
  return new GroupWorld(
    tableWorlds.find((world) => world.name === name)!,
    verifies,
  );
}

afterEach(() => vi.restoreAllMocks());

// Paper: E2, E13.
test("a write whose leader crashes is applied once in every order; groups with equal memory behave alike", () => {
  const outcome = explore(worldNamed("table-write-and-crash", true), STATES_MAX);
  expect(outcome).toMatchObject({ complete: true, violation: undefined });
  expect(outcome.states).toBeGreaterThan(500);
  expect(outcome.finals).toBeGreaterThan(10);
}, 60_000);

test("a group that forgets its operations is caught, and the trace is reported", () => {
  vi.spyOn(Rows.prototype, "outcomeOf").mockReturnValue(undefined);
  const world = worldNamed("table-write-and-crash");
  const { violation } = explore(world, STATES_MAX);
  expect(String(violation?.error)).toContain('linearizable: "take 0.0" is committed twice');
  expect(world.describePath(violation!.path)).toEqual(expect.arrayContaining(["b: take", "a: crash"]));
});

test("a group that does not wait for its disks is caught", () => {
  vi.spyOn(TableDisk.prototype, "holds").mockReturnValue(false);
  const { violation } = explore(worldNamed("table-slow-disks"), STATES_MAX);
  expect(String(violation?.error)).toContain("durable-before-ack");
});

test("a lease that never ends is caught", () => {
  vi.spyOn(Leader.prototype, "votesOfLease").mockReturnValue([]);
  const { violation } = explore(worldNamed("table-lease-in-steps"), STATES_MAX);
  expect(String(violation?.error)).toContain("linearizable: a read by lease");
});
