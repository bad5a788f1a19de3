import { expect, test } from "vitest";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import { EventQueue } from "./event-queue.ts";
import { Lines, OVERHEAD_BYTES, Pipe, rateOf } from "./lines.ts";

/** Computer `a` has 100 bytes per millisecond in each direction. */
function world() {
  const queue = new EventQueue();
  const lines = new Lines<string>(
    () => queue.now,
    (delayMs, run) => queue.after(delayMs, run),
  );
  lines.setRate("a", rateOf(800));
  const state = { isClear: true };
  const log: string[] = [];
  const reports: string[] = [];
  const pipes = new Map<string, Pipe<string>>();
  const pipe = (from: string, to: string): Pipe<string> => {
    if (!pipes.has(from + to))
      pipes.set(
        from + to,
        new Pipe({
          from,
          to,
          isClear: () => state.isClear,
          back: () => pipe(to, from),
          progressed: ({ sending, receiving }) =>
            reports.push(`${queue.now} ${from} >${sending.join()} <${receiving.join()}`),
        }),
      );
    return pipes.get(from + to)!;
  };
  const send = (way: string, name: string, bytes: number, lane: Lane = "foreground", stream?: string): void =>
    lines.send(pipe(way[0]!, way[1]!), {
      bytes: bytes - OVERHEAD_BYTES,
      lane,
      stream,
      done: (hasLeft) => log.push(`${name} ${hasLeft ? queue.now : "lost"}`),
    });
  return { queue, lines, state, log, reports, pipe, send };
}

test("a node's links share its uplink, and one that a slower downlink limits leaves the rest to the others", () => {
  const { queue, lines, log, send } = world();
  lines.setRate("b", rateOf(160));
  send("ab", "slow", 20_000);
  send("ac", "fast", 40_000);
  send("ca", "down", 10_000);
  send("cd", "free", 1_000_000);
  queue.runUntil(5_000);
  expect(log).toEqual(["free 0", "down 100", "fast 500", "slow 1000"]);
});

test("a small message overtakes a large one unless they share a stream, and background shares the line with it", () => {
  const { queue, log, send } = world();
  send("ab", "background", 1_000, "background");
  send("ab", "large", 200_000, "foreground", "x");
  send("ab", "behind", 1_000, "foreground", "x");
  send("ab", "small", 1_500);
  queue.runUntil(5_000);
  expect(log).toEqual(["small 20", "background 35", "large 2025", "behind 2035"]);
});

test("a medium message overtakes a large one that is leaving, which keeps a fifth of the line", () => {
  const { queue, log, send } = world();
  send("ab", "large", 200_000);
  queue.runUntil(100);
  send("ab", "medium", 20_000);
  queue.runUntil(5_000);
  expect(log).toEqual(["medium 350", "large 2200"]);
});

test("a new rate applies to a message that is leaving", () => {
  const { queue, lines, log, send } = world();
  send("ab", "large", 20_000);
  queue.runUntil(100);
  lines.setRate("a", rateOf(8_000));
  queue.runUntil(5_000);
  expect(log).toEqual(["large 110"]);
});

test("both ends hear of progress only while an old backlog moves, and closing discards the backlog", () => {
  const { queue, lines, state, log, reports, pipe, send } = world();
  send("ab", "quick", 10_000);
  queue.runUntil(1_000);
  expect(reports).toEqual([]);
  send("ab", "large", 1_000_000);
  queue.runUntil(1_300);
  expect(reports.splice(0)).toEqual(["1250 a >bulk <", "1250 b > <bulk"]);
  state.isClear = false;
  queue.runUntil(60_000);
  expect(reports).toEqual(["1500 a >bulk <", "1500 b > <bulk"]);
  lines.close(pipe("a", "b"));
  expect(log).toEqual(["quick 100", "large lost"]);
  expect(lines.queuedBytes).toBe(0);
});
