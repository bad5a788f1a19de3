/**
 * Decrypts an identity that release 0.6.0 has encrypted with the key in `tabring.key.pem`, as it did inside a project.
 * A starting server stores it in clear again, first in the database and then in the identity file. The key is never
 * deleted, so either copy can still be read after an interruption, or on a disk that is too full for the change.
 */

import { createDecipheriv } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../../base/errors.ts";
import { KEY_FILE, unlessMissing } from "../private-files.ts";

const CIPHER = "aes-256-gcm";
const IV_BYTES = 12;
const TAG_BYTES = 16;
const PREFIX = `Encrypted with ${KEY_FILE}: `;

/** Returns bytes that are not encrypted unchanged, and undefined if the key is wrong or the bytes are corrupt. */
type Decrypt = (bytes: Uint8Array | undefined) => Uint8Array | undefined;

/** For a salvage, which goes on if the key cannot be read. */
export async function decrypterOf(folder: string): Promise<Decrypt> {
  const key = await readKey(folder).catch(() => undefined);
  return (bytes) => decrypted(bytes, key);
}

/** Like {@link Decrypt}, but reads the key only if it is needed. */
export async function inClear(bytes: Uint8Array | undefined, folder: string): Promise<Uint8Array | undefined> {
  return isEncrypted(bytes) ? decrypted(bytes, await readKey(folder)) : bytes;
}

export function lostKeyError(folder: string): StorageError {
  return new StorageError(
    `${join(folder, KEY_FILE)} is missing, corrupt or from another folder, and the cluster's secret is encrypted ` +
      "with it. Nothing was changed, and the data is intact. Restore that file from a copy of this folder, or " +
      "start the server once with --salvage and --invite with a link of the cluster (the options `salvage` and " +
      "`invite`).",
  );
}

/** Undefined if the file is missing or malformed. Git or an editor may have changed its line endings. */
async function readKey(folder: string): Promise<Buffer | undefined> {
  const text = await unlessMissing(readFile(join(folder, KEY_FILE), "utf8"));
  const encoded = /-----\s+([A-Za-z0-9+/]{43}=)\s+-----/.exec(text ?? "")?.[1];
  return encoded === undefined ? undefined : Buffer.from(encoded, "base64");
}

export function isEncrypted(bytes: Uint8Array | undefined): boolean {
  return new TextDecoder().decode(bytes).startsWith(PREFIX);
}

function decrypted(bytes: Uint8Array | undefined, key: Buffer | undefined): Uint8Array | undefined {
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
