import * as fc from "fast-check";
import { expect, test } from "vitest";
import { fromBase64, fromBase64Url, toBase64, toBase64Url } from "./base64.ts";

test.each([
  ["base64", toBase64, fromBase64],
  ["base64url", toBase64Url, fromBase64Url],
] as const)("%s agrees with Node's encoding, and malformed input throws", async (encoding, encode, decode) => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      const text = Buffer.from(bytes).toString(encoding);
      expect([encode(bytes), decode(text)]).toEqual([text, bytes]);
    }),
  );
  for (const text of ["A", "AA*A"]) expect(() => decode(text), text).toThrow();
});
