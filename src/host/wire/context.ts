/**
 * The encoding of a causal context: opaque bytes that record which versions a read has seen. The caller passes them to
 * the next write (paper, section 4.4). The layout is `version keyDigest first clock checksum`:
 *
 * - keyDigest: the first 8 bytes of the key's MD5. It guards against using another key's context, which would overwrite
 *   versions that nobody has read.
 * - first: the node that answered the read first. It coordinates the write (paper, section 5).
 * - checksum: CRC-32 of everything before it. It detects accidents, not forgery.
 */

import { crc32 } from "../../base/crc32.ts";
import { positionOf } from "../../core/dynamo/ring/address.ts";
import type { Clock } from "../../core/dynamo/replica/dvvset.ts";
import { InvalidContextError, MalformedMessageError } from "../../base/errors.ts";
import { CLOCK_ENTRIES_MAX, type Key, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import {
  type Decoder,
  finishDecoding,
  finishEncoding,
  readByte,
  readHex,
  readUint32,
  startDecoding,
  startEncoding,
  writeByte,
  writeHex,
  writeUint32,
} from "./primitives.ts";
import { clock, nodeId } from "./values.ts";

/** Enough for every clock that can be decoded. An entry has an actor of 24 bytes, and a counter of at most 8. */
export const CONTEXT_BYTES_MAX = 32 * CLOCK_ENTRIES_MAX + 64;
const FORMAT = 1;
const KEY_DIGEST_BYTES = 8;

export interface ReadContext {
  readonly clock: Clock;
  /** The node that answered the read first. */
  readonly first: NodeId;
}

export function encodeContext(context: ReadContext & { readonly key: Key }): Uint8Array {
  const encoder = startEncoding();
  writeByte(encoder, FORMAT);
  writeHex(encoder, keyDigest(context.key), KEY_DIGEST_BYTES);
  nodeId.write(encoder, context.first);
  clock.write(encoder, context.clock);
  writeUint32(encoder, crc32(encoder.bytes, 0, 0, encoder.at));
  return finishEncoding(encoder);
}

/** @throws InvalidContextError if `bytes` are not a context, or belong to another key. */
export function decodeContext(key: Key, bytes: Uint8Array): ReadContext {
  if (!(bytes instanceof Uint8Array)) throw invalid("it is not a Uint8Array");
  if (bytes.length > CONTEXT_BYTES_MAX) throw invalid(`it has ${bytes.length} bytes, over ${CONTEXT_BYTES_MAX}`);
  try {
    // Read from a copy: memory shared with a worker could change after its checksum was verified.
    return readContext(key, startDecoding(new Uint8Array(bytes)));
  } catch (error) {
    if (!(error instanceof MalformedMessageError)) throw error;
    throw invalid("it does not parse");
  }
}

function readContext(key: Key, decoder: Decoder): ReadContext {
  const format = readByte(decoder, "the format");
  if (format !== FORMAT) throw invalid(`its format is ${format}, but this build reads ${FORMAT}`);
  const digest = readHex(decoder, "the digest of the key", KEY_DIGEST_BYTES);
  const first = nodeId.read(decoder);
  const seen = clock.read(decoder);
  const checksum = crc32(decoder.bytes, 0, 0, decoder.at);
  if (readUint32(decoder, "the checksum") !== checksum) throw invalid("its checksum does not match");
  finishDecoding(decoder);
  if (digest !== keyDigest(key)) {
    throw new InvalidContextError(
      "The context belongs to another key. Nothing was sent. Pass the context from a read of this " +
        "key, or omit it for a blind write.",
    );
  }
  return { clock: seen, first };
}

function keyDigest(key: Key): string {
  return positionOf(key).slice(0, 2 * KEY_DIGEST_BYTES);
}

function invalid(fault: string): InvalidContextError {
  return new InvalidContextError(
    `The context was not returned by a read: ${fault}. Nothing was sent. Read the key again and pass the ` +
      "context unchanged, or omit it for a blind write.",
  );
}
