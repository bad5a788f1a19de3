import { expect, test, vi } from "vitest";
import { runAnySeed } from "../any-seed.ts";
import * as recorded from "./version-6.js";

test("some seeds with guests run the recorded build of 0.5.0, and pass", () => {
  const started = vi.spyOn(recorded.DynamoNode.prototype as { addTables(): void }, "addTables");
  for (let seed = 4; seed < 24 && started.mock.calls.length === 0; seed++)
    expect(runAnySeed(seed, { workloads: ["guests"] }).failure).toBeUndefined();
  expect(started).toHaveBeenCalled();
});

test("in some seeds with tables, the recorded build evaluates DynamoDB's requests with its own engine @long", () => {
  const evaluated = vi.spyOn(recorded.engine, "write");
  // The first seed is known to do so. After a change to the core the search may need all twenty, which takes minutes.
  for (let seed = 10; seed < 30 && evaluated.mock.calls.length === 0; seed++)
    expect(runAnySeed(seed, { workloads: ["buckets", "tables"] }).failure).toBeUndefined();
  expect(evaluated).toHaveBeenCalled();
}, 600_000);
