/**
 * Frames multiplex messages over one ordered channel, in four lanes. Small messages from one turn are packed into one
 * frame, and a message larger than a frame is fragmented and reassembled by the receiver. All numbers are canonical
 * variable-length integers.
 *
 *     data frame     kind (its lane) | notes | sequence number in its lane | at least one record
 *     record         length * 4 + 0: a whole message | length * 4 + 1, total: the first part | length * 4 + 2: the next
 *     control frame  kind | notes
 *     notes          one byte of flags | granted totals | total received | one byte: the lanes with more queued
 *
 * Flow control is credit-based: the receiver grants each lane a total number of bytes, and the sender starts a frame
 * only if its credit covers a frame of maximum size. So at most one window of data waits for a tab that is not reading.
 * The constants below are the limits.
 */

import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { MalformedMessageError, OversizedError } from "../../base/errors.ts";
import { LARGE_MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { Slab } from "../../base/slab.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { LANES, type LinkLane } from "../../core/dynamo/protocol/link-progress.ts";

/** Every node accepts frames of this size. Background frames are no larger, so they never delay a request long. */
export const FRAME_BYTES_MIN = 16_384;
export const FRAME_BYTES_MAX = 65_536;
/** How many bytes may be in flight. The receiver grants more once a quarter of the window is used. */
export const WINDOW_BYTES: Readonly<Record<LinkLane, number>> = {
  foreground: 1_048_576,
  medium: 1_048_576,
  bulk: 1_048_576,
  // This fills a line of 10 Mbit with a round trip of 300 ms.
  background: 655_360,
};
/**
 * How many bytes may be queued for sending. An empty queue accepts any single message. All lanes but the background
 * share one allowance.
 */
export const QUEUE_BYTES_MAX: Readonly<Record<LinkLane, number>> = {
  foreground: 32 * 1_048_576,
  medium: 32 * 1_048_576,
  bulk: 32 * 1_048_576,
  // A joining node requests eight pages at once, and each may hold a value of 1 MiB.
  background: 16 * 1_048_576,
};
/** A message above this size carries a key with large siblings. Such messages have a separate allowance in a queue. */
const LARGE_ABOVE_BYTES = 4 * 1_048_576;
/** The largest message from a guest: a value of 1 MiB with its key and a context of 4,096 entries, and a margin. */
export const GUEST_MESSAGE_BYTES_MAX = 1.5 * 1_048_576;
/** The overhead charged for each queued message, so that the number of empty messages is bounded too. */
export const QUEUE_ENTRY_BYTES = 64;
/** No fragment is started unless the frame has at least this much room left. */
const PART_BYTES_MIN = 256;
const GOODBYE_BYTES_MAX = 100;

export const FRAME_KIND = {
  hello: 1,
  proof: 2,
  refuse: 3,
  foreground: 4,
  background: 5,
  control: 6,
  goodbye: 7,
  bulk: 8,
  medium: 9,
} as const;

const RECORD_WHOLE = 0;
const RECORD_FIRST = 1;
const RECORD_NEXT = 2;

const NOTE_PING = 1;
const NOTE_PONG = 2;
const NOTE_FOREGROUND = 4;
const NOTE_BACKGROUND = 8;
const NOTE_BULK = 16;
const NOTE_RECEIVED = 32;
const NOTE_QUEUED = 64;
const NOTE_MEDIUM = 128;

/** The error for bytes that are not a valid frame. */
export function malformedFrame(what: string): MalformedMessageError {
  return new MalformedMessageError(
    `The peer sent a malformed frame: ${what}. The frame was discarded and the link was closed. If ` +
      "it happens again, reload both tabs to get the same build.",
  );
}

/** The error for a frame or message that exceeds a limit of this protocol. */
export function oversized(what: string): OversizedError {
  return new OversizedError(
    `The peer exceeded a limit: ${what}. The frame was discarded and the link was closed. If it ` +
      "happens again, reload both tabs to get the same build.",
  );
}

/** Reads bytes from another node. Throws {@link MalformedMessageError} instead of reading past the end. */
export class FrameReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  byte(): number {
    const byte = this.#bytes[this.#at];
    if (byte === undefined) throw malformedFrame("it ends too early");
    this.#at++;
    return byte;
  }

  /** A number from 0 to 2^53 - 1, in its shortest form only. */
  uint(): number {
    let value = 0;
    for (let scale = 1; scale <= 2 ** 49; scale *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte >= 0x80) continue;
      if ((byte === 0 && scale > 1) || !Number.isSafeInteger(value)) break;
      return value;
    }
    throw malformedFrame("a number is not in its shortest form, or too large");
  }

  /** A view, not a copy. */
  view(length: number): Uint8Array {
    if (length > this.left) throw malformedFrame("it ends too early");
    const view = this.#bytes.subarray(this.#at, this.#at + length);
    this.#at += length;
    return view;
  }

  end(): void {
    if (this.left > 0) throw malformedFrame("bytes are left over");
  }
}

