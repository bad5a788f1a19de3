/**
 * Seeds of "edits,members,busy" in which all tabs take each other for gone, as if each had just been frozen. That
 * may cause conflicts and change the order of updates, but no edit may be lost or count twice.
 */

import { expect, onTestFinished, test, vi } from "vitest";
import { OpenPages } from "../../../client/offline/open-pages.ts";
import { runOrder } from "./application-seed.ts";

const HARM = ["missing", "erased", "twice", "wrong-result", "never-written", "unannounced"];

test.each([
  ["a function's result on another tab's entry that has its change is discarded", 16],
  ["a call that another tab may have sent does not claim that nothing was written", 21],
  ["a merge that two tabs have made is one entry", 31],
  ["a merge applies only the last result of each call", 132],
  ["a merge does not erase the hidden value that the update was given", 183],
])("%s", { timeout: 60_000 }, async (_, seed) => {
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(OpenPages.prototype, "isElsewhere").mockReturnValue(false);
  vi.spyOn(OpenPages.prototype, "hasStalledSince").mockReturnValue(true);
  const { outcome } = await runOrder({ seed, options: { workloads: ["edits", "members", "busy"] }, twice: false });
  expect(outcome.failure?.invariant ?? "edits", outcome.failure?.message).toBe("edits");
  expect(HARM.filter((rule) => `finding ${rule}` in outcome.sometimes)).toEqual([]);
});
