import { x25519 as reference } from "@noble/curves/ed25519.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { expect, test } from "vitest";
import { x25519 } from "./x25519.ts";

test("public keys and shared secrets equal those of the package's own X25519", () => {
  const extremes = [new Uint8Array(32), new Uint8Array(32).fill(255)];
  for (const key of [...extremes, ...Array.from({ length: 16 }, (_, i) => sha256(Uint8Array.of(i)))]) {
    expect(x25519.getPublicKey(key)).toEqual(reference.getPublicKey(key));
    expect(x25519.getSharedSecret(key, sha256(key))).toEqual(reference.getSharedSecret(key, sha256(key)));
  }
});

test("a public key of low order is rejected", () => {
  expect(() => x25519.getSharedSecret(sha256(new Uint8Array()), new Uint8Array(32))).toThrow(/invalid/);
});
