/**
 * The primitives of all binary formats in this folder: integers, bytes, strings and hexadecimal ids.
 *
 * A writer trusts its caller: an invalid argument is a bug and throws AssertionError. A reader trusts nothing. It
 * checks each length against its limit and against the remaining bytes before it allocates, and accepts only one
 * encoding of each number. It throws only MalformedMessageError and its subclass OversizedError. Its results share no
 * memory with the input (except for {@link readRest}), so that a small value does not keep a large frame alive.
 */

import { assert, fail } from "../../base/assert.ts";
import { HEX_CODES, hexBetween, textBetween, utf8Encode, utf8Length } from "../../base/bytes.ts";
import { MalformedMessageError, OversizedError } from "../../base/errors.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";

/** `at` is where the next byte is written. */
export interface Encoder {
  bytes: Uint8Array<ArrayBuffer>;
  at: number;
}
/** `at` is where the next byte is read. */
export interface Decoder {
  readonly bytes: Uint8Array;
  at: number;
}

/** `fault` describes what is wrong with the bytes. */
export function malformed(fault: string): MalformedMessageError {
  return new MalformedMessageError(`Malformed data: ${fault}. It was dropped and nothing was changed.`);
}

/** For bytes that parse but do not match their checksum. */
export function damaged(fault: string): MalformedMessageError {
  return new MalformedMessageError(
    `Corrupt data: ${fault}. It was dropped and nothing was changed; other replicas still have the original.`,
    "damaged",
  );
}

export function oversized(what: string, given: number, max: number): OversizedError {
  return new OversizedError(
    `${what} has ${given}, over the protocol's limit of ${max}. It was dropped and nothing was changed.`,
  );
}

/**
 * The size of the encoder's buffer. It is reused, because allocating it would cost more than filling it. Longer
 * output moves to a larger buffer, which is kept up to the second size, so that a stream of large values makes no
 * garbage here.
 */
const SCRATCH_BYTES = 65_536;
const SCRATCH_BYTES_MAX = 1_048_576;
let idle: Encoder | undefined;

/**
 * Lends out the one reused encoder. {@link finishEncoding} returns it; if the caller throws before that, the next
 * call creates a new one.
 */
export function startEncoding(): Encoder {
  const encoder = idle ?? { bytes: new Uint8Array(SCRATCH_BYTES), at: 0 };
  idle = undefined;
  encoder.at = 0;
  return encoder;
}

/** The encoder's buffer, with room for `count` more bytes. */
function roomFor(encoder: Encoder, count: number): Uint8Array {
  if (encoder.at + count > encoder.bytes.length) {
    const larger = new Uint8Array(2 * encoder.bytes.length + count);
    larger.set(encoder.bytes);
    encoder.bytes = larger;
  }
  return encoder.bytes;
}

/** Bytes written so far. */
export function lengthOf(encoder: Encoder): number {
  return encoder.at;
}

/**
 * The bytes written, in a buffer of exactly their length, because IndexedDB would store the whole buffer behind a
 * view. The encoder must not be used afterwards.
 */
export function finishEncoding(encoder: Encoder): Uint8Array<ArrayBuffer> {
  return lendEncoding(encoder).slice();
}

/** Like {@link finishEncoding}, without a copy: the next encoding overwrites the bytes. */
export function lendEncoding(encoder: Encoder): Uint8Array<ArrayBuffer> {
  if (encoder.bytes.length <= SCRATCH_BYTES_MAX) idle = encoder;
  return encoder.bytes.subarray(0, encoder.at);
}

export function startDecoding(bytes: Uint8Array): Decoder {
  return { bytes, at: 0 };
}

/**
 * Receives each range of bytes that is read and its meaning, so that the fuzzer can replace whole fields. Every byte
 * is reported once, in order.
 */
export interface ReadObserver {
  /** The bytes from `start` up to, but not including, `end` are `what` and mean `value`. Not called for zero bytes. */
  read(what: string, start: number, end: number, value: unknown): void;
}
/** Shared by all decoders. Without an observer, the overhead is one comparison per read. */
let observer: ReadObserver | undefined;

/** Returns what `read` returns, and reports everything that it reads to `by`. */
export function observeReads<T>(by: ReadObserver, read: () => T): T {
  assert(observer === undefined, "only one observer at a time");
  observer = by;
  try {
    return read();
  } finally {
    observer = undefined;
  }
}

/** Throws if bytes are left over. */
export function finishDecoding(decoder: Decoder): void {
  const left = bytesLeft(decoder);
  if (left > 0) throw malformed(`${left} bytes are left over`);
}

/** Bytes not read yet. */
export function bytesLeft(decoder: Decoder): number {
  return decoder.bytes.length - decoder.at;
}

function requireBytes(decoder: Decoder, bytes: number, what: string): void {
  if (bytes > bytesLeft(decoder)) throw malformed(`it ends in the middle of ${what}`);
}

