import { expect, test } from "vitest";
import { runAnySeed } from "./any-seed.ts";
import { type Phase, together } from "./phase.ts";
import { describeOptions, parseOptions } from "./option-words.ts";
import { parseWorkloads, workloadsOf } from "./workloads.ts";

test("workloads are put in their usual order, and the default is the buckets", () => {
  expect(parseWorkloads(["splits", "guests", "splits"])).toEqual(["guests", "splits"]);
  expect(parseWorkloads([])).toEqual(["buckets"]);
  expect(parseWorkloads(["mixed"])).toBe("mixed");
});

test.each([
  [["split"], 'unknown workload "split"'],
  [["mixed", "guests"], "cannot be combined"],
  [["application", "guests"], "cannot be combined"],
  [["restores", "guests"], 'only with "splits"'],
])("the workloads %j are rejected", (names, message) => {
  expect(() => parseWorkloads(names)).toThrow(message);
});

test("the words of earlier replays select their workloads, and can be combined", () => {
  expect(parseOptions(["tables"])).toEqual({ workloads: ["buckets", "tables"] });
  expect(parseOptions(["splits", "guests"])).toEqual({ workloads: ["guests", "splits"] });
  expect(parseOptions(describeOptions({ workloads: "mixed" }).split(" "))).toEqual({ workloads: "mixed" });
});

test("mixed seeds draw every combination of several workloads, except buckets with tables", () => {
  const drawn = new Set(Array.from({ length: 300 }, (_, seed) => workloadsOf(seed, "mixed").join()));
  expect(drawn.size).toBe(10);
  expect([...drawn].filter((names) => !names.includes(",") || names === "buckets,tables")).toEqual([]);
});

test("phases that run together continue in the order of their times, and then in their own order", () => {
  const log: string[] = [];
  function* phase(name: string, times: number[]): Phase {
    for (const at of times) {
      yield at;
      log.push(name + at);
    }
  }
  expect([...together([phase("a", [2, 5]), phase("b", [1, 2, 9]), phase("c", [])])]).toEqual([1, 2, 5, 9]);
  expect(log).toEqual(["b1", "a2", "b2", "a5", "b9"]);
});

test("a seed with all four workloads finishes the checks of each @long", () => {
  const options = { workloads: ["buckets", "tables", "guests", "splits"], without: ["core"] } as const;
  const { failure, sometimes } = runAnySeed(7, options);
  expect(failure).toBeUndefined();
  for (const point of ["archive finished", "table served at rest", "guest served at the end", "teller batch served"])
    expect(sometimes).toHaveProperty([point]);
});
