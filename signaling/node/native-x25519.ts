/** X25519 from Node's OpenSSL. The JavaScript version needs milliseconds for each of a handshake's four operations. */

import { type KeyObject, createPrivateKey, createPublicKey, diffieHellman } from "node:crypto";
import type { X25519 } from "../../src/wire/x25519.ts";

/** The DER encoding of an X25519 private key, up to the key's 32 bytes (RFC 8410, section 7). */
const PKCS8_PREFIX = Buffer.from("302e020100300506032b656e04220420", "hex");

/** Importing a key costs more than using it. */
const imported = new WeakMap<Uint8Array, KeyObject>();

function privateKeyOf(bytes: Uint8Array): KeyObject {
  const key =
    imported.get(bytes) ??
    createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, bytes]), format: "der", type: "pkcs8" });
  imported.set(bytes, key);
  return key;
}

export const nativeX25519: X25519 = {
  getPublicKey(privateKey) {
    const { x } = createPublicKey(privateKeyOf(privateKey)).export({ format: "jwk" });
    return new Uint8Array(Buffer.from(x!, "base64url"));
  },
  getSharedSecret(privateKey, theirs) {
    const x = Buffer.from(theirs).toString("base64url");
    const publicKey = createPublicKey({ key: { kty: "OKP", crv: "X25519", x }, format: "jwk" });
    return new Uint8Array(diffieHellman({ privateKey: privateKeyOf(privateKey), publicKey }));
  },
};
