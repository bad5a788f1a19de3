/**
 * Sends a large message as a patch to an earlier one of its lane, so that a small edit of a large value costs few bytes
 * on a link that has carried the value before. Nodes still exchange whole records, and never see a patch.
 *
 * A lane loses no message and keeps their order, so both ends have the same history without agreeing on it.
 *
 *     patch   0xff | the base's place in the history | length of the result | pieces
 *     piece   length | new bytes | length | if that is not 0, the position of so many bytes in the base
 *
 * Limits: a history has at most MESSAGES_MAX messages, and the bytes that its owner allows.
 */

import { LARGE_MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { type Run, commonRuns } from "./byte-diff.ts";
import { FrameReader, malformedFrame, uintBytes, writeUint } from "./frame.ts";

/** No kind of message begins with this byte. One that does anyway is sent as a patch without a base. */
const PATCH = 0xff;
const MESSAGES_MAX = 8;
const PATCHED_BYTES_MIN = 8_192;
const SAMPLE_BYTES = 512;
const SPACE = 0x20;
/** A version that has grown or shrunk by more is not searched, because the search takes time in proportion. */
const GROWTH_BYTES_MAX = 32_768;
/**
 * Flow control counts the bytes on the line, but the peer has to hold whole messages. Beyond this many unacknowledged
 * bytes of those, messages are sent whole, which lets flow control slow the sender down.
 */
const EXPANDED_BYTES_MAX = 16 * 1_048_576;

/** The latest messages of a lane that are worth patching, newest first. */
class History {
  messages: Uint8Array[] = [];
  readonly #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Only JSON qualifies, which has no control characters. Files and sealed values have nothing in common with their
   * earlier versions, and would only take memory.
   */
  takes(message: Uint8Array): boolean {
    if (message.length < PATCHED_BYTES_MIN || message.length > this.#bytesMax) return false;
    const middle = message.length >>> 1;
    return message.subarray(middle, middle + SAMPLE_BYTES).every((byte) => byte >= SPACE);
  }

  /** Keeps a copy of the message in place of its base, if it qualifies. */
  add(message: Uint8Array, base: Uint8Array | undefined): void {
    if (!this.takes(message)) return;
    let bytes = 0;
    this.messages = [new Uint8Array(message), ...this.messages.filter((each) => each !== base)].filter(
      ({ length }, place) => (bytes += length) <= this.#bytesMax && place < MESSAGES_MAX,
    );
  }
}

export class PatchSender {
  readonly #history: History;
  /** The unacknowledged patches: each one's number in the lane, and the link's total of bytes once it was sent. */
  #pending: { readonly number: number; readonly expandedBytes: number; sentUpTo: number }[] = [];

  constructor(historyBytesMax: number) {
    this.#history = new History(historyBytesMax);
  }

  /** Passes the message or its patch to `enqueue`, and returns its result. `number` is the message's in the lane. */
  send(message: Uint8Array, number: number, enqueue: (bytes: Uint8Array) => boolean): boolean {
    const { base, bytes } = this.#shortest(message);
    if (!enqueue(bytes)) return false;
    this.#history.add(message, base);
    if (base !== undefined) this.#pending.push({ number, expandedBytes: message.length, sentUpTo: Infinity });
    return true;
  }

  /** The lane's first `count` messages are within the first `sentBytes` of the link. */
  onSent(count: number, sentBytes: number): void {
    for (const patch of this.#pending) if (patch.number < count) patch.sentUpTo = Math.min(patch.sentUpTo, sentBytes);
  }

  onAcknowledged(bytes: number): void {
    if (this.#pending.length > 0) this.#pending = this.#pending.filter(({ sentUpTo }) => sentUpTo > bytes);
  }

  #shortest(message: Uint8Array): { readonly base?: Uint8Array; readonly bytes: Uint8Array } {
    const { messages } = this.#history;
    const hasRoom = () => this.#pending.reduce((sum, patch) => sum + patch.expandedBytes, 0) < EXPANDED_BYTES_MAX;
    if (this.#history.takes(message) && hasRoom())
      for (const [place, base] of messages.entries()) {
        if (Math.abs(base.length - message.length) > GROWTH_BYTES_MAX) continue;
        const runs = commonRuns(base, message);
        const commonBytes = runs.reduce((sum, { length }) => sum + length, 0);
        if (commonBytes > message.length / 2) return { base, bytes: patchOf(message, place, runs) };
      }
    return { bytes: message[0] === PATCH ? patchOf(message, MESSAGES_MAX, []) : message };
  }
}

export class PatchReceiver {
  readonly #history: History;

  constructor(historyBytesMax: number) {
    this.#history = new History(historyBytesMax);
  }

  /** Returns the whole message. @throws MalformedMessageError */
  receive(bytes: Uint8Array): Uint8Array {
    const base = bytes[0] === PATCH ? this.#history.messages[bytes[1]!] : undefined;
    const message = bytes[0] === PATCH ? applied(new FrameReader(bytes.subarray(2)), base) : bytes;
    this.#history.add(message, base);
    return message;
  }
}

function patchOf(message: Uint8Array, place: number, runs: readonly Run[]): Uint8Array {
  const pieces = [...runs, { from: 0, to: message.length, length: 0 }];
  const newBytes = runs.reduce((rest, { length }) => rest - length, message.length);
  const patch = new Uint8Array(2 + newBytes + (1 + 3 * pieces.length) * uintBytes(LARGE_MESSAGE_BYTES_MAX));
  patch.set([PATCH, place]);
  let at = writeUint(patch, 2, message.length);
  let done = 0;
  for (const { from, to, length } of pieces) {
    at = writeUint(patch, at, to - done);
    patch.set(message.subarray(done, to), at);
    at = writeUint(patch, at + to - done, length);
    if (length > 0) at = writeUint(patch, at, from);
    done = to + length;
  }
  return patch.subarray(0, at);
}

function applied(patch: FrameReader, base: Uint8Array = new Uint8Array()): Uint8Array {
  const length = patch.uint();
  // Runs do not overlap in the base.
  if (length > base.length + patch.left) throw malformedFrame("a patch is longer than its base allows");
  const message = new Uint8Array(length);
  let at = 0;
  const append = (bytes: Uint8Array): void => {
    if (at + bytes.length > length) throw malformedFrame("a patch has too many bytes");
    message.set(bytes, at);
    at += bytes.length;
  };
  while (patch.left > 0) {
    append(patch.view(patch.uint()));
    const copied = patch.uint();
    const from = copied > 0 ? patch.uint() : 0;
    if (from + copied > base.length) throw malformedFrame("a patch refers to bytes that this link has not carried");
    append(base.subarray(from, from + copied));
  }
  if (at < length) throw malformedFrame("a patch has too few bytes");
  return message;
}
