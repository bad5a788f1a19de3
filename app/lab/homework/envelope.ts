/**
 * Packs JSON into base64url with a CRC-32, for homework links and hand-ins. The checksum detects damage in transit.
 * It is not a signature: anyone can pack anything.
 *
 * The checksum comes first, as eight hexadecimal digits. `homework.ts` and `hand-in.ts` define the fields and put a
 * version before it. A page that meets another version says so and reads nothing.
 */

import { fromBase64UrlEncoded, toBase64UrlEncoded } from "lib0/buffer";
import { crc32 } from "../../../src/base/crc32.ts";

export const CHECKSUM_LENGTH = 8;

export function pack(value: unknown): string {
  const body = toBase64UrlEncoded(new TextEncoder().encode(JSON.stringify(value)));
  return checksumOf(body) + body;
}

/** Returns undefined if the text is damaged. */
export function unpack(text: string): unknown {
  const body = text.slice(CHECKSUM_LENGTH);
  if (!text.startsWith(checksumOf(body))) return undefined;
  try {
    return JSON.parse(decode(body));
  } catch {
    return undefined;
  }
}

/** Returns the packed value that the text starts with, whatever follows it. The checksum tells where it ends. */
export function leadingPacked(text: string): string | undefined {
  const wanted = Number.parseInt(text.slice(0, CHECKSUM_LENGTH), 16);
  const bytes = new TextEncoder().encode(text);
  for (let end = CHECKSUM_LENGTH + 1, checksum = 0; end <= bytes.length; end++) {
    checksum = crc32(bytes, checksum, end - 1, end);
    if (checksum === wanted && unpack(text.slice(0, end)) !== undefined) return text.slice(0, end);
  }
  return undefined;
}

/** Whatever can still be read of the JSON in a damaged text. */
export function salvage(text: string): string {
  const body = text.slice(CHECKSUM_LENGTH).replace(/[^\w-]/g, "");
  return decode(body.slice(0, body.length - (body.length % 4)));
}

function decode(body: string): string {
  return new TextDecoder().decode(fromBase64UrlEncoded(body));
}

export function checksumOf(body: string): string {
  return crc32(new TextEncoder().encode(body)).toString(16).padStart(CHECKSUM_LENGTH, "0");
}
