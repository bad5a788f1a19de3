/**
 * X25519 and ChaCha20-Poly1305 from Node's OpenSSL. Hashes stay in JavaScript, because a handshake hashes so few bytes
 * that the calls into OpenSSL would cost almost as much.
 */

import { type KeyObject, createCipheriv, createDecipheriv, createPrivateKey } from "node:crypto";
import { createPublicKey, diffieHellman } from "node:crypto";
import { toHex } from "../../base/bytes.ts";
import { type ChaCha20Poly1305, type X25519, hostCrypto } from "../../host/wire/host-crypto.ts";
import { SEAL_BYTES } from "../../host/wire/seal.ts";

/** The DER encoding of an X25519 private key, up to the key's 32 bytes (RFC 8410, section 7). */
const PKCS8_PREFIX = Buffer.from("302e020100300506032b656e04220420", "hex");
const JWK = { kty: "OKP", crv: "X25519" };
const CIPHER = "chacha20-poly1305";

/** What the self-test must compute from a key and a nonce of zeros. */
const EXPECTED = {
  secret: "93fea2a7c1aeb62cfd6452ff5badae8bdffcbd7196dc910c89944006d85dbb68",
  sealed: "9f07e7be5551387a98ba977c933357aa520daa9e6d26b4994a0433db",
};

const base64url = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64url");

/** Several times faster than DER. The public key is not known yet, and only some runtimes accept a JWK without it. */
const fromJwk = (bytes: Uint8Array) => createPrivateKey({ key: { ...JWK, d: base64url(bytes), x: "" }, format: "jwk" });
const fromDer = (bytes: Uint8Array) =>
  createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, bytes]), format: "der", type: "pkcs8" });

function curveWith(importKey: (bytes: Uint8Array) => KeyObject): X25519 {
  const imported = new WeakMap<Uint8Array, KeyObject>();
  const privateKeyOf = (bytes: Uint8Array) => imported.get(bytes) ?? imported.set(bytes, importKey(bytes)).get(bytes)!;
  return {
    getPublicKey(privateKey) {
      const { x } = createPublicKey(privateKeyOf(privateKey)).export({ format: "jwk" });
      return new Uint8Array(Buffer.from(x!, "base64url"));
    },
    getSharedSecret(privateKey, theirs) {
      const publicKey = createPublicKey({ key: { ...JWK, x: base64url(theirs) }, format: "jwk" });
      return new Uint8Array(diffieHellman({ privateKey: privateKeyOf(privateKey), publicKey }));
    },
  };
}

const nativeCipher: ChaCha20Poly1305 = (key, nonce, associatedData) => ({
  encrypt(plaintext) {
    const cipher = createCipheriv(CIPHER, key, nonce, { authTagLength: SEAL_BYTES });
    if (associatedData !== undefined) cipher.setAAD(associatedData, { plaintextLength: plaintext.length });
    const sealed = new Uint8Array(plaintext.length + SEAL_BYTES);
    sealed.set(cipher.update(plaintext));
    cipher.final();
    sealed.set(cipher.getAuthTag(), plaintext.length);
    return sealed;
  },
  decrypt(sealed) {
    const plaintextLength = sealed.length - SEAL_BYTES;
    const cipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: SEAL_BYTES });
    cipher.setAuthTag(sealed.subarray(plaintextLength));
    if (associatedData !== undefined) cipher.setAAD(associatedData, { plaintextLength });
    const { buffer, byteOffset, length } = cipher.update(sealed.subarray(0, plaintextLength));
    cipher.final();
    // Decoders expect `slice` to copy, which that of a Buffer does not.
    return new Uint8Array(buffer, byteOffset, length);
  },
});

function computes(expected: string, compute: () => Uint8Array): boolean {
  try {
    return toHex(compute()) === expected;
  } catch {
    return false;
  }
}

/** A runtime may lack an algorithm, as in FIPS mode. Whatever fails the self-test stays in JavaScript. */
export function useNativeCrypto(): void {
  const [key, nonce] = [new Uint8Array(32), new Uint8Array(12)];
  hostCrypto.curve ??= [fromJwk, fromDer]
    .map(curveWith)
    .find((curve) => computes(EXPECTED.secret, () => curve.getSharedSecret(key, curve.getPublicKey(key))));
  const trial = nativeCipher(key, nonce, key);
  const roundTrip = () => trial.encrypt(trial.decrypt(trial.encrypt(nonce)));
  hostCrypto.cipher ??= computes(EXPECTED.sealed, roundTrip) ? nativeCipher : undefined;
}
