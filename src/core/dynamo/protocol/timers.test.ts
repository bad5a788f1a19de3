/** The timer table behaves like a plain list of deadlines. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type TimerName, TimerTable, parseTimerName } from "./timers.ts";

test("a timer name parses into its kind and, for a request timer, its request id", () => {
  expect(parseTimerName("gossip-soon")).toEqual({ kind: "gossip-soon", request: 0 });
  expect(parseTimerName("put-timeout:4294967301")).toEqual({ kind: "put-timeout", request: 4_294_967_301 });
});

test("every timer expires once, in the order of the deadlines", async () => {
  const commands = fc.array(
    fc.oneof(
      fc.record({ kind: fc.constant("set" as const), request: fc.nat(5), at: fc.nat(100) }),
      fc.record({ kind: fc.constant("clear" as const), request: fc.nat(5) }),
      fc.record({ kind: fc.constant("expire" as const), now: fc.nat(100) }),
    ),
    { maxLength: 200 },
  );
  await fc.assert(
    fc.property(commands, (script) => {
      const table = new TimerTable();
      const naive = new Map<TimerName, number>();
      for (const command of script) {
        if (command.kind === "set") {
          table.set(`put-slow:${command.request}`, command.at);
          naive.set(`put-slow:${command.request}`, command.at);
        } else if (command.kind === "clear") {
          table.clear(`put-slow:${command.request}`);
          naive.delete(`put-slow:${command.request}`);
        } else {
          const due = Math.min(...naive.values(), Infinity);
          const fired = table.expire(command.now);
          if (due > command.now) expect(fired).toBeUndefined();
          else {
            expect(naive.get(fired!)).toBe(due);
            naive.delete(fired!);
          }
        }
        expect(table.size).toBe(naive.size);
        expect(table.earliest()).toBe(naive.size === 0 ? undefined : Math.min(...naive.values()));
      }
    }),
    { numRuns: 500 },
  );
});
