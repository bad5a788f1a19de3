/** UTF-8, hexadecimal and byte comparison, implemented without platform APIs. */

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
  const bytes = new Uint8Array(utf8Length(text));
  let at = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) bytes[at++] = unit;
    else if (unit < 0x800) {
      bytes[at++] = 0xc0 | (unit >> 6);
      bytes[at++] = 0x80 | (unit & 0x3f);
    } else if (unit < 0xd800 || unit > 0xdfff) {
      bytes[at++] = 0xe0 | (unit >> 12);
      bytes[at++] = 0x80 | ((unit >> 6) & 0x3f);
      bytes[at++] = 0x80 | (unit & 0x3f);
    } else {
      const point = 0x10000 + ((unit - 0xd800) << 10) + (text.charCodeAt(++i) - 0xdc00);
      bytes[at++] = 0xf0 | (point >> 18);
      bytes[at++] = 0x80 | ((point >> 12) & 0x3f);
      bytes[at++] = 0x80 | ((point >> 6) & 0x3f);
      bytes[at++] = 0x80 | (point & 0x3f);
    }
  }
  return bytes;
}

/**
 * Strings up to this length are built in one call. Concatenating characters would produce a rope, which takes ten times
 * the memory.
 */
const FLAT_LENGTH_MAX = 128;
/** Longer strings are built from runs of ASCII. A run is passed as arguments, which must fit on the stack. */
const RUN_LENGTH_MAX = 4_096;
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
  if (end - start <= FLAT_LENGTH_MAX) {
    const codes = codesOfLength(end - start);
    let bits = 0;
    for (let i = start; i < end; i++) bits |= codes[i - start] = bytes[i]!;
    if (bits < 0x80) return String.fromCharCode.apply(null, codes);
  }
  let text = "";
  let i = start;
  while (i < end) {
    const first = bytes[i++]!;
    if (first < 0x80) {
      const from = i - 1;
      while (i < end && i - from < RUN_LENGTH_MAX && bytes[i]! < 0x80) i++;
      text += Reflect.apply(String.fromCharCode, null, bytes.subarray(from, i)) as string;
      continue;
    }
    const more =
      first >= 0xc2 && first < 0xe0 ? 1 : first >= 0xe0 && first < 0xf0 ? 2 : first >= 0xf0 && first < 0xf5 ? 3 : 0;
    if (more === 0 || i + more > end) return undefined;
    let point = first & (0x3f >> more);
    for (let k = 0; k < more; k++) {
      const next = bytes[i++]!;
      if ((next & 0xc0) !== 0x80) return undefined;
      point = (point << 6) | (next & 0x3f);
    }
    if (
      (more === 2 && (point < 0x800 || (point >= 0xd800 && point <= 0xdfff))) ||
      (more === 3 && (point < 0x10000 || point > 0x10ffff))
    )
      return undefined;
    text += String.fromCodePoint(point);
  }
  return text;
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