/** One byte, 0 to 255. */
export function writeByte(encoder: Encoder, byte: number): void {
  if ((byte & 0xff) !== byte) fail(`not a byte: ${byte}`);
  roomFor(encoder, 1)[encoder.at++] = byte;
}
export function readByte(decoder: Decoder, what: string): number {
  requireBytes(decoder, 1, what);
  const byte = decoder.bytes[decoder.at++]!;
  observer?.read(what, decoder.at - 1, decoder.at, byte);
  return byte;
}

/** An unsigned varint from 0 to 2^53 - 1: seven bits per byte, lowest first. Only the shortest form is accepted. */
export function writeUint(encoder: Encoder, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) fail(`not an unsigned integer: ${value}`);
  const bytes = roomFor(encoder, 8);
  let rest = value;
  for (; rest > 0x7f; rest = Math.floor(rest / 128)) bytes[encoder.at++] = rest | 0x80;
  bytes[encoder.at++] = rest;
}
export function readUint(decoder: Decoder, what: string, min = 0, max = Number.MAX_SAFE_INTEGER): number {
  const { bytes, at: start } = decoder;
  let value = 0;
  for (let scale = 1, byte = 0x80; byte > 0x7f; scale *= 128) {
    if (decoder.at === bytes.length || scale > 2 ** 49)
      throw malformed(`${what} is truncated or too large for a number`);
    byte = bytes[decoder.at++]!;
    value += (byte & 0x7f) * scale;
  }
  if (decoder.at - start > 1 && decoder.bytes[decoder.at - 1] === 0)
    throw malformed(`${what} is not in its shortest form`);
  if (!(value >= min && value <= max)) throw malformed(`${what} is ${value}, but must be from ${min} to ${max}`);
  observer?.read(what, start, decoder.at, value);
  return value;
}

/** Reads a count or a length. The fast path for one byte avoids building the field's name. */
function readSize(decoder: Decoder, kind: string, what: string): number {
  const byte = decoder.bytes[decoder.at] ?? 0x80;
  if (byte > 0x7f || observer !== undefined) return readUint(decoder, kind + what);
  decoder.at++;
  return byte;
}

