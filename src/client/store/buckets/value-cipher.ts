/**
 * Encrypts the values of a sealed bucket with XChaCha20-Poly1305. It uses no WebCrypto, which plain HTTP lacks.
 *
 *     MAGIC 4 | key check 4 | nonce 24 | ciphertext | tag 16
 *
 * The associated data names the cluster and the full key, so a value cannot be moved. The nonce is an HMAC of the
 * associated data and the plaintext (a synthetic IV). A retry or an equal `create` thus produces the same bytes, which
 * replicas require of writes with one operation id. In exchange, equal values of one key are recognizable.
 */

import { xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import { hkdf } from "@noble/hashes/hkdf.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes } from "@noble/hashes/utils.js";
import { bytesEqual, toHex, utf8Encode } from "../../../base/bytes.ts";
import { SealError } from "./seal-error.ts";

/**
 * No UTF-8 text contains 0xff, so a JSON bucket never mistakes a sealed value for data. The last byte is the format.
 */
const MAGIC = Uint8Array.of(0xff, 0x54, 0x53, 1);
const CHECK_BYTES = 4;
const NONCE_BYTES = 24;
const KEY_BYTES = 32;

const FAULTS: Readonly<Record<SealError["reason"], readonly [what: string, remedy: string]>> = {
  "wrong-key": ["was sealed with another key", "Pass that key as `seal`"],
  altered: ["was altered, or copied from another key, bucket or cluster", "After a restore, pass `sealedAs`"],
  unsealed: ["is not sealed", "Read it through a bucket without `seal`"],
};

/** Whether the bytes begin like a sealed value, whatever its key. */
export function isSealed(bytes: Uint8Array): boolean {
  return bytesEqual(bytes.subarray(0, MAGIC.length), MAGIC);
}

export class ValueCipher {
  readonly #cluster: string;
  readonly #bucket: string | undefined;
  readonly #header: Uint8Array;
  readonly #cipherKey: Uint8Array;
  readonly #nonceKey: Uint8Array;
  readonly #digestKey: Uint8Array;

  /** `bucket` replaces the first segment of each key in the associated data. */
  constructor(key: string, cluster: string, bucket?: string) {
    const derive = (purpose: string, bytes = KEY_BYTES) =>
      hkdf(sha256, utf8Encode(key), undefined, utf8Encode(`tabring seal 1 ${purpose}`), bytes);
    this.#cluster = cluster;
    this.#bucket = bucket;
    this.#header = concatBytes(MAGIC, derive("check", CHECK_BYTES));
    this.#cipherKey = derive("cipher");
    this.#nonceKey = derive("nonce");
    this.#digestKey = derive("digest");
  }

  seal(address: string, plaintext: Uint8Array): Uint8Array {
    const associated = this.#associated(address);
    const nonce = hmac(sha256, this.#nonceKey, concatBytes(associated, plaintext)).subarray(0, NONCE_BYTES);
    return concatBytes(this.#header, nonce, xchacha20poly1305(this.#cipherKey, nonce, associated).encrypt(plaintext));
  }

  /** Returns the plaintext in a new buffer, or throws a `SealError`. */
  open(address: string, sealed: Uint8Array): Uint8Array {
    if (!bytesEqual(sealed.subarray(0, this.#header.length), this.#header))
      throw sealError(address, isSealed(sealed) ? "wrong-key" : "unsealed");
    const body = sealed.subarray(this.#header.length);
    try {
      const cipher = xchacha20poly1305(this.#cipherKey, body.subarray(0, NONCE_BYTES), this.#associated(address));
      return cipher.decrypt(body.subarray(NONCE_BYTES));
    } catch {
      throw sealError(address, "altered");
    }
  }

  /** A keyed hash, for parts of an operation id that would otherwise let a node test guesses about the plaintext. */
  digest(...facts: readonly unknown[]): string {
    return toHex(hmac(sha256, this.#digestKey, utf8Encode(JSON.stringify(facts))));
  }

  /** A JSON array is self-delimiting, so appending the plaintext to it is unambiguous. */
  #associated(address: string): Uint8Array {
    const key = this.#bucket === undefined ? address : this.#bucket + address.slice(address.indexOf("/"));
    return utf8Encode(JSON.stringify([this.#cluster, key]));
  }
}

function sealError(key: string, reason: SealError["reason"]): SealError {
  const [what, remedy] = FAULTS[reason];
  return new SealError(
    `The value of ${JSON.stringify(key)} ${what}. It was left unchanged. ${remedy}, ` +
      "or remove the value by deleting it through a bucket without `seal`.",
    key,
    reason,
  );
}
