/** Checks encodings, checksums and hashes against other implementations, for inputs of many lengths. */

import { md5 } from "@noble/hashes/legacy.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { expect, test } from "vitest";
import { LoneSurrogateError, hexBetween, textBetween, utf8Decode, utf8Encode, utf8Length } from "./bytes.ts";
import { crc32 } from "./crc32.ts";
import { md5Of } from "./md5.ts";

const bytes = Uint8Array.from({ length: 70_000 }, (_, i) => 151 * i + (i >> 8));
const LENGTHS = [...Array.from({ length: 260 }, (_, i) => i), 66_000];

test("MD5 matches a reference implementation on both sides of each block boundary", () => {
  for (const length of LENGTHS) expect(md5Of(bytes.subarray(3, 3 + length))).toEqual(md5(bytes.slice(3, 3 + length)));
});

test("the CRC-32 of a range equals the CRC-32 computed byte by byte", () => {
  expect(crc32(utf8Encode("123456789"))).toBe(0xcbf43926);
  for (const length of LENGTHS) {
    const bytewise = bytes.slice(3, 3 + length).reduce((crc, byte) => crc32(Uint8Array.of(byte), crc), 0);
    expect(crc32(bytes, 0, 3, 3 + length)).toBe(bytewise);
  }
});

test("short and long ranges convert to hexadecimal and strings without reading past their end", () => {
  for (const length of LENGTHS) {
    expect(hexBetween(bytes, 3, 3 + length)).toBe(bytesToHex(bytes.slice(3, 3 + length)));
    const text = "x".repeat(length);
    const encoded = utf8Encode(`€${text}é!`);
    expect([3, 4, 5].map((end) => textBetween(encoded, 3, length + end))).toEqual([text, undefined, `${text}é`]);
  }
});

test.each(["\ud83d", "a\ude00", "\ude00\ud83d", "😀\ud83dx"])("the lone surrogate in %j is refused", (text) => {
  expect(() => utf8Encode(text)).toThrow(LoneSurrogateError);
  expect(() => utf8Length(text)).toThrow(LoneSurrogateError);
});

test("a byte order mark, a surrogate pair and a character whose low byte is ASCII survive a round trip", () => {
  for (const text of ["\ufeff😀", "Ā"]) expect(utf8Decode(utf8Encode(text))).toBe(text);
});

test.each([
  ["an overlong form", [0xc0, 0x80]],
  ["a surrogate", [0xed, 0xa0, 0x80]],
  ["a code point beyond Unicode", [0xf4, 0x90, 0x80, 0x80]],
])("%s is not decoded", (_, invalid) => {
  expect(utf8Decode(Uint8Array.from(invalid))).toBeUndefined();
});
