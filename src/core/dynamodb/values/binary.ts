/** Binary values stay in base64. Only the canonical encoding is accepted, so equal bytes are equal strings. */

import { malformed } from "./json-casts.ts";

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
/** The six bits of each ASCII character; -1 for the padding and for characters outside the alphabet. */
const SEXTETS = Int8Array.from({ length: 128 }, (_, code) => ALPHABET.indexOf(String.fromCharCode(code)));

const paddingOf = (base64: string): number => (base64.endsWith("==") ? 2 : base64.endsWith("=") ? 1 : 0);
const sextetAt = (base64: string, at: number): number => SEXTETS[base64.charCodeAt(at)]!;

export function checkBase64(text: string): string {
  if (text.length % 4 !== 0)
    throw malformed(`Base64 encoded length is expected a multiple of 4 bytes but found: ${text.length}`);
  const padding = paddingOf(text);
  const end = text.length - padding;
  const hasStrayBits = padding > 0 && sextetAt(text, end - 1) % 4 ** padding !== 0;
  // The misspelling is DynamoDB's.
  if (hasStrayBits || /[^A-Za-z0-9+/]/.test(text.slice(0, end)))
    throw malformed("Invalid last non-pad Base64 character dectected");
  return text;
}

export const binaryLength = (base64: string): number => (base64.length / 4) * 3 - paddingOf(base64);

/** Decodes one byte, so that a comparison costs only as much as the common prefix. */
export function byteAt(base64: string, index: number): number {
  const place = index % 3;
  const at = ((index - place) / 3) * 4 + place;
  return (((sextetAt(base64, at) << 6) | sextetAt(base64, at + 1)) >> (4 - 2 * place)) & 0xff;
}

export function decodeBinary(base64: string): Uint8Array {
  const bytes = new Uint8Array(binaryLength(base64));
  for (let i = 0; i < bytes.length; i++) bytes[i] = byteAt(base64, i);
  return bytes;
}
