/**
 * Recovers writes from a corrupt part of a log. A single flipped bit is located with the entry's checksum and
 * corrected. If the corruption is wider, every write that can be verified individually is kept, because one entry of a
 * compacted log may hold thousands of records.
 */

import type { StorageWrite } from "../../../../host/driver/ports.ts";
import { correctedBytes, flipped } from "../../flipped-bit.ts";
import type { WriteCheck } from "../../lost-writes.ts";
import { HEADER_BYTES, type LogReader, copyOfWrite, decodeBody, decodeHeader, decodeWrite } from "./format.ts";

interface Salvaged {
  readonly writes: readonly StorageWrite[];
  /** Whether the recovered writes are exactly those that the entry originally held. */
  readonly isComplete: boolean;
  /** The offset and the number with which the replay continues. */
  readonly end: number;
  readonly number: number;
}

/** Salvages the entry that should begin at `offset` and have this number. */
export async function salvageAt(
  reader: LogReader,
  offset: number,
  number: number,
  check: WriteCheck,
): Promise<Salvaged> {
  const header = correctedHeader(await reader.bytes(offset, HEADER_BYTES));
  if (header === undefined) {
    const end = (await reader.intactEntryFrom(offset + 1, number)) ?? reader.size;
    return { writes: soundWrites(await reader.bytes(offset, end - offset), check), isComplete: false, end, number };
  }
  const body = await reader.bytes(offset + HEADER_BYTES, header.length);
  const end = offset + HEADER_BYTES + body.length;
  // Applying a duplicate of an earlier entry would overwrite newer values.
  if (header.number < number) return { writes: [], isComplete: false, end, number };
  const corrected = body.length === header.length ? correctedBytes(body, header.sum) : undefined;
  const writes = corrected && decodeBody(corrected);
  // Wider corruption can produce the same checksum as a single flipped bit by chance, so verify the correction.
  if (writes !== undefined && writes.every((write) => check(write) !== "unsound"))
    return { writes, isComplete: header.number === number, end, number: header.number + 1 };
  return { writes: soundWrites(body, check), isComplete: false, end, number: header.number + 1 };
}

function correctedHeader(bytes: Buffer): ReturnType<typeof decodeHeader> {
  let header = decodeHeader(bytes);
  for (let bit = 0; header === undefined && bit < 8 * bytes.length; bit++) header = decodeHeader(flipped(bytes, bit));
  return header;
}

/** The length fields of an invalid write cannot be trusted, so the search for the next write advances byte by byte. */
function soundWrites(bytes: Buffer, check: WriteCheck): StorageWrite[] {
  const writes: StorageWrite[] = [];
  for (let at = 0; at < bytes.length;) {
    const found = decodeWrite(bytes, at);
    if (found === undefined || found.write.key === "" || check(found.write) !== "sound") at++;
    else {
      writes.push(copyOfWrite(found.write));
      at = found.end;
    }
  }
  return writes;
}
