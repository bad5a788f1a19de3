/** An `operation` id belongs to one write: a retry counts once, and a different write is refused. */

import { expect, test } from "vitest";
import { OperationReusedError, TabringError } from "./index.ts";

test("the error names the id and says that nothing was written", () => {
  const operation = "0123456789abcdef".repeat(2);
  const error = new OperationReusedError(operation);
  expect(error).toBeInstanceOf(TabringError);
  expect(error).toMatchObject({ name: "OperationReusedError", code: "operation-reused", operation });
  expect(error.message).toContain(`${operation} was already used for a different write. Nothing was written`);
});
