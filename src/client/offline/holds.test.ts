import { expect, test } from "vitest";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { DeviceWriter } from "./device-writer.ts";
import { HELD_MS_MAX, Holds, LEASE } from "./holds.ts";
import { type Row, rowOf } from "./outbox-row.ts";

const HOUR_MS = 3_600_000;

test("another tab's lease no longer holds an entry once the clock has been set back", () => {
  let wall = 2 * HOUR_MS;
  const host = { self: () => "own" as NodeId, wall: () => wall, after: () => () => undefined };
  const holds = new Holds(host, new DeviceWriter(host, () => undefined));
  const write = { value: null, context: [], operation: "delete" as OperationId, at: wall, w: undefined };
  const row = { ...rowOf("notes/a" as Key, write), holder: "other" };
  holds.load([[LEASE + row.holder, wall + HELD_MS_MAX]]);
  expect(holds.heldElsewhereMs(row)).toBe(HELD_MS_MAX);
  wall -= HOUR_MS;
  expect(holds.heldElsewhereMs(row)).toBe(0);
});

test("a reloaded member's lease does not hold the entries of its earlier page", async () => {
  let wall = HOUR_MS;
  const pageOf = (node: string) => {
    const host = { self: () => node as NodeId, wall: () => wall, after: () => () => undefined };
    const writer = new DeviceWriter(host, () => undefined);
    writer.open({ write: async () => undefined, announce: (entries) => void other.holds.load(entries) });
    return { writer, holds: new Holds(host, writer) };
  };
  const other = pageOf("other");
  const heldByNewPage = async () => {
    const { holds, writer } = pageOf("member");
    const write = { value: null, context: [], operation: `at ${wall}` as OperationId, at: wall, w: undefined };
    const row = { ...rowOf("notes/a" as Key, write), holder: holds.name };
    holds.add(row);
    await writer.flush();
    return row;
  };
  const before = await heldByNewPage();
  wall += HELD_MS_MAX;
  const after = await heldByNewPage();
  expect([before, after].map((row) => other.holds.isHeld(row))).toEqual([false, true]);
});

test("a tab knows that its lease has lapsed, also after it has renewed it", () => {
  const time = { wall: 0, renew: (): void => undefined };
  const after = (_: number, renew: () => void) => ((time.renew = renew), () => undefined);
  const host = { self: () => "tab" as NodeId, wall: () => time.wall, after };
  const holds = new Holds(host, new DeviceWriter(host, () => undefined));
  const row = {} as Row;
  holds.add(row);
  time.wall = HELD_MS_MAX;
  expect(holds.hasLapsedSince(0)).toBe(false);
  time.wall++;
  expect(holds.hasLapsedSince(0)).toBe(true);
  time.renew();
  expect([holds.hasLapsedSince(0), holds.hasLapsedSince(time.wall)]).toEqual([true, false]);
  // A call in a hidden tab, whose timer is late, gets a new lease.
  holds.delete(row);
  const calledAt = (time.wall += 60_000) - 1;
  holds.add(row);
  expect(holds.hasLapsedSince(calledAt)).toBe(false);
});
