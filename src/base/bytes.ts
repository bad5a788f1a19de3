/**
 * UTF-8, hexadecimal and byte comparison. The platform converts UTF-8, but it cannot count bytes without encoding them,
 * and it replaces a lone surrogate silently. Hexadecimal is converted here, because Chrome 108 lacks `toHex`,
 * without which @noble/hashes takes 1.7 times as long for an id.
 */

/** Declared here because every runtime has these classes, and they have no side effects. */
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new (
  label: "utf-8",
  options: { fatal: boolean; ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

/** They are created on first use, so that the package can be imported under Jest's jsdom, which hides both classes. */
let encoder: InstanceType<typeof TextEncoder> | undefined;
let decoder: InstanceType<typeof TextDecoder> | undefined;

/** ASCII up to this length is copied here. Decoding a key of 20 bytes takes 80 ns that way, and 210 ns with a call. */
const SHORT_BYTES_MAX = 64;

/** Thrown for a string with a lone surrogate, which has no UTF-8 encoding. */
export class LoneSurrogateError extends Error {
  override readonly name = "LoneSurrogateError";
}

/** The length of `text` in UTF-8 bytes; throws {@link LoneSurrogateError}. */
export function utf8Length(text: string): number {
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) length += 1;
    else if (unit < 0x800) length += 2;
    else if (unit < 0xd800 || unit > 0xdfff) length += 3;
    else {
      const next = text.charCodeAt(i + 1);
      if (unit > 0xdbff || !(next >= 0xdc00 && next <= 0xdfff)) throw new LoneSurrogateError("lone surrogate");
      length += 4;
      i++;
    }
  }
  return length;
}

/** `text` as UTF-8; throws {@link LoneSurrogateError}. */
export function utf8Encode(text: string): Uint8Array {
  if (text.length <= SHORT_BYTES_MAX) {
    const bytes = new Uint8Array(text.length);
    let bits = 0;
    for (let i = 0; i < text.length; i++) bits |= bytes[i] = text.charCodeAt(i);
    if (bits < 0x80) return bytes;
  }
  // With the flag `u`, a surrogate matches only if it is not part of a pair.
  if (/[\ud800-\udfff]/u.test(text)) throw new LoneSurrogateError("lone surrogate");
  return (encoder ??= new TextEncoder()).encode(text);
}

/**
 * Strings up to this length are built in one call. Concatenating characters would produce a rope, which takes ten times
 * the memory.
 */
const FLAT_LENGTH_MAX = 128;
/** One reusable array of character codes for each string length. */
const codeLists = Array.from<number[] | undefined>({ length: FLAT_LENGTH_MAX + 1 });

function codesOfLength(length: number): number[] {
  return (codeLists[length] ??= Array.from({ length }, () => 0));
}

/** Decodes strict UTF-8. Returns undefined for invalid input: overlong forms, surrogates or a truncated character. */
export function utf8Decode(bytes: Uint8Array): string | undefined {
  return textBetween(bytes, 0, bytes.length);
}

/** Like {@link utf8Decode}, for the bytes from `start` up to `end`. */
export function textBetween(bytes: Uint8Array, start: number, end: number): string | undefined {
  if (end - start <= SHORT_BYTES_MAX) {
    const codes = codesOfLength(end - start);
    let bits = 0;
    for (let i = start; i < end; i++) bits |= codes[i - start] = bytes[i]!;
    if (bits < 0x80) return String.fromCharCode.apply(null, codes);
  }
  // `ignoreBOM` keeps a leading byte order mark in the text, so that every string survives a round trip.
  decoder ??= new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  try {
    return decoder.decode(bytes.subarray(start, end));
  } catch {
    return undefined;
  }
}

export const HEX_CODES: Uint8Array = utf8Encode("0123456789abcdef");

/** `bytes` as lower-case hexadecimal. */
export function toHex(bytes: Uint8Array): string {
  return hexBetween(bytes, 0, bytes.length);
}

/** Like {@link toHex}, for the bytes from `start` up to `end`. */
export function hexBetween(bytes: Uint8Array, start: number, end: number): string {
  if (2 * (end - start) > FLAT_LENGTH_MAX) {
    const middle = (start + end) >>> 1;
    return hexBetween(bytes, start, middle) + hexBetween(bytes, middle, end);
  }
  const codes = codesOfLength(2 * (end - start));
  for (let i = start, at = 0; i < end; i++) {
    codes[at++] = HEX_CODES[bytes[i]! >> 4]!;
    codes[at++] = HEX_CODES[bytes[i]! & 15]!;
  }
  return String.fromCharCode.apply(null, codes);
}

/** Decodes lower-case hexadecimal. Returns undefined for any other input. */
export function fromHex(text: string): Uint8Array | undefined {
  if (text.length % 2 !== 0 || !/^[0-9a-f]*$/.test(text)) return undefined;
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i++) bytes[i] = Number.parseInt(text.slice(2 * i, 2 * i + 2), 16);
  return bytes;
}

/** True if both contain the same bytes. Not constant-time, so not for secrets. */
export function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
