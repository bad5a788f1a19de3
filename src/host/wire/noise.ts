/**
 * The handshake Noise_XX_25519_ChaChaPoly_SHA256. The names follow section 5 of the Noise Protocol Framework.
 *
 *     -> e
 *     <- e, ee, s, es
 *     -> s, se
 *
 * The Noise packages on npm need libsodium, WebAssembly or libp2p, so this file applies the pattern to the `@noble`
 * primitives. `guest-proof.test.ts` runs it against Noise-C. An instance must be discarded after an error.
 */

import { hkdf } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes } from "@noble/hashes/utils.js";
import { assert } from "../../base/assert.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { FrameReader, malformedFrame } from "./frame.ts";
import { FrameOpener, FrameSealer, SEAL_BYTES } from "./seal.ts";
import { x25519 } from "./x25519.ts";

/** The name has exactly 32 bytes, so it is the initial hash without padding. */
const PROTOCOL_NAME = "Noise_XX_25519_ChaChaPoly_SHA256";
const KEY_BYTES = 32;
const PATTERN = [["e"], ["e", "ee", "s", "es"], ["s", "se"]] as const;

export interface NoiseOptions {
  readonly isInitiator: boolean;
  readonly prologue: Uint8Array;
  readonly staticKeys: { readonly privateKey: Uint8Array; readonly publicKey: Uint8Array };
  /** 32 secret random bytes, new for every handshake. */
  readonly ephemeralKey: Uint8Array;
}

export class NoiseHandshake {
  readonly #options: NoiseOptions;
  #hash = utf8Encode(PROTOCOL_NAME);
  #chainingKey = this.#hash;
  #key: Uint8Array | undefined;
  #nonce = 0;
  #messages = 0;
  readonly #remote: { e?: Uint8Array; s?: Uint8Array } = {};

  constructor(options: NoiseOptions) {
    this.#options = options;
    this.#mixHash(options.prologue);
  }

  /** The peer's static public key. The peer has proved that it owns the key once `readMessage` has returned. */
  get remoteStatic(): Uint8Array {
    assert(this.#remote.s !== undefined, "the peer's static key has not arrived");
    return this.#remote.s;
  }

  get isComplete(): boolean {
    return this.#messages === PATTERN.length;
  }

  /** @throws MalformedMessageError if the peer has sent an invalid public key. */
  writeMessage(payload: Uint8Array = new Uint8Array()): Uint8Array {
    const { isInitiator, ephemeralKey, staticKeys } = this.#options;
    const parts: Uint8Array[] = [];
    for (const token of this.#nextTokens(isInitiator)) {
      if (token === "e") parts.push(this.#mixHash(x25519.getPublicKey(ephemeralKey)));
      else if (token === "s") parts.push(this.#encryptAndHash(staticKeys.publicKey));
      else this.#mixKey(this.#diffieHellman(token));
    }
    return concatBytes(...parts, this.#encryptAndHash(payload));
  }

  /** Returns the payload. @throws MalformedMessageError */
  readMessage(message: Uint8Array): Uint8Array {
    const reader = new FrameReader(message);
    for (const token of this.#nextTokens(!this.#options.isInitiator)) {
      if (token === "e") this.#remote.e = this.#mixHash(new Uint8Array(reader.view(KEY_BYTES)));
      else if (token === "s") this.#remote.s = this.#decryptAndHash(reader.view(KEY_BYTES + SEAL_BYTES));
      else this.#mixKey(this.#diffieHellman(token));
    }
    return this.#decryptAndHash(reader.view(reader.left));
  }

  /** The keys for transport messages. */
  split(): { readonly send: Uint8Array; readonly receive: Uint8Array } {
    assert(this.isComplete, "the Noise handshake is not complete");
    const [first, second] = this.#deriveKeys(new Uint8Array());
    return this.#options.isInitiator ? { send: first, receive: second } : { send: second, receive: first };
  }

  #nextTokens(isFromInitiator: boolean): (typeof PATTERN)[number] {
    const tokens = PATTERN[this.#messages];
    assert(tokens !== undefined && isFromInitiator === (this.#messages % 2 === 0), "a Noise message out of turn");
    this.#messages++;
    return tokens;
  }

  /** A token's first letter names the initiator's key, and its second letter the responder's. */
  #diffieHellman(token: "ee" | "es" | "se"): Uint8Array {
    const { isInitiator, ephemeralKey, staticKeys } = this.#options;
    const [own, theirs] = isInitiator ? [token[0], token[1]] : [token[1], token[0]];
    const privateKey = own === "e" ? ephemeralKey : staticKeys.privateKey;
    const publicKey = theirs === "e" ? this.#remote.e! : this.remoteStatic;
    try {
      return x25519.getSharedSecret(privateKey, publicKey);
    } catch {
      // The library rejects points of low order, whose shared secret would be known to everybody.
      throw malformedFrame("a public key is invalid");
    }
  }

  #mixHash(data: Uint8Array): Uint8Array {
    this.#hash = sha256(concatBytes(this.#hash, data));
    return data;
  }

  #mixKey(material: Uint8Array): void {
    [this.#chainingKey, this.#key] = this.#deriveKeys(material);
    this.#nonce = 0;
  }

  #deriveKeys(material: Uint8Array): [Uint8Array, Uint8Array] {
    const output = hkdf(sha256, material, this.#chainingKey, undefined, 2 * KEY_BYTES);
    return [output.slice(0, KEY_BYTES), output.slice(KEY_BYTES)];
  }

  #encryptAndHash(plaintext: Uint8Array): Uint8Array {
    if (this.#key === undefined) return this.#mixHash(plaintext);
    return this.#mixHash(new FrameSealer(this.#key, this.#nonce++).seal(plaintext, this.#hash));
  }

  #decryptAndHash(ciphertext: Uint8Array): Uint8Array {
    if (this.#key === undefined) return this.#mixHash(ciphertext);
    const plaintext = new FrameOpener(this.#key, this.#nonce++).open(ciphertext, this.#hash);
    if (plaintext === undefined) throw malformedFrame("a handshake message was changed, or belongs to another link");
    this.#mixHash(ciphertext);
    return plaintext;
  }
}
