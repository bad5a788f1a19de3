/** How the commands present a key's versions. They do not know an application's codec, so they inspect the bytes. */

import type { GetResult, Store } from "../src/client/api.ts";
import { ValueCipher, isSealed } from "../src/client/store/buckets/value-cipher.ts";
import { compareAge, isExpiry } from "../src/client/values/version-order.ts";
import { JsonText, harmless, shownName, shownSize } from "./printable.ts";

/** See `src/reconcile/record-format.ts`. */
const HISTORY_FIELD = "$tabring";

export interface Version {
  /** Null for a delete. */
  readonly bytes: Uint8Array | null;
  readonly at?: number | undefined;
  readonly expiresAt?: number | undefined;
  readonly author?: string | undefined;
}

/**
 * The versions that a user has to know about, newest first. There are none if the key has no value, and several after
 * a conflict. Equal values count once. A delete counts only if it is the newest write, because only then does it hide a
 * value from applications.
 */
export function versionsOf({ siblings }: Pick<GetResult, "siblings">): Version[] {
  const sorted = siblings.filter((sibling) => !isExpiry(sibling)).sort((a, b) => compareAge(b, a));
  if (sorted.every(({ value }) => value === null)) return [];
  const versions = sorted.map(({ value, at, expiresAt, author }) => ({ bytes: value, at, expiresAt, author }));
  return distinct(versions.filter(({ bytes }, index) => bytes !== null || index === 0));
}

export function distinct(versions: readonly Version[]): Version[] {
  const isSame = (a: Version, b: Version) => a.bytes !== null && b.bytes !== null && !Buffer.compare(a.bytes, b.bytes);
  return versions.filter((version, index) => !versions.slice(0, index).some((other) => isSame(version, other)));
}

/** Undefined unless the link has a sealing key. */
export function cipherOf({ invite: { seal, cluster } }: Store): ValueCipher | undefined {
  return seal === undefined ? undefined : new ValueCipher(seal, cluster);
}

/** Unseals the values that the cipher can open. The others stay sealed, and are shown as such. */
export function unsealed(cipher: ValueCipher | undefined, key: string, versions: readonly Version[]): Version[] {
  return versions.map((version) => {
    try {
      return cipher && version.bytes && isSealed(version.bytes)
        ? { ...version, bytes: cipher.open(key, version.bytes) }
        : version;
    } catch {
      return version;
    }
  });
}

/** Undefined unless the bytes are UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

export function isJson(text: string | undefined): text is string {
  try {
    JSON.parse(text ?? "");
    return true;
  } catch {
    return false;
  }
}

/** A record's fields. The history is cut out of the JSON text, because encoding it again would round large numbers. */
export function withoutHistory(text: string): string {
  const history = text.includes(HISTORY_FIELD) && (JSON.parse(text) as Record<string, unknown>)[HISTORY_FIELD];
  if (!Array.isArray(history) || history[0] !== "record/1") return text;
  const end = `"${HISTORY_FIELD}":${JSON.stringify(history)}}`;
  return text.endsWith(end) ? `${text.slice(0, -end.length).replace(/,$/, "")}}` : text;
}

/** A version on one line. A person gets the size of a binary value, and a program gets its bytes. */
export function shownValue({ bytes }: Version, isInteractive: boolean): string {
  if (bytes === null) return "(deleted)";
  if (isSealed(bytes)) return `(sealed, ${shownSize(bytes.length)})`;
  const text = textOf(bytes);
  if (text === undefined || text.includes("\0"))
    return isInteractive ? `(binary, ${shownSize(bytes.length)})` : `base64:${Buffer.from(bytes).toString("base64")}`;
  return isJson(text) ? new JsonText(withoutHistory(text)).text : `text:${harmless(JSON.stringify(text))}`;
}

/** One line per version: the key, a tab and the value, and a third column if the key has a conflict. */
export function linesOf(key: string, versions: readonly Version[], isInteractive: boolean): string[] {
  return (versions.length === 0 ? [{ bytes: null }] : versions).map((version, index) => {
    const line = `${shownName(key)}\t${shownValue(version, isInteractive)}`;
    return versions.length > 1 ? `${line}\t(sibling ${index + 1} of ${versions.length})` : line;
  });
}

/** A key for `--json`. Its fields describe the newest version, and `siblings` has all versions of a conflict. */
export function recordOf(key: string, versions: readonly Version[]): object {
  const conflict = versions.length > 1;
  return {
    key,
    ...fieldsOf(versions[0] ?? { bytes: null }),
    conflict,
    ...(conflict && { siblings: versions.map(fieldsOf) }),
  };
}

function fieldsOf({ bytes, ...facts }: Version): object {
  if (bytes === null) return { deleted: true, ...facts };
  const text = textOf(bytes);
  if (isJson(text)) return { value: new JsonText(text), ...facts };
  return { base64: Buffer.from(bytes).toString("base64"), ...(isSealed(bytes) && { sealed: true }), ...facts };
}
