import { expect, test } from "vitest";
import type { Key, NodeId, OperationId } from "../core/protocol/identifiers.ts";
import { DeviceWriter } from "./device-writer.ts";
import { HELD_MS_MAX, Holds, LEASE } from "./holds.ts";
import { rowOf } from "./outbox-row.ts";

const HOUR_MS = 3_600_000;

test("another tab's lease no longer holds an entry once the clock has been set back", () => {
  let wall = 2 * HOUR_MS;
  const host = { self: () => "own" as NodeId, wall: () => wall, after: () => () => undefined };
  const holds = new Holds(host, new DeviceWriter(host, () => undefined));
  const write = { value: null, context: [], operation: "delete" as OperationId, at: wall, w: undefined };
  const row = { ...rowOf("notes/a" as Key, write), holder: "other" as NodeId };
  holds.load([[LEASE + row.holder, wall + HELD_MS_MAX]]);
  expect(holds.heldElsewhereMs(row)).toBe(HELD_MS_MAX);
  wall -= HOUR_MS;
  expect(holds.heldElsewhereMs(row)).toBe(0);
});
