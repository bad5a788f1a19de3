import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DeviceLine, type Direction } from "./device-line.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function arrivalOf(line: DeviceLine, direction: Direction, bytes: number): Promise<number> {
  const start = performance.now();
  return line.carry(direction, bytes).then(() => performance.now() - start);
}

test("messages of one direction share the rate, and each takes half the latency", async () => {
  const line = new DeviceLine();
  line.throttle({ kbps: 1_000, latencyMs: 100 });
  const arrivals = (["sent", "sent", "received"] as const).map((direction) => arrivalOf(line, direction, 12_500));
  await vi.runAllTimersAsync();
  expect(await Promise.all(arrivals)).toEqual([150, 250, 150]);
  expect(line.traffic).toEqual({ sent: 25_000, received: 12_500 });
});

test("a new speed applies to queued messages, and a line without a throttle counts nothing", async () => {
  const line = new DeviceLine();
  line.throttle({ kbps: 1 });
  const arrival = arrivalOf(line, "sent", 12_500);
  await vi.advanceTimersByTimeAsync(1_000);
  line.throttle({ kbps: 1_000 });
  await vi.runAllTimersAsync();
  expect(await arrival).toBe(1_100);
  line.throttle(null);
  expect([await arrivalOf(line, "sent", 12_500), line.traffic.sent]).toEqual([0, 12_500]);
});
