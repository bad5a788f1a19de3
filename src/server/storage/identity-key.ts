/**
 * Reads an identity that release 0.6.0 has encrypted with the key in `tabring.key.pem`, as it did inside a project. A
 * starting server stores it in clear again, so that no single file is indispensable.
 */

import { createDecipheriv } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { KEY_FILE, unlessMissing } from "./private-files.ts";

const CIPHER = "aes-256-gcm";
const IV_BYTES = 12;
const TAG_BYTES = 16;
const PREFIX = `Encrypted with ${KEY_FILE}: `;

/** Undefined if the file is missing or malformed. Git or an editor may have changed its line endings. */
export async function readKey(folder: string): Promise<Buffer | undefined> {
  const text = await unlessMissing(readFile(join(folder, KEY_FILE), "utf8"));
  const encoded = /-----\s+([A-Za-z0-9+/]{43}=)\s+-----/.exec(text ?? "")?.[1];
  return encoded === undefined ? undefined : Buffer.from(encoded, "base64");
}

export function isEncrypted(bytes: Uint8Array | undefined): boolean {
  return new TextDecoder().decode(bytes).startsWith(PREFIX);
}

/** Bytes that are not encrypted are returned unchanged. Undefined if the key is wrong or the bytes are corrupt. */
export function decrypted(bytes: Uint8Array | undefined, key: Buffer | undefined): Uint8Array | undefined {
  if (!isEncrypted(bytes)) return bytes;
  if (key === undefined) return undefined;
  const sealed = Buffer.from(new TextDecoder().decode(bytes).slice(PREFIX.length), "base64");
  try {
    const decipher = createDecipheriv(CIPHER, key, sealed.subarray(0, IV_BYTES), { authTagLength: TAG_BYTES });
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    return Buffer.concat([decipher.update(sealed.subarray(IV_BYTES, -TAG_BYTES)), decipher.final()]);
  } catch {
    return undefined;
  }
}
