import { expect, test } from "vitest";
import { fingerprintOf } from "./simple-peer-connection.ts";

test("a fingerprint is accepted only if it has exactly 32 bytes", () => {
  const valid = Array.from({ length: 32 }, () => "AB").join(":");
  const [longer, shorter] = [valid.replace(":AB:", "CABC"), valid.replace("AB", "::")];
  const lengths = [valid, longer, shorter].map((text) => fingerprintOf(`a=fingerprint:sha-256 ${text}\r\n`)?.length);
  expect(lengths).toEqual([32, undefined, undefined]);
});
