/** Tests the load generator against a system that responds immediately. */

import { describe, expect, test } from "vitest";
import { OverloadedError } from "../src/index.ts";
import { type Sample, type System, type Workload, closedLoop, load } from "./closed-loop.ts";
import { VALUE_BYTES, keyOf, range } from "./items.ts";

const KEYS = 20;

class Table implements System {
  readonly items = new Map<string, Uint8Array>();
  readonly touched = new Map<string, number>();
  inFlight = 0;
  inFlightMax = 0;

  async get(key: string): Promise<Uint8Array | undefined> {
    await this.#answer(key);
    return this.items.get(key);
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    await this.#answer(key);
    this.items.set(key, value);
  }

  async #answer(key: string): Promise<void> {
    this.touched.set(key, (this.touched.get(key) ?? 0) + 1);
    this.inFlightMax = Math.max(this.inFlightMax, ++this.inFlight);
    await Promise.resolve();
    this.inFlight--;
  }
}

/** Runs until there are enough requests for stable statistics, however slow the machine is. */
async function requests(table: Table, workload: Workload, inFlight = 1): Promise<Sample> {
  const gets: number[] = [];
  const puts: number[] = [];
  for (let seed = 1; gets.length + puts.length < 10_000; seed++) {
    const sample = await closedLoop(table, { workload, inFlight, durationMs: 20, keys: KEYS, seed });
    for (const ms of sample.gets) gets.push(ms);
    for (const ms of sample.puts) puts.push(ms);
  }
  return { elapsedMs: 0, gets, puts };
}

async function loaded(): Promise<Table> {
  const table = new Table();
  await load(table, range(0, KEYS));
  return table;
}

describe("the load", () => {
  test("loading slows down for an overloaded system, and fails if the system accepts nothing", async () => {
    const table = new Table();
    const taking = (atOnce: number): System => ({
      get: (key) => table.get(key),
      put: (key, value) => (table.inFlight < atOnce ? table.put(key, value) : Promise.reject(new OverloadedError())),
    });
    await expect(load(taking(0), range(0, KEYS))).rejects.toThrow(OverloadedError);
    await load(taking(2), range(0, KEYS));
    expect([...table.touched.values()]).toEqual(range(0, KEYS).map(() => 1));
  });

  // Paper: E22.
  test("half of the requests of workload A are reads, and 95 of 100 of workload B", async () => {
    for (const [workload, share] of [
      ["a", 0.5],
      ["b", 0.95],
    ] as const) {
      const { gets, puts } = await requests(await loaded(), workload);
      expect(gets.length / (gets.length + puts.length)).toBeCloseTo(share, 1);
      expect(puts.length).toBeGreaterThan(0);
    }
  });

  // Paper: E22.
  test("an update writes a whole item of 900 bytes, and every key is as likely as any other", async () => {
    const table = await loaded();
    expect([...table.items.keys()]).toEqual(Array.from({ length: KEYS }, (_, i) => keyOf(i)));
    table.touched.clear();
    await requests(table, "a");
    expect([...table.items.values()].every((value) => value.length === VALUE_BYTES)).toBe(true);
    const all = [...table.touched.values()].reduce((a, b) => a + b);
    expect(table.touched.size).toBe(KEYS);
    for (const times of table.touched.values()) expect((times / all) * KEYS).toBeCloseTo(1, 0);
  });

  // Paper: E22.
  test("exactly the requested number of requests is in flight at a time", async () => {
    const table = await loaded();
    table.inFlightMax = 0;
    await requests(table, "a", 7);
    expect(table.inFlightMax).toBe(7);
  });

  test("a get that finds nothing ends the round with an error", async () => {
    const empty = new Table();
    empty.put = () => Promise.resolve();
    await expect(
      closedLoop(empty, { workload: "b", inFlight: 1, durationMs: 20, keys: KEYS, seed: 1 }),
    ).rejects.toThrow(/returned no bytes/);
  });
});
