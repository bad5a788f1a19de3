/**
 * Faster implementations of the links' cryptography, which a host may provide for its whole process. They return the
 * same bytes as the JavaScript ones, so they may be set while links are open.
 */

export interface X25519 {
  getPublicKey(privateKey: Uint8Array): Uint8Array;
  /** Throws for a public key of low order. */
  getSharedSecret(privateKey: Uint8Array, publicKey: Uint8Array): Uint8Array;
}

export type ChaCha20Poly1305 = (
  key: Uint8Array,
  nonce: Uint8Array,
  associatedData?: Uint8Array,
) => {
  encrypt(plaintext: Uint8Array): Uint8Array;
  /** Throws if the tag is wrong. */
  decrypt(sealed: Uint8Array): Uint8Array;
};

export const hostCrypto: { curve?: X25519 | undefined; cipher?: ChaCha20Poly1305 | undefined } = {};