/** How many bytes {@link writeUint} needs for `value`. */
export function uintBytes(value: number): number {
  let length = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) length++;
  return length;
}

/** Writes `value` (0 to 2^53 - 1) at `at` and returns the position after it. */
export function writeUint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[at++] = (rest % 128) | 0x80;
  bytes[at++] = rest;
  return at;
}

/**
 * Control information that any frame can carry. A grant is the total number of data-frame bytes that the peer may send
 * in that lane over the lifetime of the link.
 */
export interface Notes {
  readonly ping: boolean;
  readonly pong: boolean;
  readonly foreground: number | undefined;
  readonly background: number | undefined;
  readonly bulk?: number | undefined;
  readonly medium?: number | undefined;
  /** The total number of data-frame bytes that have arrived, in all lanes. */
  readonly received?: number | undefined;
  /** The lanes in which more is queued behind this frame. Never empty. */
  readonly queued?: readonly LinkLane[] | undefined;
}

export const NO_NOTES: Notes = { ping: false, pong: false, foreground: undefined, background: undefined };

function notesBytes(notes: Notes): number {
  return (
    1 +
    (notes.foreground === undefined ? 0 : uintBytes(notes.foreground)) +
    (notes.background === undefined ? 0 : uintBytes(notes.background)) +
    (notes.bulk === undefined ? 0 : uintBytes(notes.bulk)) +
    (notes.medium === undefined ? 0 : uintBytes(notes.medium)) +
    (notes.received === undefined ? 0 : uintBytes(notes.received)) +
    (notes.queued === undefined ? 0 : 1)
  );
}

function writeNotes(bytes: Uint8Array, at: number, notes: Notes): number {
  bytes[at++] =
    (notes.ping ? NOTE_PING : 0) |
    (notes.pong ? NOTE_PONG : 0) |
    (notes.foreground === undefined ? 0 : NOTE_FOREGROUND) |
    (notes.background === undefined ? 0 : NOTE_BACKGROUND) |
    (notes.bulk === undefined ? 0 : NOTE_BULK) |
    (notes.medium === undefined ? 0 : NOTE_MEDIUM) |
    (notes.received === undefined ? 0 : NOTE_RECEIVED) |
    (notes.queued === undefined ? 0 : NOTE_QUEUED);
  if (notes.foreground !== undefined) at = writeUint(bytes, at, notes.foreground);
  if (notes.background !== undefined) at = writeUint(bytes, at, notes.background);
  if (notes.bulk !== undefined) at = writeUint(bytes, at, notes.bulk);
  if (notes.medium !== undefined) at = writeUint(bytes, at, notes.medium);
  if (notes.received !== undefined) at = writeUint(bytes, at, notes.received);
  if (notes.queued !== undefined)
    bytes[at++] = notes.queued.reduce((bits, lane) => bits | (1 << LANES.indexOf(lane)), 0);
  return at;
}

