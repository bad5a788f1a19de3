/**
 * X25519 (RFC 7748) on the Montgomery ladder of `@noble/curves`. That package's own `x25519` derives public keys on the
 * Edwards curve, which adds 7 kB to a guest's page and first builds tables that a guest's few keys never repay.
 */

import { pow } from "@noble/curves/abstract/modular.js";
import { montgomery } from "@noble/curves/abstract/montgomery.js";

const P = 2n ** 255n - 19n;

export interface X25519 {
  getPublicKey(privateKey: Uint8Array): Uint8Array;
  /** Throws for a public key of low order. */
  getSharedSecret(privateKey: Uint8Array, publicKey: Uint8Array): Uint8Array;
}

export const x25519: X25519 = montgomery({
  P,
  type: "x25519",
  powPminus2: (x: bigint) => pow(x, P - 2n, P),
  // RFC 7748, section 5: decodeScalar25519.
  adjustScalarBytes(bytes: Uint8Array) {
    bytes[0] = bytes[0]! & 248;
    bytes[31] = (bytes[31]! & 127) | 64;
    return bytes;
  },
});
