/**
 * Encrypts frames on channels that have no end-to-end DTLS (WebSocket, relay). It uses ChaCha20-Poly1305 (RFC 8439),
 * with one key per direction and the frame's sequence number as the nonce. The number is not sent, because the channel
 * is ordered. A frame that was modified, dropped, replayed or reflected therefore fails to decrypt, and the link is
 * closed. This is also the CipherState of the Noise Protocol Framework (sections 5.1 and 12.3).
 *
 * Limits: each key belongs to one direction of one link, so no nonce is reused. There is no forward secrecy: anyone who
 * learns the cluster's secret can read recorded traffic. DTLS prevents that on WebRTC links, and Noise on guest links.
 */

import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { hostCrypto } from "./host-crypto.ts";

/** How many bytes sealing adds to a frame. */
export const SEAL_BYTES = 16;

class FrameNumber {
  readonly #nonce = new Uint8Array(12);
  #next: number;

  constructor(first: number) {
    this.#next = first;
  }

  /** The nonce of the next frame: 32 zero bits, then the frame's number as 64 bits, little-endian. */
  take(): Uint8Array {
    let rest = this.#next++;
    for (let i = 4; i < 12; i++) {
      this.#nonce[i] = rest % 256;
      rest = Math.floor(rest / 256);
    }
    return this.#nonce;
  }
}

/** Seals this side's frames, in the order in which they are sent. */
export class FrameSealer {
  readonly #key: Uint8Array;
  readonly #number: FrameNumber;

  /** `key`: 32 bytes. `first`: the number of the first frame. */
  constructor(key: Uint8Array, first = 0) {
    this.#key = key;
    this.#number = new FrameNumber(first);
  }

  seal(frame: Uint8Array, associatedData?: Uint8Array): Uint8Array {
    return (hostCrypto.cipher ?? chacha20poly1305)(this.#key, this.#number.take(), associatedData).encrypt(frame);
  }
}

/** Opens the other side's frames, in the order in which they arrive. */
export class FrameOpener {
  readonly #key: Uint8Array;
  readonly #number: FrameNumber;

  /** `key`: 32 bytes. `first`: the number of the first frame. */
  constructor(key: Uint8Array, first = 0) {
    this.#key = key;
    this.#number = new FrameNumber(first);
  }

  /** Decrypts a frame. Returns undefined if it is not the next frame that the peer sealed. */
  open(sealed: Uint8Array, associatedData?: Uint8Array): Uint8Array | undefined {
    if (sealed.length < SEAL_BYTES) return undefined;
    try {
      return (hostCrypto.cipher ?? chacha20poly1305)(this.#key, this.#number.take(), associatedData).decrypt(sealed);
    } catch {
      return undefined;
    }
  }
}