export function readNotes(reader: FrameReader): Notes {
  const flags = reader.byte();
  if (flags === 0) return NO_NOTES;
  return {
    ping: (flags & NOTE_PING) !== 0,
    pong: (flags & NOTE_PONG) !== 0,
    foreground: flags & NOTE_FOREGROUND ? reader.uint() : undefined,
    background: flags & NOTE_BACKGROUND ? reader.uint() : undefined,
    bulk: flags & NOTE_BULK ? reader.uint() : undefined,
    medium: flags & NOTE_MEDIUM ? reader.uint() : undefined,
    received: flags & NOTE_RECEIVED ? reader.uint() : undefined,
    queued: flags & NOTE_QUEUED ? lanesOf(reader.byte()) : undefined,
  };
}

function lanesOf(bits: number): LinkLane[] {
  if (bits === 0 || bits >= 1 << LANES.length) throw malformedFrame("a lane is unknown");
  return LANES.filter((_, index) => bits & (1 << index));
}

export function controlFrame(notes: Notes): Uint8Array {
  const frame = new Uint8Array(1 + notesBytes(notes));
  frame[0] = FRAME_KIND.control;
  writeNotes(frame, 1, notes);
  return frame;
}

/** The last frame of an established link. It carries at most 100 characters of `reason`, as printable ASCII. */
export function goodbyeFrame(reason: string): Uint8Array {
  const text = utf8Encode(reason.slice(0, GOODBYE_BYTES_MAX).replace(/[^\x20-\x7e]/g, "?"));
  const frame = new Uint8Array(1 + text.length);
  frame[0] = FRAME_KIND.goodbye;
  frame.set(text, 1);
  return frame;
}

export function readGoodbye(reader: FrameReader): string {
  const reason = reader.left <= GOODBYE_BYTES_MAX ? utf8Decode(reader.view(reader.left)) : undefined;
  if (reason === undefined || /[^\x20-\x7e]/.test(reason))
    throw malformedFrame("a goodbye is not a short ASCII string");
  return reason;
}

/** The sending side of one lane: a queue, a sequence number and the credit. */
export class LaneSender {
  readonly #lane: LinkLane;
  readonly #slab = new Slab();
  #queue: Uint8Array[] = [];
  /** Index of the first message in the queue. Those before it were sent. */
  #first = 0;
  /** How many bytes of the first message were sent. */
  #sentOfFirst = 0;
  #queuedBytes = 0;
  /** The part of `#queuedBytes` that large messages take. */
  #largeBytes = 0;
  #sequence = 0;
  #sentBytes = 0;
  readonly #windowBytes: number;
  #grantedBytes: number;
  /** How many messages were ever queued, and how many of them were sent completely. */
  enqueued = 0;
  dequeued = 0;
  /** The allowance for large messages. Without it, one large key would close the link for all other keys. */
  largeBytesMax = LARGE_MESSAGE_BYTES_MAX;

  constructor(lane: LinkLane) {
    this.#lane = lane;
    this.#grantedBytes = this.#windowBytes = WINDOW_BYTES[lane];
  }

  get heldBytes(): number {
    return this.#queuedBytes;
  }

  get unsentBytes(): number {
    return this.#queuedBytes - (this.#queue.length - this.#first) * QUEUE_ENTRY_BYTES - this.#sentOfFirst;
  }

