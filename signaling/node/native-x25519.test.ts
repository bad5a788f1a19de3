import { sha256 } from "@noble/hashes/sha2.js";
import { expect, test } from "vitest";
import { x25519 } from "../../src/wire/x25519.ts";
import { nativeX25519 } from "./native-x25519.ts";

test("Node's X25519 computes the same keys as a page's", () => {
  for (let i = 0; i < 8; i++) {
    const key = sha256(Uint8Array.of(i));
    expect(nativeX25519.getPublicKey(key)).toEqual(x25519.getPublicKey(key));
    expect(nativeX25519.getSharedSecret(key, sha256(key))).toEqual(x25519.getSharedSecret(key, sha256(key)));
  }
});

test.each([0, 1])("Node's X25519 rejects the low-order point %d", (u) => {
  const point = new Uint8Array(32).fill(u, 0, 1);
  expect(() => nativeX25519.getSharedSecret(sha256(point), point)).toThrow(/deriv/i);
});