/** Four bytes, little-endian. Used for checksums and digests, most of which would take five bytes as a `uint`. */
export function writeUint32(encoder: Encoder, value: number): void {
  if (value >>> 0 !== value) fail(`not an unsigned 32-bit integer: ${value}`);
  const bytes = roomFor(encoder, 4);
  for (let shift = 0; shift < 32; shift += 8) bytes[encoder.at++] = value >>> shift;
}
export function readUint32(decoder: Decoder, what: string): number {
  requireBytes(decoder, 4, what);
  const { bytes, at } = decoder;
  const value = (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
  decoder.at += 4;
  observer?.read(what, decoder.at - 4, decoder.at, value);
  return value;
}

/**
 * Whole milliseconds, as a `uint`. Fractions are truncated and negative times become 0, so that a receiver never gets
 * more time than the sender had.
 */
export function writeMillis(encoder: Encoder, millis: Millis): void {
  writeUint(encoder, Math.max(0, Math.floor(millis)));
}
export function readMillis(decoder: Decoder, what: string): Millis {
  return readUint(decoder, what);
}

/** One byte, 0 or 1. */
export function writeBoolean(encoder: Encoder, value: boolean): void {
  writeByte(encoder, value ? 1 : 0);
}
export function readBoolean(decoder: Decoder, what: string): boolean {
  const byte = readByte(decoder, what);
  if (byte > 1) throw malformed(`${what} is ${byte}, but must be 0 or 1`);
  return byte === 1;
}

/** One byte: the index of the value in `choices`. */
export function writeChoice<T>(encoder: Encoder, choices: readonly T[], value: T): void {
  const place = choices.indexOf(value);
  if (place < 0) fail(`not among the choices: ${String(value)}`);
  writeByte(encoder, place);
}
export function readChoice<T>(decoder: Decoder, what: string, choices: readonly T[]): T {
  const place = readByte(decoder, what);
  if (place >= choices.length) throw malformed(`${what} is ${place}, but must be below ${choices.length}`);
  return choices[place] as T;
}

/**
 * The number of items that follow. The reader rejects a count above `countMax`, or one that cannot fit into the
 * remaining bytes given that each item takes at least `bytesEach`.
 */
export function writeCount(encoder: Encoder, count: number): void {
  writeUint(encoder, count);
}
export function readCount(decoder: Decoder, what: string, countMax: number, bytesEach: number): number {
  const count = readSize(decoder, "the number of ", what);
  if (count > countMax) throw oversized(`The list of ${what}`, count, countMax);
  if (count * bytesEach > bytesLeft(decoder)) throw malformed(`it ends in the middle of the list of ${what}`);
  return count;
}

/** A length, then the bytes. The reader copies them. */
export function writeBytes(encoder: Encoder, bytes: Uint8Array): void {
  writeUint(encoder, bytes.length);
  writeRaw(encoder, bytes);
}
export function readBytes(decoder: Decoder, what: string, bytesMax: number): Uint8Array {
  return readRaw(decoder, what, readLength(decoder, what, bytesMax));
}

/** Bytes without a length, because the reader knows it. The reader copies them. */
export function writeRaw(encoder: Encoder, bytes: Uint8Array): void {
  roomFor(encoder, bytes.length).set(bytes, encoder.at);
  encoder.at += bytes.length;
}
export function readRaw(decoder: Decoder, what: string, length: number): Uint8Array {
  return readView(decoder, what, length).slice();
}

/** All bytes that are left. The reader does not copy them. */
export function readRest(decoder: Decoder): Uint8Array {
  return readView(decoder, "the rest", bytesLeft(decoder));
}

function readLength(decoder: Decoder, what: string, bytesMax: number): number {
  const length = readSize(decoder, "the length of ", what);
  if (length > bytesMax) throw oversized(`The length of ${what}`, length, bytesMax);
  return length;
}

function readView(decoder: Decoder, what: string, length: number): Uint8Array {
  requireBytes(decoder, length, what);
  // A plain view: `slice` of Node's Buffer would not copy.
  const view = new Uint8Array(decoder.bytes.buffer, decoder.bytes.byteOffset + decoder.at, length);
  decoder.at += length;
  observer?.read(what, decoder.at - length, decoder.at, view);
  return view;
}

/** A length in bytes, then strict UTF-8. */
export function writeText(encoder: Encoder, text: string): void {
  const length = utf8Length(text);
  writeUint(encoder, length);
  if (length > text.length) return writeRaw(encoder, utf8Encode(text));
  const bytes = roomFor(encoder, length);
  for (let i = 0; i < length; i++) bytes[encoder.at++] = text.charCodeAt(i);
}
export function readText(decoder: Decoder, what: string, bytesMin: number, bytesMax: number): string {
  const length = readLength(decoder, what, bytesMax);
  if (length < bytesMin) throw malformed(`${what} is empty`);
  requireBytes(decoder, length, what);
  const { bytes, at } = decoder;
  const text = textBetween(bytes, at, (decoder.at += length));
  observer?.read(what, at, decoder.at, bytes.subarray(at, decoder.at));
  if (text === undefined) throw malformed(`${what} is not valid UTF-8`);
  return text;
}

/** The value of each hexadecimal digit by its character code; 255 for all other characters, upper case included. */
const DIGIT_VALUES = new Uint8Array(128).fill(255);
for (let value = 0; value < 16; value++) DIGIT_VALUES[HEX_CODES[value]!] = value;

/** An id of `length` bytes: lower-case hexadecimal in memory, raw bytes on the wire. */
export function writeHex(encoder: Encoder, text: string, length: number): void {
  if (text.length !== 2 * length) fail(`not an id of ${length} bytes: ${text}`);
  const bytes = roomFor(encoder, length);
  let faults = 0;
  for (let i = 0; i < text.length; i += 2) {
    const high = DIGIT_VALUES[text.charCodeAt(i)] ?? 255;
    const low = DIGIT_VALUES[text.charCodeAt(i + 1)] ?? 255;
    faults |= high | low;
    bytes[encoder.at++] = (high << 4) | low;
  }
  if (faults > 15) fail(`not lower-case hexadecimal: ${text}`);
}
export function readHex(decoder: Decoder, what: string, length: number): string {
  requireBytes(decoder, length, what);
  const text = hexBetween(decoder.bytes, decoder.at, (decoder.at += length));
  observer?.read(what, decoder.at - length, decoder.at, text);
  return text;
}

/**
 * Like {@link readHex}, but interns ids that recur often, such as nodes and actors. A cached id costs a comparison and
 * no new string, which saves a third of the time to decode a small message. The cache is direct-mapped: a new id
 * replaces the one in its slot.
 */
export function readRecurringHex(decoder: Decoder, what: string, length: number): string {
  requireBytes(decoder, length, what);
  const { bytes, at } = decoder;
  // Hash both ends: the actors of one node share a prefix, and those of different nodes may share a suffix.
  const slot = (31 * bytes[at]! + bytes[at + length - 1]! + (bytes[at + length - 2]! << 8)) % RECURRING_MAX;
  const known = recurringTexts[slot]!;
  const knownAt = slot * RECURRING_BYTES_MAX;
  let same = known.length === 2 * length;
  for (let i = 0; same && i < length; i++) same = recurringBytes[knownAt + i] === bytes[at + i];
  if (same) {
    decoder.at = at + length;
    observer?.read(what, at, decoder.at, known);
    return known;
  }
  for (let i = 0; i < length; i++) recurringBytes[knownAt + i] = bytes[at + i]!;
  return (recurringTexts[slot] = readHex(decoder, what, length));
}
const RECURRING_MAX = 1_024;
const RECURRING_BYTES_MAX = 24;
const recurringTexts = new Array<string>(RECURRING_MAX).fill("");
const recurringBytes = new Uint8Array(RECURRING_MAX * RECURRING_BYTES_MAX);
