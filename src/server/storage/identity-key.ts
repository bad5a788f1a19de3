/**
 * Keeps the cluster's secret away from Vite's development server, which serves almost every file of a project.
 *
 * In a project, both copies of the server's identity are encrypted with the key in `tabring.key.pem`, because Vite
 * refuses `*.pem` by default. The database cannot be protected by its name, since SQLite appends `-wal` to that.
 * Elsewhere the identity is stored in clear, so that no single file is indispensable and earlier releases can read it.
 */

import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile, rename } from "node:fs/promises";
import { join, resolve, sep } from "node:path";
import { DEFAULT_DATA_FOLDER } from "../option-kinds.ts";
import { KEY_FILE, copyPathOf, unlessMissing, writePrivate } from "./private-files.ts";
import { viteProjectsAround } from "./vite-projects.ts";

const CIPHER = "aes-256-gcm";
const IV_BYTES = 12;
const TAG_BYTES = 16;
const PREFIX = `Encrypted with ${KEY_FILE}: `;
const LABEL = "TABRING IDENTITY KEY";

/** Undefined if the file is missing or malformed. Git or an editor may have changed its line endings. */
export async function readKey(folder: string): Promise<Buffer | undefined> {
  const text = await unlessMissing(readFile(join(folder, KEY_FILE), "utf8"));
  const encoded = /-----\s+([A-Za-z0-9+/]{43}=)\s+-----/.exec(text ?? "")?.[1];
  return encoded === undefined ? undefined : Buffer.from(encoded, "base64");
}

/** The default name counts as a project, because Vite may be installed later or run through npx. */
function needsKey(folder: string): boolean {
  return resolve(folder).split(sep).includes(DEFAULT_DATA_FOLDER) || viteProjectsAround(folder).length > 0;
}

/** The key for writing the identity, or undefined if the folder needs none. It is durable before it is returned. */
export async function keyForWriting(folder: string): Promise<Buffer | undefined> {
  if (!needsKey(folder)) return undefined;
  const found = await readKey(folder);
  if (found !== undefined) return found;
  const path = join(folder, KEY_FILE);
  if (existsSync(path)) await rename(path, `${await copyPathOf(path, "damaged")}.pem`);
  const key = randomBytes(32);
  await writePrivate(
    path,
    Buffer.from(`-----BEGIN ${LABEL}-----\n${key.toString("base64")}\n-----END ${LABEL}-----\n`),
  );
  return key;
}

export function isEncrypted(bytes: Uint8Array | undefined): boolean {
  return new TextDecoder().decode(bytes).startsWith(PREFIX);
}

/** Without a key, the result is the text itself. */
export function encrypted(text: string, key: Buffer | undefined): Uint8Array {
  if (key === undefined) return new TextEncoder().encode(text);
  const iv = randomBytes(IV_BYTES);
  const cipher = createCipheriv(CIPHER, key, iv);
  const sealed = Buffer.concat([iv, cipher.update(text), cipher.final(), cipher.getAuthTag()]);
  return new TextEncoder().encode(`${PREFIX}${sealed.toString("base64")}\n`);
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
