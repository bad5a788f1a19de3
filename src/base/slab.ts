/**
 * Short-lived copies that share a buffer, because a buffer for each would cost a browser far more than the copying.
 * One copy keeps SLAB_BYTES alive, so a slab suits only copies that are dropped in the order in which they were made.
 */

export const SLAB_BYTES = 16_384;

export class Slab {
  #bytes = new Uint8Array();
  #used = 0;

  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > SLAB_BYTES / 4) return new Uint8Array(bytes);
    if (this.#used + bytes.length > this.#bytes.length) {
      this.#bytes = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    this.#bytes.set(bytes, this.#used);
    return this.#bytes.subarray(this.#used, (this.#used += bytes.length));
  }

  /** No copy is in use any longer, so the next ones may overwrite them. */
  reuse(): void {
    this.#used = 0;
  }
}
