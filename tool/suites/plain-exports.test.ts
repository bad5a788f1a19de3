import { expect, test } from "vitest";
import * as errors from "../../src/base/errors.ts";

test("the exports of a module that has run are plain properties", () => {
  expect(Object.getOwnPropertyDescriptor(errors, "TimedOutError")?.value).toBe(errors.TimedOutError);
});
