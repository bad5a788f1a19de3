/**
 * Encrypts the name of a purged key for as long as a reaction has yet to handle its delete. The server must be able to
 * read the name, so this protects it from a search of the files or the database, and not from whoever has the folder.
 */

import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomBytes } from "node:crypto";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";

const CIPHER = "aes-256-gcm";
const IV_BYTES = 12;
const TAG_BYTES = 16;

export class SealedKeys {
  readonly #forIds: Buffer;
  readonly #forNames: Buffer;

  /** The node's private key, unlike the cluster's secret, lasts as long as the node's data. */
  constructor(privateKey: string) {
    const keys = Buffer.from(hkdfSync("sha256", privateKey, "", "tabring purged keys 1", 64));
    [this.#forIds, this.#forNames] = [keys.subarray(0, 32), keys.subarray(32)];
  }

  idOf(key: Key): string {
    return createHmac("sha256", this.#forIds).update(key).digest("hex").slice(0, 32);
  }

  seal(key: Key): Uint8Array {
    const iv = randomBytes(IV_BYTES);
    const cipher = createCipheriv(CIPHER, this.#forNames, iv);
    return Buffer.concat([iv, cipher.update(key), cipher.final(), cipher.getAuthTag()]);
  }

  /** Undefined if another node has sealed the name, as after a salvage that has lost the identity. */
  open(sealed: Uint8Array): Key | undefined {
    try {
      const decipher = createDecipheriv(CIPHER, this.#forNames, sealed.subarray(0, IV_BYTES));
      decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
      return Buffer.concat([
        decipher.update(sealed.subarray(IV_BYTES, -TAG_BYTES)),
        decipher.final(),
      ]).toString() as Key;
    } catch {
      return undefined;
    }
  }
}
