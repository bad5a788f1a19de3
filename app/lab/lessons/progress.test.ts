/** Checks how predictions are recorded. `e2e/lab/lessons.e2e.ts` checks that they survive a reload. */

import { expect, test } from "vitest";
import { withPrediction } from "./progress.ts";

test("predicting a round again changes its last prediction, and neither its first nor any other round", () => {
  const both = withPrediction(withPrediction({ first: [], last: [] }, 0, "no"), 1, "none");
  expect(withPrediction(both, 0, "yes")).toEqual({ first: ["no", "none"], last: ["yes", "none"] });
});

test("a student who saw the result without predicting cannot make a first prediction afterwards", () => {
  const skipped = withPrediction({ first: [], last: [] }, 0, "");
  expect(withPrediction(skipped, 0, "yes")).toEqual({ first: [""], last: ["yes"] });
});

test("a prediction after a skipped round stays in its own round, and the skipped one can still get a first", () => {
  const late = withPrediction({ first: [], last: [] }, 1, "y");
  expect(withPrediction(late, 0, "x")).toEqual({ first: ["x", "y"], last: ["x", "y"] });
});
