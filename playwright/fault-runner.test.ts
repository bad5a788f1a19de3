import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { expect, test } from "vitest";
import { FaultRunner, type Lane } from "./fault-runner.ts";

const runnerOf = (seed: number, durationMs = 3_600_000) =>
  new FaultRunner({ seed, durationMs, faultMs: () => 3_600_000, pauseMs: () => 0 });

test("a lane's faults and choices depend on the seed, and not on the speed of another lane", async () => {
  const drawn = async (seed: number, otherMs: number): Promise<string[]> => {
    const seen: string[] = [];
    const own: Lane = {
      faults: ["a", "b", "c"].map((name) => [name, async ({ prng }) => seen.push(name + prng.hex(2))]),
    };
    const other: Lane = { faults: [["other", ({ prng }) => pause(otherMs, prng.uint32())]] };
    await runnerOf(seed).run([own, other], () => [], 2);
    return seen;
  };
  const first = await drawn(1, 0);
  expect(first.map((each) => each[0]!).sort()).toEqual(["a", "a", "b", "b", "c", "c"]);
  expect(await drawn(1, 20)).toEqual(first);
  expect(await drawn(2, 0)).not.toEqual(first);
});

test("once the time is up, only the first faults are injected, and then the workers stop", async () => {
  const runner = runnerOf(1, 1);
  const slow = () => pause(3);
  const lane: Lane = { first: ["a", "b"].map((name) => [name, slow]), faults: [["c", slow]] };
  await runner.run([lane], (stop) => [once(stop, "abort")]);
  expect(runner.counts).toEqual({ a: 1, b: 1 });
});

test("a worker's error ends the active fault early, and rejects the run once that is undone", async () => {
  const [runner, begun] = [runnerOf(1), new AbortController()];
  const run = runner.run([{ faults: [["cut", ({ hold }) => (begun.abort(), hold())]] }], () => [
    once(begun.signal, "abort").then(() => Promise.reject(new Error("the worker's own"))),
  ]);
  await expect(run).rejects.toThrow("the worker's own");
  expect(runner.schedule.map(({ endMs }) => typeof endMs)).toEqual(["number"]);
});
