import { expect, onTestFinished, test, vi } from "vitest";
import { runAnySeed } from "../any-seed.ts";
import * as recorded from "./version-4.js";

test.each([
  { first: 33, options: {} },
  { first: 4, options: { guests: true } },
])("some seeds with the options $options run the recorded build of 0.3.0, and pass", ({ first, options }) => {
  const started = vi.spyOn(recorded.DynamoNode.prototype as { addTables(): void }, "addTables");
  onTestFinished(() => started.mockRestore());
  for (let seed = first; seed < first + 20 && started.mock.calls.length === 0; seed++)
    expect(runAnySeed(seed, options).failure).toBeUndefined();
  expect(started).toHaveBeenCalled();
});
