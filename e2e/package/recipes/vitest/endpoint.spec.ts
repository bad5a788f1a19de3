import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test, vi } from "vitest";

test("a client without options reaches the global setup's endpoint, on any date", async () => {
  // Without this variable, the client would call AWS.
  expect(process.env["AWS_ENDPOINT_URL_DYNAMODB"]).toMatch(/^http:\/\/127\.0\.0\.1:/);
  vi.useFakeTimers({ now: new Date("2024-01-01") });
  onTestFinished(() => void vi.useRealTimers());
  expect((await new DynamoDB().listTables()).TableNames).toEqual([]);
});
