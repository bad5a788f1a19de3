/**
 * Packs short-lived copies into a shared buffer, because allocating a buffer for each would cost a browser far more
 * than the copying. A single copy keeps SLAB_BYTES alive, so a slab is suitable only for copies that are released in
 * the order in which they were made.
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

  /** Call this when no copy is in use any longer. Later copies then overwrite the earlier ones. */
  reuse(): void {
    this.#used = 0;
  }
}
