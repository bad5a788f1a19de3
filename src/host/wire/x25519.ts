/**
 * X25519 (RFC 7748) on the Montgomery ladder of `@noble/curves`. That package's own `x25519` derives public keys on the
 * Edwards curve, which adds 7 kB to a guest's page and first builds tables that a guest's few keys never repay.
 */

import { pow } from "@noble/curves/abstract/modular.js";
import { montgomery } from "@noble/curves/abstract/montgomery.js";
import { type X25519, hostCrypto } from "./host-crypto.ts";

const P = 2n ** 255n - 19n;

const ladder: X25519 = montgomery({
  P,
  type: "x25519",
  powPminus2: (x: bigint) => pow(x, P - 2n, P),
  // RFC 7748, section 5: decodeScalar25519.
  adjustScalarBytes(bytes) {
    bytes[0] = bytes[0]! & 248;
    bytes[31] = (bytes[31]! & 127) | 64;
    return bytes as Uint8Array<ArrayBuffer>;
  },
});

export const x25519: X25519 = {
  getPublicKey: (privateKey) => (hostCrypto.curve ?? ladder).getPublicKey(privateKey),
  getSharedSecret: (privateKey, publicKey) => (hostCrypto.curve ?? ladder).getSharedSecret(privateKey, publicKey),
};