  /** Copies the message. False if it is too large, or the allowance, which the `sharers` use together, is exhausted. */
  enqueue(message: Uint8Array, sharers: readonly LaneSender[] = [this]): boolean {
    if (message.length > LARGE_MESSAGE_BYTES_MAX) return false;
    const bytes = message.length + QUEUE_ENTRY_BYTES;
    const isLarge = message.length > LARGE_ABOVE_BYTES;
    const queued = isLarge ? this.#largeBytes : sharers.reduce((sum, each) => sum + each.#ordinaryBytes, 0);
    if (queued > 0 && queued + bytes > (isLarge ? this.largeBytesMax : QUEUE_BYTES_MAX[this.#lane])) return false;
    if (isLarge) this.#largeBytes += bytes;
    if (this.#queuedBytes === 0) this.#slab.reuse();
    this.#queue.push(this.#slab.copy(message));
    this.#queuedBytes += bytes;
    this.enqueued++;
    return true;
  }

  get #ordinaryBytes(): number {
    return this.#queuedBytes - this.#largeBytes;
  }

  clear(): void {
    this.#queue = [];
    this.#first = 0;
    this.#sentOfFirst = 0;
    this.#queuedBytes = 0;
    this.#largeBytes = 0;
  }

  /** Applies the peer's grant, which must never shrink or exceed the bytes sent by more than one window. */
  grant(totalBytes: number): void {
    if (totalBytes < this.#grantedBytes || totalBytes > this.#sentBytes + this.#windowBytes)
      throw malformedFrame(`a grant of ${totalBytes} bytes in the ${this.#lane} lane is out of range`);
    this.#grantedBytes = totalBytes;
  }

  /** Whether a message is queued and the credit covers a frame of maximum size. */
  get ready(): boolean {
    return this.#first < this.#queue.length && this.#grantedBytes - this.#sentBytes >= FRAME_BYTES_MAX;
  }

  /** The next frame, of at most `frameBytesMax`. It ends when `dequeued` reaches `until`. Requires {@link ready}. */
  frame(notes: Notes, frameBytesMax: number, until = Infinity): Uint8Array {
    const headerBytes = 1 + notesBytes(notes) + uintBytes(this.#sequence);
    const records: { readonly tag: number; readonly total: number; readonly bytes: Uint8Array }[] = [];
    let size = headerBytes;
    while (this.#first < this.#queue.length && this.dequeued < until) {
      const message = this.#queue[this.#first]!;
      if (this.#sentOfFirst === 0) {
        const wholeBytes = uintBytes(message.length * 4) + message.length;
        if (size + wholeBytes <= frameBytesMax) {
          records.push({ tag: RECORD_WHOLE, total: 0, bytes: message });
          size += wholeBytes;
          this.#shift();
          continue;
        }
        // Do not fragment a message that fits into a frame of its own.
        if (records.length > 0 && headerBytes + wholeBytes <= frameBytesMax) break;
      }
      const totalBytes = this.#sentOfFirst === 0 ? uintBytes(message.length) : 0;
      const room = frameBytesMax - size - uintBytes(frameBytesMax * 4) - totalBytes;
      if (room < PART_BYTES_MIN) break;
      const part = message.subarray(this.#sentOfFirst, this.#sentOfFirst + room);
      records.push({ tag: this.#sentOfFirst === 0 ? RECORD_FIRST : RECORD_NEXT, total: message.length, bytes: part });
      size += uintBytes(part.length * 4) + totalBytes + part.length;
      this.#sentOfFirst += part.length;
      if (this.#sentOfFirst < message.length) break;
      this.#shift();
    }

    const frame = new Uint8Array(size);
    frame[0] = FRAME_KIND[this.#lane];
    let at = writeUint(frame, writeNotes(frame, 1, notes), this.#sequence);
    for (const { tag, total, bytes } of records) {
      at = writeUint(frame, at, bytes.length * 4 + tag);
      if (tag === RECORD_FIRST) at = writeUint(frame, at, total);
      frame.set(bytes, at);
      at += bytes.length;
    }
    this.#sequence++;
    this.#sentBytes += frame.length;
    return frame;
  }

  #shift(): void {
    const { length } = this.#queue[this.#first]!;
    this.#queuedBytes -= length + QUEUE_ENTRY_BYTES;
    if (length > LARGE_ABOVE_BYTES) this.#largeBytes -= length + QUEUE_ENTRY_BYTES;
    this.#first++;
    this.dequeued++;
    this.#sentOfFirst = 0;
    // Remove sent messages once they are half of the queue, so that a long queue is not moved for each message.
    if (this.#first * 2 >= this.#queue.length) {
      this.#queue = this.#queue.slice(this.#first);
      this.#first = 0;
    }
  }
}

/** A message of which only the first parts have arrived. */
interface PartialMessage {
  bytes: Uint8Array;
  length: number;
  readonly total: number;
}

/** The receiving side of one lane. It checks the sequence and the credit, and reassembles fragmented messages. */
export class LaneReceiver {
  readonly #lane: LinkLane;
  #sequence = 0;
  #takenBytes = 0;
  readonly #windowBytes: number;
  #grantedBytes: number;
  #partial: PartialMessage | undefined;
  #progressAt: Millis = 0;
  messageBytesMax = LARGE_MESSAGE_BYTES_MAX;

  constructor(lane: LinkLane) {
    this.#lane = lane;
    this.#grantedBytes = this.#windowBytes = WINDOW_BYTES[lane];
  }

  /**
   * Returns the messages that a data frame completes. `reader` must be positioned after the notes. If this throws, no
   * message of the frame is delivered.
   */
  take(reader: FrameReader, frameBytes: number, now: Millis): Uint8Array[] {
    this.#takenBytes += frameBytes;
    if (this.#takenBytes > this.#grantedBytes) throw oversized(`it sent beyond its credit in the ${this.#lane} lane`);
    const sequence = reader.uint();
    if (sequence !== this.#sequence)
      throw malformedFrame(`number ${sequence} of the ${this.#lane} lane arrived, but ${this.#sequence} was expected`);
    this.#sequence++;
    this.#progressAt = now;
    if (reader.left === 0) throw malformedFrame("a data frame without data");
    const messages: Uint8Array[] = [];
    while (reader.left > 0) {
      const message = this.#record(reader);
      if (message !== undefined) messages.push(message);
    }
    return messages;
  }

  get heldBytes(): number {
    return this.#partial?.bytes.length ?? 0;
  }

  /** When the last frame arrived, if a message is incomplete. The link closes if the rest takes too long. */
  get waitsSince(): Millis | undefined {
    return this.#partial === undefined ? undefined : this.#progressAt;
  }

  /** Resets `waitsSince`, because the delay was not the peer's fault or another lane was using the channel. */
  excuse(now: Millis): void {
    this.#progressAt = now;
  }

  /** The total to grant now; undefined while the increase is too small to be worth sending. */
  get grantDue(): number | undefined {
    const total = this.#takenBytes + this.#windowBytes;
    return total - this.#grantedBytes >= this.#windowBytes / 4 ? total : undefined;
  }

  /** Call this once the grant has been put into a frame. */
  granted(totalBytes: number): void {
    this.#grantedBytes = totalBytes;
  }

  clear(): void {
    this.#partial = undefined;
  }

  #record(reader: FrameReader): Uint8Array | undefined {
    const head = reader.uint();
    const tag = head % 4;
    const length = Math.floor(head / 4);
    switch (tag) {
      case RECORD_WHOLE:
        if (this.#partial !== undefined) throw malformedFrame("a message begins inside another");
        return reader.view(length);
      case RECORD_FIRST: {
        if (this.#partial !== undefined) throw malformedFrame("a message begins inside another");
        const total = reader.uint();
        if (total > this.messageBytesMax) throw oversized(`a message of ${total} bytes was announced`);
        if (length === 0 || length >= total) throw malformedFrame("the first part of a message is empty or all of it");
        const part = reader.view(length);
        // The buffer grows with the bytes that arrive, not with the announced total.
        this.#partial = { bytes: new Uint8Array(Math.min(total, length * 2)), length: 0, total };
        return this.#append(this.#partial, part);
      }
      case RECORD_NEXT:
        if (this.#partial === undefined) throw malformedFrame("a continuation has no first part");
        if (length === 0 || this.#partial.length + length > this.#partial.total)
          throw malformedFrame("a part of a message is empty or too long");
        return this.#append(this.#partial, reader.view(length));
      default:
        throw malformedFrame("a record has an unknown kind");
    }
  }

  #append(partial: PartialMessage, part: Uint8Array): Uint8Array | undefined {
    const length = partial.length + part.length;
    if (length > partial.bytes.length) {
      const larger = new Uint8Array(Math.min(partial.total, length * 2));
      larger.set(partial.bytes.subarray(0, partial.length));
      partial.bytes = larger;
    }
    partial.bytes.set(part, partial.length);
    partial.length = length;
    if (length < partial.total) return undefined;
    this.#partial = undefined;
    return partial.bytes;
  }
}
